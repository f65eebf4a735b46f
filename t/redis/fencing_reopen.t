#!/usr/bin/perl

# An isolated primary has been replaced. Neither new workers nor a new replica
# make it confirm sends again.

use strict;
use warnings;

use Test::More;

use NgxQueues::Fencing qw/node health fenced awaited receive_status is_online/;
use NgxQueues::Findings 'findings';
use NgxQueues::Queue;
use NgxQueues::RedisSentinel;
use NgxQueues::Sender;
use NgxQueues::Server;
use NgxQueues::Wait;

my $ALL = 'queues_redis_replicas all 500ms;';

my $redis = NgxQueues::RedisSentinel->new(replicas => 2, relayed => 1);
my ($near_sentinel, @far_sentinels) = $redis->sentinels;
my $primary = $redis->primary;
my ($near, $far) = $redis->replicas_of($primary);
my $spare = $redis->new_spare;

my (%nodes, %senders);

$nodes{steady} = node($redis, $ALL);
$nodes{all} = node($redis, $ALL, node_of => $nodes{steady});
$nodes{one} = node($redis, 'queues_redis_replicas 1 500ms;',
                   node_of => $nodes{steady});

for my $name (sort keys %nodes) {
    my $queue = NgxQueues::Queue->new($nodes{$name});

    wait_for { awaited($queue, $primary) == ($name eq 'one' ? 1 : 2) };
    $senders{$name} = NgxQueues::Sender->new($queue);
    $senders{$name}->is_accepted("a send to \"$name\" before the partition");
}

# A partition can include only running processes. This nginx gets the module's
# directives later, so it then knows as little as one that has just started.

my $fresh = NgxQueues::Server->new(node_of => $nodes{steady}, queues => 0,
                                   locations => '');

$senders{fresh} = NgxQueues::Sender->new(
    NgxQueues::Queue->new($fresh, client => $nodes{steady}->client));
$senders{fresh}->queue->{client} = $fresh->client;

$redis->network->isolate($primary, $near, $spare, $near_sentinel, $fresh,
                         values %nodes);
wait_for { fenced($_) } 60 for values %nodes;
ok($redis->await_promotion($far, @far_sentinels), 'the other side promotes');

subtest 'new workers, after the sentinel has forgotten the replica' => sub {

    # As after repl-timeout: only the near replica can connect again.

    $primary->command(qw/CLIENT KILL TYPE replica/);
    wait_for { is_online($near, $primary) };
    $redis->reset_sentinel($near_sentinel);

    $fresh->configure(queues => 1, locations => undef, http => $ALL);
    $_->reload(drained => 30) for $fresh, @nodes{qw/all one/};

    for my $name (qw/all one/) {
        $senders{$name}->stays_rejected("\"$name\": a reload keeps the fence");
        is(receive_status($senders{$name}->queue), 503, 'for receives too');
        is(health($nodes{$name}), 503, 'and for the health check');
    }

    $nodes{one}->kill_worker;
    $senders{fresh}->stays_rejected('a new node confirms no send');
    ok(scalar findings($fresh, 'sends_paused'), 'and reports that');
    is($senders{one}->attempt, 503, "a crashed worker's successor is fenced");
};

subtest 'a new replica on the isolated side' => sub {
    $redis->attach($spare, $primary);
    wait_for { is_online($spare, $primary) };

    $senders{steady}->stays_rejected('it does not stand in for the promoted one');
    is(health($nodes{steady}), 503, 'the health check still fails');
    is($senders{$_}->attempt, 503, "\"$_\" confirms no send either")
        for qw/all one fresh/;
};

$redis->network->heal;

for my $name (sort keys %senders) {
    subtest "\"$name\" after the partition" => sub {
        $senders{$name}->lost_nothing($primary);
    };
}

$_->finish for $fresh, values %nodes;

done_testing;
