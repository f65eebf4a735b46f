package NgxQueues::Idle;

# Checks which timer a result waited for, whatever the machine's speed.
#
# Many mechanisms have a fallback: a long poll that misses its notification
# still finds the message when it times out. Wall time cannot tell that from a
# slow machine, but idle time can. It passes only while every process that the
# test started is asleep, and stands still while one of them runs or waits for
# a CPU or the disk. Load therefore makes a check more lenient, not stricter.
#
#     within_idle { $queue->counts eq '0 0 0' } 0.5;
#
# returns the condition's value once it is true, or undef after 0.5 seconds of
# idle time. The condition must not block. As with wait_for, a timeout fails the
# test if the result is discarded.
#
#     my @responses = responses_within(0.5, @requests);
#
# does the same for started requests. Those left over fail with "timeout".
#
#     sleep_idle(0.1);
#
# lets idle time pass, so the servers have handled all that was sent to them.
# An optional second argument is a function to call repeatedly meanwhile.

use strict;
use warnings;

use Exporter 'import';
use List::Util qw/all min/;
use Time::HiRes qw/time sleep/;

use NgxQueues::Process qw/children slurp/;
use NgxQueues::Wait;

our @EXPORT = qw/within_idle responses_within sleep_idle asleep/;

# Processes to watch in addition to the test's descendants.
our @OTHER_PIDS;

# For processes that never sleep. Shorter than a long poll's 20 seconds.
my $HANG_GUARD = 15;

sub asleep {
    my (@pids) = @_;

    return all { slurp("/proc/$_/stat") !~ /\) [RD] |\(stalling\)/ } @pids;
}

sub descendants {
    my ($pid) = @_;

    # Not every kernel has this file; children() has to scan all processes.
    my $list = "/proc/$pid/task/$pid/children";

    return map { ($_, descendants($_)) }
        -e $list ? split(' ', slurp($list)) : children($pid);
}

sub within_idle :prototype(&$) {
    my ($condition, $seconds) = @_;

    my $deadline = time + $seconds + scaled($HANG_GUARD);
    my $longest_step = min(0.1, $seconds / 10);
    my $step = 0.002;
    my $value = $condition->();

    while (!$value && $seconds > 0 && time < $deadline) {
        sleep $step;
        $seconds -= $step if asleep(descendants($$), @OTHER_PIDS);
        $step = min(2 * $step, $longest_step);
        $value = $condition->();
    }

    return $value || timed_out();
}

sub sleep_idle {
    my ($seconds, $meanwhile) = @_;

    return !within_idle { $meanwhile->() if $meanwhile; 0 } $seconds;
}

sub responses_within {
    my ($seconds, @requests) = @_;

    my $client = $requests[0]{client};

    my $answered = within_idle {
        all { $client->wait_any([$_], 0.003) } @requests
    } $seconds;

    return $answered ? map { $_->result } @requests
                     : $client->wait_all(\@requests, 0);
}

1;
