#!/usr/bin/perl

# A worker's first timers start with the worker, however long the reload took.

use strict;
use warnings;

use Test::More;

use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::SlowReload 'slow_reload';

my $server = NgxQueues::Server->new(workers => 2,
    http => 'queues_redis_connect_timeout 10s; queues_redis_timeout 10s; '
            . 'queues_queue o/p/declared;');
my $queue = NgxQueues::Queue->new($server);

slow_reload($server, 10.5);

is($server->client->post($queue->path('/messages'), { body => 'a' }, fresh => 1)->{status},
   201, 'a send succeeds') for 1 .. 5;
unlike($server->error_log, qr/\[error\]/, 'no connection or command times out');

$server->finish;

done_testing;
