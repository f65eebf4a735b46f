#!/usr/bin/perl

# Messages between their attempts: the delays of a retry policy, nextAttemptAt,
# lastFailure, unattempted deliveries and run-now. t/engine/queue/model.t
# combines them at random.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;
use Time::Piece;

use NgxQueues::Api 'expect';
use NgxQueues::Filler 'random_text';
use NgxQueues::Messages qw/queue_pair send_all peek_all bodies reason run_now/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(redis => { clock => 1 },
    http => 'queues_project_limit o/small memory=1m;');
my $redis = $server->redis;
my $TIMED_OUT = 'visibility_timeout: The visibility timeout expired before the '
                . 'message was acknowledged.';
my $UNKNOWN_ID = '01999f3d-02b4-7c1d-8e2f-3a4b5c6d7e8f';

sub update {
    my ($queue, %settings) = @_;

    return expect($queue->client->patch($queue->path, \%settings), 200);
}

# Returns a queue that allows three receives, and its dead-letter queue.
sub job_queues {
    my ($kind, %settings) = @_;
    my ($queue, $dead) = queue_pair($server, $kind);

    update($queue, %settings, redrivePolicy => {
        deadLetterQueueId => $dead->name, maxReceiveCount => 3 });

    return $queue, $dead;
}

sub policy { my (@delays) = @_; return retryPolicy => { delaysSeconds => \@delays } }

sub receive_all {
    my ($queue) = @_;
    my @messages = sort { $a->{body} cmp $b->{body} } $queue->drain;

    return @messages;
}

sub get {
    my ($queue, $message) = @_;

    return expect($queue->get("/messages/$message->{messageId}"), 200);
}

sub seconds_left {
    my ($message) = @_;

    return Time::Piece->strptime($message->{nextAttemptAt}, '%Y-%m-%dT%H:%M:%SZ')
           ->epoch - $redis->client->call('TIME')->[0];
}

# The lower bound allows for a slow machine.
sub waits_for {
    my ($message, $delay, $fixed) = @_;
    my $seconds = seconds_left($message) - ($fixed // 0);

    return ok($seconds > 0.8 * $delay - 60 && $seconds <= 1.2 * $delay + 1,
              "$message->{body} waits for about $delay s") || diag($seconds);
}

# "BODY STATE FAILURE" of the messages in flight, which peek and get agree on.
sub in_flight {
    my ($queue) = @_;
    my @messages = sort { $a->{body} cmp $b->{body} }
                   peek_all($queue, 'state=inFlight&limit=2');

    is_deeply([ map { get($queue, $_) } @messages ],
              [ map { +{ %$_, state => 'inFlight' } } @messages ], 'get and peek');

    return join ', ', map {
        join ' ', $_->{body}, $_->{nextAttemptAt} ? 'waiting' : 'running',
                  $_->{lastFailure} // ()
    } @messages;
}

sub test_policy {
    my ($kind) = @_;
    my ($queue, $dead) = job_queues($kind, policy(1000, 5000));

    send_all($queue, qw/a b c/);

    my ($released, $extended, $lost) = receive_all($queue);

    is($queue->visibility(0, $released), 'ok', 'released');
    is($queue->visibility(4000, $extended), 'ok', 'extended');
    is(in_flight($queue), 'a waiting, b running, c running', 'only a waits');
    waits_for(get($queue, $released), 1000);

    $redis->advance(600);
    is(in_flight($queue), 'a waiting, b running, c waiting', 'c has timed out');
    waits_for(get($queue, $lost), 1000);
    is(bodies($queue->receive), '', 'nothing is due');
    is($queue->ack($lost), 'ok', 'a waiting message can be acknowledged');

    $redis->advance(601);
    ($released) = $queue->receive;
    is($queue->fail(3000, 'declined', $released), 'ok', 'the second attempt fails');
    waits_for(get($queue, $released), 5000, 3000);

    my $due = get($queue, $released)->{nextAttemptAt};

    update($queue, policy(1));
    is(get($queue, $released)->{nextAttemptAt}, $due, 'a new policy moves nothing');
    is($queue->ack($extended), 'ok', 'b ends');

    update($queue, policy(1000));
    run_now($queue);
    is($queue->visibility(0, $queue->receive), 'ok', 'the last attempt');
    is($queue->counts, '0 0 0', 'has no delay');
    is(reason($dead->receive), "$TIMED_OUT The last failure was worker: declined",
       'the dead letter has the earlier reason');

    return;
}

sub test_jitter {
    my ($kind) = @_;
    my $queue = NgxQueues::Queue->new($server, kind => $kind, policy(80_000));

    send_all($queue, 'a' .. 'j');
    $queue->visibility(0, receive_all($queue));

    my @waiting = peek_all($queue, 'state=inFlight');

    waits_for($_, 80_000) for @waiting;
    cmp_ok(scalar uniq(map { $_->{nextAttemptAt} } @waiting), '>', 5,
           'a batch is spread');

    return;
}

sub test_failure {
    my ($kind) = @_;
    my ($queue) = job_queues($kind);
    my $text = qq{"x":1,2;3!\\tf\t\n\x{e9}};

    send_all($queue, qw/a b c/);

    my @held = receive_all($queue);

    $queue->fail(600, $text, $held[0]);
    $queue->visibility(600, $held[1]);
    $queue->fail(0, 'now', $held[2]);
    is(in_flight($queue), "a waiting worker: $text, b running", 'a reason starts a wait');
    waits_for(get($queue, $held[0]), 0, 600);
    is_deeply([ map { [ @$_{qw/lastFailure nextAttemptAt/} ] } peek_all($queue) ],
              [ [ 'worker: now', undef ] ], 'a visible message keeps its failure');

    expect(NgxQueues::Queue->new($server, kind => $kind)->post('/messages/import',
        { messages => [ get($queue, $held[0]) ] }), 201);

    my ($again) = $queue->receive;

    ok(!exists $again->{lastFailure}, 'a receive does not return it');
    $queue->visibility(900, $held[0]);
    is(in_flight($queue),
       "a running worker: $text, b running, c running worker: now",
       'so do an extended and a redelivered one');
    is($queue->ack($again, $held[0]), 'ok ok', 'their handles work');

    return;
}

sub test_last_attempt {
    my ($kind) = @_;
    my ($queue, $dead) = queue_pair($server, $kind, policy(1000));

    send_all($queue, 'a');
    $queue->fail(600, 'bad', $queue->receive);
    is(in_flight($queue), '', 'it does not wait, whatever its timeout');
    is(reason($dead->receive), 'worker: bad', 'it is a dead letter');

    return;
}

sub test_unattempted {
    my ($kind) = @_;
    my ($queue, $dead) = queue_pair($server, $kind, policy(1000));

    send_all($queue, qw/a1 a2/);

    for (1 .. 3) {
        my @held = receive_all($queue);

        is(join(' ', map { $_->{receiveCount} } @held), '1 1', 'first attempts');
        is($queue->postpone(0, @held), 'ok ok', 'released');
        is($queue->ack(@held), 'stale stale', 'the handles are stale');
    }

    my @held = receive_all($queue);

    is($queue->postpone(2000, $held[0], $held[0]), 'ok stale', 'postponed once');
    is($queue->ack($held[1]), 'ok', 'the rest of the batch is unaffected');
    is(in_flight($queue), 'a1 waiting', 'it has no failure');
    is(get($queue, $held[0])->{receiveCount}, 0, 'and no receive');
    waits_for(get($queue, $held[0]), 0, 2000);
    $redis->advance(2000);
    is(($queue->receive)[0]{receiveCount}, 1, 'it returns');
    is($dead->counts, '0 0 0', 'nothing was dead-lettered');

    return;
}

sub test_expiry {
    my ($kind) = @_;
    my ($queue, $dead) = job_queues($kind, retentionSeconds => 2000);

    send_all($queue, qw/a b c d e/);

    my @held = receive_all($queue);

    is($queue->fail(3600, 'too late', $held[0]), 'ok', 'a retry after the expiry');
    is($queue->fail(1500, 'in time', $held[1]), 'ok', 'one before it');
    is($queue->visibility(3600, $held[2]), 'ok', 'an extension');
    is(join(' ', map { reason($_) } peek_all($dead)), 'worker: too late',
       'only the first is dead-lettered, and by the request');

    update($queue, policy(5000));
    is($queue->visibility(0, $held[3]), 'ok', 'a release into a delay');
    is($queue->visibility(600, $held[4]), 'ok', 'a running job');
    is($queue->counts, '0 3 0', 'the release is a failure');
    $redis->advance(600);
    is(bodies($queue->receive), '', 'so is the timeout');
    is($queue->postpone(3600, $held[1]), 'ok', 'a failed job is postponed too far');

    my $too_late = 'visibility_timeout: The message would have expired before its '
                   . 'next attempt.';

    is_deeply({ map { $_->{body} => reason($_) } peek_all($dead) },
              { a => 'worker: too late', d => $too_late, e => $too_late,
                b => "$too_late The last failure was worker: in time" },
              'they have moved, and say why');

    return;
}

sub test_run_now {
    my ($kind) = @_;
    my ($queue) = job_queues($kind, policy(5000));

    send_all($queue, qw/a b c d/);

    my @held = receive_all($queue);
    my ($visible) = send_all($queue, 'e');

    $queue->fail(0, 'down', @held[ 0 .. 2 ]);
    is_deeply(run_now($queue, (map { $_->{messageId} } @held[ 0, 3 ]), $visible,
                      $UNKNOWN_ID),
              { due => 1, remaining => 0, failed => [
                  { messageId => $held[3]{messageId}, error => 'message_not_waiting' },
                  { messageId => $visible, error => 'message_not_waiting' },
                  { messageId => $UNKNOWN_ID, error => 'message_not_found' } ] },
              'by id');
    is($queue->counts, '2 3 0', 'one is due');
    is(get($queue, { messageId => $visible })->{nextAttemptAt}, undef, 'a new message');
    is_deeply(run_now($queue), { due => 2, remaining => 0, failed => [] }, 'the rest');
    is(join(' ', map { "$_->{body}$_->{receiveCount}" } receive_all($queue)),
       'a2 b2 c2 e1', 'the running one stays, and the counts go on');
    is(run_now($queue)->{due}, 0, 'nothing waits now');

    return;
}

for my $kind (qw/standard fifo/) {
    subtest "$kind: a retry policy" => \&test_policy, $kind;
    subtest "$kind: jitter" => \&test_jitter, $kind;
    subtest "$kind: the last failure" => \&test_failure, $kind;
    subtest "$kind: the last attempt" => \&test_last_attempt, $kind;
    subtest "$kind: unattempted deliveries" => \&test_unattempted, $kind;
    subtest "$kind: retries after the expiry" => \&test_expiry, $kind;
    subtest "$kind: run now" => \&test_run_now, $kind;
}

subtest 'a waiting message blocks its FIFO group' => sub {
    my ($queue) = job_queues('fifo', policy(1000));

    send_all($queue, 'a1');
    $queue->visibility(0, $queue->receive);
    send_all($queue, qw/a2 b1/);
    is(bodies($queue->drain), 'b1', 'only the other group goes on');
    run_now($queue);
    is(bodies($queue->drain), 'a1 a2', 'in order');
};

subtest 'the 12-hour cap applies before the delay' => sub {
    my ($queue) = job_queues('standard', policy(5000));

    $queue->send('a');

    my ($held) = $queue->receive(visibilityTimeoutSeconds => 43_200);

    $redis->advance(43_000);
    $queue->visibility(3600, $held);
    $redis->advance(200);
    waits_for(get($queue, $held), 5000);
};

subtest 'delayed messages run now only by id, in a standard queue' => sub {
    my $queue = NgxQueues::Queue->new($server);
    my $fifo = NgxQueues::Queue->new($server, kind => 'fifo', delaySeconds => 900);
    my @ids = $queue->send({ body => 'a', delaySeconds => 900 },
                           { body => 'b', delaySeconds => 86_400 });

    is(run_now($queue)->{due}, 0, 'they are no retries');
    is(run_now($queue, @ids)->{due}, 2, 'by id');
    is(bodies(receive_all($queue)), 'a b', 'they are received');
    is(run_now($fifo, send_all($fifo, 'a'))->{failed}[0]{error},
       'message_not_waiting', 'a FIFO delay stays');
};

subtest 'a scheduled message is dead-lettered before it expires' => sub {
    my ($queue, $dead) = job_queues('standard', retentionSeconds => 4000);

    $queue->send({ body => 'a', delaySeconds => 3000 });
    $redis->advance(3000);
    $queue->fail(1200, 'late', $queue->receive);
    is(reason($dead->receive), 'worker: late', 'its retention counts from the send');
};

subtest 'repeated requests end although the retries fail again' => sub {
    my $queue = NgxQueues::Queue->new($server, policy(80_000),
                                      visibilityTimeoutSeconds => 0);
    my @results;

    $queue->send(('a') x 10) for 1 .. 110;
    $queue->drain;

    for (1 .. 3) {
        push @results, join '+', @{ run_now($queue) }{qw/due remaining/};
        $queue->drain if $_ == 1;
    }

    is("@results", '1000+100 100+0 1000+0', 'the next request starts a new pass');
};

subtest 'a full project drops the reason, but not the wait' => sub {
    my $queue = NgxQueues::Queue->new($server, project => 'o/small');
    my ($held) = do { $queue->send('a'); $queue->receive };

    wait_for { $queue->post('/messages', { body => random_text(100_000) })->{status} == 429 };
    wait_for { $queue->post('/messages', { body => 'x' x 1000 })->{status} == 429 };
    is($queue->fail(600, "\1" x 1024, $held), 'ok', 'released');     # escaped, it exceeds the allowance
    is(in_flight($queue), 'a waiting worker: No reason was recorded.', 'without the reason');
    is(run_now($queue)->{due}, 1, 'it can run now');
};

is(join("\n", $redis->check), '', 'the invariants hold');
unlike($server->error_log, qr/in-flight limit/, 'no queue was at its limit');

# Counters stand in for the messages, which would take too long to send.
for ([ standard => 120_000 ], [ fifo => 20_000 ]) {
    my ($kind, $limit) = @$_;
    my $queue = NgxQueues::Queue->new($server, kind => $kind);
    my $name = $queue->name;

    send_all($queue, qw/a b c/);
    $queue->receive(maxMessages => 2);
    $redis->client->call('HSET', $queue->key, 'nb', $limit);
    is(bodies($queue->receive), '', "$kind: a receive at the in-flight limit is empty");
    ok(wait_for { $server->error_log =~ /\[error\].* "$name" is at its in-flight limit.*$limit/ },
       'and the log says why');
}

done_testing;
