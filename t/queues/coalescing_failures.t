#!/usr/bin/perl

# Coalesced calls with a full Redis, missing replicas and an exiting worker.

use strict;
use warnings;

use Test::More;

use NgxQueues::Burst;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $TIMEOUT = 'queues_redis_timeout 60s;';

my $redis = NgxQueues::RedisServer->new;
my $server = NgxQueues::Server->new(redis => $redis, http => $TIMEOUT);
my $queue = NgxQueues::Queue->new($server, visibilityTimeoutSeconds => 600);
my @sends = ([$queue->path('/messages'), { body => 'body' }]) x 3;

sub statuses { return join ' ', map { $_->{status} } @_ }

sub node {
    my ($http) = @_;

    my $node = NgxQueues::Server->new(node_of => $server, http => $http);

    wait_for { $node->client->get($queue->path)->{status} == 200 } 30;

    return $node;
}

subtest 'out of memory' => sub {
    my $burst = NgxQueues::Burst->new($server);

    $burst->run(@sends);
    $redis->command(qw/CONFIG SET maxmemory 1/);
    is(statuses($burst->run(@sends)), '503 503 503', 'sends are rejected');

    my @handles = map { $_->{json}{messages}[0]{receiptHandle} }
        $burst->run(([$queue->path('/messages/receive'), {}]) x 3);

    $burst->run(map { ['/v1/receipts/ack', { receiptHandles => [$_] }] } @handles);
    is($queue->counts, '0 0 0', 'receives and acks drain the queue');
    $redis->command(qw/CONFIG SET maxmemory 0/);
};

subtest 'shutdown' => sub {
    my $node = node($TIMEOUT);
    my $burst = NgxQueues::Burst->new($node);

    $redis->stop;

    my @pending = map { $burst->start(@sends) } 1, 2;

    $burst->client->get('/v1', fresh => 1);
    $node->signal('QUIT');
    wait_for { !eval { $burst->client->get('/v1', fresh => 1) } } 30;
    $redis->cont;

    is(statuses($burst->client->wait_all(\@pending, 60)),
       '201 201 201 201 201 201', 'pending sends complete');
    is($queue->counts, '6 0 0', 'each is stored once');
    $node->quit;
};

subtest 'missing replicas' => sub {
    my $node = node("$TIMEOUT queues_redis_replicas 1 50ms;");

    is(statuses(NgxQueues::Burst->new($node)->run(@sends)), '503 503 503',
       'no send is reported as stored');
    $node->quit;
};

$server->finish(allow => [qr/memory/]);

done_testing;
