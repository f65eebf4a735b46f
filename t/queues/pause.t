#!/usr/bin/perl

# A paused queue delivers nothing, through any API, and everything else goes on.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Idle;
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my %sqs_options = NgxQueues::Sqs::server_options();
my $push = NgxQueues::Push->new(workers => 2, push => delete $sqs_options{http},
                                %sqs_options);
my $server = $push->server;
my $sqs = NgxQueues::Sqs->new($server);
my $serial = 0;

sub queue { return NgxQueues::Queue->new($server, visibilityTimeoutSeconds => 600, @_) }
sub pause { return expect(shift->post('/pause', {}), 200) }
sub resume { return expect(shift->post('/resume', {}), 200) }
sub bodies { return join ' ', sort map { $_->{body} // $_->{Body} } @_ }

# In a FIFO queue, each message has its own group.
sub put {
    my ($queue, @bodies) = @_;

    return $queue->send(map { +{ body => $_, $queue->is('kind') eq 'fifo'
        ? (groupId => $_, deduplicationId => 'id' . ++$serial) : () } } @bodies);
}

for my $kind (qw/standard fifo/) {
    subtest "$kind: receives are empty" => sub {
        my $queue = queue(kind => $kind);

        put($queue, qw/a b c/);

        my ($acknowledged, $combined, $released) = $queue->drain;

        pause($queue);
        put($queue, 'd');
        is($queue->ack($acknowledged), 'ok', 'an ack');
        is($queue->visibility($_, $released), 'ok', "a visibility of $_") for 900, 0;
        is(bodies($queue->receive(ack => [$combined->{receiptHandle}])), '',
           'a receive with an ack');
        is(bodies($queue->drain), '', 'a receive');
        is(bodies($sqs->receive(QueueUrl => $queue->name, @$_)), '', "ReceiveMessage @$_")
            for [], $kind eq 'fifo' ? [ReceiveRequestAttemptId => 'first'] : ();
        is($queue->counts, '2 0 0', 'the released and the new message are visible');
        is(bodies(@{ $queue->get('/messages')->{json}{messages} }), "$released->{body} d",
           'to peek');

        resume($queue);
        is(join(' ', sort map { "$_->{body}$_->{receiveCount}" } $queue->drain),
           "$released->{body}2 d1", 'the empty receives did not count');
    };

    subtest "$kind: resume serves long polls" => sub {
        for my $first (qw/pause poll/) {
            my $queue = queue(kind => $kind);

            pause($queue) if $first eq 'pause';

            my $poll = $queue->park;

            $queue->parked;
            pause($queue);
            put($queue, 'a');

            # The poll has been woken, has found nothing and waits again.
            $queue->parked;
            is($queue->counts, '1 0 0', "$first first: the poll takes nothing");
            resume($queue);

            my ($response) = responses_within(2, $poll);

            is(bodies(@{ $response->{json}{messages} // [] }), 'a', 'until the resume wakes it');
        }
    };

    subtest "$kind: dead-lettering, redrives and expiry continue" => sub {
        my $dead = queue(kind => $kind);
        my $queue = queue(kind => $kind, redrivePolicy =>
                          { deadLetterQueueId => $dead->name, maxReceiveCount => 1,
                            onExpiry => 'delete' });

        put($queue, qw/a b/);

        my ($rejected, $exhausted) = $queue->drain;

        pause($_) for $queue, $dead;
        is($queue->dead_letter('bad', $rejected), 'ok', 'on request');
        $queue->visibility(0, $exhausted);
        ok(wait_for(sub { $dead->counts eq '2 0 0' }), 'and after the last receive');
        is($dead->post('/redrive', {})->{json}{moved}, 2, 'both are redriven');
        is($queue->counts, '2 0 0', 'and wait');

        $queue->retention(1);
        ok(wait_for(sub { $queue->get->{json}{totals}{expired} == 2 }), 'they expire');
    };

    subtest "$kind: no push delivery starts" => sub {
        my $queue = queue(kind => $kind);
        my $subscription = $push->subscribe(queue => $queue);

        put($queue, 'a');
        ok($subscription->done, 'it delivers');
        pause($queue);
        put($queue, 'b');

        # The worker has been woken, has claimed nothing and waits again.
        $queue->parked;
        is($queue->counts . ' ' . $subscription->bodies, '1 0 0 a', 'but not while paused');
        is($subscription->get->{state}, 'active', "the subscription's state is its own");
        resume($queue);
        ok($subscription->done, 'the resume wakes it');
        is($subscription->bodies, 'a b', 'each message is delivered once');
    };

    subtest "$kind: a delivery that ends during a pause starts no other" => sub {
        my $queue = queue(kind => $kind);
        my $subscription = $push->subscribe(queue => $queue, batchSize => 2,
                                            maxConcurrency => 1, state => 'paused');

        $subscription->on({ hold => $kind });
        put($queue, $_) for qw/a b c/;
        $subscription->resume;
        $subscription->wait(1);
        pause($queue);
        $push->endpoint->release($kind, always => 1);
        ok(wait_for { $queue->counts eq '1 0 0' }, 'the last message stays visible');
    };
}

subtest 'SQS pauses, and its resume serves its long poll' => sub {
    my @queue = (QueueUrl => 'polled');
    my $queue = queue(name => 'polled');

    $sqs->call(SetQueueAttributes => @queue, Attributes => { Paused => 'true' });
    put($queue, 'a');

    my $poll = $sqs->start(ReceiveMessage => @queue, WaitTimeSeconds => 20);

    $queue->parked;
    is($queue->counts, '1 0 0', 'the poll takes nothing');
    $sqs->call(SetQueueAttributes => @queue, Attributes => { Paused => 'false' });
    ok(within_idle(sub { $queue->counts eq '0 1 0' }, 2), 'until the resume wakes it');
    is(bodies(@{ $poll->()->{Messages} }), 'a', 'with the message');
};

$push->finish(allow => [qr/expired/]);

done_testing;
