#!/usr/bin/perl

# A node of 0.4.0 writes no token and knows no survivors, but shares the directory.

use strict;
use warnings;

use Test::More;

use NgxQueues::Backlog 'backlog_findings';
use NgxQueues::Messages qw/consume_all queue_pair/;
use NgxQueues::PackedQueue qw/content labels/;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Release;
use NgxQueues::Stored 'files';
use NgxQueues::Wait;

NgxQueues::Release::use_release('0.4.0');

my $dir = temp_dir() . '/backlog';
my $site = NgxQueues::Release->new(
    clock => 1, acl => 1,
    http => "queues_backlog_path $dir min_free=0 keep=0;
             queues_backlog o/p disk after=0;");
my ($release, $current) = ($site->server, $site->current);
my ($queue, $dead) = queue_pair($release, 'standard');

# Passes ten messages through the queue, and dead-letters the first.

sub pass_through {
    my ($sender, $receiver, $letter) = @_;

    $queue->send({ at => $sender->client }, map { content("$letter$_") } 0 .. 9);

    my ($first, @others) = $queue->receive(maxMessages => 10, at => $receiver->client);

    $queue->dead_letter('failed', $first);

    return $queue->ack(@others);
}

# A write makes a node run maintenance a second later.

sub files_become {
    my ($node, $count, $seconds) = @_;

    return wait_for {
        $release->redis->advance($seconds);
        NgxQueues::Queue->new($node);
        wait_at_most { files($dir) == $count } 2;
    } 40;
}

# The release would take some of a folder's checks, and they come every 10 minutes.

sub shrinks_to {
    my ($count) = @_;

    $release->quit;

    my $has_shrunk = files_become($current, $count, 1900);

    $release->start;
    wait_for { $queue->get->{status} == 200 };

    return $has_shrunk;
}

pass_through($current, $release, 'a');
ok(shrinks_to(1), 'a folder of the current node shrinks to its dead letter');

pass_through($release, $current, 'b');
ok(shrinks_to(2), 'so does one of the release, after its last possible write');
is(backlog_findings($current), 'none', 'the current node has no finding');

$dead->post('/redrive', {});
is(labels(consume_all($queue)), 'a0 b0', 'the release redrives and reads the survivors');

$current->finish;
ok(files_become($release, 0, 20), 'and removes closed folders by itself');

$site->finish;

done_testing;
