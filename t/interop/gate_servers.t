#!/usr/bin/perl

# Under the README's site, Express and Gunicorn keep the gate's limit while clients
# give up, open event streams block no page, and a crash in a response is retried.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';
use IO::Socket::INET;
use Test::More;

use NgxQueues::Client;
use NgxQueues::Docs 'block';
use NgxQueues::Process qw/free_port reap slurp spawn spurt stop temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::SteppedApp;
use NgxQueues::Toolchains 'python_env';
use NgxQueues::Wait;

my $LIMIT = 8;
my $SECRET = 'whsec_' . 's' x 32;

my $top = $NgxQueues::Process::top;
my $apps = "$top/t/interop/gate_servers";
my ($port, $app_port) = (free_port(), free_port());
my %commands = (
    Express => [ 'node', "$apps/application.mjs" ],
    Gunicorn => [ python_env('t/interop/gate_servers'), qw/-m gunicorn application:wsgi --threads=64/,
                  "--chdir=$apps", "--bind=127.0.0.1:$app_port" ],
);
my $site = NgxQueues::Client->new(port => $port, timeout => 120);
my $server = NgxQueues::Server->new(start => 0, http => block('README.md', qr/^queues_signature/)
    =~ s/:3000;/:$app_port;/r =~ s/listen \K\d+/127.0.0.1:$port/r =~ s/busy_timeout=5s/timeout=5m/r
    =~ s/retry=5s,1m,1h/retry=1s/r);

spurt($server->dir . '/stripe.secret', $SECRET, oct 600);
$server->start;

my $inbox = NgxQueues::Queue->existing($server, 'acme/shop', 'inbox');

sub counts_become {
    my ($expected, $name) = @_;

    my $gate = '/v1/organizations/acme/projects/shop/gates/site';
    my $counts;

    wait_at_most {
        ($counts = "@{ $server->client->get($gate)->{json}{counts} }{qw/running waiting/}") eq $expected;
    } 20;

    return is($counts, $expected, $name);
}

sub open_stream {
    my $socket = IO::Socket::INET->new("127.0.0.1:$port");
    my $input = '';

    print {$socket} "GET /events HTTP/1.1\r\nHost: a\r\n\r\n";
    NgxQueues::SteppedApp::read_more($socket, \$input) until $input =~ /data: first/;

    return $socket;
}

for my $name (sort keys %commands) {
    my $dir = temp_dir();
    my %env = (DIR => $dir, HOME => $dir, PORT => $app_port, MODULES => "$top/build/client",
               PYTHONDONTWRITEBYTECODE => 1);
    my $start = sub { spawn({ out => "$dir/log", env => \%env, death => 'TERM' }, @{ $commands{$name} }) };
    my $pid = $start->();

    is($site->get('/page')->{body}, 'done', "$name starts");

    my @streams = map { open_stream() } 1 .. 2 * $LIMIT;

    is($site->get('/page')->{body}, 'done', 'a page loads beside ' . @streams . ' event streams');

    for my $round (0 .. 2) {
        my @clients = map { $site->start(GET => '/work', undef, fresh => 1) } 1 .. $LIMIT;

        wait_for { length slurp("$dir/started") >= $LIMIT };
        counts_become("$LIMIT " . ($round ? $LIMIT : 0), $round ? 'further clients wait' : 'clients take all slots');
        $_->close for @clients;
        counts_become("$LIMIT 0", 'and give up');
    }

    is(length slurp("$dir/started"), $LIMIT, 'the application runs no more than the limit');
    spurt("$dir/release", '');
    counts_become('0 0', 'the slots are free when it has finished');
    close $_ for @streams;

    my $time = time;

    is($site->post('/webhooks', '{}', headers => {
        'Stripe-Signature' => "t=$time,v1=" . hmac_sha256_hex("$time.{}", $SECRET) })->{status},
       202, 'a webhook is stored');

    # Gunicorn replaces its own worker.
    if ($name eq 'Express') {
        reap($pid, 20);
        $pid = $start->();
    }

    wait_for { $inbox->counts eq '0 0 0' } 60;
    is(slurp("$dir/attempts"), '++', 'and retried after a crash in the response');
    stop($pid, 'TERM', 20);
}

$server->finish;

done_testing;
