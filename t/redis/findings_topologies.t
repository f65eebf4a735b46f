#!/usr/bin/perl

# The findings about replicas, Sentinel and Cluster, with the documented ACL.

use strict;
use warnings;

use Test::More;

use NgxQueues::Findings qw/findings problems risks documented_acl/;
use NgxQueues::RedisCluster;
use NgxQueues::RedisSentinel;
use NgxQueues::Server;
use NgxQueues::Wait;

my @safe = (aof => 1, config => [qw/--maxmemory 100mb --appendfsync always/],
            password => 'secret', acl => documented_acl() . ' +config|get +scan');
my @node = (accept => 'slow_disk', locations => 'location / { queues_api; }
    location = /metrics { queues_metrics; queues_auth off; }');

sub becomes {
    my ($server, $expected, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my $problems;

    wait_at_most { ($problems = problems($server)) eq $expected } 40;

    return is($problems, $expected, $name);
}

sub reload {
    my ($server, $http) = @_;

    $server->configure(http => $http);

    return $server->reload(drained => 20);
}

# The first request may precede the connection, but does not race an upload.

sub connecting_node {
    my ($redis, %options) = @_;

    $_->load_library for $redis->primaries;

    return NgxQueues::Server->new(@node, %options, redis => $redis, wait_for_redis => 0);
}

sub unknown { return join ' ', map { $_->{check} } findings(@_, 'unknown') }

subtest 'Sentinel' => sub {
    my $redis = NgxQueues::RedisSentinel->new(@safe, replicas => 2);
    my $server = connecting_node($redis);

    is(problems($server), '', 'the first request');
    ok(wait_for(sub { unknown($server) eq '' }), 'no check stays unknown');

    my $partial = NgxQueues::Server->new(@node, redis => 0, http => $redis->directives =~ s/queues_redis \K\S+ //r);

    wait_for { findings($partial, 'unlisted_sentinels') };
    is(unknown($partial), 'sentinel_quorum', 'unless a sentinel is not listed');
    $partial->finish;

    reload($server, 'queues_redis_replicas 1 500ms;');
    becomes($server, 'partial_wait', 'one of two replicas');

    reload($server, 'queues_redis_replicas 2 500ms;');
    becomes($server, 'few_replicas', 'two of two');

    reload($server, 'queues_redis_replicas all 500ms;');
    becomes($server, '', 'all of two');

    my ($replica) = $redis->replicas_of($redis->primary);

    $replica->stop;
    becomes($server, 'missing_replica replica_lag', 'a replica hangs');
    like((findings($server, 'replica_lag'))[0]{message},
         qr/:${\ $replica->port} is behind/, 'the message names it');

    $replica->kill;
    becomes($server, 'few_replicas missing_replica', 'it dies');

    $_->kill for $redis->sentinels;
    reload($server, 'queues_redis_timeout 1s; queues_redis_replicas 1 500ms;');
    is_deeply([ map { @$_{qw/check shard/} } findings($server, 'error') ],
              [ 'unavailable', undef ], 'a new worker finds no primary');
    like(unknown($server), qr/^not_checked /, 'and checks nothing');
    ok(!exists risks($server)->{no_aof}, 'so the gauge is absent');

    $server->finish;
};

subtest 'Cluster' => sub {
    my $redis = NgxQueues::RedisCluster->new(@safe);
    my $server = connecting_node($redis);

    is(problems($server), '', 'the first request');
    is(unknown($server), 'cluster_coverage',
       'what the module cannot see');

    my ($first, $last) = map { $redis->owner($_) } 297, 16383;

    $first->command(qw/CONFIG SET maxmemory 0/);
    is(join(' ', map { @$_{qw/check shard/} } findings($server, 'warn')),
       'no_maxmemory ' . $first->tcp_address, 'a finding names its shard');

    $redis->move(9570, $first);
    reload($server, '');
    becomes($server, 'no_maxmemory global_keys', 'the global keys are together');

    $last->kill;
    is(problems($server), 'unavailable no_maxmemory global_keys',
       'while a shard is down, the others are still checked');
    is(join(' ', map { $_->{shard} } findings($server, 'error|not_checked')),
       join(' ', ($last->tcp_address) x 2), 'that shard is not');

    my $risks = risks($server);

    is($risks->{no_maxmemory}, 1, 'a failed check keeps its gauge');
    ok(!exists $risks->{no_aof}, 'but no check passes for all shards');

    $server->finish;
};

done_testing;
