#!/usr/bin/perl

# Runs bullmq.mjs, in which the BullMQ switch of the release and the current one share queues.

use strict;
use warnings;

use Test::More;

use NgxQueues::NodeTest 'node_test_ok';
use NgxQueues::Release qw/release_at_least release_dir/;
use NgxQueues::Server;

plan skip_all => 'the release has no switch' if !release_at_least('0.8.0');

my $server = NgxQueues::Server->new(workers => 2);

local $ENV{RELEASE_DIR} = release_dir();
local $ENV{SINCE_0_9} = release_at_least('0.9.0') ? 1 : '';
local $ENV{SINCE_0_10} = release_at_least('0.10.0') ? 1 : '';

node_test_ok($server, '../compat/bullmq');

$server->finish;

done_testing;
