#!/usr/bin/perl

# Redis Cluster: an unavailable shard affects only its own projects.

use strict;
use warnings;

use Test::More;

use NgxQueues::Metrics;
use NgxQueues::Push;
use NgxQueues::RedisCluster;
use NgxQueues::Shards qw/admin_locations queue_on send_status polled metric_is/;
use NgxQueues::Wait;

my $cluster = NgxQueues::RedisCluster->new(shards => 2, aof => 1);

# The failing shard has the push members and the maintenance schedule. With the
# long timeout, anything that waits for that shard fails the test.

my ($failing, $healthy) = map { $cluster->owner($_) } qw/ngxq:{push} ngxq:known/;
my $push = NgxQueues::Push->new(redis => $cluster, server => admin_locations(),
                                http => 'queues_redis_timeout 300s;');
my $server = $push->server;
my $metrics = NgxQueues::Metrics->new($server->client, '/metrics');

# more projects than a worker maintains concurrently

my @stalled = map { $push->subscribe(queue => queue_on($server, $failing)) }
    1 .. 10;
my $working = $push->subscribe(queue => queue_on($server, $healthy));
my ($lost, $kept) = map { queue_on($server, $_) } $failing, $healthy;

sub health { return $server->client->get('/health')->{status} }

sub shard_is {
    my ($shard, $value) = @_;

    my $name = sprintf 'queues_redis_shard_links{shard="%s",kind="commands"}',
        $shard->tcp_address;

    return metric_is($metrics, $name, $value);
}

sub others_work {
    my $dead_letters = queue_on($server, $healthy);
    my $queue = NgxQueues::Queue->new($server,
        project => $dead_letters->{project}, visibilityTimeoutSeconds => 2,
        redrivePolicy => { deadLetterQueueId => $dead_letters->name,
                           maxReceiveCount => 1 });

    $queue->send('expired');
    $queue->receive;
    is(polled($dead_letters, $dead_letters->park), '200 expired',
       'maintenance and long polls continue');
    $working->send('pushed');
    ok($working->done, 'push continues');
    shard_is($failing, 0);
    shard_is($healthy, 1);
    metric_is($metrics, 'queues_redis_up', 1);
    metric_is($metrics, 'queues_projects_complete', 0);
    like($metrics->scrape, qr/queue="${\ $kept->name}"/, 'metrics continue');
    is(health(), 200, 'the node is healthy');

    return;
}

subtest 'a shard hangs' => sub {
    # the worker learns of new subscriptions through the failing shard
    $_->send('before') for @stalled, $working;
    $_->done for @stalled, $working;
    $failing->stop;
    others_work();
    $failing->cont;
    shard_is($failing, 1);
};

subtest 'a shard dies' => sub {
    $server->configure(http => $push->directives
                               . 'queues_push_max_deliveries 1;');
    $server->reload(drained => 30);
    $working->send('owned by the new worker');
    $working->done;

    # this delivery has the only slot, and its result cannot be recorded

    $stalled[1]->on({ hold => 'outage' });
    $stalled[1]->send('unsettled');
    $stalled[1]->wait(2);

    my @messages = map { $_->send('leased'); $_->receive } $lost, $kept;
    my $poll = $lost->park(waitSeconds => 3);

    $lost->parked;
    $failing->written;
    $failing->kill;
    is(send_status($lost), 503, 'its projects get 503');
    $push->endpoint->release('outage');
    is($kept->client->post('/v1/receipts/ack', { receiptHandles =>
           [ map { $_->{receiptHandle} } @messages ] })->{status},
       503, 'so does an ack that spans both shards');
    others_work();
    is(polled($lost, $poll), 200, 'a long poll on it ends empty');
    $cluster->start;
    shard_is($failing, 1);
    is($kept->ack(@messages), 'ok stale', 'the ack can be retried');
    $stalled[0]->send('after');
    ok($stalled[0]->done, 'its push deliveries resume');
    metric_is($metrics, 'queues_projects_complete', 1);
};

subtest 'the shard with the list of projects dies, then the other' => sub {
    $healthy->kill;
    is(health(), 200, 'either shard keeps the node healthy');
    metric_is($metrics, 'queues_redis_up', 1);
    metric_is($metrics, 'queues_projects_complete', 0);
    $failing->kill;
    is(health(), 503, 'without any shard, it is unhealthy');
    metric_is($metrics, 'queues_redis_up', 0);
};

$push->finish;

done_testing;
