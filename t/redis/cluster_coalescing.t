#!/usr/bin/perl

# Redis Cluster: coalesced calls that are held across a reload, a migration and
# a failover run exactly once, or not at all.

use strict;
use warnings;

use Test::More;

use NgxQueues::Burst;
use NgxQueues::RedisCluster;
use NgxQueues::Server;
use NgxQueues::Shards 'queue_on';
use NgxQueues::Wait;

my $cluster = NgxQueues::RedisCluster->new(shards => 2, replicas => 1);
my ($source, $target) = $cluster->primaries;
my $server = NgxQueues::Server->new(redis => $cluster,
    http => 'queues_redis_timeout 60s; queues_redis_replicas 1 30s;');
my $queue = queue_on($server, $source, visibilityTimeoutSeconds => 600);
my @numbers = 1 .. 70;    # more than one batch
my @sends = map {
    [ $queue->path('/messages'), { messages => [ { body => "$_" } ] } ]
} @numbers;

sub statuses { return [ map { $_->{status} } @_ ] }
sub numbers { return [ sort { $a <=> $b } map { $_->{body} } @_ ] }

# Starts the requests and reloads. The function that it returns waits for them.

sub in_old_worker {
    my (@requests) = @_;

    wait_for { (() = $server->worker_pids) == 1 } or die "a worker remains\n";

    my $burst = NgxQueues::Burst->new($server);
    my @pending = $burst->start(@requests);

    $server->client->get('/v1');    # the worker has read the requests
    $server->reload;

    return sub { $burst->client->wait_all(\@pending, 60) };
}

subtest 'sends during a migration' => sub {
    my $finish = $cluster->begin_move($queue->root, $target);
    my $responses = in_old_worker(@sends);

    $finish->();
    is_deeply(statuses($responses->()), [ (201) x @sends ], 'all succeed');
    cmp_ok($target->calls('wait'), '>', 0, 'the new shard got WAIT');
    is($queue->counts, '70 0 0', 'each is stored once');
};

subtest 'receives during a failover' => sub {
    $cluster->synced;
    $target->command(qw/CLIENT PAUSE 60000 WRITE/);

    my $responses = in_old_worker(
        ([ $queue->path('/messages/receive'), { maxMessages => 1 } ]) x @sends);

    # fail_over would wait for the paused node to copy the new primary's writes.

    my ($replica) = $cluster->replicas_of($target);

    wait_for {
        $target->command(qw/CLUSTER NODES/) =~ /^$replica->{id} \S+ slave /m
    } 60;
    $replica->command(qw/CLUSTER FAILOVER/);
    wait_for { $replica->is_primary && !$target->is_primary };
    $target->command(qw/CLIENT UNPAUSE/);
    $cluster->settle;

    my @responses = $responses->();

    is_deeply(statuses(@responses), [ (200) x @sends ], 'all succeed');
    is_deeply(numbers(map { @{ $_->{json}{messages} } } @responses), \@numbers,
              'each message is received once');
};

subtest 'sends that time out while they are held' => sub {
    $server->configure(http => 'queues_redis_timeout 1s;');
    $server->reload(drained => 30);
    $server->configure(http => '');

    my $finish = $cluster->begin_move($queue->root, $source);

    is_deeply(statuses(in_old_worker(@sends)->()), [ (503) x @sends ],
              'all get 503');
    $finish->();
    is($queue->counts, '0 70 0', 'none is stored');
};

$server->finish;
is_deeply([ $cluster->check ], [], 'the stored data is consistent');

done_testing;
