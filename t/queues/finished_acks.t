#!/usr/bin/perl

# Records of acks that are large and concurrent, or late.

use strict;
use warnings;

use Test::More;

use NgxQueues::Burst;
use NgxQueues::Calls;
use NgxQueues::Filler 'random_text';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;

my $server = NgxQueues::Server->new(redis => { clock => 1 }, NgxQueues::Sqs::server_options());

sub queue {
    my (@settings) = @_;

    return NgxQueues::Queue->new($server, finishedRetentionSeconds => 3600,
                                 visibilityTimeoutSeconds => 600, @settings);
}

sub state_of { return $_[0]->get("/messages/$_[1]")->{json}{state} }

for my $function (qw/ack ack_receive/) {
    my $queue = queue(maxMessageBytes => 1 << 20);
    my @ids = map { $queue->send(random_text(330_000)) } 1 .. 12;
    my @handles = map { [ ($queue->receive)[0]{receiptHandle} ] } @ids;

    $queue->send('next') for @ids;

    my $calls = NgxQueues::Calls->new($server->redis);

    NgxQueues::Burst->new($server)->run(map {
        $function eq 'ack' ? [ '/v1/receipts/ack', { receiptHandles => $_ } ]
                           : [ $queue->path('/messages/receive'), { ack => $_ } ]
    } @handles);

    cmp_ok(scalar(() = $calls->seen($function)), '>=', 3, "$function: some get calls of their own");
    is(join(' ', map { state_of($queue, $_) } @ids), join(' ', ('acknowledged') x 12),
       'each job has its record');
    is($queue->counts, $function eq 'ack' ? '12 0 0' : '0 12 0', 'and each receive its job');
}

my $dead = NgxQueues::Queue->new($server);
my $queue = queue(redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 1 });
my $sqs = NgxQueues::Sqs->new($server, protocol => 'query');
my ($id) = $queue->send('x');
my $message = $sqs->call(ReceiveMessage => QueueUrl => $queue->name)->{Messages}[0];

$server->redis->advance(601);
$queue->counts;
is(state_of($queue, $id), 'deadLettered', 'the last attempt times out');
$sqs->call(DeleteMessage => QueueUrl => $queue->name, ReceiptHandle => $message->{ReceiptHandle});
is(state_of($queue, $id), 'acknowledged', "SQS's late delete corrects the record");

$server->finish;

done_testing;
