#!/usr/bin/perl

# A Redis clock that jumps, seen through the APIs. t/engine/lib/clock.t has the
# cases of each engine.

use strict;
use warnings;

use Test::More;

use NgxQueues::Pubsub;
use NgxQueues::Push;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Wait;

my $redis = NgxQueues::RedisServer->new(clock => 1);
my $clock = $redis->clock;
my $push = NgxQueues::Push->new(redis => $redis);
my $server = $push->server;

subtest 'a FIFO delay after the clock was ahead' => sub {
    my $queue = NgxQueues::Queue->new($server, kind => 'fifo',
        delaySeconds => 60, contentBasedDeduplication => \1);

    $clock->set(3600);
    $queue->send({ body => 'ahead', groupId => 'a' });
    $clock->advance(61);
    is($queue->ack($queue->receive), 'ok', 'the first delay has ended');

    $clock->set(0);
    $queue->send({ body => 'new', groupId => 'b' });
    $clock->advance(61);
    is(($queue->receive)[0]{body}, 'new', 'ends in time');
};

subtest 'the clock goes back after a push worker was killed' => sub {
    my $subscription = $push->subscribe;

    $subscription->send('before');
    ok($subscription->done, 'delivered before');

    $server->kill_worker;
    $clock->set(-3600);
    $subscription->send('after');
    ok($subscription->done(30), 'another worker takes over');
};

subtest 'messages expire while the clock is 30 days ahead' => sub {
    my %node = (redis => $redis, node_of => $server);
    my @nodes = (NgxQueues::Pubsub::server(%node),
                 NgxQueues::Queen::server(%node));
    my $pubsub = NgxQueues::Pubsub->new($nodes[0]);
    my $queen = NgxQueues::Queen->new($nodes[1]);

    $clock->set(0);
    NgxQueues::Queue->new($server, name => 'standard', retentionSeconds => 86400)->send('a');
    NgxQueues::Queue->new($server, name => 'fifo', kind => 'fifo', retentionSeconds => 86400)
        ->send({ body => 'a', groupId => 'g', deduplicationId => 'a' });

    $pubsub->topic('topic');
    $pubsub->sub('unordered', 'topic');
    $pubsub->sub('ordered', 'topic', enableMessageOrdering => \1);
    $pubsub->publish('topic', 'a');

    $queen->configure('log', retentionEnabled => \1, retentionSeconds => 86400);
    $queen->push('log', 'a');

    $clock->set(30 * 86400);

    for my $name (qw/standard fifo unordered ordered log/) {
        ok(wait_for(sub {
            grep { $_->error_log =~ /\[error\].*"$name" has messages that expired/ }
                 $server, @nodes
        }, 40), "a warning names \"$name\"");
    }

    $_->finish for @nodes;
};

$push->finish;

done_testing();
