#!/usr/bin/perl

# A consumer that creates its resources at startup can start on a full Redis.

use strict;
use warnings;

use Test::More;

use NgxQueues::Pubsub;
use NgxQueues::Server;
use NgxQueues::Sqs;

my $server = NgxQueues::Server->new(NgxQueues::Sqs::server_options(),
    server => 'location /v1/projects/ { queues_pubsub_api o; }');
my $sqs = NgxQueues::Sqs->new($server);
my $pubsub = NgxQueues::Pubsub->new($server);
my $redis = $server->redis->client;
my %topic = (topic => $pubsub->name(topics => 'old'));

sub create_queue {
    my ($name, @options) = @_;

    return $server->client->post('/v1/organizations/o/projects/p/queues',
                                 { name => $name }, @options)->{status};
}

sub create_all {
    my ($name) = @_;

    return join ' ', create_queue($name),
        $sqs->error(CreateQueue => QueueName => $name) || 'ok',
        $pubsub->put(topics => $name, {})->{status},
        $pubsub->put(subscriptions => $name, \%topic)->{status};
}

my @keyed = ('keyed', headers => { 'Idempotency-Key' => 'first' });

is(create_all('old'), '201 ok 200 200', 'the resources are created');
is(create_queue(@keyed), 201, 'one with an idempotency key');

$redis->call(qw/CONFIG SET maxmemory 1/);

is(create_all('old'), '409 ok 409 409', 'existing names get the usual response');
is(create_all('new'), '503 ServiceUnavailable 503 503', 'new names are rejected');
is($sqs->error(CreateQueue => QueueName => 'old',
               Attributes => { DelaySeconds => '5' }),
   'QueueAlreadyExists', 'SQS still compares the attributes');
is(create_queue(@keyed), 503, 'a retry with its key is not a conflict');

$redis->call(qw/CONFIG SET maxmemory 0/);
$server->finish;

done_testing;
