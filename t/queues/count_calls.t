#!/usr/bin/perl

# GetQueue and GetQueueAttributes do not wait until all expired jobs have moved.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::FailingFunctions 'fail_functions';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;

my $server = NgxQueues::Server->new(NgxQueues::Sqs::server_options(), redis => { clock => 1 });
my $sqs = NgxQueues::Sqs->new($server);
my $JOBS = 4500;
my $MOVES_PER_REQUEST = 20 * 100;       # calls, and moves per call

# Only the requests move jobs, so the counts show how many calls they made.
fail_functions($server->redis, maintain => 'ERR maintenance is held');

for my $kind (qw/standard fifo/) {
    my $dead = NgxQueues::Queue->new($server, kind => $kind);
    my $queue = NgxQueues::Queue->new($server, kind => $kind, retentionSeconds => 3600,
        redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 1,
                           onExpiry => 'deadLetter' });

    $queue->send(map {
        +{ body => 'x', $kind eq 'fifo' ? (groupId => 'g' . $_ % 50, deduplicationId => "d$_") : () }
    } 1 .. $JOBS);
    $server->redis->advance(3601);

    my $counts = expect($queue->get, 200)->{counts};

    is($counts->{visible}, $JOBS - $MOVES_PER_REQUEST, "$kind: GetQueue counts the jobs that remain");
    cmp_ok($counts->{oldestMessageAgeSeconds}, '>=', 3600, 'with their age');
    is($sqs->attributes(QueueUrl => $queue->name)->{ApproximateNumberOfMessages},
       $JOBS - 2 * $MOVES_PER_REQUEST, 'so does GetQueueAttributes');
    is($queue->counts, '0 0 0', 'a smaller backlog is moved before the response');
    is($dead->counts, "$JOBS 0 0", 'and no job is lost');
}

# An ack leaves its group's age stale, and a call corrects about 100 groups.
subtest 'a FIFO queue whose age is not known after the last call' => sub {
    my $queue = NgxQueues::Queue->new($server, kind => 'fifo', visibilityTimeoutSeconds => 7200);
    my @groups = map { "g$_" } 1 .. 2500;

    $queue->send(map { +{ body => 'x', groupId => $_, deduplicationId => "first-$_" } } @groups);

    my @received = $queue->drain;

    $server->redis->advance(3600);
    $queue->send(map { +{ body => 'x', groupId => $_, deduplicationId => "second-$_" } } @groups);
    $queue->ack(splice @received, 0, 10) while @received;
    $server->redis->advance(600);

    my $age = expect($queue->get, 200)->{counts}{oldestMessageAgeSeconds};

    ok($age >= 600 && $age < 3600, 'has an estimate') or diag($age);
};

$server->finish(allow => [qr/maintenance is held/]);

done_testing;
