#!/usr/bin/perl

# The release serves, changes and deletes queues that have SQS state.

use strict;
use warnings;

use JSON::PP qw/decode_json encode_json/;
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Release;
use NgxQueues::Wait;

my $site = NgxQueues::Release->new(workers => 1);
my $release = $site->server->client;
my $current = $site->current(
    locations => 'location / { queues_sqs_api acme/shop; queues_auth off; }');
my $client = $current->client(key => undef);
my $queues = '/v1/organizations/acme/projects/shop/queues';
my $arn = 'arn:aws:sqs:us-east-1:000000000000';
my %fifo = (FifoQueue => 'true', ContentBasedDeduplication => 'true');

sub sqs {
    my ($action, $queue, %members) = @_;

    return decode_json($client->post('/', { QueueUrl => $queue, %members },
        headers => { 'X-Amz-Target' => "AmazonSQS.$action" })->{body});
}

sqs(CreateQueue => undef, QueueName => 'dead.fifo', Attributes => \%fifo);
sqs(CreateQueue => undef, QueueName => 'jobs.fifo', tags => { team => 'shop' },
    Attributes => { %fifo, DeduplicationScope => 'messageGroup',
        RedrivePolicy => encode_json({ deadLetterTargetArn => "$arn:dead.fifo",
                                       maxReceiveCount => 5 }) });

expect($release->patch("$queues/jobs.fifo", { visibilityTimeoutSeconds => 600 }),
       200);
like($release->post("$queues/jobs.fifo/purge")->{status}, qr/^20/,
     'the release updates and purges the queue');
is_deeply(sqs(ListQueueTags => 'jobs.fifo')->{Tags}, { team => 'shop' },
          'its tags stay');

sqs(SendMessage => 'jobs.fifo', MessageBody => 'same', MessageGroupId => $_)
    for qw/a b/;

my @attempt = (ReceiveMessage => 'jobs.fifo', MaxNumberOfMessages => 10,
               ReceiveRequestAttemptId => 'id');

is(scalar @{ sqs(@attempt)->{Messages} }, 2, "so does its scope (attempt $_)")
    for 1, 2;

sqs(SendMessage => 'dead.fifo', MessageBody => "m$_", MessageGroupId => 'c')
    for 1, 2;
sqs(StartMessageMoveTask => undef, SourceArn => "$arn:dead.fifo",
    DestinationArn => "$arn:jobs.fifo", MaxNumberOfMessagesPerSecond => 1);
$current->quit;

ok(wait_for(sub {
    $release->patch("$queues/jobs.fifo", { delaySeconds => 0 });

    return !grep { /^m:/ }
        @{ $current->redis->command('ZRANGE', 'ngxq:{acme/shop}:t', 0, -1) };
}, 30), 'alone, the release drops a move task from the schedule');

$current->start;
$client = $current->client(key => undef);

ok(wait_for(sub {
    sqs(ListMessageMoveTasks => undef, SourceArn => "$arn:dead.fifo")
        ->{Results}[0]{Status} eq 'COMPLETED'
}, 30), 'listing resumes it');

my $moved = $release->post("$queues/jobs.fifo/messages/receive",
                           { maxMessages => 10 });

is_deeply([ map { $_->{body} } @{ expect($moved, 200)->{messages} } ],
          [qw/m1 m2/], 'the release receives the moved messages');
is($release->delete("$queues/$_.fifo")->{status}, 204, "and deletes $_.fifo")
    for qw/jobs dead/;

$current->finish;
$site->finish;

done_testing;
