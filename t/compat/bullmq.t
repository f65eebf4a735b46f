#!/usr/bin/perl

# Runs bullmq.mjs, in which the BullMQ switch of the release and the current one share queues.
# Then the release's switch runs its own tests against the current server.

use strict;
use warnings;

use Test::More;

use NgxQueues::NodeTest 'node_test_ok';
use NgxQueues::Packages ();
use NgxQueues::Release qw/release_dir run_file/;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(workers => 2);

local $ENV{RELEASE_DIR} = release_dir();

node_test_ok($server, '../compat/bullmq');

$server->finish;

local $NgxQueues::Packages::TREE = release_dir();

# These two tests add a job with a redriven job's id, which is now ignored: see docs/upgrading.md.

local $ENV{NODE_OPTIONS} = '--test-skip-pattern="spares the job that has the key of a redriven job"';

subtest "the release's own tests", \&run_file, 't/packages/bullmq.t';

done_testing;
