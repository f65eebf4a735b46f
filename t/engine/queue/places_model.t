#!/usr/bin/perl

# Random sends, replacements and cancels in a queue with groups and priorities, against
# the order in docs/jobs/ordering.md and redis/keyed/places.lua.  MODEL_HISTORIES sets how
# many histories run, with consecutive seeds.

use strict;
use warnings;

use List::Util qw/first min shuffle/;
use Test::More;

use NgxQueues::Check;
use NgxQueues::Functions;
use NgxQueues::Groups qw/send_keyed receive_from settle group_of priority_of/;
use NgxQueues::Seed;

NgxQueues::Functions::start();

my $PATIENCE = 60_000;      # ms
my @KEYS = 1 .. 16;

# @jobs has the waiting jobs, in the order of their sends.  A visible one goes by its time.
my ($queue, $serial, $places_taken, @jobs, @log);

sub pick { return $_[int rand @_] }

sub remove_job {
    my ($field, $value) = @_;

    my $index = first { $jobs[$_]{$field} eq $value } keys @jobs;

    return defined $index ? splice @jobs, $index, 1 : undef;
}

sub reveal_due_jobs {
    my $now = now_ms();

    for my $job (grep { !$_->{time} && $_->{due} <= $now } @jobs) {
        $job->{time} = $job->{place} && $job->{place} <= $now - $PATIENCE ? $job->{place}
                                                                          : $job->{sent};
    }

    return;
}

sub send_jobs {
    my ($delay, $now) = (pick(0, 0, 0, 2, 40), now_ms());
    my @new = map { +{ body => pick(qw/_ _ a a a b 5p/) . ++$serial, key => pick($_, $_, $_, ''),
                       sent => $now, due => $now + 1000 * $delay } }
              (shuffle @KEYS)[ 0 .. pick(0, 1, 3, 14) ];

    send_keyed($queue, $delay, map { [$_->{body}, $_->{key} && "r$_->{key}"] } @new);
    push @log, "send at $now, delay $delay: @{[ map { qq($_->{body}/$_->{key}) } @new ]}";

    for my $job (@new) {
        my $replaced = $job->{key} && remove_job(key => $job->{key});

        $job->{place} = $replaced && ($replaced->{place} || $replaced->{time} && $replaced->{sent});
        push @jobs, $job;
    }

    return reveal_due_jobs();
}

sub cancel_job {
    my $key = pick(@KEYS);

    push @log, "cancel $key";
    f('key_delete', "q$queue", $key);

    return remove_job(key => $key);
}

sub must_precede {
    my ($job, $other) = @_;

    return priority_of($job->{body}) > priority_of($other->{body})
           || group_of($job->{body}) eq group_of($other->{body}) && $job->{time} < $other->{time};
}

sub run_jobs {
    my @messages = receive_from($queue, pick(1, 1, 3, 10));

    push @log, "receive @{[ map { $_->{body} } @messages ]}";
    die "the receive is empty\n" if !@messages && grep { $_->{time} } @jobs;

    for my $message (@messages) {
        my $job = remove_job(body => $message->{body});

        die "$message->{body} is not visible\n" if !$job || !$job->{time};
        die "$job->{body} overtook $_->{body}\n"
            for grep { $_->{time} && must_precede($_, $job) } @jobs;
        $places_taken++ if $job->{time} < $job->{sent};
    }

    return @messages && settle($queue, undef, @messages);
}

sub pass_time {
    my ($seconds) = @_;

    advance($seconds);
    tend();

    return reveal_due_jobs();
}

sub history {
    my ($seed) = @_;

    srand $seed;
    $r->call('FLUSHALL');
    ($queue, $serial, @jobs, @log) = (create('jobs', pr => 1, fg => 1, gl => pick(0, 0, 2)), 0);

    for (1 .. 60) {
        pick((\&send_jobs) x 4, (\&run_jobs) x 3, \&cancel_job)->();
        pass_time(pick(0.3, 3, 45));
    }

    pass_time(45);
    run_jobs() while @jobs;
    pass_time(60);

    my @problems = NgxQueues::Check::check($r, $lib);

    die "@problems\n" if @problems;
    die "jobs or places are left\n"
        if counts($queue) ne '0 0 0' || $r->call('EXISTS', key('jp', $queue, 1));

    return 1;
}

my $first = seed();
my $histories = $ENV{MODEL_HISTORIES} // 100;
my $failed = first { !eval { history($_) } } $first .. $first + $histories - 1;

ok(!$failed, "$histories histories from seed $first")
    or diag(join "\n", @log[ -min(30, scalar @log) .. -1 ],
            "NGX_QUEUES_SEED=$failed MODEL_HISTORIES=1: $@");
ok($places_taken, 'replacements ran in their places');

done_testing;
