#!/usr/bin/perl

# In every API, a long poll ends without messages when its JWT expires.

use strict;
use warnings;

use Test::More;

use NgxQueues::Jwt;
use NgxQueues::Pubsub;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $key = NgxQueues::Jwt->secret;
my $s = NgxQueues::Server->new(
    http => 'queues_jwt_leeway 0;' . $key->directive,
    server => 'location /v1/projects/ { queues_pubsub_api o; }'
              . ' location /api/v1/ { queues_queen_api o/p; }');

my $queue = NgxQueues::Queue->new($s);
my $pubsub = NgxQueues::Pubsub->new($s);
my $queen = NgxQueues::Queen->new($s);

$pubsub->topic('orders');
$pubsub->sub('billing', 'orders');
$queen->configure('log', leaseTime => 60);

sub polls {
    my ($expires) = @_;

    my $client = $s->client(key => $key->token(
        NgxQueues::Jwt::claims(roles => ['*@*'], exp => $expires)));

    return ($client,
            $queue->park(at => $client),
            $pubsub->park('billing', 1, at => $client),
            $queen->park('log', at => $client, timeout => 3_600_000));
}

sub outcomes {
    my ($client, @polls) = @_;

    return join ', ', map {
        my $json = $_->{json} // {};

        "$_->{status} " . @{ $json->{messages} // $json->{receivedMessages} // [] };
    } $client->wait_all(\@polls, scaled(30));
}

my $expires = time + int scaled(4);
my @expiring = polls($expires);
my @lasting = polls(time + 10 * 365 * 86400);

# The hour-long pop ends with the token. The other two would still be waiting,
# first in line, if only their own 20 seconds limited them.

is(outcomes(@expiring[0, 3]), '204 0', 'the pop ends');
sleep 1;
cmp_ok(time, '>=', $expires, 'not before its token');

$queue->send('late');
$pubsub->publish('orders', 'late');
$queen->push('log', 'late');

is(outcomes(@expiring[0 .. 2]), '200 0, 200 0', 'so do the receive and the pull');
is(outcomes(@lasting), '200 1, 200 1, 200 1', 'a valid token gets the messages');

$s->finish;
done_testing;
