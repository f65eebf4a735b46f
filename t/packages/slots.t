#!/usr/bin/perl

# How the workers of both packages share their slots, and how they stop.

use strict;
use warnings;

use IO::Select;
use Test::More;

use NgxQueues::Packages qw/relay_locations scenario/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(redis => { aof => 1 },
                                    server => relay_locations('/.*/receive'));

sub fill {
    my ($app, $queue, $count) = @_;

    $app->call(queue => $queue, {}, {});
    $app->call(configure => $queue);

    return $app->call(sendMany => $queue, [({ name => 'job', data => $queue }) x $count]);
}

sub receive_counts {
    my ($app, $queue) = @_;

    return join ' ', map { $_->{receiveCount} } $app->messages(visible => $queue);
}

scenario $server, 'concurrency', sub {
    my ($app) = @_;

    $app->queue->job($app->blocked($_)) for 1 .. 14;
    $app->work({}, concurrency => 2)->await(start => 2);
    is($app->messages('inFlight'), 2, 'the worker holds only running jobs');

    $app->call(concurrency => 12);
    $app->await(start => 12);
    is($app->messages('inFlight'), 12, 'it can be raised');

    $app->call(concurrency => 1);
    $app->unblock($_) for 1 .. 12;
    $app->await(start => 13);
    wait_for { $app->total('acknowledged') == 12 };
    is(receive_counts($app), 0, 'and lowered');
};

scenario $server, 'one slot and a backlog', sub {
    my ($app) = @_;

    fill($app, q => 100);

    my $offset = length $server->access_log;

    $app->work->await(start => 100);
    cmp_ok(scalar(() = substr($server->access_log, $offset) =~ /"POST /g), '<=', 105,
           'take one request per job');
};

# The last release's Python package has one receive at a time.

scenario $server, 'many slots and a backlog', sub {
    my ($app) = @_;
    my ($relay, @relayed) = $app->relay;

    $app->queue(@relayed)->call(sendMany => 'q', [({ name => 'job' }) x 30]);
    $app->work({}, concurrency => 15);
    $relay->pass($relay->take);

    my @open = map { $relay->take } 1, 2;

    unlike($app->logged, qr/retrying/, 'keep two receives open, of which neither has timed out');
    cmp_ok($open[0]{json}{maxMessages} + $open[1]{json}{maxMessages}, '<=', 15, 'which share the free slots');
} if $NgxQueues::Packages::TREE eq $NgxQueues::Process::top;

scenario $server, 'a list of queues', sub {
    my ($app) = @_;

    fill($app, $_, 5) for qw/b a/;
    $app->call(send => 'b', 'job', $app->blocked(1), {});
    $app->call(send => 'b', 'job', 'b', {});
    $app->work({}, queues => [qw/a b/])->await(start => 11);

    # An open poll may take this job, which the worker must then return.

    $app->call(send => 'a', 'job', 'a', {});
    wait_for { receive_counts($app, 'a') eq '0' };
    $app->unblock(1);
    $app->await(start => 13);
    is(join('', grep { !ref } map { $_->{data} } $app->events('start')), 'aaaaabbbbbab',
       'is served in strict order');
};

scenario $server, 'weights of 4 and 1', sub {
    my ($app) = @_;

    fill($app, a => 900);
    fill($app, b => 300);
    $app->work({}, concurrency => 3,
               queues => [{ queue => 'b', weight => 1 }, { queue => 'a', weight => 4 }]);
    $app->await(start => 1200);

    my $share = grep { $_->{data} eq 'a' } ($app->events('start'))[0 .. 999];

    cmp_ok(abs($share - 800), '<=', 50, "give the heavier queue $share of 1,000 jobs");
};

scenario $server, 'more idle queues than slots', sub {
    my ($app) = @_;

    my @queues = 'a' .. 'f';

    fill($app, $_, $_ eq 'f') for @queues;
    $app->work({}, concurrency => 2, queues => \@queues)->await('start');
    $app->call(send => $_, 'job', $app->blocked(1), {}) for @queues;
    $app->await(start => 3);
    ok(wait_for(sub { 2 == map { $app->messages(inFlight => $_) } @queues }),
       'the surplus is returned');

    $app->unblock(1);
    $app->await(start => 7);
    is(join('', map { $_->{attempt} } $app->events('start')), 1 x 7, 'and uses no attempt');
};

scenario $server, 'FIFO groups', sub {
    my ($app) = @_;

    my $started = sub { join ' ', grep { /$_[0]/ } map { "$_->{data}{n}:$_->{attempt}" }
                                                       $app->events('start') };

    $app->queue(kind => 'fifo');
    $app->job({ n => $_, $_ eq 'a2' ? (fail => 'x', failures => 1) : () }, groupId => s/\d//r)
        for qw/a1 a2 a3 a4 b1 b2 b3 b4/;
    $app->work({ delaysSeconds => [600] }, concurrency => 8);

    wait_for { $app->total('acknowledged') == 5 && $app->messages('retrying') };
    is($started->('a'), 'a1:1 a2:1', 'a failed job holds back its group');
    is($started->('b'), 'b1:1 b2:1 b3:1 b4:1', 'and no other');

    $app->api(post => '/q/messages/run-now', {});
    $app->await(start => 9);
    is($started->('a'), 'a1:1 a2:1 a2:2 a3:1 a4:1', 'its successors lose no attempt');
};

scenario $server, 'a FIFO job that may have crashed a worker', sub {
    my ($app) = @_;

    $app->queue(kind => 'fifo');
    $app->job($app->blocked(1, n => $_), groupId => 'g') for 1 .. 3;
    $app->api(post => '/q/messages/receive', { maxMessages => 3, visibilityTimeoutSeconds => 0 });
    $app->work({}, concurrency => 3)->await('start');
    ok(wait_for(sub { $app->messages('inFlight') == 1 }),
       'runs alone, so another crash uses no attempt of its successors');

    $app->unblock(1);
    $app->await(start => 3);
    is(join(' ', map { "$_->{data}{n}:$_->{attempt}" } $app->events('start')), '1:2 2:2 3:2',
       'they follow in order');
};

scenario $server, 'a deleted job', sub {
    my ($app) = @_;

    my $id = $app->queue->job($app->blocked('forever'));

    # A third of this timeout would outlast the test's patience.

    $app->work({}, visibilityTimeoutSeconds => 600)->await('start');
    $app->job('next');
    $app->call(cancel => 'q', $id);
    is($app->await(start => 2)->{data}, 'next', 'is stopped by the next heartbeat');
    is($app->events('error'), 0, 'which is no error');
};

scenario $server, 'stop', sub {
    my ($app) = @_;

    $app->queue->job($app->blocked($_)) for 1, 'forever';
    $app->work->await('start');
    $app->call('stop');
    $app->unblock(1);
    $app->await('stopped');
    is($app->total('acknowledged'), 1, 'lets a running job finish');
    is($app->events('start'), 1, 'and starts no other');

    $app->work({}, shutdownSeconds => 0)->await(start => 2);
    $app->call('stop');
    is($app->await(stopped => 2)->{error}, undef, 'the deadline cancels a job');
    is(receive_counts($app), 0, 'which uses no attempt');
    is($app->end, 0, 'the process can exit');
};

scenario $server, 'an open poll', sub {
    my ($app) = @_;
    my ($relay, @relayed) = $app->relay;

    $app->queue(@relayed)->job($app->blocked(1));
    $app->work({}, concurrency => 2);
    $relay->pass($relay->take);

    my $poll = $relay->take;

    cmp_ok($poll->{json}{waitSeconds}, '<=', 5, 'is short');
    $app->unblock(1);

    # The ack may travel in a second receive.

    ok(wait_for(sub {
        $relay->pass($relay->take) if IO::Select->new($relay->{listener})->can_read(0);
        $app->total('acknowledged');
    }, 10), 'does not delay an ack');

    $app->call('stop');
    $app->job;
    $relay->pass($poll);
    $app->await('stopped');
    is(receive_counts($app), 0, 'a job that it returns after stop() is released');
};

scenario $server, 'a receive that fails', sub {
    my ($app) = @_;
    my ($relay, @relayed) = $app->relay;

    $app->queue(@relayed)->job for 1 .. 3;
    $app->work;

    for my $status (429, 404, 403) {
        my $handle = $relay->pass($relay->take)->{json}{messages}[0]{receiptHandle};
        my $receive = $relay->take;

        is_deeply($receive->{json}{ack}, [$handle], 'carries the ack');
        $relay->reject($receive, $status);
        ok(wait_for(sub { !$app->messages('inFlight') }), "which is sent alone after $status");
    }

    is($app->await('stopped')->{error}{status}, 403, 'only the 403 ends the worker');
};

scenario $server, 'an outage', sub {
    my ($app) = @_;

    $app->queue->job($app->blocked(1));
    $app->work({}, concurrency => 2)->await('start');

    my $logged = $app->logged;

    $server->kill;
    $server->redis->restart;
    $app->unblock(1);
    wait_for { $app->logged ne $logged };
    $server->start;

    $app->job;
    ok(wait_for(sub { $app->total('acknowledged') == 2 }), 'the worker continues');
    is($app->events('start'), 2, 'and repeats no job');
};

$server->finish;
done_testing;
