#!/usr/bin/perl

# The Python package with each start method and with serve(). The files with async jobs also run with uvloop.

use strict;
use warnings;

use List::Util 'min';
use Test::More;

use NgxQueues::Namespace 'enter_network_namespace';
use NgxQueues::Packages '@SCENARIO_FILES';
use NgxQueues::Process qw/reap slurp spawn temp_dir/;
use NgxQueues::Toolchains 'python_env';

enter_network_namespace(prepare => \&python_env) or plan skip_all => 'needs root or user namespaces';

sub files { return map { "t/packages/$_.t" } @_ }

sub files_ok {
    my ($mode, $loop, @files) = @_;

    my $out = temp_dir() . '/out';
    my %env = (LANGUAGES => 'python', PYTHON_MODE => $mode,
               $loop eq 'asyncio' ? () : (PYTHON_LOOP => $loop));
    my $pid = spawn({ out => $out, env => \%env, death => 'TERM' },
                    'prove', '-j' . min(4, $ENV{JOBS} || 4), @files);

    return is(reap($pid, 300, $out), 0, "$mode, $loop") || diag(slurp($out));
}

my @scenarios = (files(qw/options polls/), @SCENARIO_FILES);

for my $mode (qw/fork spawn/) {
    files_ok($mode, 'asyncio', files('python'), @scenarios);
    files_ok($mode, 'uvloop', files('python'));
}

# The first three choose their start methods themselves.
files_ok('serve', $_, files(qw/children gevent django/), @scenarios) for qw/asyncio uvloop/;

done_testing;
