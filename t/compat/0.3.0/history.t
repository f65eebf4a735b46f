#!/usr/bin/perl

# Histories continue beside version 0.3.0, and expire after it deletes a queue.

use strict;
use warnings;

use Test::More;

use NgxQueues::History 'next_minute';
use NgxQueues::Process ();
use NgxQueues::Queue;
use NgxQueues::Server;

my $release = NgxQueues::Server->new(redis => { clock => 1 }, module =>
    "$NgxQueues::Process::top/build/release-0.3.0/build/ngx_queues_module.so");
my $node = NgxQueues::Server->new(node_of => $release);
my ($old, $redis) = ($release->client, $release->redis->client);

$release->redis->advance(61 - int($release->redis->clock->now) % 60);

my $queue = NgxQueues::Queue->new($node);

$queue->send(qw/a b c/);
next_minute($node, $queue);
is($old->post($queue->path('/purge'), {})->{status}, 202, 'the release purges the queue');
$queue->send({ at => $old }, 'd');
next_minute($node, $queue);
is_deeply([map { "$_->{sent} $_->{visible}" } @{ $queue->get('/history')->{json}{points} }],
          ['3 3', '1 1'], 'its traffic is sampled');

is($old->delete($queue->path)->{status}, 204, 'it deletes the queue');
$node->finish;
$release->redis->advance(8 * 86400);
is_deeply($redis->call('KEYS', $queue->root . ':hs*'), [], 'the history expires');

$release->finish;

done_testing;
