#!/usr/bin/perl

# The test libraries: a discarded timeout fails the test, progress extends a
# wait, and a failure prints the seed.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/spawn reap slurp spurt temp_dir/;

my $dir = temp_dir();
my $runs = 0;

delete $ENV{NGX_QUEUES_SEED};

# Runs code as line 2 of a test file, and returns its exit code and output.

sub run {
    my ($code, %env) = @_;

    my $file = "$dir/" . ++$runs;
    my $modules = join '', map { "use NgxQueues::$_;" }
        qw/Idle Seed Wait/, 'Process qw/spawn reap/';

    spurt("$file.t", "use Test::More; $modules\n$code;\npass; done_testing;\n");

    my $status = reap(spawn({ out => $file, env => \%env },
                            $^X, (map { "-I$_" } @INC), "$file.t"), 60)
        // die "$file.t does not end\n";

    return ($status >> 8) . "\n" . slurp($file);
}

for my $wait ('wait_for { 0 } 0.01', 'within_idle { 0 } 0.01',
              'sub { return wait_for { 0 } 0.01 }->()',
              'wait_with_progress { 0 } sub { "stalled" }, 0.01',
              'wait_with_progress { 0 } sub { ++$::endless }, 0.01',
              'reap(spawn({}, "sleep", 60), 0.01)',
              'reap(spawn({}, "sleep", 60), 0.01, $0)')
{
    like(run($wait), qr/\A1\n.*^not ok 1 - a wait timed out at .*\.t line 2$/ms,
         "discarded: $wait");
    like(run("is(($wait), undef)"), qr/\A0\n/, "used: $wait");
}

like(run($_), qr/\A0\nok 1\n1\.\.1\n\z/, "no failure: $_")
    for 'wait_for { 1 } 0.01', 'wait_at_most { 0 } 0.01', 'sleep_idle(0.01)';

like(run('my $end = time + 3; wait_with_progress { time >= $end } sub { ++$::n }, 1'),
     qr/\A0\n/, 'progress extends a wait');

like(run('fail'), qr/^# NGX_QUEUES_SEED=1$/m, 'a failure prints the seed');

my $draw = 'die "drew " . rand';
my ($number, $seed) = run($draw, NGX_QUEUES_SEED => 'random')
    =~ /(drew \S+).*NGX_QUEUES_SEED=(\d+)/s;

like(run($draw, NGX_QUEUES_SEED => $seed), qr/\Q$number/, 'which repeats a run');
unlike(run($draw, NGX_QUEUES_SEED => $seed + 1), qr/\Q$number/,
       'another seed does not');
like(run('', NGX_QUEUES_SEED => 'x'), qr/\A[1-9].*NGX_QUEUES_SEED is "x"/s,
     'an invalid seed is rejected');

done_testing;
