#!/usr/bin/perl

# The cases of the order of delivery that order_model.t does not reach.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups qw/send_to send_keyed receive_from settle/;

NgxQueues::Functions::start();

# Returns the bodies of so many receives.  The job "_0" always fails.

sub work {
    my ($queue, $receives, $size) = @_;

    my @bodies;

    for (1 .. $receives) {
        for my $message (receive_from($queue, $size // 1)) {
            push @bodies, $message->{body};
            settle($queue, $message->{body} eq '_0' ? 0 : undef, $message);
        }

        advance(0.002);
    }

    return "@bodies";
}

# Returns a queue whose scheduled jobs have just fallen due, behind a backlog that
# send_backlog($queue) sends.

sub behind_backlog {
    my ($retention, $send_backlog, @settings) = @_;

    my $queue = create('q' . serial(), ret => $retention, @settings);

    send_to($queue, 3600, qw/_901 _902/);
    advance(3590);
    $send_backlog->($queue);
    advance(10);

    return $queue;
}

sub plain_jobs { return send_to($_[0], 0, qw/_1 _2 _3/) }

subtest 'scheduled jobs behind a backlog' => sub {
    is(work(behind_backlog(7200, \&plain_jobs), 5), '_1 _2 _3 _901 _902',
       'wait if half of their retention is left');
    is(work(behind_backlog(5000, \&plain_jobs), 5), '_901 _1 _902 _2 _3',
       'otherwise go first, but not twice in a row');
    is(work(behind_backlog(5000, \&plain_jobs), 1, 10), '_901 _902 _1 _2 _3',
       'and once each in a batch');
    is(work(behind_backlog(5000, \&plain_jobs, fg => 1), 5), '_901 _902 _1 _2 _3',
       'a fair queue goes by their send time');

    my $queue = behind_backlog(5000, sub {
        send_to($_[0], 0, map { "_$_" } 1 .. 50);

        for my $number (101 .. 200) {
            advance(0.002);
            send_keyed($_[0], 0, ["_$number", "r$number"]);
        }
    });

    is(work($queue, 8), '_1 _2 _3 _4 _901 _5 _902 _6', 'they are found behind 100 keyed jobs');

    $queue = behind_backlog(5000, sub { send_to($_[0], 0, '_0'); work($_[0], 1); plain_jobs(@_) });
    advance(1);
    is(work($queue, 7), '_0 _1 _901 _2 _902 _3 _0', 'a failing job does not keep them waiting');
    sound('the invariants hold');
};

subtest 'scheduled jobs in their last minute' => sub {
    is(work(behind_backlog(3660, \&plain_jobs), 5), '_901 _902 _1 _2 _3', 'take every receive');

    my $queue = create('overloaded', ret => 3660);

    send_to($queue, 3600, qw/_901 _902/);
    advance(1000);
    plain_jobs($queue);
    advance(2600);
    is(work($queue, 5), '_901 _902 _1 _2 _3', 'also behind a long backlog');
};

# Returns a queue with a retention of an hour, in which two jobs have been due for so many
# seconds.  The plain jobs were sent just before that, and then those of send_more($queue).

sub due_for {
    my ($seconds, $send_more, $scheduled) = @_;

    my $queue = create('q' . serial(), ret => 3600);

    send_to($queue, 3500, ('_999') x ($scheduled // 0));
    advance(1);
    send_to($queue, 1500, qw/_901 _902/);
    advance(1498);
    plain_jobs($queue);
    advance(1);
    $send_more->($queue) if $send_more;
    advance(1 + $seconds);

    return $queue;
}

subtest 'late jobs' => sub {
    my $keyed_job = sub { send_keyed($_[0], 0, [qw/_4 rkey/]) };

    is(work(due_for(359), 5), '_1 _2 _3 _901 _902', 'wait for a tenth of the retention');
    is(work(due_for(361), 5), '_901 _902 _1 _2 _3', 'and then go by their send time');
    is(work(due_for(361, $keyed_job), 6), '_901 _902 _1 _2 _3 _4', 'also behind a keyed job');
    is(work(due_for(361, $keyed_job), 1, 10), '_901 _902 _1 _2 _3 _4', 'once each in a batch');
    is(work(due_for(361, $keyed_job, 50), 6), '_1 _2 _901 _902 _3 _4',
       'the search skips jobs that are not due, in bounded steps');
    sound('the invariants hold');
};

subtest 'a new job behind keyed ones' => sub {
    my $queue = create('keyed');

    send_keyed($queue, 0, map { ["_$_", "r$_"] } 1 .. 5);
    advance(1);
    send_to($queue, 0, '_6');
    work($queue, 1);
    $r->call(qw/CONFIG RESETSTAT/);
    is(work($queue, 5), '_2 _3 _4 _5 _6', 'waits for them');
    like($r->call(qw/INFO commandstats/), qr/xrange:calls=5,/, 'and is not read each time');
};

subtest 'a failing job, while the first waiting job keeps changing' => sub {
    my $queue = create('replaced');

    send_to($queue, 0, '_0');
    work($queue, 1);
    is(join(' ', map { send_keyed($queue, 0, ["_$_", 'rkey']) && work($queue, 1) } 1 .. 4),
       '_0 _2 _0 _4', 'through its key');
};

subtest 'a release after the overtaken job has left' => sub {
    my $queue = create('released');

    send_to($queue, 0, qw/_1 _2 _3/);

    for my $body (qw/_1 _2/) {
        settle($queue, 0, receive_from($queue, 1));
        is(work($queue, 1), $body, "$body goes to the next receive");
    }
};

done_testing;
