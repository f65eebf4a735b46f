#!/usr/bin/perl

# Real SQS clients against "make run": the commands of docs/compatible/sqs.md, which
# run orders.py and tasks.py, the programs t/client/sqs.py and sqs.mjs, and the
# guide's settings for job frameworks.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Client;
use NgxQueues::Docs 'blocks';
use NgxQueues::Frameworks;
use NgxQueues::Launcher qw/launch share_oidc_key/;
use NgxQueues::Process qw/spawn reap gone stop free_port slurp temp_dir/;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $dir = temp_dir();
my $port = free_port();
my $commands = 0;

delete @ENV{ grep { /^(?:AWS|CELERY)_|_proxy$/i } keys %ENV };
symlink "$top/docs", "$dir/docs" or die "symlink: $!\n";
share_oidc_key("$dir/run");

my ($run, $printed) = launch(PORT => $port, RUN_DIR => "$dir/run");

like($printed, qr{AWS_ENDPOINT_URL_SQS=http://127\.0\.0\.1:\d+$}m,
     'the endpoint is printed') or die "make run failed\n";

my ($setup, @steps) = grep { $_->{kind} =~ /^(?:sh|text)$/ && $_->{text} !~ m{/etc/nginx} } blocks('docs/compatible/sqs.md');
my ($worker) = grep { $_->{text} =~ /celery -A/ } @steps;
my $key = slurp("$dir/run/key") =~ s/\n//r;
my $client = NgxQueues::Client->new(port => $port, key => $key);

mkdir "$dir/bin";
symlink NgxQueues::Cli::binary(), "$dir/bin/queuectl" or die "symlink: $!\n";

# The commands need Debian's Python, but the default Node.js.

symlink qx(sh -c 'command -v node') =~ s/\n//r, "$dir/bin/node" or die "symlink: $!\n";

sub start {
    my ($script) = @_;

    my $out = "$dir/command" . ++$commands;

    return $out, spawn({ out => $out, death => 'TERM', env => {
        HOME => $dir, PATH => "$dir/bin:/usr/bin:$ENV{PATH}", MODULES => "$top/build/client",
        QUEUES_URL => "http://127.0.0.1:$port", QUEUES_PROJECT => 'acme/shop', QUEUES_KEY => $key,
        AWS_EC2_METADATA_DISABLED => 'true', PYTHONDONTWRITEBYTECODE => 1,
    } }, 'bash', '-euc', "cd $dir\n$setup->{text}$script");
}

sub succeeds {
    my ($name, $script) = @_;

    my ($out, $pid) = start($script);

    is(reap($pid, 120), 0, $name) or diag(slurp($out));

    return slurp($out);
}

sub is_empty {
    my ($queue) = @_;

    my $counts = $client
        ->get("/v1/organizations/acme/projects/shop/queues/$queue")->{json}{counts};

    return "@$counts{qw/visible inFlight/}" eq '0 0';
}

my $output;

for my $step (grep { $_ != $worker } @steps) {
    if ($step->{kind} eq 'sh') {
        $output = succeeds("guide, line $step->{line}", $step->{text});
    } else {
        like($output, qr/^\Q$step->{text}\E\z/m, 'its output');
    }
}

my ($log, $celery) = start("exec env $worker->{text}");

succeeds('boto3', "exec python3 $top/t/client/sqs.py");
succeeds('the JavaScript SDK and sqs-consumer', "exec node $top/t/client/sqs.mjs");

wait_for { slurp($log) =~ /succeeded/ || gone($celery) } 90;
like(slurp($log), qr/Retry in 1s.*succeeded.*charged order 42/s,
     'Celery runs and retries the task');
ok(wait_for(sub { is_empty($_) }, 30), "all messages of $_ were deleted")
    for qw/jobs orders.fifo celery/;

stop($celery, 'TERM', 20);

NgxQueues::Frameworks::test_all(start => \&start, client => $client, dir => $dir);

ok(stop($run, 'INT', 20), 'the server stops');
unlike(slurp("$dir/run/error.log") =~ s/^.*(?:Queue "[\w-]*bounded" is full|is dead-lettering messages).*//mgr,
       qr/\[(?:error|crit|alert)\]/, 'no errors but the two full queues and the dead letters');

done_testing;
