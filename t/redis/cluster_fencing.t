#!/usr/bin/perl

# Fencing and "queues_redis_replicas all" in a cluster. The cluster's own node
# timeout is a minute, so only the module can stop the isolated side.

use strict;
use warnings;

use Test::More;
use Time::HiRes 'time';

use NgxQueues::Fencing qw/node health fenced sends awaited is_online/;
use NgxQueues::RedisCluster;
use NgxQueues::Sender;
use NgxQueues::Shards qw/documented_acl queue_on send_status/;
use NgxQueues::Wait;

my $cluster = NgxQueues::RedisCluster->new(replicas => 2, relayed => 1,
    password => 'sesame', acl => documented_acl());
my ($primary) = $cluster->primaries;
my ($near, $far) = $cluster->replicas_of($primary);
my $server = node($cluster, 'queues_redis_replicas all 1s node_timeout=3s;');
my $queue = queue_on($server, $primary);

ok(wait_for(sub { awaited($queue, $primary) == 2 }), 'both replicas count');

subtest 'a partition' => sub {
    my %statuses;

    $cluster->network->isolate($primary, $near, $server);
    wait_for { $statuses{ send_status($queue) }++; fenced($server) };
    is(join(' ', keys %statuses), 503, 'no send is confirmed');
    like($server->error_log, qr/too few primaries confirm it/, 'the log');
    is($queue->post('/messages/receive', {})->{status}, 503, 'a receive fails');
    is(health($server), 503, 'the health check fails');

    $server->reload(drained => 30);
    is($queue->post('/messages/receive', {})->{status}, 503,
       'also in a new worker');

    $cluster->network->heal;
    sends($queue, 'sends resume after it');
};

subtest 'a replica that dies unseen' => sub {
    wait_for { awaited($queue, $primary) == 2 };
    $cluster->synced;

    my $fences = fenced($server);
    my $killed = time;

    $cluster->network->cut([$server], [$far]);
    $far->kill;
    sends($queue, 'sends resume');
    cmp_ok(time - $killed, '>', 3, 'but not before node_timeout');
    is(fenced($server), $fences, 'nothing is fenced');
    $cluster->network->heal;
};

subtest 'a new replica on the isolated side' => sub {
    my ($old, @voters) = grep { $_ != $primary } $cluster->primaries;
    my ($stays, $promoted) = $cluster->replicas_of($old);
    my $spare = $cluster->new_spare;
    my $sender = NgxQueues::Sender->new(queue_on($server, $old));
    my $fences = fenced($server);

    wait_for { awaited($sender->queue, $old) == 2 };
    $sender->is_accepted('a send before the partition');

    $cluster->network->isolate($old, $stays, $spare, $server);
    wait_for { $sender->attempt; fenced($server) > $fences };
    ok($cluster->await_promotion($promoted, $primary, @voters),
       'the other side promotes');

    $cluster->attach($spare, $old);
    wait_for { is_online($spare, $old) };
    $sender->stays_rejected('it does not stand in for the promoted one');

    $cluster->network->heal;
    $sender->lost_nothing($old);
};

$server->finish;

done_testing;
