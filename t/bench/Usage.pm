package Usage;

# The CPU time and memory of processes, with all their descendants.

use strict;
use warnings;

use Exporter 'import';
use List::Util 'sum0';
use POSIX ();
use Time::HiRes 'clock_gettime';

use NgxQueues::Process qw/children slurp/;

our @EXPORT_OK = qw/cpu_seconds megabytes/;

sub with_descendants { return map { ($_, with_descendants(children($_))) } @_ }

# Unlike Bench::cpu_time(), this includes the threads and children that have exited.

sub cpu_seconds {
    my (@pids) = @_;

    return sum0 map {
        my @stat = split ' ', slurp("/proc/$_/stat") =~ s/.*\)//sr;
        my $process_clock = -8 * ($_ + 1) + 2;

        @stat ? clock_gettime($process_clock) + ($stat[13] + $stat[14]) / POSIX::sysconf(POSIX::_SC_CLK_TCK) : 0;
    } with_descendants(@pids);
}

# The proportional set size counts PostgreSQL's shared memory once.

sub megabytes {
    my (@pids) = @_;

    return sum0(map { slurp("/proc/$_/smaps_rollup") =~ /^Pss:\s+(\d+)/m } with_descendants(@pids)) * 1024 / 1e6;
}

1;
