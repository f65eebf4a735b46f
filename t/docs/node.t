#!/usr/bin/perl

# Follows docs/jobs/node.md, and checks the types of the package that it installs.

use strict;
use warnings;

use Test::More;

use NgxQueues::Docs 'blocks';
use NgxQueues::Npm 'npm_install';
use NgxQueues::Process qw/reap slurp spawn spurt temp_dir/;
use NgxQueues::Server;

my $top = $NgxQueues::Process::top;
my $server = NgxQueues::Server->new;
my $home = temp_dir();
my @blocks = blocks('docs/jobs/node.md');

sub succeeds {
    my ($name, $script) = @_;

    my $out = temp_dir() . '/out';
    my %env = (HOME => $home, npm_config_offline => 'true', npm_config_audit => 'false',
               npm_config_update_notifier => 'false');
    my $pid = spawn({ out => $out, env => \%env, death => 'TERM' }, 'bash', '-ec',
                    "trap 'jobs -p | xargs -r kill' EXIT; cd $home\n$script");

    is(reap($pid, 120, $out), 0, $name) or diag(slurp($out));

    return slurp($out);
}

# A program's first line names its file.

sub as_shell {
    my ($block) = @_;

    my ($file) = $block->{text} =~ m{\A// (\S+)\n};

    return "cat > $file <<'END'\n$block->{text}END\n" if $file;
    return $block->{text} =~ s{http://127\.0\.0\.1:8080}{$server->url}ger;
}

mkdir "$home/run";
spurt("$home/run/key", $server->key);
symlink "$top/src", "$home/src";

my $output = succeeds('the commands work',
    join '', map { as_shell($_) } grep { $_->{kind} ne 'text' } @blocks);

like($output, qr/^\Q$_->{text}\E/m, "line $_->{line} shows their output")
    for grep { $_->{kind} eq 'text' } @blocks;

spurt("$home/shop/failure.mjs", <<'END');
import { Queue, Worker } from "ngx-queues"
import { notify } from "./notify.mjs"

const [url, key] = process.argv.slice(2)
const queue = new Queue("notices", {}, { url, key, project: "acme/shop" })
const { messageId } = await queue.send("notify", { url: `${url}/missing` })
await new Worker(queue, { notify }).drain().catch(() => {})
console.log((await queue.get(messageId)).lastFailure)
END

like(succeeds('the handler with retry settings runs',
              join ' ', 'node shop/failure.mjs', $server->url, $server->key),
     qr/notify: Error: status 404/, 'and reports its failure');

succeeds('TypeScript accepts correct calls, and rejects the others',
    "cd shop; cp $top/t/packages/node_types.cts .\n"
    . npm_install('t/tools/lint.d') . '/node_modules/.bin/tsc --strict --noEmit '
    . '--skipDefaultLibCheck --module nodenext --lib es2022,webworker '
    . 'typed.mts node_types.cts');

$server->finish;

done_testing;
