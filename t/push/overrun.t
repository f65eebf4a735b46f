#!/usr/bin/perl

# Push deliveries and SQS receives whose messages expire while they run.

use strict;
use warnings;

use Test::More;

use NgxQueues::Messages qw/bodies reason/;
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $push = NgxQueues::Push->new(clock => 1, NgxQueues::Sqs::server_options());
my $dead = NgxQueues::Queue->new($push->server);

sub queue {
    return NgxQueues::Queue->new($push->server, retentionSeconds => 600,
        visibilityTimeoutSeconds => 3600, redrivePolicy =>
            { deadLetterQueueId => $dead->name, maxReceiveCount => 5, onExpiry => 'deadLetter' });
}

sub totals { return "@{ $_[0]->get->{json}{totals} }{qw/acknowledged deadLettered/}" }

for my $status (200, 500) {
    subtest "a delivery that ends with $status" => sub {
        my $queue = queue();
        my $hook = $push->subscribe(queue => $queue, timeoutSeconds => 60);

        $hook->on({ hold => "late$status", status => $status });
        $queue->send('a');
        $hook->wait(1);
        $push->advance(600);
        is($queue->counts, '0 1 0', 'continues after the expiry');
        $push->endpoint->release("late$status", always => 1);
        wait_for { $queue->counts eq '0 0 0' };
        is(totals($queue), $status == 200 ? '1 0' : '0 1', 'decides the outcome');
        is($hook->bodies, 'a', 'and is the last one');
    };
}

like(reason($dead->drain), qr/http 500/, 'the dead letter has the failure');

subtest 'a batch of an SQS receive' => sub {
    my ($queue, $sqs) = (queue(), NgxQueues::Sqs->new($push->server));
    my $call = sub { $sqs->call(shift, QueueUrl => $queue->name, @_) };
    my ($id) = $queue->send(qw/done released/);
    my ($done, $released) = map { $_->{ReceiptHandle} }
        @{ $call->('ReceiveMessage', MaxNumberOfMessages => 2)->{Messages} };

    $push->advance(600);
    is($queue->get("/messages/$id")->{status}, 200, 'is found by id');
    is($queue->counts, '0 2 0', 'and stays in flight');
    $call->('DeleteMessage', ReceiptHandle => $done);
    $call->('ChangeMessageVisibility', ReceiptHandle => $released, VisibilityTimeout => 0);
    is(bodies($queue->drain) . totals($queue), '1 1', 'a release dead-letters its message');
};

done_testing;
