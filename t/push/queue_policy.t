#!/usr/bin/perl

# If a subscription has no retry policy, the queue's delay follows the default backoff.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;
use Time::Piece;

use NgxQueues::Messages qw/queue_pair send_all peek_all reason run_now/;
use NgxQueues::Push;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new;

sub with_policy {
    my ($kind, @settings) = @_;

    my ($queue, $dead) = queue_pair($site->server, $kind, retryPolicy => { delaysSeconds => [6000, 60_000] }, @settings);

    $queue->client->patch($queue->path, { redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 3 } });

    return ($queue, $dead);
}

# The power of ten of the seconds that count messages wait after this attempt

sub magnitude {
    my ($queue, $count, $attempt) = @_;
    my @waiting;

    wait_for {
        @waiting = grep { $_->{nextAttemptAt} && $_->{receiveCount} == $attempt } peek_all($queue, 'state=inFlight');
        @waiting == $count;
    } or return 'no retry waits';

    return join ' ', uniq map {
        length(Time::Piece->strptime(substr($_->{nextAttemptAt}, 0, 19), '%Y-%m-%dT%T')->epoch - time) - 1
    } @waiting;
}

for my $kind (qw/standard fifo/) {
    subtest "$kind: each attempt has its delay" => sub {
        my ($queue, $dead) = with_policy($kind);
        my $hook = $site->subscribe(queue => $queue);

        is($_->{warning}, undef, 'no warning') for $hook->get, $queue->get('')->{json};
        $hook->on({ status => 500, body => 'no' });
        send_all($queue, 'a');
        is(magnitude($queue, 1, 1), 3, 'the first');
        run_now($queue);
        is(magnitude($queue, 1, 2), 4, 'the second');
        run_now($queue);
        ok(wait_for { $dead->counts eq '1 0 0' }, 'the last has none');
        is(reason(peek_all($dead)), 'http 500: The endpoint returned 500. no', 'and gives the reason');
    };

    subtest "$kind: a delay beyond the expiry" => sub {
        my ($queue, $dead) = with_policy($kind, retentionSeconds => 600);

        $site->subscribe(queue => $queue)->on({ status => 400, body => 'no' });
        send_all($queue, qw/a b/);
        ok(wait_for { $dead->counts eq '2 0 0' }, 'dead-letters now');
        is(reason($_), 'http 400: The endpoint returned 400. no', 'with the reason') for peek_all($dead);
    };

    subtest "$kind: the subscription's own policy" => sub {
        my ($queue) = with_policy($kind);

        $site->subscribe(queue => $queue, retryPolicy => { delaysSeconds => [600] })->on({ status => 400 });
        send_all($queue, 'a');
        is(magnitude($queue, 1, 1), 2, 'replaces it');
    };
}

subtest 'the circuit breaker stays off' => sub {
    my ($queue) = with_policy('standard');
    my $hook = $site->subscribe(queue => $queue, batchSize => 1);

    # An open breaker would try only a few messages of a queue of this size.

    $hook->on({ status => 500 });
    $queue->send(('x') x 10) for 1 .. 20;
    is(magnitude($queue, 200, 1), 3, 'every message is tried');
};

$site->finish;

done_testing;
