#!/usr/bin/perl

# The short forms of t/soak/spool. They must pass, and fail if files are removed.

use strict;
use warnings;

use FindBin;

use Test::More;

use NgxQueues::Process qw/spawn reap slurp temp_dir/;

sub start_soak {
    my ($topology, $plant) = @_;

    my $out = temp_dir() . '/out';
    my $pid = spawn({ out => $out, death => 'TERM', env => { SOAK_PLANT => $plant // '' } },
                    $^X, "$FindBin::Bin/spool", '--short', $topology);

    return { pid => $pid, out => $out };
}

my $planted = start_soak(standalone => 'removal');

for my $topology (qw/standalone sentinel cluster/) {
    my $soak = start_soak($topology);

    is(reap($soak->{pid}, 600), 0, $topology) ? note slurp($soak->{out}) : diag slurp($soak->{out});
}

is(reap($planted->{pid}, 600), 1 << 8, 'with removed files, one check fails');
is_deeply([sort(slurp($planted->{out}) =~ /^# lost: .*outcome=spooled queue=(\S+)/mg)],
          [qw/p-fifo p-inbox p-log/], 'and it reports each loss') or diag slurp($planted->{out});

done_testing;
