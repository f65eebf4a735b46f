#!/usr/bin/perl

# The rules of redis/problems/, on both sides of their thresholds.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups qw/send_keyed send_to/;
use NgxQueues::Topics;

NgxQueues::Functions::start();

my ($queue, $is_fifo, $groups);

sub status { return named('queue_status', $_[0] // $queue)->{queues}[0] }
sub codes { return join ' ', map { $_->{code} } @{ status(@_)->{problems} } }
sub minor { return join ' ', map { $_->{code} } grep { $_->{is_minor} } @{ status()->{problems} } }
sub advice { return status()->{problems}[0]{advice} }
sub first_message { return status(@_)->{problems}[0]{message} }

sub maintain {
    1 while named('maintain', 'worker', 10, 1, 1)->{next} =~ /^(?:\d|10)\z/;
    return;
}

sub minutes {
    my ($count) = @_;

    for (1 .. $count) {
        maintain();
        advance(60 - now_s() % 60);
    }

    return maintain();
}

sub add {
    return map { $is_fifo ? put_fifo($queue, ++$groups, 'x') : put($queue, '', 'x') } 1 .. $_[0];
}

sub receive {
    my ($from) = @_;
    my $message = (($is_fifo ? \&take_fifo : \&take)->($from // $queue, 1, 7200))[1];

    return $is_fifo ? $message->{id} : $message->[0];
}

sub fail_next {
    my ($seconds, $from) = @_;
    my $id = receive($from);

    return f('report_failure', $from // $queue, 1, token(), $seconds, 'worker: no', $id);
}

sub succeed { return map { (add(1), ack($queue, 1, receive(), token())) } 1 .. $_[0] }

sub fail_jobs {
    my ($count, $seconds) = @_;

    return map { (add(1), fail_next($seconds // 7200)) } 1 .. $count;
}

# A reason that starts with "-" postpones the job.
sub report_next {
    my ($seconds, $reason) = @_;
    my $id = receive();

    return f('report_failure', $queue, 1, token(), $seconds, $reason, $id);
}

sub ack_next { return map { ack($queue, 1, receive(), token()) } 1 .. $_[0] }
sub fail_four_times { return map { fail_next($_) } 0, 0, 0, $_[0] // 40_000 }

sub offer_run {
    advance($_[0]);

    return named('schedule_send', "q$queue", 'tick', 1, 1, now_s(), now_s() + 1, 0, 1, 1,
                 $is_fifo ? 'g' : '', 'x', '', 0, '');
}

sub update { return named('queue_update', "q$queue", @_) }

sub with_dead_letters {
    my $dead = create('dead', kind => $is_fifo ? 'fifo' : 'standard');

    update(dlq => "q$dead", mrc => 1);

    return $dead;
}

# Runs in both kinds of queue by default, from 10 seconds into an hour.
sub scenario {
    my ($name, $code, @kinds) = @_;

    for my $kind (@kinds ? @kinds : qw/standard fifo/) {
        $r->call('FLUSHALL');
        advance(3610 - now_s() % 3600);
        ($queue, $is_fifo) = (create('jobs', kind => $kind), $kind eq 'fifo');
        subtest "$kind: $name" => $code;
    }

    return;
}

scenario 'the first job of an older queue fails before its first sample' => sub {
    minutes(10);
    add(1);
    fail_next($_) for 0, 0, 60;
    is(codes(), 'jobs_failing', 'three failures');
    minutes(2);
    fail_next(7200);
    is(codes(), 'jobs_failing', 'they still count beside the fourth');
};

scenario 'three failures and no success' => sub {
    is(codes(), '', 'an empty queue');
    fail_jobs(2);
    is(codes(), 'retrying', 'two');
    fail_jobs(1);
    is(codes(), 'jobs_failing', 'three');
    is_deeply($_->{problems}, status()->{problems}, 'GetQueue and the metrics agree')
        for count_of($queue), named('metrics_queues', '', 1)->{queues}[0];
    minutes(20);
    is(codes(), 'jobs_failing', 'for as long as the retries wait');
    succeed(1);
    is(codes(), 'retrying', 'until a job succeeds');
};

scenario 'five failures and a quarter' => sub {
    succeed(1);
    fail_jobs(4);
    is(codes(), 'retrying', 'four of five');
    fail_jobs(1);
    succeed(14);
    is(first_message(), '5 of the last 20 attempts failed.', 'a quarter');
    succeed(1);
    is(codes(), 'retrying', 'less');
};

scenario 'the latest attempts' => sub {
    succeed(50);
    minutes(8);

    my $dead = with_dead_letters();

    succeed(1);
    fail_jobs(9, 0);
    is(counts($queue), '0 0 0', 'the queue is empty');
    is(first_message(), '9 of the last 10 attempts failed.', 'they show immediately');
    like(advice(), qr/dead letters/, 'which have the reasons');
    fail_next(0, $dead) for 1 .. 5;
    is(codes($dead), 'dead_letters', 'dead letters that fail again are only that');

    # The history moves its points to another field in this time.
    minutes(6);
    is(codes(), 'jobs_failing', 'five minutes after their sample');
    advance(1);
    is(codes(), '', 'and no longer');

    fail_jobs(10, 0);
    minutes(1);
    succeed(9);
    is(first_message(), '10 of the last 19 attempts failed.', 'nine attempts are too few');
    succeed(1);
    is(codes(), '', 'ten are enough');
};

scenario 'dead letters are redriven' => sub {
    my $dead = with_dead_letters();

    for (1 .. 5) { minutes(1); fail_jobs(1, 0); counts($queue) }
    like(advice(), qr/^Read the reasons of the dead letters/, 'before');
    moved($dead);
    like(advice(), qr/^No attempt has failed since the last redrive/, 'while they wait');
    ack_next(4);
    fail_next(0);
    is(counts($queue) . ' ' . codes(), '0 0 0 jobs_failing', 'one fails again');
    moved($dead);
    ack_next(1);
    is(codes(), '', 'all have succeeded');
};

scenario 'dead letters are deleted' => sub {
    my $dead = with_dead_letters();

    fail_jobs(3, 0);
    counts($queue);
    f('queue_purge', "q$dead");
    like(advice(), qr/^No failed job is left/, 'the advice does not point to them');
};

scenario 'retries that wait for long' => sub {
    succeed(40);
    minutes(1);
    fail_jobs(10);
    minutes(8);
    is(first_message(), '10 of the last 10 attempts failed.', 'earlier successes do not count');
};

scenario 'the first jobs of an older queue' => sub {
    minutes(10);
    fail_jobs(5, 40_000);

    for my $count (1, 7, 200) {
        minutes($count);
        is(codes(), 'jobs_failing', "failed before its history began: $count minutes more");
    }
};

for my $gap (2, 30, 240) {
    scenario "$gap minutes without a sample" => sub {
        fail_jobs(6, 40_000);
        minutes(2);
        advance(60 * $gap);
        minutes(7);
        is(codes(), 'jobs_failing', 'do not hide the failures before them');
    };

    scenario "a job that is postponed after $gap minutes without a sample" => sub {
        add(1);
        fail_next($_) for (0) x 5, 100;
        minutes(2);
        ack($queue, 1, receive(), token());
        minutes(1);
        advance(60 * $gap);
        add(1);
        report_next(7200, '-');
        minutes(7);
        is(codes(), 'retrying', 'is no failure');
    };
}

scenario 'a job that is postponed after old failures' => sub {
    add(1);
    fail_next(0) for 1 .. 6;
    ack($queue, 1, receive(), token());
    minutes(7);
    add(1);
    report_next(7200, '-');
    is(codes(), 'retrying', 'is no failure');
    minutes(65);
    is(codes(), 'retrying', 'also an hour later');
    advance(3360);
    is(codes(), '', 'and no old backlog when it is due');
};

scenario 'without a history' => sub {
    with_dead_letters();
    fail_jobs(3, 0);
    counts($queue);
    is(status()->{problems}[0]{scope}, 'unsampled', 'an empty queue depends on queues_history');
    advance(86400);
    is(codes(), '', 'the totals of an unused project are old');
    add(1);
    is(codes() . status()->{problems}[0]{scope}, 'jobs_failing', 'with a backlog, they count');
};

scenario 'a growing backlog' => sub {
    add(1);
    minutes(1);
    add(5);
    advance(10);
    is(codes(), '', 'the oldest has waited for 60 seconds');
    advance(1);
    is(codes(), 'no_workers backlog_growing', 'and for 61');
    is(status()->{has_trend}, 0, 'a rate needs a minute');
    minutes(1);
    is(status()->{trend}, 50, 'five per minute');
    ack($queue, 1, receive(), token());
    is(codes(), '', 'it grew by four');
    add(9);
    minutes(1);
    ack($queue, 1, receive(), token());
    advance(6);
    is(codes() . status()->{trend}, -100, 'it has started to shrink');
};

scenario 'an old backlog' => sub {
    add(1);
    advance(900);
    is(codes(), 'no_workers', '15 minutes');
    advance(1);
    is(codes(), 'no_workers old_backlog', 'more');
    fail_next(3600);
    add(1);
    advance(900);
    is(codes(), 'retrying', 'the age of a waiting retry does not count');
    advance(1);
    is(codes(), 'old_backlog retrying', 'and hides no other message');
    ack($queue, 1, receive(), token());
    advance(3599);
    is(codes(), '', 'a retry counts from its due time');
    advance(1);
    is(codes(), 'old_backlog', 'for 15 minutes');
    like(advice(), qr/No job is running/, 'the workers have stopped');
};

scenario 'no workers' => sub {
    succeed(1);
    add(2);
    minutes(5);
    is(codes(), '', 'an attempt has ended in the last five minutes');
    minutes(2);
    is(codes(), 'no_workers', 'none has');
    like(advice(), qr/^Start a worker/, 'no worker is listed');
    named('worker_check_in', 0, "q$queue", qw/id running name 1 1 0/, '');
    like(advice(), qr/^A worker has checked in/, 'one is');
    update(pa => 1);
    is(codes(), 'paused', 'a pause explains that');
    update(pa => 0);

    my $id = receive();

    is(codes(), '', 'a job runs');
    f('report_failure', $queue, 1, token(), 7200, 'worker: no', $id);
    minutes(7);
    is(codes(), $is_fifo ? 'retrying' : 'no_workers retrying', 'its retry waits');

    return if $is_fifo;

    $queue = create('keyed');

    for (1 .. 3) {
        minutes(1);
        send_keyed($queue, 0, [qw/_1 rkey/]);
    }

    is(codes(), 'no_workers', 'a job that is replaced every minute');
};

scenario 'a few jobs that always fail' => sub {
    my $wait_after = sub {
        my ($failures, $reason) = @_;

        add(1);
        fail_next(0) for 2 .. $failures;
        report_next(7200, $reason // 'worker: secret');
        minutes(1);
        succeed(10);
    };

    $wait_after->($_) for 4, 4, 4, 4, 3;
    $wait_after->(6, '-');
    is(codes(), 'retrying', 'four, beside one with three failures and a postponed one');
    $wait_after->(4);
    like(codes(), qr/^retries_failing/, 'five');
    unlike(first_message(), qr/secret/, 'the message has no reason');

    for (add(25)) {
        report_next(9000, '-');
    }

    like(codes(), qr/^retries_failing/, 'later postponed jobs do not hide them');
};

sub has { return scalar grep { $_ eq $_[0] } split ' ', codes() }

scenario 'one job that keeps failing in a quiet queue' => sub {
    succeed(1);
    minutes(1);
    advance(1);
    add(1);
    fail_four_times();
    minutes(5);
    ok(!has('retries_failing'), 'it is 299 seconds old');
    advance(1);
    ok(has('retries_failing'), 'and 300');
    succeed(1);
    ok(!has('retries_failing'), 'another job has succeeded');
    minutes(180);
    ok(!has('retries_failing'), 'within three hours');
    minutes(2);
    ok(has('retries_failing'), 'but none since');
};

for my $case ([ 'a new queue', sub { } ], [ 'a queue without a history', sub { minutes(10) } ],
              [ 'a minute whose sample is late', sub { succeed(1); minutes(2); advance(70) } ])
{
    scenario "one bad job in a batch, in $case->[0]" => sub {
        $case->[1]->();
        add(1);
        fail_four_times();
        succeed(9);
        minutes(20);
        ok(!has('retries_failing'), 'is silent');
    };
}

scenario 'a schedule that fails in a busy queue' => sub {
    named('schedule_check', "q$queue", 'tick', 1, 0);
    offer_run(1);
    fail_next($_) for 0, 0, 400;
    add(1);
    fail_four_times();
    fail_jobs(25, 40_000);
    minutes(6);
    succeed(20);
    is(codes(), 'retrying', 'three failures, beside another job with four');
    advance(60);
    fail_next(60);
    like(codes() . first_message(), qr/^retries_failing.*"tick"/, 'four, though 26 retries are due later');
    advance(60);
    report_next(60, '-');
    is(codes(), 'retrying', 'it is postponed');
    advance(60);
    ack_next(1);
    is(codes(), 'retrying', 'it has succeeded');
};

for my $case ([ 4, 120, 1 ], [ 4, 8, 0 ], [ 3, 30, 0 ], [ 4, 30, 1, 'schedule' ], [ 4, 8, 0, 'schedule' ]) {
    my ($failures, $wait, $expected, $schedule) = @$case;

    scenario 'a long attempt of a ' . ($schedule // 'job') . " after $failures failures and $wait minutes" => sub {
        named('schedule_check', "q$queue", 'tick', 1, 0);
        $schedule ? offer_run(1) : add(1);
        fail_next($_) for (0) x ($failures - 1), 60 * $wait - 30;
        minutes($wait);

        my @receipt = (receive(), token());

        minutes(30);
        succeed(1) if $schedule;
        is(has('retries_failing'), $expected, 'keeps the problem only if it had lasted');
        ack($queue, 1, @receipt);
        is(codes(), '', 'until it succeeds');
    };
}

sub burst {
    fail_jobs(6, 10);
    advance(10);

    return ack_next(6);
}

scenario 'a burst of failures whose jobs then succeed' => sub {
    burst();
    is(codes(), 'jobs_failing', 'until the next sample');
    minutes(1);
    is(codes(), '', 'and no longer');
    add(1);
    is(codes(), 'jobs_failing', 'unless a job is left');
    ack_next(1);
    burst();
    minutes(1);
    is(codes(), '', 'failures in two minutes');
    burst();
    minutes(1);
    is(codes(), 'jobs_failing', 'in three, as with a broken host');
};

scenario 'a burst while other jobs run' => sub {
    add(20);
    receive() for 1 .. 20;
    burst();
    minutes(1);
    is(codes(), '', 'ends if they are in their first attempt');
    add(1);
    receive();
    is(codes(), 'jobs_failing', 'but not if the sample misses one');
};

scenario 'a burst that leaves a retry' => sub {
    burst();
    fail_jobs(1, 90);
    minutes(1);
    is(codes(), 'jobs_failing', 'while it waits');
    minutes(1);

    my $id = receive();

    is(codes(), 'jobs_failing', 'and while it runs');
    ack($queue, 1, $id, token());
    is(codes(), '', 'until it succeeds');
};

scenario 'a burst, and a damaged record of a running job' => sub {
    add(1);
    receive();
    burst();
    minutes(1);
    $r->call(SET => $_, 'junk') for @{ $r->call(KEYS => "*:d:$queue:*") };
    is(codes(), 'jobs_failing', 'the problem stays');
}, 'standard';

scenario 'a burst every five minutes' => sub {
    for my $expected ('', '', 'jobs_failing') {
        burst();
        minutes(4);
        is(codes(), $expected, 'lasts from the third on');
        minutes(1);
    }
};

scenario 'a damaged record of a retry' => sub {
    add(1);
    fail_four_times();
    minutes(6);
    $r->call(SET => $_, 'junk') for @{ $r->call(KEYS => "*:d:$queue:*") };
    ok(has('jobs_failing'), 'hides no other problem');
}, 'standard';

my $NO_HANDLER = 'worker: secret: Error: this worker has no handler for "secret"';

scenario 'a missing handler' => sub {
    add(26);
    report_next(7200, '-worker: rate limited') for 1 .. 25;
    advance(299);
    report_next(60, "-$NO_HANDLER");
    is(codes(), 'retrying', 'during a rollout');
    advance(1);
    is(codes(), 'no_handler retrying', 'after five minutes, among other postponed jobs');
    unlike(first_message() . advice(), qr/secret/, 'without the name of the job');
    advance(60);
    report_next(60, '-');
    is(codes(), 'retrying', 'the new handler postpones the job');
    advance(60);
    report_next(60, $NO_HANDLER);
    is(codes(), 'no_handler retrying', 'an old job fails for that cause');
    update(rp => 600);
    advance(60);
    receive();
    advance(7201);
    counts($queue);
    ok(has('retrying') && !has('no_handler'), 'its next attempt has timed out');
};

scenario 'a missing handler beside older postponed jobs' => sub {
    add(25);
    report_next(3600, '-') for 1 .. 25;
    advance(600);
    add(1);
    report_next(7200, $NO_HANDLER);
    ok(!has('no_handler'), "the job's own age counts");
    advance(300);
    ok(has('no_handler'), 'also if it is due last');
}, 'standard';

for my $cause (qw/replaced scheduled/) {
    scenario "a missing handler of a $cause job, whose age restarts" => sub {
        if ($cause eq 'scheduled') {
            put($queue, 1000, 'x');
            minutes(17);
        }

        for my $minute (0 .. 4) {
            advance(1);
            send_keyed($queue, 0, [qw/_1 rkey/]) if $cause eq 'replaced';
            report_next(60, "-$NO_HANDLER");
            is(has('no_handler'), $minute == 4 ? 1 : 0, "after $minute minutes");
            minutes(1);
        }
    }, 'standard';
}

for my $case ([ 'slow workers', '_1', 0 ], [ 'a debounce', '_1', 5 ], [ 'fair groups', 'a1', 0, fg => 1 ]) {
    my ($name, $body, $delay, @settings) = @$case;

    scenario "a backlog of jobs that keep being replaced, with $name" => sub {
        $queue = create('keyed', @settings);

        for my $minute (1 .. 17) {
            send_keyed($queue, $delay, map { [ $body, "r$_" ] } 1 .. 30);
            minutes(1);
            ack_next(1);
            is(codes(), '', 'within 15 minutes') if $minute == 15;
        }

        like(codes() . first_message(), qr/^old_backlog.* 16 minutes/, 'the wait of a key counts');
        ack_next(29);
        is(codes(), '', 'until the workers catch up');
    }, 'standard';
}

scenario 'a replaced job behind higher priorities' => sub {
    update(pr => 1);

    for (1 .. 16) {
        send_keyed($queue, 0, [qw/_1 rkey/]);
        send_to($queue, 0, '5p1');
        minutes(1);
        ack_next(1);
    }

    is(codes(), 'old_backlog', 'is a backlog, though other jobs run');
}, 'standard';

scenario 'the advice for a backlog' => sub {
    add(3);
    receive();
    advance(901);
    like(advice(), $is_fifo ? qr/running job that blocks its group/ : qr/job that hangs/, 'a job runs');
    $is_fifo ? fail_next(60) : update(gl => 1);
    like(advice(), $is_fifo ? qr/^A waiting retry blocks/ : qr/running job that blocks its group/,
         'a group can be blocked');
};

scenario 'a blocked schedule' => sub {
    named('schedule_check', "q$queue", 'tick', 1, 0);
    offer_run(1);

    my $id = receive();

    offer_run(3599);
    advance(1);
    is(codes(), '', 'it has skipped a run within the hour');
    offer_run(0);
    like(codes() . first_message(), qr/^schedule_blocked.*"tick"/, 'and one after it');
    like(advice(), qr/restart its worker/, 'deleting a job that hangs frees no slot');
    ack($queue, 1, $id, token());
    is(codes(), '', 'its job has left');
};

scenario 'one bad job is minor' => sub {
    succeed(50);
    minutes(7);
    add(1);
    fail_next($_) for 0, 0, 7200;
    is(minor(), 'jobs_failing', 'three attempts of one job');
    fail_jobs(1);
    is(codes() . minor(), 'jobs_failing', 'a second job');
};

scenario 'one bad job that has gone' => sub {
    succeed(1);
    minutes(7);
    add(1);
    fail_next(0) for 1 .. 3;
    update(ret => 60);
    minutes(2);
    is(counts($queue) . ' ' . minor(), '0 0 0 jobs_failing', 'stays minor');
};

scenario 'a backlog that drains at its rate limit is minor' => sub {
    update(rl => '1,60,1', ret => 3600);
    add(40);

    for (1 .. 17) {
        minutes(1);
        ack($queue, 1, receive(), token());
        receive();
    }

    is(minor(), 'old_backlog', 'it will end within the retention');
    update(ret => 2000);
    like(codes() . ':' . minor(), qr/^old_backlog.*:\z/, 'it will not');
};

scenario 'running jobs' => sub {
    fail_jobs(2);
    add(1);
    receive();
    advance(901);
    add(1);
    is(codes(), 'retrying', 'their age is no backlog');
    is_deeply([ map { scalar(() = f('peek', "q$queue", $_, 10, '')->[6] =~ / /g) } qw/f r w/ ],
              [ 3, 1, 2 ], 'peek divides those in flight');
};

scenario 'limits and a pause' => sub {
    update(mx => 3, rl => '1,60,1');
    add(2);
    is(codes(), '', 'below maxBacklog');
    add(1);
    is(codes() . minor(), 'full', 'at it');
    receive() for 1, 2;
    advance(29);
    is(codes(), 'full rate_limited', 'a receive has waited');
    update(pa => 1);
    is(codes(), 'full paused', 'paused');
    update(pa => 0);
    advance(1);
    is(codes(), 'full', 'the wait was 30 seconds ago');
};

scenario 'delayed jobs count toward maxBacklog' => sub {
    update(mx => 2, delay => 600);
    add(1);
    is(codes(), '', 'below it');
    add(1);
    is(count_of($queue)->{delayed}, 2, 'both are delayed');
    is(codes(), 'full', 'at it');
};

scenario 'the in-flight limit' => sub {
    my $limit = $is_fifo ? 20_000 : 120_000;

    add(2);
    ($is_fifo ? \&take_fifo : \&take)->($queue, 2, 600);

    # the count of the messages in batches
    $r->call('HSET', "$root:h:$queue", nb => $limit - 1);
    is(codes(), '', 'below');
    $r->call('HSET', "$root:h:$queue", nb => $limit);
    is(codes(), 'in_flight_limit', 'at it');
};

scenario 'an expiry' => sub {
    update(ret => 60);
    add(1);
    advance(61);
    counts($queue);
    advance(7 * 86400 - 1);
    is(codes(), 'expired', 'within a week');
    advance(1);
    is(codes(), '', 'after it');
};

subtest 'dropped Pub/Sub messages' => sub {
    topic($_) for qw/events dead/;

    subscribe('s', 'events', dlq => 'dead', mrc => 1);

    my $state = sub {
        my $row = named('sub_count', 's');

        return join ' ', @$row{qw/dropped dead_lettered/}, map { $_->{code} } @{ $row->{problems} };
    };
    my $time_out = sub { publish('events', 'x'); pull('s', 1); advance(31); maintain() };

    $time_out->();
    advance(599);
    is($state->(), '1 0 messages_dropped', 'the dead-letter topic has no subscription');
    advance(1);
    subscribe('letters', 'dead');
    $time_out->();
    is($state->(), '1 1 dead_letters', 'ten minutes later, with one');
    advance(600);
    is($state->(), '1 1', 'which also ends');
};

scenario 'the work budget' => sub {
    with_dead_letters();
    for (1 .. 182) { fail_jobs(1, 0); minutes(1) }

    my $rows = sub { scalar @{ named('queue_status', ($queue) x 100)->{queues} } };
    my $with_history = $rows->();

    # Measuring a FIFO queue's memory takes more than a hundredth of the budget.
    $r->call('DEL', "$root:hs:$queue");
    cmp_ok($with_history, '>=', $is_fifo ? 0.9 * $rows->() : 100,
           'the rows of one call, with three hours of history');
};

done_testing;
