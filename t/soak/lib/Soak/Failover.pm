package Soak::Failover;

# Faults of an NgxQueues::RedisTopology without a password.

use strict;
use warnings;

use Exporter 'import';
use List::Util 'any';
use Time::HiRes 'sleep';

use NgxQueues::Wait;

use Soak::Journal 'now';

our @EXPORT = qw/$DEFAULT_NODE_TIMEOUT durable_redis replicas_directive
                 cut_replication allow_replication isolate promotion restore/;

# In seconds. Redis Cluster and nginx have the same default.

our $DEFAULT_NODE_TIMEOUT = 15;

# The options of a Redis that nginx uses without queues_redis_accept. With a
# maxmemory, the default project limit applies too.

sub durable_redis {
    return (aof => 1, config => [qw/--appendfsync always --maxmemory 1gb/]);
}

# $replicas is "default", "all", a number, or "off". The default takes its
# timeout from queues_redis_timeout.

sub replicas_directive {
    my ($redis, $replicas, $timeout) = @_;

    my @arguments = $replicas eq 'default' ? ()
                    : $replicas eq 'off' ? 'off' : ($replicas, $timeout);

    push @arguments, "node_timeout=$redis->{down_after}ms"
        if $replicas =~ /default|all/ && $redis->can('mode')
           && $redis->mode eq 'cluster'
           && $redis->{down_after} != 1000 * $DEFAULT_NODE_TIMEOUT;

    return @arguments ? "queues_redis_replicas @arguments;" : '';
}

# On loopback a replica never lags, so a kill alone would lose nothing. A wrong
# password keeps these replicas from reconnecting.

sub cut_replication {
    my ($redis, $primary, @replicas) = @_;

    $_->command(qw/CONFIG SET masterauth wrong/) for @replicas;

    return $primary->command(qw/CLIENT KILL TYPE replica/)
        if @replicas == $redis->replicas_of($primary);

    $_->command(qw/CLIENT KILL TYPE master/) for @replicas;
}

sub allow_replication { $_->command(qw/CONFIG SET masterauth/, '') for @_ }

# Cuts the members off, with the last sentinel: the topology asks the first.

sub isolate {
    my ($redis, @members) = @_;

    $redis->network->isolate(@members,
        $redis->can('sentinels') ? ($redis->sentinels)[-1] : ());
}

# Waits for a promotion. Returns the last time at which it had not happened.

sub promotion {
    my (@replicas) = @_;

    my $before = now;
    my $deadline = $before + 60;

    while ((my $time = now) < $deadline) {
        return $before if any { $_->is_primary } @replicas;

        $before = $time;
        sleep 0.02;
    }

    die "no replica was promoted:\n", map { $_->log } @replicas;
}

# Restarts dead nodes and waits until every primary has all its replicas.

sub restore {
    my ($redis) = @_;

    $redis->settle;
    $redis->start;

    wait_for {
        !any { $redis->replicas_of($_) < $redis->{replicas} } $redis->primaries
    } 60 or die "a primary lacks replicas\n";

    $redis->synced;
}

1;
