#!/usr/bin/perl

# A loss detection mark outlasts idle days, and its expiry is no data loss.

use strict;
use warnings;

use Test::More;

use NgxQueues::Loss 'marks';
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $redis = NgxQueues::RedisServer->new(clock => 1);
my $server = NgxQueues::Server->new(NgxQueues::Loss::server_options(),
                                    redis => $redis);
my $loss = NgxQueues::Loss->new($server);
my $queue = NgxQueues::Queue->new($server);

$loss->silent($queue, 'the start');

$redis->advance(3 * 86_400);
is(scalar marks($redis), 1, 'after 3 days, the mark is still there');
$loss->silent($queue, 'that time');

$redis->advance(27 * 86_400);
ok(wait_for(sub { !marks($redis) }), 'after 30 days without renewal, it is gone');
$loss->silent($queue, 'its expiry');

$redis->command('FLUSHALL');
$loss->reported(3, 3, 'a later loss');

$server->finish;

done_testing;
