#!/usr/bin/perl

# The short form of t/soak/backlog. It must pass, and fail with each planted fault.

use strict;
use warnings;

use FindBin;

use Test::More;

use NgxQueues::Process qw/spawn reap slurp temp_dir/;

my %EXPECTED = ('' => qr/^nothing lost, no file left$/m,
                moves => qr/^lost: \d+$/m, removal => qr/^leftover: \d+$/m);

my $dir = temp_dir();
my %pids = map {
    $_ => spawn({ out => "$dir/out-$_", death => 'TERM', env => { SOAK_PLANT => $_ } },
                $^X, "$FindBin::Bin/backlog", '--short')
} keys %EXPECTED;

for my $plant (sort keys %EXPECTED) {
    my $name = $plant ? "planted fault \"$plant\"" : 'no planted fault';
    my $status = reap($pids{$plant}, 600);
    my $output = slurp("$dir/out-$plant");

    is($status, $plant ? 1 << 8 : 0, "$name: exit status");
    like($output, $EXPECTED{$plant}, "$name: report");
    note $output;
}

done_testing;
