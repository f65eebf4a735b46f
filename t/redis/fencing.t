#!/usr/bin/perl

# With Sentinel, a node stops using a primary that may have been replaced.

use strict;
use warnings;

use Test::More;

use NgxQueues::Fencing qw/node health fenced sends keeps_sending/;
use NgxQueues::Findings 'findings';
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::RedisSentinel;
use NgxQueues::Shards qw/admin_locations send_status polled connections/;
use NgxQueues::Wait;

my $redis = NgxQueues::RedisSentinel->new(replicas => 2, relayed => 1);
my $network = $redis->network;
my @sentinels = $redis->sentinels;
my $primary = $redis->primary;
my ($near, $far) = $redis->replicas_of($primary);
my $push = NgxQueues::Push->new(redis => $redis, server => admin_locations(),
                                http => 'queues_redis_replicas 1 4s;'
                                        . 'queues_redis_timeout 8s;');
my $server = $push->server;
my $probe = NgxQueues::Queue->new($server);

subtest 'dead sentinels alone stop nothing' => sub {
    $_->kill for @sentinels;
    keeps_sending($probe, 'sends continue');
    $_->start for @sentinels;
    is(fenced($server), 0, 'nothing is fenced');
};

subtest 'a partition that heals' => sub {
    my $idle = NgxQueues::Queue->new($server);
    my $subscription = $push->subscribe;
    my $outside = node($redis, 'queues_push off;', node_of => $server);

    $network->cut([$primary], [$far]);
    $network->cut([$server], [ @sentinels[ 1, 2 ] ]);
    wait_for { connections($sentinels[0]) =~ /fencing/ };

    my $poll = $idle->park;

    $idle->parked;
    ok(wait_for(sub { fenced($server) }), 'the node logs why it stops');
    like($server->error_log, qr/only 1 of 2 known replicas .* few sentinels/,
         'with the counts');

    # A node that reaches the sentinels keeps serving.

    $_->send({ at => $outside->client }, 'behind the fence')
        for $idle, $subscription->queue;

    is(send_status($probe), 503, 'a send gets 503');
    is($probe->post('/messages/receive', {})->{status}, 503, 'a receive too');
    is(health($server), 503, 'and the health check');
    is(scalar $subscription->requests, 0, 'no delivery starts');
    like((findings($server, 'unavailable'))[0]{message}, qr/is fenced/,
         'the diagnostics name the cause');

    $network->heal;
    sends($probe, 'sends resume');
    is(health($server), 200, 'the health check passes');
    is(polled($idle, $poll), '200 behind the fence', 'the long poll is woken');
    ok($subscription->done, 'push resumes');
    is(fenced($server), 1, 'the fence was logged once');
    ok(wait_for(sub { !grep { connections($_) !~ /fencing/ } @sentinels }),
       'the worker stays connected to every sentinel');
    $outside->finish;
};

subtest 'a partition with a failover' => sub {
    $network->isolate($primary, $near, $sentinels[0], $server);
    ok($redis->await_promotion($far, @sentinels), 'the other side promotes');

    $server->reload(drained => 30);
    is(send_status($probe), 503, 'a new worker confirms no send');
    is(health($server), 503, 'and fails the health check');

    # It reaches everything, but first asks the sentinel that is out of date.

    my $late = node($redis, '', wait_for_redis => 0);

    ok(wait_for(sub { health($late) == 200 }, 60), 'another node starts');
    like(connections($far), qr/commands/, 'and uses the new primary');
    $late->finish;

    $network->heal;
    sends($probe, 'after the partition, sends resume');
    like(connections($far), qr/sends/, 'on the new primary');
};

$push->finish;

done_testing;
