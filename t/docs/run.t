#!/usr/bin/perl

# "make run", and the commands of README.md and the guides against it: http.md,
# retries.md, dead-letters.md, scheduling.md, keys.md, duplicates.md,
# tenants.md, ordering.md, send.md, receive.md, providers.md, replies.md, gates.md,
# results.md, pubsub.md, queen.md and quickstart.md. Only ports change, and the project
# of the programs in Node.js.
# t/docs/guides_sqs.t has the SQS guide.

use strict;
use warnings;

use IO::Socket::INET;
use Test::More;

use NgxQueues::Client;
use NgxQueues::Docs ();
use NgxQueues::Docs::Guides;
use NgxQueues::Enqueue 'queue';
use NgxQueues::Filler 'random_text';
use NgxQueues::Launcher 'share_oidc_key';
use NgxQueues::Process qw/spawn reap gone stop slurp spurt
                          sanitizer_env sanitizer_reports/;
use NgxQueues::Queue;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $guides = NgxQueues::Docs::Guides->new;
my %port = $guides->ports;
my ($shell, $dir) = ($guides->shell, $guides->dir);
my ($start) = grep { $_->{kind} eq 'sh' } NgxQueues::Docs::blocks('README.md');

system('cp', '-r', "$top/docs", $dir) == 0 or die "cp: $?";
symlink "$top/src", "$dir/src" or die "symlink: $!\n";
share_oidc_key("$dir/run");

like($start->{text}, qr/\Amake run\b/, 'the README starts with make run');

# The first run is from a tree without docs/.

system("mkdir -p $dir/tree/src && cp -r $top/src/tools $dir/tree/src") == 0 or die "cp: $?";

my ($sanitizer, $prefix) = sanitizer_env();
my %env = (
    %$sanitizer, PORT => $port{8080}, RUN_DIR => "$dir/run",
    SQS_PORT => $port{9324}, GRPC_PORT => $port{8085},
    NGINX_BINARY => $ENV{TEST_NGINX_BINARY} || '/usr/sbin/nginx',
    MODULE => $ENV{NGX_QUEUES_MODULE} // '',
);
my $run = spawn({ out => "$dir/out", death => 'TERM', env => \%env },
                "$dir/tree/src/tools/run");

ok(wait_for(sub { slurp("$dir/out") =~ /API key/ || gone($run) }, 20), 'it runs')
    or diag(slurp("$dir/out"));

my ($key) = slurp("$dir/out") =~ /API key +(\S+)/;
my $dashboard = "http://127.0.0.1:$port{8080}/dashboard/";

like(slurp("$dir/out"), qr/Dashboard \Q$dashboard\E$/m, 'it names the dashboard');
like(($shell->run("curl -sS $dashboard"))[0]{out},
     qr/^<!doctype html>/, 'and serves it');

ok(!IO::Socket::INET->new(PeerAddr => "127.0.0.2:$port{8080}"),
   'it listens on 127.0.0.1 only');

my ($names) = slurp('/etc/resolv.conf') =~ /^nameserver\s+([\d.]+)\s*$/m;

SKIP: {
    skip 'no name server here', 1 if !defined $names;

    like(slurp("$dir/run/nginx.conf"), qr/resolver .*\Q$names\E/,
         'the name servers of the machine');
}

is(slurp("$dir/run/key"), "$key\n", 'run/key holds the printed key');

my $export = "export PUBSUB_EMULATOR_HOST=127.0.0.1:$port{8085}";

ok(wait_for(sub { slurp("$dir/out") =~ /\Q$export\E$/m }, 20),
   "it prints the variable for Google's client");
unlike(slurp("$dir/run/error.log"), qr/\[warn\]/, 'it starts without a warning');

my ($first_queue) = slurp("$dir/out") =~ /another terminal:\n\n(.*?)\n\n/s;

like(($shell->run("cd /\n$first_queue"))[0]{out}, qr/"name":"first"/,
     'the printed commands work in any directory');

$guides->follow_all(folder => "$dir/run/http.d",
                    master => 0 + slurp("$dir/run/nginx.pid"));
$guides->job_features('js', 'node');

my $metrics = $guides->client(8080, key => $key)->get('/metrics');

like($metrics->{body}, qr/^queues_queue_failed_attempts_total\{.*shop.*queue="charges".* 3$/m,
     "it serves the metrics, which count the guide's failures");
is($guides->client(8080)->get('/metrics')->{status}, 401, 'they need the API key');
like(slurp("$dir/out"), qr{Metrics +http://127\.0\.0\.1:\d+/metrics\b}, 'their URL is printed');

# Saves a file in http.d and runs the printed command. Returns its output and status.

sub reload_with {
    my ($text) = @_;

    my ($command) = slurp("$dir/out") =~ /reload nginx:\s+(\S+)/;

    spurt("$dir/run/http.d/added.conf", $text);

    return ($shell->run("$command 2>&1 && echo succeeded || echo failed"))[0]{out};
}

my $taken = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 1);

like(reload_with('queues_push_allow_localhost off; queues_queue acme/shop/added;'),
     qr/^succeeded$/m, 'the printed command reloads, also if a file overrides a default');
ok(queue($guides->client(8080, key => $key), 'added')->{declared}, 'the file applies');
like(reload_with('misspelled;'), qr/unknown directive "misspelled".*^failed$/ms,
     'it reports an invalid file');
like(reload_with('server { listen 127.0.0.1:' . $taken->sockport . '; }'),
     qr/Address already in use.*^failed$/ms, 'and a port that is taken');

# Ctrl-C

ok(stop($run, 'INT', 20), 'it ends');
ok(!IO::Socket::INET->new(PeerAddr => "127.0.0.1:$port{8080}"), 'nginx has ended');
ok(!-e "$dir/run/redis.sock", 'and Redis');
like(reload_with(''), qr/not running.*^failed$/ms, 'a reload then says so');

# Starts another run, and returns its output.

sub restart {
    my ($name, %more) = @_;

    $run = spawn({ out => "$dir/$name", death => 'TERM', env => { %env, %more } },
                 "$top/src/tools/run");
    wait_for(sub { slurp("$dir/$name") =~ /API key/ || gone($run) }, 20);

    return slurp("$dir/$name");
}

# The printed command moves long backlogs to disk.

unlink "$dir/run/http.d/inbox.conf" or die "unlink: $!\n";
restart('disk');
$shell->run(slurp("$dir/out") =~ /^ +(echo 'queues_backlog .*)/m);

my $queue = NgxQueues::Queue->new(undef, project => 'acme/long',
    client => NgxQueues::Client->new(port => $port{8080}, key => $key));
my @bodies = map { $_ . random_text(250_000) } 1 .. 8;

$queue->send($_) for @bodies;
ok(scalar(() = glob "$dir/run/backlog/standalone/acme/long/*/*"),
   'the printed command puts a long backlog on disk');
stop($run, 'INT', 20);

my ($aof) = glob "$dir/run/redis/appendonlydir/*.incr.aof";

spurt($aof, slurp($aof) . "\0" x 4096);
restart('again');
ok(join('', sort map { $_->{body} } $queue->drain) eq join('', @bodies),
   'the next run delivers it, although a power cut has left zeros in the AOF');
stop($run, 'INT', 20);

spurt("$dir/run/http.d/path.conf", "queues_backlog_path $dir/elsewhere;\n");
like(restart('listen', LISTEN => '127.0.0.2'), qr{Base URL +http://127\.0\.0\.2:},
     'LISTEN is printed');
ok(IO::Socket::INET->new(PeerAddr => "127.0.0.2:$port{8080}"), 'and served');
ok(wait_for(sub { -s "$dir/elsewhere/id" }), 'a backlog path in http.d takes precedence');

# make forwards a signal that its process group has already received.

kill TERM => $run for 1 .. 10_000;
stop($run, 'TERM', 20);
ok(!IO::Socket::INET->new(PeerAddr => "127.0.0.2:$port{8080}"),
   'repeated signals do not leave nginx running');

is(sanitizer_reports($prefix), '', 'no sanitizer report');

done_testing;
