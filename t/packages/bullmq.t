#!/usr/bin/perl

# Runs t/packages/bullmq, which tests ngx-queues/bullmq with BullMQ as its reference.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::NodeTest 'node_test_ok';
use NgxQueues::Npm 'npm_install';
use NgxQueues::RedisServer;
use NgxQueues::Server;

# The permissions that docs/jobs/packages.md names

my %permissions = (
    send     => 'queues.messages.send',
    work     => 'queues.messages.receive,queues.get',
    count    => 'queues.get',
    list     => 'queues.get,queues.messages.peek',
    remove   => 'queues.get,queues.messages.peek,queues.messages.delete',
    retry    => 'queues.get,queues.messages.peek,queues.redrive',
    pause    => 'queues.pause',
    schedule => 'queues.get,queues.update,queues.messages.send,queues.messages.receive',
);

my $redis = NgxQueues::RedisServer->new(port_only => 1);
my $server = NgxQueues::Server->new(workers => 2, log_level => 'warn', keys =>
    [map { sha256_hex("key-to-$_") . " $_ $permissions{$_} *" } keys %permissions]);

local $ENV{REDIS_URL} = 'redis://' . $redis->address;
local $ENV{TYPESCRIPT} = npm_install('t/tools/lint.d') . '/node_modules/typescript';
local $ENV{TZ} = 'Europe/Berlin';

node_test_ok($server, "bullmq/$_") for qw/scenarios declarations queue worker/;

$server->finish;

done_testing;
