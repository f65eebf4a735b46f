#!/usr/bin/perl

# "make run", and the commands of README.md and the guides against it: queues.md,
# webhooks.md, enqueue.md, pubsub.md and queen.md. Only the ports are changed.
# t/docs/guides_sqs.t has the SQS guide.

use strict;
use warnings;

use IO::Socket::INET;
use Test::More;

use NgxQueues::Docs ();
use NgxQueues::Docs::Guides;
use NgxQueues::Process qw/spawn reap gone stop slurp
                          sanitizer_env sanitizer_reports/;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $guides = NgxQueues::Docs::Guides->new;
my %port = $guides->ports;
my ($shell, $dir) = ($guides->shell, $guides->dir);
my ($start) = NgxQueues::Docs::blocks('README.md');

system('cp', '-r', "$top/docs", $dir) == 0 or die "cp: $?";

like($start->{text}, qr/^make run$/m, 'the README starts with make run');

my ($sanitizer, $prefix) = sanitizer_env();
my %env = (
    %$sanitizer, PORT => $port{8080}, RUN_DIR => "$dir/run",
    SQS_PORT => $port{9324}, GRPC_PORT => $port{8085},
    NGINX_BINARY => $ENV{TEST_NGINX_BINARY} || '/usr/sbin/nginx',
    MODULE => $ENV{NGX_QUEUES_MODULE} // '',
);
my $run = spawn({ out => "$dir/out", death => 'TERM', env => \%env },
                "$top/src/tools/run");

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

$guides->follow_all(folder => "$dir/run/http.d",
                    master => 0 + slurp("$dir/run/nginx.pid"));

# Ctrl-C

ok(stop($run, 'INT', 20), 'it ends');
ok(!IO::Socket::INET->new(PeerAddr => "127.0.0.1:$port{8080}"), 'nginx has ended');
ok(!-e "$dir/run/redis.sock", 'and Redis');

$run = spawn({ out => "$dir/listen", death => 'TERM',
               env => { %env, LISTEN => '127.0.0.2' } }, "$top/src/tools/run");
wait_for(sub { slurp("$dir/listen") =~ /API key/ || gone($run) }, 20);
like(slurp("$dir/listen"), qr{Base URL +http://127\.0\.0\.2:}, 'LISTEN is printed');
ok(IO::Socket::INET->new(PeerAddr => "127.0.0.2:$port{8080}"), 'and served');
stop($run, 'INT', 20);

is(sanitizer_reports($prefix), '', 'no sanitizer report');

done_testing;
