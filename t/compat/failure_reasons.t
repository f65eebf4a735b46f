#!/usr/bin/perl

# The release keeps working with deliveries that have a worker's reason.

use strict;
use warnings;

use Test::More;

use NgxQueues::Messages qw/queue_pair send_all bodies consume_all reason/;
use NgxQueues::Release;

my $site = NgxQueues::Release->new;
my $release = $site->server;
my $current = $site->current;
my $text = qq{a:1,2;"3"\n};

for my $kind (qw/standard fifo/) {
    my ($queue, $dead) = queue_pair($release, $kind, client => $site->client);

    $site->route_to($release);
    $queue->client->patch($queue->path, { redrivePolicy => {
        deadLetterQueueId => $dead->name, maxReceiveCount => 5 } });
    send_all($queue, qw/a1 a2 a3 a4/);

    my @held = $queue->receive(maxMessages => 10);

    $site->route_to($current);
    is($queue->dead_letter($text, $held[0]), 'ok', "$kind: the release's handle");
    is($queue->fail(0, $text, $held[1]), 'ok', 'a release with a reason');
    is($queue->dead_letter($text, $held[2]), 'ok', 'a second dead letter');

    $site->route_to($release);
    is($queue->visibility(0, @held[1, 3]), 'stale ok',
       'the release rejects only the handle that has a reason');

    my @again = consume_all($queue);

    is(bodies(@again), $kind eq 'fifo' ? 'a2 a3 a4' : 'a2 a4',
       'it redelivers all that had not moved');
    is($again[0]{receiveCount}, 2, 'with their receive counts');
    is($queue->counts, '0 0 0', 'and acknowledges them');
    is(reason($dead->receive), "worker: $text", 'it reads the dead letter');
}

$site->finish;

done_testing;
