#!/usr/bin/perl

# Version 0.3.0 keeps working with messages that have a retry delay, a wait or
# an earlier failure.

use strict;
use warnings;

use Test::More;

use NgxQueues::Messages qw/queue_pair send_all peek_all bodies reason run_now/;
use NgxQueues::Process ();
use NgxQueues::Release;

my $site = NgxQueues::Release->new(module =>
    "$NgxQueues::Process::top/build/release-0.3.0/build/ngx_queues_module.so");
my ($release, $current) = ($site->server, $site->current);

for my $kind (qw/standard fifo/) {
    my ($queue, $dead) = queue_pair($release, $kind, client => $site->client);

    $site->route_to($current);
    $queue->client->patch($queue->path, {
        retryPolicy => { delaysSeconds => [3600] },
        redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 } });
    send_all($queue, qw/a b c d e/);

    my @held = $queue->receive(maxMessages => 10);

    $queue->fail(0, 'declined', @held[ 1 .. 3 ]);
    $queue->postpone(0, $held[4]);

    $site->route_to($release);
    is($queue->ack($held[0]), 'ok', "$kind: it acknowledges a running message");
    is($queue->visibility(600, $held[1]), 'ok', 'extends a waiting one');
    is($queue->visibility(0, $held[2]), 'ok', 'releases one');
    is($queue->dead_letter('bad', $held[3]), 'ok', 'and dead-letters one');
    is(reason($dead->receive), 'worker: bad', 'with its reason');
    is(join(' ', sort map { "$_->{body}$_->{receiveCount}" } $queue->drain), 'c2 e1',
       'it redelivers without the delay');

    $site->route_to($current);
    is(bodies(grep { $_->{nextAttemptAt} } peek_all($queue, 'state=inFlight')), '',
       'the extended message counts as running');
    is(run_now($queue)->{due}, 0, 'so run-now leaves it');

    ($queue, $dead) = queue_pair($release, $kind, client => $site->client);
    $queue->client->patch($queue->path, { redrivePolicy => {
        deadLetterQueueId => $dead->name, maxReceiveCount => 2 } });
    send_all($queue, 'a');
    $queue->fail(0, 'first', $queue->receive);
    @held = $queue->receive;

    $site->route_to($release);
    $queue->visibility(0, @held);
    like(reason($dead->receive(waitSeconds => 20)),
         qr/^visibility_timeout: .* worker: first\z/, 'it can read an earlier failure');
}

$site->finish;

done_testing;
