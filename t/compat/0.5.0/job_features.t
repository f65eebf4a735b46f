#!/usr/bin/perl

# Priorities, records, progress and keepUnfinished through a rollback to 0.5.0 and a new upgrade.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Messages 'bodies';
use NgxQueues::Queue;
use NgxQueues::Release;

NgxQueues::Release::use_release('0.5.0');

my $site = NgxQueues::Release->new(acl => 1);
my $release = $site->server;
my $current = $site->current;
my $unique = { body => 'unique', key => 'k', ifExists => 'keepUnfinished' };

sub queue { return NgxQueues::Queue->new($current, client => $site->client, @_) }
sub state_of { return $_[0]->get("/messages/$_[1]")->{json}{state} }

sub switch_to {
    my ($node) = @_;

    ($node == $current ? $release : $current)->quit;
    $node->start;

    return $site->route_to($node);
}

$release->quit;
$site->route_to($current);

for my $limit (0, 1) {
    my $dead = queue();
    my $queue = queue(priorities => \1, finishedRetentionSeconds => 3600, maxInFlightPerGroup => $limit + 0,
                      redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 });
    my ($done, $redriven) = $queue->send('done', 'redriven', 'running');
    my @jobs = $queue->drain;

    $queue->ack($jobs[0]);
    $queue->dead_letter('no', $jobs[1]);
    expect($site->client->post('/v1/receipts/visibility', { entries => [
        { receiptHandle => $jobs[2]{receiptHandle}, visibilityTimeoutSeconds => 600, progress => 40 }] }), 200);
    $queue->send($unique, map { +{ body => "p$_", priority => $_ + 0 } } 1, 1, 9, 9);
    $queue->fail(0, 'no', $queue->receive(maxMessages => 3)) for 1, 2;

    switch_to($release);
    is($queue->post('/messages', $_)->{status}, 400, "limit $limit: 0.5.0 rejects a new field")
        for $unique, { body => 'x', priority => 1 };
    is($queue->dead_letter('late', $jobs[2]), 'ok', 'it accepts the handle of a job with progress');
    is($dead->get("/messages/$jobs[2]{messageId}")->{json}{attributes}{'ezgh.deadLetterReason'},
       'worker: late', 'and keeps its reason');

    my @delivered;

    while (my @messages = $queue->drain) {
        push @delivered, map { $_->{body} } @messages;
        $queue->ack($_) for @messages;
    }

    is("@{[ sort @delivered ]}", 'p1 p1 p9 p9 unique', 'it delivers every message');
    is($site->client->patch($queue->path, { delaySeconds => 0 })->{json}{retentionSeconds}, 345_600,
       'it updates the queue');
    $dead->post('/redrive', { messageIds => [$redriven] });

    switch_to($current);
    is(state_of($queue, $done), 'acknowledged', 'after the upgrade, the setting applies again');
    $queue->send($unique, { body => 'urgent', priority => 1 });
    is(bodies(@jobs = $queue->drain), 'urgent redriven unique', 'priorities and keys work');
    $queue->ack(@jobs);
    is(state_of($queue, $redriven), 'acknowledged', 'a new record replaces the old one');
}

$current->finish;

done_testing;
