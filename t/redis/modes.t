#!/usr/bin/perl

# queues_redis_mode: invalid settings, and modes that do not match the server.

use strict;
use warnings;

use Test::More;

use NgxQueues::RedisCluster;
use NgxQueues::RedisConfig qw/connects fails rejected/;
use NgxQueues::RedisSentinel;
use NgxQueues::Server;

my $checker = NgxQueues::Server->new(redis => 0, start => 0);
my $server = NgxQueues::Server->new(redis => 0, start => 0);

for my $case (
    [ '127.0.0.1:1', 'sentinel', 'write sentinel=VALUE' ],
    [ '127.0.0.1:1', 'sentinel=', 'write sentinel=VALUE' ],
    [ '127.0.0.1:1', 'cluster; queues_redis_mode cluster', 'is duplicate' ],
    [ '127.0.0.1:1 127.0.0.1:2', 'standalone', 'takes one address' ],
    [ '127.0.0.1:1 unix:/a', 'cluster', 'only in standalone mode' ],
    [ '127.0.0.1:1', 'cluster; queues_redis_database 1', 'only database 0' ],
    [ 'redis://127.0.0.1:1/1', 'cluster', 'only database 0' ],
    [ 'redis://:a@127.0.0.1:1 redis://:b@127.0.0.1:2', 'cluster', 'first URL' ],
    [ '127.0.0.1:1 rediss://127.0.0.1:2', 'cluster', 'first URL' ],
    [ '127.0.0.1:1', 'cluster; queues_redis_sentinel_user a', 'no effect' ])
{
    my ($addresses, $mode, $reason) = @$case;

    rejected($checker, "queues_redis $addresses; queues_redis_mode $mode;",
             qr/$reason/, "$addresses with $mode");
}

my $cluster = NgxQueues::RedisCluster->new(shards => 2);
my $monitored = NgxQueues::RedisSentinel->new(sentinels => 1);
my ($sentinel) = $monitored->sentinels;
my $single = $monitored->primary;
my ($replica) = $monitored->replicas_of($single);
my $owner = $cluster->owner('ngxq:{o/p}');
my ($other) = grep { $_ != $owner } $cluster->primaries;

sub directives {
    my ($node, $mode) = @_;

    return 'queues_redis ' . $node->tcp_address . "; queues_redis_mode $mode;";
}

$sentinel->command(qw/SENTINEL MONITOR demoted 127.0.0.1/,
                   $replica->client_port, 1);

for my $case (
    [ $other, 'standalone', 'set "queues_redis_mode cluster"' ],
    [ $sentinel, 'standalone', 'set "queues_redis_mode sentinel=NAME"' ],
    [ $single, 'cluster', 'not a cluster node; set queues_redis_mode' ],
    [ $sentinel, 'cluster', 'not a cluster node; set queues_redis_mode' ],
    [ $single, 'sentinel=queues', 'not a sentinel; list sentinels' ],
    [ $other, 'sentinel=queues', 'not a sentinel; list sentinels' ],
    [ $sentinel, 'sentinel=unknown', 'no primary of that name' ],
    [ $sentinel, 'sentinel=demoted', 'the sentinel names a replica' ])
{
    my ($node, $mode, $reason) = @$case;

    fails($server, directives($node, $mode), qr/$reason/, "$mode: $reason");
}

my $seed = directives($other, 'cluster');
my @announce = qw/CONFIG SET cluster-preferred-endpoint-type/;

$other->command(@announce, 'unknown-endpoint');
connects($server, $seed, 'an empty host is the host of the seed');

$other->command(@announce, 'hostname');
fails($server, $seed, qr/no valid address/, 'nodes without a host name');
$other->command(@announce, 'ip');

$owner->command(qw/CLUSTER DELSLOTS/, $cluster->slot('ngxq:{o/p}'));
$owner->command(qw/ACL SETUSER default -cluster|slots/);
fails($server, directives($owner, 'cluster'), qr/permission \+cluster\|slots/,
      'CLUSTER SLOTS is denied');
connects($server, directives($single, 'standalone'), 'explicit standalone mode');

NgxQueues::RedisConfig::eventually($server, "$seed queues_redis_timeout 300ms;",
    'CLUSTERDOWN gives 503 at the deadline', sub {
        NgxQueues::RedisConfig::list_status($server) == 503
        && shift =~ /request failed: the Redis cluster is down/
    });

$server->finish;

done_testing;
