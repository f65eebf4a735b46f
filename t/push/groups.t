#!/usr/bin/perl

# Push deliveries from a queue with fair groups.

use strict;
use warnings;

use Test::More;

use NgxQueues::Idle;
use NgxQueues::Push;
use NgxQueues::Wait;

my $push = NgxQueues::Push->new;

sub group_of { return $_[0]{attributes}{'ezgh.groupId'} }
sub groups { return join ' ', sort map { group_of($_) } @_ }
sub messages { return map { +{ body => 'x', groupId => $_ } } @_ }

subtest 'a quiet group is not behind a backlog' => sub {
    my $hook = $push->subscribe(queue => { fairGroups => \1 }, batchSize => 2,
                                maxConcurrency => 1, state => 'paused');

    $hook->send(messages(('busy') x 30, 'quiet'));
    $hook->resume;
    ok($hook->done, 'all are delivered');
    like(groups(($hook->messages)[0 .. 3]), qr/quiet/, 'and it is among the first 4');
};

subtest 'slow deliveries do not take the whole concurrency' => sub {
    my $hook = $push->subscribe(queue => { fairGroups => \1 }, batchSize => 1, maxConcurrency => 2,
                                timeoutSeconds => 60);

    $hook->on({ hold => 'slow' }, {});
    $hook->send(messages('slow'));
    $hook->wait(1);
    $hook->send(messages((qw/slow quick/) x 5));
    $hook->wait(11);
    is(groups(($hook->messages)[1 .. 5]), 'quick quick quick quick quick', 'the idle group goes first');
    $push->endpoint->release('slow', always => 1);
    ok($hook->done, 'all are delivered');
};

subtest 'groups at their limit wait quietly' => sub {
    my $hook = $push->subscribe(queue => { maxInFlightPerGroup => 2 }, batchSize => 1,
                                timeoutSeconds => 60);
    my $queue = $hook->queue;

    $hook->on({ hold => 'running' });
    $hook->send(messages((qw/a b/) x 5));
    $hook->wait(4);
    $queue->parked;
    sleep_idle(0.1);

    my $calls = $queue->calls;

    sleep_idle(0.5);
    cmp_ok($queue->calls - $calls, '<=', 1, 'the worker does not poll');
    is(groups($hook->messages) . ', ' . $hook->counts, 'a a b b, 6 4 0', 'the limit holds');

    $push->endpoint->release('running', always => 1);
    ok($hook->done, 'settled deliveries free their slots');
    cmp_ok($hook->most, '<=', 4, 'and the limit held throughout');
};

subtest 'a failed delivery stops no group' => sub {
    my $hook = $push->subscribe(queue => { maxInFlightPerGroup => 1 }, batchSize => 1);

    $hook->update(retryPolicy => { delaysSeconds => [600] });
    $hook->on({ status => 500 }, {});
    $hook->send(messages(qw/bad bad/));
    $hook->wait(1);
    $hook->send(messages(qw/good good/));
    $hook->wait(4);
    ok(wait_for { $hook->counts eq '0 1 0' }, 'only the retry is left');
    is(groups($hook->messages), 'bad bad good good', 'its group and the other have gone on');

    wait_for { $hook->queue->post('/messages/run-now', {})->{json}{due} };
    ok($hook->done, 'after run-now, it is delivered');
};

$push->finish(allow => [qr/http 500|status 500/]);

done_testing;
