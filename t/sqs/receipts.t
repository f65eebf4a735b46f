#!/usr/bin/perl

# A receipt handle works only on the queue that the request names.

use strict;
use warnings;

use JSON::PP 'decode_json';
use Test::More;

use NgxQueues::Server;

my $server = NgxQueues::Server->new(
    api => 'queues_sqs_api acme/shop; queues_auth off;');
my $client = $server->client(key => undef);

sub sqs {
    my ($action, $queue, %members) = @_;

    return decode_json($client->post('/', { QueueUrl => $queue, %members },
        headers => { 'X-Amz-Target' => "AmazonSQS.$action" })->{body});
}

sub handle_from {
    my ($queue) = @_;

    sqs(CreateQueue => undef, QueueName => $queue);
    sqs(SendMessage => $queue, MessageBody => 'body');

    return sqs(ReceiveMessage => $queue, VisibilityTimeout => 600)
           ->{Messages}[0]{ReceiptHandle};
}

sub outcome {
    my ($action, $queue, $handle) = @_;

    return (sqs($action, $queue, ReceiptHandle => $handle,
                VisibilityTimeout => 600)->{__type} // 'ok') =~ s/.*#//r;
}

for my $cache (qw/cold warm/) {
    my ($own, $foreign) = map { handle_from($_) } qw/own other/;

    is(outcome($_, own => $foreign), 'ReceiptHandleIsInvalid',
       "$cache cache: $_ rejects a foreign handle")
        for qw/DeleteMessage ChangeMessageVisibility/;

    my $batch = sqs(DeleteMessageBatch => 'own', Entries => [
        { Id => 'a', ReceiptHandle => handle_from('own') },
        { Id => 'b', ReceiptHandle => $foreign },
        { Id => 'c', ReceiptHandle => $own } ]);

    is_deeply([ map { $_->{Id} } @{ $batch->{Failed} } ], ['b'],
              'in a batch, it fails alone');
    is(outcome(ChangeMessageVisibility => other => $foreign), 'ok',
       'its message is still in flight');
    is(outcome(DeleteMessage => own => $own), 'ok', 'a stale delete');
    is(outcome(ChangeMessageVisibility => own => $own),
       'InvalidParameterValueException', 'a stale visibility change');
}

my $old = handle_from('own');

sqs(DeleteQueue => 'own');
is(outcome(DeleteMessage => own => $old), 'QueueDoesNotExist', 'deleted queue');

my $new = handle_from('own');

is(outcome(DeleteMessage => own => $old), 'ReceiptHandleIsInvalid',
   'a new queue of the same name rejects old handles');
is(outcome(ChangeMessageVisibility => own => $new), 'ok', 'and takes its own');

my $mixed = sqs(ChangeMessageVisibilityBatch => 'own', Entries => [
    map { +{ Id => $_, ReceiptHandle => $_ eq 'old' ? $old : $new,
             VisibilityTimeout => 600 } } qw/old new again/ ]);

is_deeply($mixed->{Successful}, [ { Id => 'new' } ], 'also after an old one');
like($mixed->{Failed}[1]{Message}, qr/repeated/, 'a repeated handle fails');

sqs(CreateQueue => undef, QueueName => 'a.fifo',
    Attributes => { FifoQueue => 'true', ContentBasedDeduplication => 'true' });
sqs(SendMessage => 'a.fifo', MessageBody => $_, MessageGroupId => 'g')
    for qw/one two/;

my ($first, $retry) = map {
    sqs(ReceiveMessage => 'a.fifo', ReceiveRequestAttemptId => 'id',
        VisibilityTimeout => 600, MaxNumberOfMessages => 2,
        AttributeNames => ['All'])->{Messages}
} 1, 2;

is(scalar @$first, 2, 'a receive with an attempt id');
is_deeply($retry, $first, 'its retry has the same messages and handles');

$server->finish;

done_testing;
