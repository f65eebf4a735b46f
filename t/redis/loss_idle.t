#!/usr/bin/perl

# A loss detection mark outlasts idle days, and its deletion by another node is no
# data loss.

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
my $queue = NgxQueues::Queue->new($server, retentionSeconds => 4 * 86_400);

# Starts a node whose first send deletes the marks that are due. Returns whether the
# first node's mark is left.

sub outlasts_new_node {
    my ($mark) = @_;

    my $node = NgxQueues::Server->new(node_of => $server);

    # The second response follows the renewal.
    $node->client->post($queue->path('/messages'), { body => 'x' }) for 1, 2;
    $node->finish;

    return $redis->command(EXISTS => $mark);
}

$loss->silent($queue, 'the start');

my ($mark) = marks($redis);

$redis->advance(3 * 86_400);
ok(outlasts_new_node($mark), 'after 3 days, the mark is still there');
$loss->silent($queue, 'that time');

$redis->advance(27 * 86_400);
ok(!outlasts_new_node($mark), 'after 30 days without renewal, it is gone');
is(scalar marks($redis), 1, "and so is the stopped node's");
$loss->silent($queue, 'its deletion');

# This time the periodic check finds the mark missing, and tries to renew it. If it
# does so during a send, the next estimate can count that send twice.

my $monitor = $redis->client;

$redis->advance(30 * 86_400);
$monitor->call('MONITOR');
ok(!outlasts_new_node($mark), 'after 30 more days, it is gone again');

wait_for {
    while (defined(my $line = $monitor->poll(0))) {
        return 1 if $line =~ /_mark_renew" .*"\Q$mark\E"/;
    }

    return 0;
};

$loss->silent($queue, 'a deletion that the periodic check finds');

$redis->command('FLUSHALL');
$loss->reported(3, 3, 'a later loss');

$server->finish;

done_testing;
