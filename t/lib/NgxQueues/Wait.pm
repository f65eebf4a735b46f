package NgxQueues::Wait;

# Waiting for a condition, never for a fixed time.
#
#     wait_for { -e $file } 5 or die "no $file";
#
# gives the condition's value as soon as it is true, or undef after so many
# seconds (20 where not said: a busy machine is slow). Under sanitizers all is
# slower, and the time is three times as long; scaled(5) is for limits of other
# kinds.
#
# If the caller discards the result, a timeout fails the test. A helper that
# ends with "return wait_for ..." passes this on to its own caller. Use
# wait_at_most for a condition that need not come true.
#
#     wait_with_progress { $dead->counts eq '9000 0 0' } sub { $dead->counts }, 20;
#
# is for a large amount of work. The seconds start again whenever the second
# function returns a different value, so they limit a stall and not the work.

use strict;
use warnings;

use Exporter 'import';
use Time::HiRes qw/time sleep/;

our @EXPORT = qw/wait_for wait_at_most wait_with_progress timed_out scaled/;

my $owner = $$;

# An endless loop also shows progress. It fails after this multiple of the limit.
my $LOOP_GUARD = 15;

sub scaled {
    my ($seconds) = @_;

    return $seconds * ($ENV{NGX_QUEUES_SANITIZE} ? 3 : 1);
}

sub wait_for (&;$) {
    my ($condition, $seconds) = @_;

    return &wait_at_most($condition, $seconds) || timed_out();
}

sub wait_at_most (&$) {
    my ($condition, $seconds) = @_;

    my $deadline = time + scaled($seconds || 20);
    my $pause = 0.002;

    while (1) {
        my $last = time >= $deadline;
        my $value = $condition->();

        return $value if $value;
        return undef if $last;

        sleep $pause;
        $pause *= 1.5 if $pause < 0.05;
    }
}

sub wait_with_progress :prototype(&$$) {
    my ($condition, $progress, $seconds) = @_;

    my $deadline = time + scaled($LOOP_GUARD * $seconds);

    while (1) {
        my $before = $progress->();
        my $value;

        wait_at_most { ($value = $condition->()) || $progress->() ne $before }
            $seconds or last;

        return $value if $value;
        last if time >= $deadline;
    }

    return timed_out();
}

# A waiting helper ends with "return timed_out()". In void context that fails
# the test and names all callers. Without a test to fail, it dies.

sub timed_out {
    return undef if defined wantarray;

    my @callers;

    for (my $level = 0; my (undef, $file, $line) = caller $level; $level++) {
        push @callers, "$file line $line" if $file ne __FILE__;
    }

    my $message = 'a wait timed out at ' . join ', called from ', @callers;

    die "$message\n" if !$INC{'Test/Builder.pm'} || $$ != $owner;

    local $Test::Builder::Level = 2;

    Test::Builder->new->ok(0, $message);

    return;
}

1;
