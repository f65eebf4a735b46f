package NgxQueues::Stalls;

# Provokes races. With REDIS_STALLS=SECONDS, each Redis of a test runs for that
# long on average, and then pauses for 1.2 seconds, as on an overloaded machine.

use strict;
use warnings;

use Time::HiRes 'sleep';

use NgxQueues::Process 'spawn';

my $PAUSE = 1.2;
my $servers = 0;

# The file exists while the test itself keeps that Redis stopped.

sub start {
    my ($pid, $stopped_file) = @_;

    die qq{REDIS_STALLS is "$ENV{REDIS_STALLS}"; use the mean number of seconds between pauses\n}
        if $ENV{REDIS_STALLS} !~ /^\d*\.?\d+\z/;

    require NgxQueues::Seed;

    return spawn({}, $^X, "-I$NgxQueues::Process::top/t/lib", '-MNgxQueues::Stalls',
                 '-e', 'NgxQueues::Stalls::run(@ARGV)', $pid, $stopped_file,
                 NgxQueues::Seed::seed() + 1000 * unpack('%16C*', $0) + $servers++);
}

sub run {
    my ($pid, $stopped_file, $seed) = @_;

    srand $seed;

    # Unlike the process id, this directory cannot come to mean another process.

    chdir "/proc/$pid" or return;

    while (1) {
        sleep rand 2 * $ENV{REDIS_STALLS};
        last if !-e 'stat';

        local $0 = 'stalling';      # tells NgxQueues::Idle that this is no idle time

        kill STOP => $pid;
        sleep $PAUSE;
        kill CONT => $pid if !-e $stopped_file;
    }

    return;
}

1;
