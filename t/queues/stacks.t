#!/usr/bin/perl

# A failure's stack, and the body and duration in a finished job's record.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Messages 'peek_all';
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Schedules 'stopped_clock';
use NgxQueues::Server;
use NgxQueues::Wait;

my $STACK = qq{at <b>"f\x{e4}"\\f\f (FRAME.js:1)\ncaused by X};
my $REASON = "no\\f\f";
my ($clock, $dir, $key) = (stopped_clock(1_901_149_199), temp_dir(), 'qk_test-worker-0123456789abcdefghijklmn');

chmod 0777, $dir;

my $server = NgxQueues::Server->new(workers => 2, redis => { clock => $clock, down_after => 86_400_000 },
    keys => [ sha256_hex($key) . ' worker queues.get,queues.messages.send,queues.messages.receive *' ],
    http => <<"END");
queues_backlog_path $dir min_free=0;
queues_backlog o/disk disk after=0;
queues_project_limit o/small memory=2m;
END
my $client = $server->client;

sub queues {
    my ($common, @settings) = @_;

    my $dead = NgxQueues::Queue->new($server, @$common);

    return $dead, NgxQueues::Queue->new($server, @$common, @settings,
        redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 100 });
}

sub job { return expect($_[0]->get("/messages/$_[1]"), 200) }

sub report {
    my ($route, $fields, @messages) = @_;

    $fields = { visibilityTimeoutSeconds => 0, %$fields } if $route eq 'visibility';

    return NgxQueues::Queue::words($client->post("/v1/receipts/$route", { entries => [
        map { +{ receiptHandle => $_->{receiptHandle}, reason => $REASON, stack => $STACK, %$fields } } @messages ] }));
}

for my $case ([ standard => [], {} ], [ FIFO => [ kind => 'fifo' ], { groupId => 'g', deduplicationId => 'd' } ],
              [ fair => [ maxInFlightPerGroup => 1 ], { groupId => 'g' } ], [ disk => [ project => 'o/disk' ], {} ])
{
    my ($name, $settings, $fields) = @$case;

    subtest "a stack: $name" => sub {
        my ($dead, $queue) = queues($settings);

        $queue->send({ body => 'x' x 20_000, delaySeconds => 900 }) if $name eq 'disk';

        my ($id) = $queue->send({ body => 'x' x 20_000, %$fields });

        report(visibility => {}, $queue->receive);
        is_deeply([ @{ job($queue, $id) }{qw/lastFailure stack/} ], [ "worker: $REASON", $STACK ], 'a get has it');
        unlike($queue->get('/messages')->{body}, qr/FRAME/, 'a peek does not');
        report(visibility => { stack => undef }, $queue->receive);
        is(job($queue, $id)->{stack}, undef, 'the next failure replaces it');

        my $failed = $queue->get->{json}{totals}{failedAttempts};

        report(visibility => { reason => 'later', stack => undef, attempted => \0, visibilityTimeoutSeconds => 1 },
               $queue->receive);
        is(job($queue, $id)->{lastFailure}, 'worker: later', 'an unused attempt can have a reason');
        is($queue->get->{json}{totals}{failedAttempts}, $failed, 'and is no failure');
        $clock->advance(1);

        report('dead-letter' => {}, $queue->receive);
        is(job($dead, $id)->{stack}, $STACK, 'a dead letter has it');
        is($_->{attributes}{'ezgh.deadLetterReason'}, "worker: $REASON", 'beside the same reason')
            for job($dead, $id), peek_all($dead), $dead->receive(visibilityTimeoutSeconds => 0);

        expect($dead->post('/redrive', {}), 200);
        is(job($queue, ($queue->receive)[0]{messageId})->{stack}, undef, 'a redrive deletes it');
    };
}

for my $case ([ 'a timeout', 2, 31 ], [ 'expiry', 9, 1201 ]) {
    my ($cause, $receives, $seconds) = @$case;
    my ($dead, $queue) = queues([], retentionSeconds => 1200);

    $client->patch($queue->path, { redrivePolicy =>
        { deadLetterQueueId => $dead->name, maxReceiveCount => $receives, onExpiry => 'deadLetter' } });

    my ($id) = $queue->send('x');

    report(visibility => {}, $queue->receive);
    $queue->receive if $cause ne 'expiry';
    $clock->advance($seconds);
    wait_for { $queue->counts eq '0 0 0' };
    is(job($dead, $id)->{stack}, $STACK, "a dead letter after $cause has the last stack");
    like(($dead->receive)[0]{attributes}{'ezgh.deadLetterReason'}, qr/\Q$REASON\E\z/, 'apart from its reason');
}

subtest 'records' => sub {
    my ($dead, $queue) = queues([], finishedRetentionSeconds => 600);
    my $finish = sub {
        my ($body, $end) = @_;
        my ($id) = $queue->send({ body => $body, attributes => { a => 'b' } });
        my ($message) = $queue->receive;

        $clock->advance(1.5);
        $end ? $end->($message) : $queue->ack($message);

        return job($queue, $id);
    };

    is($finish->('private')->{body}, undef, 'by default, an ack deletes the body');
    expect($client->patch($queue->path, { finishedBodies => \1 }), 200);

    my $body = qq{\x{e4}\n","ezgh.body":"x"\}};
    my $kept = $finish->($body);

    is_deeply([ @$_{qw/body attributes runMilliseconds/} ], [ $body, { a => 'b' }, 1500 ], 'a kept body, and the duration')
        for $kept, expect($queue->get('/messages?state=finished'), 200)->{messages}[0];
    is(length $finish->('x' x 16_384)->{body}, 16_384, 'up to 16 KiB');
    is($finish->('x' x 16_385)->{body}, undef, 'a longer one is absent');
    is($finish->('x', sub { $client->delete($queue->path("/messages/$_[0]{messageId}")) })->{body}, undef,
       "so is a deleted job's");

    my $failed = $finish->('x', sub { report('dead-letter' => { reason => 'r' x 2000, stack => "\x{20ac}" x 5000 }, @_) });

    is_deeply([ @$failed{qw/body stack runMilliseconds/} ], [ undef, "\x{20ac}" x 289, 1500 ],
              "a dead letter's record has only the stack, which is cut between characters");
    is($client->get($queue->path("/messages$_"), headers => { Authorization => "Bearer $key" })->{status}, 403, 'reading needs queues.messages.peek')
        for '?state=finished', map { "/$_->{messageId}" } $kept, $failed;

    expect($client->patch($queue->path, { finishedBodies => \0 }), 200);
    is_deeply([ $finish->('x')->{body}, job($queue, $kept->{messageId})->{body} ], [ undef, $body ],
              'turning it off affects only new records');

    ($dead, $queue) = queues([ project => 'o/disk' ], finishedRetentionSeconds => 600, finishedBodies => \1);
    $queue->send({ body => 'x' x 20_000, delaySeconds => 900 });
    is($finish->('x' x 16_000)->{body}, undef, 'a body on disk is absent');
};

subtest 'a flood of failures with the largest stacks' => sub {
    my ($dead, $queue) = queues([ project => 'o/small' ]);
    my @ids = $queue->send(('x') x 1000);

    for my $batch (1 .. 100) {
        my %failure = (reason => 'no', stack => qq{"\n} x 1000);

        report($batch % 2 ? (visibility => { %failure, visibilityTimeoutSeconds => 600 }) : ('dead-letter' => \%failure),
               $queue->receive(maxMessages => 10));
        $clock->advance(0.02);
    }

    my $bytes = 0;

    $bytes += $queue->redis->call(qw/MEMORY USAGE/, $_, SAMPLES => 0)
        for @{ $queue->redis->call('KEYS', $queue->root . '*') };
    ok($bytes > 500_000 && $bytes < 2 << 20, "stays within the limit: $bytes bytes");
    is(scalar(grep { ($_->{lastFailure} // $_->{attributes}{'ezgh.deadLetterReason'}) eq 'worker: no' }
              peek_all($dead), peek_all($queue, 'state=retrying&limit=100')), 1000, 'each has its reason');
    ok(job($queue, $ids[0])->{stack} && !job($dead, $ids[-1])->{stack}, 'only the first have stacks');
};

$server->finish;

done_testing;
