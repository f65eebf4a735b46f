#!/usr/bin/perl

# Loss detection beside a node of a release, which has no mark.

use strict;
use warnings;

use Test::More;

use NgxQueues::Loss 'send_singly';
use NgxQueues::Queue;
use NgxQueues::Release;

my $site = NgxQueues::Release->new;
my $current = $site->current(NgxQueues::Loss::server_options());
my $loss = NgxQueues::Loss->new($current);
my $queue = NgxQueues::Queue->new($current);
my $old = $site->server->client;

send_singly($queue, 5);
$queue->send({ at => $old }, 'from the release');
is($queue->post('/purge', {}, at => $old)->{status}, 202, 'the release purges');
$site->server->reload(drained => 20);
$loss->silent($queue, 'the work of the release');

$current->redis->command('FLUSHALL');
$loss->reported(8, 8, "the loss of the current node's own messages");

$current->finish;
$site->finish;

done_testing;
