#!/usr/bin/perl

# Five sentinels with quorum 2. Two that lose the primary can replace it, because
# the three that still reach it vote for them.

use strict;
use warnings;

use Test::More;

use NgxQueues::Fencing qw/node node_listing health fenced awaited
                          receive_status/;
use NgxQueues::Findings 'findings';
use NgxQueues::Queue;
use NgxQueues::RedisSentinel;
use NgxQueues::Sender;
use NgxQueues::Wait;

my $ALL = 'queues_redis_replicas all 500ms; queues_redis_timeout 20s;';

my $redis = NgxQueues::RedisSentinel->new(replicas => 2, relayed => 1,
                                          sentinels => 5, quorum => 2);
my $primary = $redis->primary;
my ($near, $far) = $redis->replicas_of($primary);
my @confirming = ($redis->sentinels)[ 0 .. 2 ];
my @doubting = ($redis->sentinels)[ 3, 4 ];
my $server = node($redis, $ALL);
my $partial = node_listing(\@confirming, $redis, $ALL, node_of => $server);
my ($sender, $partial_sender) =
    map { NgxQueues::Sender->new(NgxQueues::Queue->new($_)) } $server, $partial;

# Returns when the node that lists all sentinels has stopped, or should have.

sub break_link {
    for my $each ($sender, $partial_sender) {
        wait_for { awaited($each->queue, $primary) == 2 } 60;
        $each->is_accepted('a send before the link breaks');
    }

    my $fences = fenced($server);

    $redis->network->cut([ $primary, $near, $confirming[0] ],
                         [ $far, @doubting ]);

    wait_for { $sender->attempt == 201 || fenced($server) > $fences } 60;

    return is(health($server), 503, 'three of five do not confirm the primary');
}

subtest 'a broken link that heals' => sub {
    break_link();

    # It then reports a reply from the primary 0 ms ago.

    $doubting[0]->command(qw/SENTINEL RESET queues/);
    $sender->stays_rejected('nor does a sentinel that was reset');

    $partial_sender->stays_rejected(
        'if a quorum is unlisted, sends keep waiting for the replica');
    is(receive_status(NgxQueues::Queue->new($partial)), 200, 'receives work');
    is(scalar findings($partial, 'sends_paused'), 1, 'the pause is reported');

    $redis->network->heal;
    wait_for { @{ $doubting[0]->command(qw/SENTINEL REPLICAS queues/) } == 2 }
        60;
    wait_for { @{ $doubting[0]->command(qw/SENTINEL SENTINELS queues/) } == 4 }
        60;
};

subtest 'a broken link with a failover' => sub {
    break_link();
    $partial_sender->stays_rejected('a node that lists three confirms no send');
    ok($redis->await_promotion($far, @doubting), 'the other two promote');

    $redis->network->heal;
    $_->lost_nothing($primary) for $sender, $partial_sender;
};

$_->finish for $server, $partial;

done_testing;
