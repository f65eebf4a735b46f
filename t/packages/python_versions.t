#!/usr/bin/perl

# The oldest and the newest Python, with each start method and with serve(). The
# files with async jobs also run with uvloop.

use strict;
use warnings;

use List::Util 'min';
use Socket qw/AF_INET SOCK_DGRAM/;
use Test::More;

use NgxQueues::Packages qw/pypi_python @SCENARIO_FILES/;
use NgxQueues::Process qw/reap slurp spawn temp_dir/;

my ($OLDEST, $NEWEST) = qw/3.10 3.15/;
my ($SIOCSIFFLAGS, $IFF_UP) = (0x8914, 1);
my %python = @ARGV;

# After the downloads, the test restarts in a network namespace that has only loopback.

if (!%python) {
    my @unshare = (qw/unshare --net/, $< ? qw/--map-current-user --keep-caps/ : ());

    plan skip_all => 'needs root or user namespaces' if system "@unshare true 2>/dev/null";
    exec @unshare, $^X, (map { "-I$_" } @INC), $0, map { $_ => pypi_python($_) } $OLDEST, $NEWEST
        or die "unshare: $!\n";
}

socket my $control, AF_INET, SOCK_DGRAM, 0 or die "socket: $!\n";
ioctl $control, $SIOCSIFFLAGS, my $request = pack 'a16 s x22', 'lo', $IFF_UP or die "loopback: $!\n";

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
