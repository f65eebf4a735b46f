#!/usr/bin/perl

# "make run", and the commands of README.md and docs/guides/webhooks.md against
# it. Only the ports are changed.

use strict;
use warnings;

use IO::Socket::INET;
use JSON::PP 'decode_json';
use Test::More;

use NgxQueues::Docs ();
use NgxQueues::Docs::Shape qw/shown fits/;
use NgxQueues::Docs::Shell;
use NgxQueues::Process qw/spawn reap gone stop free_port slurp
                          sanitizer_env sanitizer_reports/;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my %port = map { $_ => free_port() } 8080, 8081;
my $shell = NgxQueues::Docs::Shell->new(url => '', key => '');
my $dir = $shell->dir . '/work';

symlink "$top/docs", "$dir/docs" or die "symlink: $!";

# Runs the sh blocks in one shell and checks each json block against the
# responses before it. Returns all responses.

sub follow {
    my @blocks = @_;

    my @results = $shell->run(
        map { $_->{text} =~ s/\b(8080|8081)\b/$port{$1}/gr }
        grep { $_->{kind} eq 'sh' } @blocks);
    my @responses;

    for my $block (@blocks) {
        my $at = "$block->{page}:$block->{line}";

        if ($block->{kind} eq 'sh') {
            my $result = shift @results;

            ok($result->{ok}, "$at: the commands work") or diag($result->{out});
            push @responses, map { decode_json($_) } @{ $result->{answers} };
            next;
        }

        my @shown = shown($block->{text});

        is_deeply([map { fits($shown[$_], $responses[$_]) } -@shown .. -1], [],
                  "$at: the output matches");
    }

    return @responses;
}

my ($start, @readme) = grep { $_->{kind} ne 'nginx' }
    NgxQueues::Docs::blocks('README.md');
my @webhooks = grep { $_->{kind} ne 'nginx' }
    NgxQueues::Docs::blocks('docs/guides/webhooks.md');

like($start->{text}, qr/^make run$/m, 'the README starts with make run');

my ($sanitizer, $prefix) = sanitizer_env();
my %env = (
    %$sanitizer, PORT => $port{8080}, RUN_DIR => "$dir/run",
    SQS_PORT => free_port(), GRPC_PORT => free_port(),
    NGINX_BINARY => $ENV{TEST_NGINX_BINARY} || '/usr/sbin/nginx',
    MODULE => $ENV{NGX_QUEUES_MODULE} // '',
);
my $run = spawn({ out => "$dir/out", death => 'TERM', env => \%env },
                "$top/t/tools/run");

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

my $export = wait_for { (slurp("$dir/out") =~ /(export PUBSUB_EMU.*)/)[0] } 20;

like(($shell->run(<<"END"))[0]{out}, qr/^received Hello$/m, "Google's client");
ln -s $top/build/client/node_modules .
cp docs/guides/pubsub/quickstart.mjs .
$export
METADATA_SERVER_DETECTION=none no_grpc_proxy=127.0.0.1 node quickstart.mjs
END

my (undef, undef, $receive, $ack) = follow(@readme);

is($receive->{messages}[0]{body}, 'Hello, world', 'received');
is_deeply($ack->{results}, [{ ok => JSON::PP::true }], 'and acknowledged');

# A reader waits for the delivery before checking its status.

my ($first) = grep { $_->{text} =~ /queueId/ } @webhooks;
my ($send) = grep { $_->{text} =~ /endpoint\.py/ } @webhooks;

$first->{text} .= "wait\n";
$send->{text} .= <<'END';
until grep -qs orderId run/hooks.sqlite \
      && api "$P/subscriptions" | grep -q healthy; do
    sleep 0.2
done
END

my ($delivered, $paused, $resumed) = (follow(@webhooks))[-4 .. -2];

like(slurp("$dir/run/request.txt"), qr/^EZGH-Signature: t=.*"messages":\[\{/ms,
     'three commands deliver a signed batch to print_request.py');
is($delivered->{status}{health}, 'healthy', 'the webhook is delivered');
like(slurp("$dir/run/hooks.sqlite"), qr/\{"orderId": 1\}/, 'and stored');
is("$paused->{state} $resumed->{state}", 'paused active', 'pause and resume');

# Ctrl-C

ok(stop($run, 'INT', 20), 'it ends');
ok(!IO::Socket::INET->new(PeerAddr => "127.0.0.1:$port{8080}"), 'nginx has ended');
ok(!-e "$dir/run/redis.sock", 'and Redis');

$run = spawn({ out => "$dir/listen", death => 'TERM',
               env => { %env, LISTEN => '127.0.0.2' } }, "$top/t/tools/run");
wait_for(sub { slurp("$dir/listen") =~ /API key/ || gone($run) }, 20);
like(slurp("$dir/listen"), qr{Base URL +http://127\.0\.0\.2:}, 'LISTEN is printed');
ok(IO::Socket::INET->new(PeerAddr => "127.0.0.2:$port{8080}"), 'and served');
stop($run, 'INT', 20);

is(sanitizer_reports($prefix), '', 'no sanitizer report');

done_testing;
