#!/usr/bin/perl

# The proxy's response, split, cut off and damaged at every offset. Only a whole 2xx head
# opens the tunnel, and nothing of another reaches the subscription but its status.

use strict;
use warnings;

use Test::More;

use NgxQueues::Proxy;
use NgxQueues::Push;
use NgxQueues::Seed;
use NgxQueues::Wait;

my $HEAD = "HTTP/1.1 200 OK\r\nVia: secret\r\n\r\n";
my $REFUSED = "The sender's proxy did not connect to the endpoint";

my $proxy = NgxQueues::Proxy->new;
my $p = NgxQueues::Push->new(push => 'queues_push_proxy ' . $proxy->address . ' address_check=proxy;');
my $reports = NgxQueues::Queue->new($p->server);
my $dead = NgxQueues::Queue->new($p->server);
my $s = $p->subscribe(format => 'raw', reportQueueId => $reports->name,
                      queue => { redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 1 } });

$s->on({ headers => [Connection => 'close'] });

sub outcome {
    my (%behavior) = @_;

    $proxy->on('*', \%behavior);
    $s->send('x');

    my ($report) = $reports->receive(waitSeconds => 20);

    $reports->ack($report);

    return JSON::XS::decode_json($report->{body})->{error}{message} // 'delivered';
}

sub expected {
    my ($response) = @_;

    my $end = index $response, "\r\n\r\n";
    my ($status) = $end >= 12 ? $response =~ m{\AHTTP/1\.. (\d{3})[ \r]}as : ();

    return "$REFUSED." if !$status || $status == 0;

    return $status =~ /^2/ && $end + 4 == length $response ? 'delivered' : "$REFUSED (status ${\ int $status}).";
}

for my $offset (0 .. length($HEAD) - 1) {
    my ($start, $rest) = (substr($HEAD, 0, $offset), substr $HEAD, $offset);

    is(outcome(respond => [$start, $rest]), 'delivered', "split at $offset");
    is(outcome(respond => [$start], close => 1), "$REFUSED.", "cut off at $offset");

    for my $byte (chr int rand 256, ("\0", "\r", "\n", ' ', '0', '9')[rand 6]) {
        my $damaged = $start . $byte . substr $rest, 1;
        my $expected = expected($damaged);

        is(outcome(respond => [$damaged], close => $expected ne 'delivered'), $expected,
           sprintf 'byte 0x%02x at %d', ord $byte, $offset);
    }
}

sub head_of_size { return "HTTP/1.1 200 OK\r\nVia: " . 'x' x ($_[0] - 26) . "\r\n\r\n" }

is(outcome(respond => [$_->[1]]), $_->[2], $_->[0]) for
    ['HTTP/1.0 without a reason', "HTTP/1.0 200\r\n\r\n", 'delivered'],
    ['another 2xx', "HTTP/1.1 204 No Content\r\n\r\n", 'delivered'],
    ['Content-Length in a 2xx', "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n", 'delivered'],
    ['a head of 4 KB', head_of_size(4096), 'delivered'],
    ['a longer one', head_of_size(4097), "$REFUSED."],
    ['an empty one', "\r\n\r\n", "$REFUSED."],
    ['a longer status', "HTTP/1.1 2000 OK\r\n\r\n", "$REFUSED."],
    ['a response that follows the head', "${HEAD}HTTP/1.1 200 OK\r\n\r\n", "$REFUSED (status 200)."],
    ['a demand for credentials', "HTTP/1.1 407 Secret\r\n\r\n", "$REFUSED (status 407)."];

$p->finish;

done_testing;
