#!/usr/bin/perl

# Runs node.mjs, which tests the behavior that only the Node.js package has.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/reap slurp spawn/;
use NgxQueues::Server;

my $server = NgxQueues::Server->new;
my $out = $server->dir . '/node.out';
my %env = (QUEUES_URL => $server->url, QUEUES_KEY => $server->key,
           QUEUES_PROJECT => 'o/p', TMPDIR => $server->dir);
my $pid = spawn({ out => $out, env => \%env }, 'node', '--test-reporter=tap',
                "$NgxQueues::Process::top/t/packages/node.mjs");

is(reap($pid, 60, $out), 0, 'the tests pass, and leave nothing running')
    or diag(slurp($out));
like(slurp($out), qr/^# pass [1-9]/m, 'tests have run');

$server->finish;

done_testing;
