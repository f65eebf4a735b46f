package Machine;

# The hardware that the figures depend on.

use strict;
use warnings;

use Time::HiRes 'time';

use NgxQueues::Process qw/slurp temp_dir/;

use Figures 'median';

sub processors {
    my $info = slurp('/proc/cpuinfo');
    my $count = () = $info =~ /^processor\s*:/mg;
    my ($model) = $info =~ /^model name\s*: (.*)/m;

    return "$count CPUs (" . ($model // 'unknown model') . ')';
}

# The median time to append 200 bytes to a file in TMPDIR and to sync it, as Redis does

sub sync_milliseconds {
    my $dir = temp_dir();
    my @times;

    die "The servers would sync to a tmpfs; set TMPDIR to a directory on a disk\n"
        if qx{df --output=fstype \Q$dir\E} =~ /tmpfs/;

    # IO::Handle has only fsync.
    require 'syscall.ph';    ## no critic (RequireBarewordIncludes)

    open my $file, '>>', "$dir/log" or die "$dir/log: $!\n";

    for (1 .. 500) {
        my $start = time;

        die "$dir/log: $!\n" if !syswrite($file, 'x' x 200) || syscall(SYS_fdatasync(), fileno $file) != 0;
        push @times, 1000 * (time - $start);
    }

    close $file;

    return median(@times);
}

1;
