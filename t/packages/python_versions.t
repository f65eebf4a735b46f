#!/usr/bin/perl

# The oldest and the newest Python, with each start method and with serve(). The
# files with async jobs also run with uvloop.

use strict;
use warnings;

use List::Util 'min';
use Test::More;

use NgxQueues::Namespace 'enter_network_namespace';
use NgxQueues::Packages qw/pypi_python @SCENARIO_FILES/;
use NgxQueues::Process qw/reap slurp spawn temp_dir/;

my ($OLDEST, $NEWEST) = qw/3.10 3.15/;

enter_network_namespace(prepare => sub { map { $_ => pypi_python($_) } $OLDEST, $NEWEST })
    or plan skip_all => 'needs root or user namespaces';

my %python = @ARGV;

sub files { return map { "t/packages/$_.t" } @_ }

sub files_ok {
    my ($version, $mode, $loop, @files) = @_;

    my $out = temp_dir() . '/out';
    my %env = (LANGUAGES => 'python', PACKAGE_PYTHON => $python{$version}, PYTHON_MODE => $mode,
               $loop eq 'asyncio' ? () : (PYTHON_LOOP => $loop));
    my $pid = spawn({ out => $out, env => \%env, death => 'TERM' },
                    'prove', '-j' . min(4, $ENV{JOBS} || 4), @files);

    return is(reap($pid, 300, $out), 0, "Python $version, $mode, $loop") || diag(slurp($out));
}

for my $version ($OLDEST, $NEWEST) {
    my @scenarios = (files(qw/options polls/), @SCENARIO_FILES);

    for my $mode (qw/fork forkserver spawn/) {
        files_ok($version, $mode, 'asyncio', files('python', $version eq $NEWEST ? 'annotations' : ()), @scenarios);
        files_ok($version, $mode, 'uvloop', files('python'));
    }

    # These choose their start methods themselves. django.tasks needs Python 3.12.
    my @others = files(qw/children gevent/, $version eq $NEWEST ? 'django' : ());

    files_ok($version, 'serve', $_, @others, @scenarios) for qw/asyncio uvloop/;
}

done_testing;
