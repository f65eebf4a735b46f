#!/usr/bin/perl

# The short form of t/soak/replies. It must pass, and fail with its planted fault.

use strict;
use warnings;

use FindBin;

use Test::More;

use NgxQueues::Process qw/spawn reap slurp temp_dir/;

my %EXPECTED = ('' => qr/^no client got another's reply$/m, owner => qr/^foreign: \d+$/m);

my $dir = temp_dir();

for my $plant (sort keys %EXPECTED) {
    my $name = $plant ? "planted fault \"$plant\"" : 'no planted fault';
    my $pid = spawn({ out => "$dir/out", death => 'TERM', env => { SOAK_PLANT => $plant } },
                    $^X, "$FindBin::Bin/replies", '--short');
    my $status = reap($pid, 600);
    my $output = slurp("$dir/out");

    is($status, $plant ? 1 << 8 : 0, "$name: exit status");
    like($output, $EXPECTED{$plant}, "$name: report");
    note $output;
    unlink "$dir/out";
}

done_testing;
