#!/usr/bin/perl

# Runs python.py, whose tests need the internals of the Python package.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages qw/$PYTHON %PYTHON_ENV/;
use NgxQueues::Process qw/reap slurp spawn/;
use NgxQueues::Server;

my $server = NgxQueues::Server->new;
my $out = $server->dir . '/python.out';
my %env = (%PYTHON_ENV, QUEUES_URL => $server->url, QUEUES_KEY => $server->key,
           QUEUES_PROJECT => 'o/p');
my $pid = spawn({ out => $out, env => \%env }, $PYTHON,
                "$NgxQueues::Process::top/t/packages/python.py");

is(reap($pid, 60, $out), 0, 'the tests pass') or diag(slurp($out));

$server->finish;
done_testing;
