#!/usr/bin/perl

# Version 0.3.0 stores a deduplication window without its copy. Its records of
# an Idempotency-Key contain each message's delay.

use strict;
use warnings;

use POSIX 'strftime';
use Test::More;

use NgxQueues::Process ();
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $release = NgxQueues::Server->new(module =>
    "$NgxQueues::Process::top/build/release-0.3.0/build/ngx_queues_module.so");
my $node = NgxQueues::Server->new(node_of => $release);
my $current = $node->client;
my $queue = NgxQueues::Queue->new($release, deduplicationWindowSeconds => 600);

sub outcome {
    my ($client, $query, %fields) = @_;
    my $response = $client->post($queue->path("/messages$query"),
        { body => 'x', %fields }, headers => { 'Idempotency-Key' => 'key' });

    return $response->{json}{messages}[0]{duplicate} ? 'duplicate'
                                                     : $response->{status};
}

sub window_after_loss {
    $queue->redis->call('DEL', $queue->key =~ s/:h:/:q:/r);

    return $current->get($queue->path)->{json}{deduplicationWindowSeconds};
}

for ([ '', delaySeconds => 5 ], ['?delaySeconds=5'], ['?delaySeconds=0'],
     [ '', deliverAt => strftime('%FT%TZ', gmtime(time + 600)) ],
     [ '', deliverAt => '1999-01-01T00:00:00Z' ])
{
    is(outcome($queue->client, @$_) . ' ' . outcome($current, @$_),
       '201 duplicate', "both versions have the same record for @$_");
}

is(window_after_loss(), 600, "the window of the release's queue is restored");

$queue->client->patch($queue->path, { deduplicationWindowSeconds => 90 });
outcome($current, '');
is(window_after_loss(), 90, 'so is one that the release has changed');

$queue->client->patch($queue->path, { deduplicationWindowSeconds => 0 });
is(outcome($current, '', deduplicationId => 'a'), 400,
   'a window that the release has removed is not used');
is(window_after_loss(), 0, 'nor restored');

# An idle queue gets its copy from its declaration.

$queue->client->patch($queue->path, { deduplicationWindowSeconds => 600 });

$node->configure(http => 'queues_queue o/p/q1 deduplication_window=10m;');
$node->reload;
$current = $node->client;

wait_for { $queue->redis->call('HGET', $queue->key, 'dd') };
is(window_after_loss(), 600, 'a declared window is restored');

$node->finish;
$release->finish;

done_testing;
