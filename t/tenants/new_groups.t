#!/usr/bin/perl

# Many consumer groups cannot take a project far past its memory limit.

use strict;
use warnings;

use List::Util 'sum0';
use Test::More;

use NgxQueues::Queen;
use NgxQueues::RedisMemory 'has_compact_entries';
use NgxQueues::Wait;

my $PARTITIONS = 600;
my $LIMIT = 1 << 20;
my $ROOT = 'ngxq:{acme/shop}';

my $unlimited = NgxQueues::Queen::server();
my $server = NgxQueues::Queen::server(node_of => $unlimited, workers => 2,
                                      http => "queues_project_limit * memory=$LIMIT queues=1;");
my ($setup, $queen) = map { NgxQueues::Queen->new($_) } $unlimited, $server;
my $redis = $setup->redis;

sub used_share {
    return sum0(map { $redis->call(qw/MEMORY USAGE/, $_, qw/SAMPLES 0/) // 0 } @{ $redis->call(KEYS => "$ROOT*") }) / $LIMIT;
}

sub estimate {
    my %usage = @{ $redis->call(HGETALL => "$ROOT:u") };

    return ($usage{bytes} // 0) + $usage{added} - ($usage{base} // 0);
}

sub pop_as {
    my ($group, $log, %query) = @_;

    return $queen->pop($log, consumerGroup => $group, autoAck => 'true', subscriptionMode => 'all', %query);
}

sub status { my (@pop) = @_; return pop_as(@pop)->{status} }

# More logs than one call of a pop by label inspects. Only the first lacks the group "known".

my @labeled = map { "labeled-$_" } 100 .. 160;

for my $log (@labeled) {
    $setup->configure($log, namespace => 'shop');
    $setup->pop($log, consumerGroup => $log eq $labeled[0] ? 'other' : 'known');
}

$setup->pop($labeled[0], consumerGroup => "idle-$_") for 2 .. 20;
$setup->push('unread', 1);
$setup->configure('orders');
$setup->pop('orders', consumerGroup => "pod-$_") for 1 .. 80;
$setup->push('orders', map { +{ partition => "p$_", payload => $_ } } 1 .. $PARTITIONS);

subtest 'a group is charged for the partitions that it reads' => sub {
    my $charge_of = sub {
        my ($group, %query) = @_;

        my $before = $redis->call(HGET => "$ROOT:u", 'added') // 0;

        pop_as($group, 'wide', %query);

        return ($redis->call(HGET => "$ROOT:u", 'added') // 0) - $before;
    };

    $setup->push('wide', map { +{ partition => "p$_", payload => $_ } } 1 .. 20);

    is($charge_of->('late', subscriptionMode => 'new'), 0, 'for none if it wants only new messages');
    is($charge_of->('pinned', partition => 'p1'), 100, 'for the one that it names');
    is($charge_of->('pinned', partition => 'p1'), 0, 'only once');
    is($charge_of->('slow', batch => 10, partitions => 10), 1000, 'for the ten of its first pop');

    my $before = estimate();

    $queen->post('consumer-groups/slow/queues/wide/seek', { timestamp => '2020-01-01T00:00:00Z' });
    is($charge_of->('slow', batch => 10, partitions => 10), 1000, 'a replay creates its cursors again');
    is(estimate(), $before, 'but the seek has refunded the old ones');

    $queen->delete("consumer-groups/$_") for qw/late pinned slow/;
    is($before - estimate(), 1100, 'as does a deletion');
};

my ($groups, $response) = (0);

while ($groups++ < 80) {
    # The oldest groups alone must not stand for all.

    if ($groups == 7) {
        wait_for {
            $redis->call(HDEL => "$ROOT:u", 'at');
            pop_as('pod-80', 'orders');
            !$redis->call(HEXISTS => "$ROOT:u", 'pass') && $redis->call(HEXISTS => "$ROOT:u", 'at');
        };

        my $ratio = estimate() / $LIMIT / used_share();

        ok($ratio > 0.8 && $ratio < (has_compact_entries($redis) ? 1.7 : 1.25),
           sprintf 'with six active groups of 80, the estimate is %.2f of the size', $ratio);
    }

    do { $response = pop_as("pod-$groups", 'orders', batch => $PARTITIONS, partitions => $PARTITIONS) }
        while $response->{status} == 200;

    last if $response->{status} != 204;
}

is("$response->{status} " . ($response->{json}{code} // ''), '429 project_limit', "group $groups is rejected");
like($response->{json}{error}, qr/Delete unused groups.*"orders"/, 'with the advice and the log');
cmp_ok(estimate() / $LIMIT, '>', 1.25, "only once the project's estimate is that high");
cmp_ok(used_share(), '<', 1.5, 'but within what the manual says to allow');

# The estimate must stay above the threshold, however it is rounded.

$setup->push('ballast', ('x' x 1000) x 200);

subtest 'a new group' => sub {
    is(status('new', 'orders', %$_), 429, join ' ', 'a pop with', %$_)
        for { partition => 'p1' }, { subscriptionMode => 'new' }, { wait => 'true' };
    is($queen->post('consumer-groups/new/queues/orders/seek', { toEnd => \1 })->{status}, 429, 'a seek');
    is($redis->call(EXISTS => "$ROOT:lG:new"), 0, 'none has registered it');
    is($redis->call(EXISTS => "$ROOT:lG:pod-1"), 1, 'unlike an earlier group');
};

subtest 'what still works' => sub {
    $setup->push('orders', { partition => 'p1', payload => 'later' });

    my @messages = $queen->messages('orders', consumerGroup => 'pod-1');

    is(scalar @messages, 1, 'a group that has read every partition');
    is(NgxQueues::Queen::words($queen->ack(\@messages, 'completed')), 'ok+released', 'its ack');
    is(status("few-$_", 'unread'), 200, "a log's group $_") for 1 .. 20;
    is(status('few-21', 'unread'), 429, 'but no further one');

    $setup->pop('unread', consumerGroup => 'few-21', autoAck => 'true');
    $setup->push('unread', { partition => 'new', payload => 1 });
    is(status('few-1', 'unread'), 429, 'which would stop the others');
    $queen->delete("consumer-groups/few-$_") for 2 .. 21;
    is(status('few-1', 'unread'), 200, 'until groups are deleted');
    is(status('new', 'missing'), 204, 'a missing log is empty');

    $redis->call(HDEL => $_, 'pod-2') for @{ $redis->call(KEYS => "$ROOT:lg:*") };
    $redis->call(DEL => @{ $redis->call(KEYS => "$ROOT:lc:*:2") });
    is(status('pod-2', 'orders'), 200, 'a group whose record was lost');
};

subtest 'a group that has not read every partition' => sub {
    my $keys = sub { join ' ', map { $redis->call(qw/MEMORY USAGE/, $_) } sort @{ $redis->call(KEYS => "$ROOT:l[cr]:*:79") } };
    my $before = $keys->();

    is(status('pod-79', 'orders', %$_), 429, join ' ', 'a pop with', %$_) for { partition => 'p1' }, { wait => 'true' };
    is($keys->(), $before, 'stores nothing');

    $setup->pop('orders', consumerGroup => 'pod-79', partition => 'p2', autoAck => 'true');
    $setup->push('orders', { partition => 'p2', payload => 'later' });
    is(status('pod-79', 'orders', partition => 'p2'), 200, 'but it continues in a partition that it names and has read');
};

subtest 'a pop by label' => sub {
    is(status('known', undef, namespace => 'shop'), 429, 'reports the log that rejects the group');

    for my $log (@labeled[-1, 1, 30]) {
        $setup->push($log, $log);
        is(pop_as('known', undef, namespace => 'shop')->{json}{messages}[0]{data}, $log, "but delivers from $log");
        is(status('known', undef, namespace => 'shop', wait => 'true', timeout => 1000), 429, 'and then reports it again');
    }
};

$queen->delete("consumer-groups/pod-$_") for 2 .. 80;
ok(wait_for(sub { status('new', 'orders') == 200 }), 'deleting groups makes room');
is(status('known', undef, namespace => 'shop'), 204, 'also for the pop by label');

subtest 'a project that pushes have filled' => sub {
    my $items = [({ queue => 'unread', payload => 'x' x 10_000 }) x 5];

    wait_for { $queen->post('push', { items => $items })->{status} == 429 && $redis->call(HGET => "$ROOT:u", 'bytes') > $LIMIT };
    is(status('restarted', 'unread'), 200, 'lets a new group consume the backlog');
};

$_->finish(allow => [qr/record of group "pod-2"/]) for $server, $unlimited;

done_testing;
