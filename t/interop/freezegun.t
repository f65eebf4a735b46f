#!/usr/bin/perl

# The Python package's timeouts and retries end while freezegun stops the application's clock.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages '%PYTHON_ENV';
use NgxQueues::Process qw/reap slurp spawn stop temp_dir/;
use NgxQueues::Server;
use NgxQueues::Toolchains 'python_env';

my $python = python_env('t/interop/freezegun');
my $program = "$NgxQueues::Process::top/t/interop/freezegun/waits.py";
my $server = NgxQueues::Server->new;
my %env = (%PYTHON_ENV, QUEUES_URL => $server->url, QUEUES_KEY => $server->key, QUEUES_PROJECT => 'o/p');

# Each test has its own process, so that an endless wait fails only that one.

for my $case ((map { [before => $_] } slurp($program) =~ /def (test_\w+)/g), [after => 'test_send']) {
    my ($import, $test) = @$case;
    my $out = temp_dir() . '/out';
    my $pid = spawn({ out => $out, env => \%env }, $python, $program, $import, "Waits.$test");
    my $status = reap($pid, 30);

    is($status, 0, "$test, with the import $import the freeze") or diag(slurp($out));
    stop($pid, 'KILL') if !defined $status;
}

$server->finish;
done_testing;
