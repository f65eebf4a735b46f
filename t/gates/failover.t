#!/usr/bin/perl

# Failovers with Sentinel and Cluster, a slot migration, a partition and a restart.
# GATE_MODULE gives the second node another build.

use strict;
use warnings;

use Test::More;

use NgxQueues::Gates;
use NgxQueues::RedisCluster;
use NgxQueues::RedisSentinel;
use NgxQueues::RedisServer;
use NgxQueues::Wait;

my $ROOT = 'ngxq:{o/p}';

sub site {
    my ($redis) = @_;

    return NgxQueues::Gates->new(nodes => 2, redis => $redis, modules => [ undef, $ENV{GATE_MODULE} ]);
}

# Each node fills its local limit and has a waiter, so nothing may start whether
# or not the event lasts long enough for the local fallback.

sub survives {
    my ($site, $name, $event) = @_;

    return subtest $name => sub {
        my $app = $site->app;

        $site->api(PATCH => '', { maxConcurrency => 2 });

        my @pending = map { $site->start('/running', node => $_) } 0, 1;
        my @running = map { $app->take } 1, 2;

        $site->api(PATCH => '', { maxConcurrency => 1 });
        $site->api(POST => '/pause');
        wait_for { $site->metric('paused', 0) && $site->metric('paused', 1) };
        push @pending, map { $site->start('/waiting', node => $_) } 0, 1;
        $site->await_counts(2, 2);

        $event->();

        # A worker can lack a connection before its gate has noticed that.
        $site->await_settings;
        $site->await_open;
        $site->await_counts(2, 2, 'all tickets are registered');
        is(join(' ', @{ $site->gate }{qw/state maxConcurrency/}), 'paused 1', 'the settings');
        $site->api(POST => '/resume');
        $app->respond(shift @running);
        $site->await_counts(1, 2, 'the limit holds');
        ok(!$app->has_connection, 'nothing has started');
        $app->respond(shift @running);
        $app->serve for 1, 2;
        is(statuses(@pending), '200 200 200 200', 'no request fails');
        $site->await_counts(0, 0);
    };
}

{
    my $redis = NgxQueues::RedisSentinel->new(replicas => 2, relayed => 1);
    my $site = site($redis);

    survives($site, 'Sentinel: a planned failover', sub { $redis->fail_over });
    survives($site, 'Sentinel: another one', sub { $redis->fail_over });

    subtest 'a cut-off node misses a new pause' => sub {
        $redis->network->isolate($site->node(1));
        $site->api(POST => '/pause');

        my @pending = map { $site->start("/node$_", node => $_) } 0, 1;

        is($site->app->serve->{uri}, '/node1', 'it serves alone');
        like($site->logged('/node1'), qr/^200 local /, 'and says so');
        $redis->network->heal;
        ok(wait_for(sub { $site->metric('paused', 1) }, 30), 'it learns the pause later');
        $site->api(POST => '/resume');
        $site->app->serve;
        is(statuses(@pending), '200 200', 'no request fails');
        $site->await_open;
    };

    $site->finish;
    is_deeply([ $redis->check ], [], 'the keys are consistent');
}

{
    my $redis = NgxQueues::RedisSentinel->new;
    my $site = site($redis);
    my $primary = $redis->primary;

    survives($site, 'Sentinel: the primary dies', sub { $primary->kill; $redis->fail_over });
    $site->finish;
}

{
    my $redis = NgxQueues::RedisCluster->new(replicas => 1, shards => 2);
    my $site = site($redis);

    survives($site, 'Cluster: the slot moves', sub {
        my $finish = $redis->begin_move($ROOT, grep { $_ != $redis->owner($ROOT) } $redis->primaries);

        wait_for { $site->offline_workers(0) == 2 };
        $finish->();
    });

    if ($redis->has_atomic_move) {
        survives($site, 'Cluster: the slot moves atomically', sub {
            $redis->move_atomically($ROOT, grep { $_ != $redis->owner($ROOT) } $redis->primaries);
        });
    }

    survives($site, 'Cluster: the primary dies', sub {
        my $primary = $redis->owner($ROOT);

        $redis->synced;
        $primary->kill;
        $redis->fail_over($primary);
    });

    $site->finish;
    is_deeply([ $redis->check ], [], 'the keys are consistent');
}

subtest 'Cluster: finished tickets do not return to the old shard' => sub {
    my $redis = NgxQueues::RedisCluster->new(shards => 2, aof => 1, config => [qw/--appendfsync always/]);
    my $site = NgxQueues::Gates->new(redis => $redis, gate => 'max_concurrency=1');
    my $source = $redis->owner($ROOT);
    my @pending = $site->start('/running');
    my $running = $site->app->take;

    push @pending, $site->start('/waiting');
    $site->await_counts(1, 1);
    $source->rewrite_aof;
    $site->app->respond($running);
    $site->app->serve;
    is(statuses(@pending), '200 200', 'both requests pass');
    $site->await_counts(0, 0);
    $redis->move($ROOT, grep { $_ != $source } $redis->primaries);
    $site->finish;
    $source->restart;
    is_deeply($source->command('KEYS', "$ROOT*"), [], 'its AOF has none of the keys');
};

{
    my $redis = NgxQueues::RedisServer->new(aof => 1, config => [qw/--appendfsync always/]);
    my $site = site($redis);

    survives($site, 'a restart without tickets', sub { $redis->kill; $redis->start });
    survives($site, 'a restart with tickets', sub { $redis->rewrite_aof; $redis->kill; $redis->start });
    survives($site, 'a restart with finished tickets', sub { $redis->kill; $redis->start });
    $site->finish;
    is_deeply([ $redis->check ], [], 'the keys are consistent');
}

done_testing;
