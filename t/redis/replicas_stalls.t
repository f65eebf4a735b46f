#!/usr/bin/perl

# A disk that stalls for less than queues_redis_timeout fails no send, in any mode.
# With Sentinel, neither does a replica that stops, restarts or hangs.

use strict;
use warnings;

use Test::More;
use Time::HiRes 'sleep';

use NgxQueues::Fencing qw/node awaited/;
use NgxQueues::Findings 'findings';
use NgxQueues::Queue;
use NgxQueues::RedisCluster;
use NgxQueues::RedisSentinel;
use NgxQueues::RedisServer;
use NgxQueues::Shards qw/queue_on start_send/;
use NgxQueues::SlowSync;
use NgxQueues::Wait;

# The stall outlasts one long WAIT, and leaves a busy machine time to spare.

my $TIMEOUT = 'queues_redis_timeout 8s;';
my $STALL = 4500;

my @DURABLE = (aof => 1, config => [qw/--appendfsync always/]);
my $disks = NgxQueues::SlowSync->new;

# Ten sends a second, which do not wait for each other

sub no_send_fails {
    my ($queue, $seconds, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my (@requests, %statuses);

    for (1 .. 10 * $seconds) {
        push @requests, $queue->client->start(POST => $queue->path('/messages'), { body => 'x' },
                                              fresh => 1, timeout => 30);
        sleep 0.1;
    }

    $statuses{ $_->{status} }++ for $queue->client->wait_all(\@requests, 30);

    return is_deeply(\%statuses, { 201 => 10 * $seconds }, "$name fails no send") || diag explain \%statuses;
}

sub counts {
    my ($queue, $primary) = @_;

    return wait_for(sub { awaited($queue, $primary) == 1 }, 60) || die "the replica does not count\n";
}

sub stalls {
    my ($queue, $primary, $replica) = @_;

    counts($queue, $primary);
    $replica->await_rewrite;

    for ([primary => $primary], [replica => $replica]) {
        my ($role, $redis) = @$_;

        $disks->once($STALL, $redis);
        no_send_fails($queue, 2, "a long sync of the $role");
        ok(!-e $redis->dir . '/next_sync', 'which has happened');
        counts($queue, $primary);
    }

    $disks->every(2000, $replica);
    no_send_fails($queue, 6, 'a replica whose every sync takes 2 s');
    $disks->every(0, $replica);

    return;
}

subtest 'standalone' => sub {
    my $primary = $disks->run(sub { NgxQueues::RedisServer->new(@DURABLE, port => 1) });
    my $replica = $disks->run(sub { NgxQueues::RedisServer->new(@DURABLE, port => 1, replica_of => $primary) });
    my $server = node($primary, $TIMEOUT);

    stalls(NgxQueues::Queue->new($server), $primary, $replica);
    $server->finish;
};

subtest 'Cluster' => sub {
    my $redis = $disks->run(sub { NgxQueues::RedisCluster->new(@DURABLE, replicas => 1) });
    my ($primary) = $redis->primaries;
    my $server = node($redis, $TIMEOUT);

    stalls(queue_on($server, $primary), $primary, $redis->replicas_of($primary));
    $server->finish;
};

subtest 'Sentinel' => sub {
    my $redis = $disks->run(sub { NgxQueues::RedisSentinel->new(@DURABLE) });
    my $primary = $redis->primary;
    my ($replica) = $redis->replicas_of($primary);
    my $server = node($redis, $TIMEOUT);
    my $queue = NgxQueues::Queue->new($server);

    stalls($queue, $primary, $replica);

    for ([hangs => 'stop', 'cont'], [stops => 'shutdown', 'start'], [restarts => 'restart', 'await_rewrite']) {
        my ($name, $fault, $repair) = @$_;

        counts($queue, $primary);
        $replica->$fault;
        no_send_fails($queue, 3, "a replica that $name");
        $replica->$repair;
    }

    $server->finish;
};

subtest 'the primary is fenced during a wait' => sub {
    my $redis = NgxQueues::RedisSentinel->new;
    my $primary = $redis->primary;
    my ($replica) = $redis->replicas_of($primary);
    my $server = node($redis, 'queues_redis_timeout 15s;');
    my $queue = NgxQueues::Queue->new($server);

    counts($queue, $primary);
    $_->kill for $redis->sentinels, $replica;

    my ($response) = $queue->client->wait_all([ start_send($queue, 'x') ], 30);

    like("$response->{status} $response->{json}{message}", qr/^503 .* primary may have been replaced/,
         'the send gets that cause');
    unlike(join(' ', map { $_->{message} } findings($server, 'replica_lag')), qr/did not confirm a send/,
           'and no replica is blamed');
    $server->finish;
};

done_testing;
