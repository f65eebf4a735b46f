#!/usr/bin/perl

# Failed push deliveries wait for a retry, show why, and can run now.

use strict;
use warnings;

use Test::More;

use NgxQueues::Messages qw/queue_pair send_all peek_all reason run_now/;
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new;
my @HOUR = (retryPolicy => { delaysSeconds => [3600] });

sub waiting {
    my ($queue, $count) = @_;
    my @messages;

    wait_for {
        @messages = grep { $_->{nextAttemptAt} } peek_all($queue, 'state=inFlight');
        @messages == $count;
    };

    return @messages;
}

for my $kind (qw/standard fifo/) {
    subtest "$kind: after a fix" => sub {
        my $queue = NgxQueues::Queue->new($site->server, kind => $kind);
        my $hook = $site->subscribe(queue => $queue, @HOUR);

        $hook->on({ status => 400 });
        send_all($queue, qw/a b c/);

        my @waiting = waiting($queue, 3);

        is(join(', ', map { $_->{lastFailure} } @waiting),
           'http 400, http 400, http 400', 'the failures');
        $hook->on({});
        is(run_now($queue, $waiting[0]{messageId})->{due}, 1, 'one runs now');
        ok(wait_for { $queue->counts eq '0 2 0' }, 'it is delivered');
        is(run_now($queue)->{due}, 2, 'the others');
        ok(wait_for { $queue->counts eq '0 0 0' }, 'they are too');
    };

    subtest "$kind: a retry after the expiry" => sub {
        my ($queue, $dead) = queue_pair($site->server, $kind, retentionSeconds => 600);

        $queue->client->patch($queue->path, { redrivePolicy => {
            deadLetterQueueId => $dead->name, maxReceiveCount => 5 } });
        $site->subscribe(queue => $queue, @HOUR)->on({ status => 400, body => 'no' });
        send_all($queue, qw/a b/);
        ok(wait_for { $dead->counts eq '2 0 0' }, 'both are dead-lettered');
        is(reason($_), 'http 400: The endpoint returned 400. no', 'with the reason')
            for peek_all($dead);
    };
}

subtest 'run-now ends the backoff of the subscription' => sub {
    my $queue = NgxQueues::Queue->new($site->server);
    my $hook = $site->subscribe(queue => $queue, batchSize => 1, @HOUR);

    $hook->on(({ status => 503, headers => [ 'Retry-After' => 3000 ] }) x 5, {});
    $queue->send('a' .. 'e');
    waiting($queue, 5);
    run_now($queue);
    ok(wait_for { $queue->counts eq '0 0 0' }, 'it does not wait for a minute');
};

subtest 'run-now ignores a running delivery' => sub {
    my $queue = NgxQueues::Queue->new($site->server);
    my $hook = $site->subscribe(queue => $queue);

    $hook->on({ status => 500 }, { hold => 'retry' });
    $queue->send('a');
    $hook->wait(2);

    my ($message) = peek_all($queue, 'state=inFlight');

    is_deeply([ @$message{qw/lastFailure nextAttemptAt/} ], [ 'http 500', undef ],
              'the retry is running');
    is(run_now($queue)->{due}, 0, 'it is left alone');
    $site->endpoint->release('retry', always => 1);
    ok(wait_for { $queue->counts eq '0 0 0' }, 'and is acknowledged');
};

$site->finish;

done_testing;
