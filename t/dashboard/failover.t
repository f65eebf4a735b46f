#!/usr/bin/perl

# The dashboard in a real Chromium while Redis rejects writes and fails over, by t/client/failover.mjs.
# Two nodes are behind a balancer, and Sentinel has a primary and two replicas.

use strict;
use warnings;

use Test::More;

use NgxQueues::Browser 'stories_ok';
use NgxQueues::RedisSentinel;
use NgxQueues::Server;

my $redis = NgxQueues::RedisSentinel->new(replicas => 2, down_after => 600_000);      # the story decides when to fail over

# By default, a send would succeed once the sentinels had confirmed that its replicas are down.

my %options = (http => 'queues_history off; queues_redis_timeout 8s; queues_redis_replicas 1 6s;', server => <<'END');
    location /dashboard/   { queues_dashboard; }
    location /api/v1/      { queues_queen_api o/logs; }
    location /v1/projects/ { queues_pubsub_api o; }
END
my $first = NgxQueues::Server->new(%options, redis => $redis);
my $second = NgxQueues::Server->new(%options, node_of => $first);
my $nodes = join ' ', map { 'server 127.0.0.1:' . $_->port . ';' } $first, $second;

# Writes have their own turns, so consecutive ones reach different nodes however often pages poll.

my $balancer = NgxQueues::Server->new(redis => 0, queues => 0,
    http => "upstream reads { $nodes } upstream writes { $nodes }"
            . ' map $request_method $nodes { GET reads; default writes; }',
    locations => 'location / { proxy_pass http://$nodes; }');

my $primary = $redis->primary;

stories_ok('failover.mjs', $balancer, KEY => $first->key,
    PRIMARY_PID => $primary->pid, PRIMARY_PORT => $primary->port, SENTINEL_PORT => ($redis->sentinels)[0]->port,
    REPLICA_PIDS => join ' ', map { $_->pid } $redis->replicas_of($primary));

$_->finish for $balancer, $second, $first;
is_deeply([ $redis->check ], [], 'the data is consistent');

done_testing;
