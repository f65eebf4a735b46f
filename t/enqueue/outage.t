#!/usr/bin/perl

# The example inbox: 10,000 requests arrive while the application is stopped
# and nginx is reloaded. The application is an nginx that logs each request.

use strict;
use warnings;

use Digest::SHA 'sha256';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Docs::Features 'inbox_conf';
use NgxQueues::Enqueue qw/queue subscription/;
use NgxQueues::Process qw/free_port slurp/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $REQUESTS = 10_000;
my $PIPELINE = 200;

# "mirror" makes nginx read the body; empty_gif rejects a POST after that.

my $app = NgxQueues::Server->new(redis => 0, queues => 0, start => 0,
    http => 'log_format bodies "$content_type $request_body";',
    locations => <<'END');
location = /webhooks { mirror /done; empty_gif; error_page 405 = /done; }
location = /done { return 204; access_log %%DIR%%/bodies bodies; }
END
my %port = (3000 => $app->port, 8000 => free_port());
my $server = NgxQueues::Server->new(workers => 2,
    http => inbox_conf()
            =~ s/:(3000|8000)\b/:$port{$1}/gr =~ s/max_receives=\K\d+/2/r);
my $admin = $server->client;
my $sender = NgxQueues::Client->new(port => $port{8000});
my %accepted;

sub webhook {
    my ($number) = @_;

    return (['application/json', qq({"id": $number, "note":"\xc3\xa9\\n"}\n)],
            ['application/x-www-form-urlencoded', "id=$number&note=a+%26+b"],
            ['application/octet-stream', "\xff\0" . sha256($number)])
        [$number % 3];
}

$sender->post('/webhooks', 'early', headers => { 'Content-Type' => 'a/b' });
$accepted{'a/b early'} = 1;

ok(wait_for(sub { 3 < (() = $server->error_log =~ /connect\(\) failed/g) }, 60),
   'a message is attempted more often than max_receives');
is(subscription($admin, 'inbox')->{status}{lastError}{class}, 'connection',
   'the status shows the outage');

my @pending = map { webhook($_) } 1 .. $REQUESTS;

# Pipelining keeps the client cheap. A reload ends a pipeline early, and the
# requests without a response are sent again.

for my $round (1 .. 2 * $REQUESTS / $PIPELINE) {
    my @batch = splice @pending, 0, $PIPELINE or last;
    my $connection = $sender->connect;

    $connection->write(join '', map {
        "POST /webhooks HTTP/1.1\r\nHost: a\r\nContent-Type: $_->[0]\r\n"
        . ($_ == $batch[-1] ? "Connection: close\r\n" : '')
        . 'Content-Length: ' . length($_->[1]) . "\r\n\r\n$_->[1]"
    } @batch);
    $server->reload if $round % 15 == 0;
    $connection->{fh}->blocking(1);

    for my $status (map { m{HTTP/1\.1 (\d+)} } readline $connection->{fh}) {
        my $webhook = shift @batch;

        $accepted{"@$webhook"} = 1 if $status == 200;
    }

    push @pending, @batch;
}

is(scalar keys %accepted, $REQUESTS + 1, 'all requests are accepted');

$app->start;
wait_with_progress {
    my $totals = queue($admin, 'inbox')->{totals};
    $totals->{acknowledged} == $totals->{sent};
} sub { queue($admin, 'inbox')->{totals}{acknowledged} }, 120;
$app->finish;

my %received = map { s/\\x(..)/chr hex $1/ger => 1 }
    split /\n/, slurp($app->dir . '/bodies');

delete @accepted{ keys %received };
is(scalar keys %accepted, 0, 'each arrives byte for byte, with its type');
is(scalar keys %received, $REQUESTS + 1, 'nothing else arrives');
is(queue($admin, 'failed')->{totals}{sent}, 0, 'nothing is dead-lettered');

$server->finish;

done_testing;
