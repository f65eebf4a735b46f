#!/usr/bin/perl

# The oldest and the newest Python, with each start method and with serve().

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages qw/conda_python @SCENARIO_FILES/;
use NgxQueues::Process qw/reap slurp spawn temp_dir/;

my %python = map { $_ => conda_python($_) } qw/3.10 3.14/;

for my $version (sort keys %python) {
    for my $mode (qw/fork forkserver spawn serve/) {
        my $out = temp_dir() . '/out';
        my @others = ($mode eq 'serve' ? 'children' : 'python', $mode eq 'fork' ? 'gevent' : (), qw/options polls/);
        my %env = (LANGUAGES => 'python', PACKAGE_PYTHON => $python{$version}, PYTHON_MODE => $mode);
        my $pid = spawn({ out => $out, env => \%env, death => 'TERM' },
                        qw/prove -j4/, (map { "t/packages/$_.t" } @others), @SCENARIO_FILES);

        is(reap($pid, 300, $out), 0, "Python $version, $mode") or diag(slurp($out));
    }
}

done_testing;
