#!/usr/bin/perl

# A send wakes one worker, and no wake-up is lost.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Idle;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;
use NgxQueues::WakeUps qw/run_history stop_worker/;

# While the clock stands still, no follow-up by maintenance can hide a lost wake-up.
# Cluster and Sentinel need a running clock.

my $is_stopped = ($ENV{REDIS} || 'standalone') eq 'standalone';
my $clock = NgxQueues::Clock->new(stopped_at => $is_stopped ? time : 0);
my $first = NgxQueues::Server->new(redis => { clock => $clock });
my @nodes = ($first, map { NgxQueues::Server->new(node_of => $first) } 1 .. 3);

# Returns once every node has joined the channels, and its long polls are at rest.

sub poll_everywhere {
    my ($queue, $each) = @_;

    my @polls = map { $queue->park(at => $_->client, fresh => 1) } (@nodes) x $each;

    $queue->parked(scalar @nodes);
    wait_for { split(' ', $queue->redis->call('HGET', $queue->key, 'ww')) == @nodes };
    sleep_idle(0.1);

    return @polls;
}

sub next_response {
    my ($polls, $seconds) = @_;

    my $answered = within_idle { (grep { $_->answered } @$polls)[0] } $seconds;

    @$polls = grep { $_ != $answered } @$polls if $answered;

    return {} if !$answered;
    return $answered->result->{json}{messages}[0] // die "no message: " . $answered->result->{body};
}

sub primary_of {
    my ($queue) = @_;

    my $redis = $first->redis;

    return ($redis->can('owner') ? $redis->owner($queue->root) : $redis)->client;
}

sub receives {
    my ($queue) = @_;

    return (primary_of($queue)->call(qw/INFO commandstats/) =~ /^cmdstat_xrange:calls=(\d+)/m)[0];
}

subtest 'one receive per message' => sub {
    my $queue = NgxQueues::Queue->new($first, visibilityTimeoutSeconds => 3600);
    my @polls = poll_everywhere($queue, 3);
    my ($before, $started) = (receives($queue), $clock->now);

    for my $body (1 .. 8) {
        $queue->send("$body");
        is(next_response(\@polls, 3)->{body}, $body, "message $body");
    }

    sleep_idle(0.1);

    # Maintenance reads the stream too. Waking every worker would take over 32 reads.
    # A worker that stalls for a second causes a follow-up: two checks and a broadcast.

    my $follow_up_reads = (2 + @nodes) * int($clock->now - $started);

    cmp_ok(receives($queue) - $before, '<=', 8 + 6 + $follow_up_reads, 'no other worker looked');
    $_->reset for @polls;
};

subtest 'a short visibility timeout reaches the other workers' => sub {
    my $queue = NgxQueues::Queue->new($first, visibilityTimeoutSeconds => 1);
    my @polls = poll_everywhere($queue, 1);

    $queue->send('abandoned');
    is(next_response(\@polls, 3)->{receiveCount}, 1, 'delivery 1');
    $clock->advance(1) if $is_stopped;
    is(next_response(\@polls, 3)->{receiveCount}, 2, 'delivery 2');
    $_->reset for @polls;
};

subtest 'a delayed message reaches all workers' => sub {
    my $queue = NgxQueues::Queue->new($first, visibilityTimeoutSeconds => 3600);
    my @polls = poll_everywhere($queue, 1);

    $queue->send({ body => 'later', delaySeconds => 1 });
    $_->reset for splice @polls, 0, -1;
    sleep_idle(0.1);
    $clock->advance(1) if $is_stopped;
    is(next_response(\@polls, 4)->{body}, 'later', 'the last one left gets it');
};

subtest 'a notification is passed on after a reconnect' => sub {
    my $queue = NgxQueues::Queue->new($first, visibilityTimeoutSeconds => 3600);
    my $redis = primary_of($queue);

    $queue->receive(at => $nodes[1]->client, waitSeconds => 1);

    my @polls = $queue->park(at => $nodes[2]->client, fresh => 1);

    wait_for { split(' ', $redis->call('HGET', $queue->key, 'ww')) == 2 };
    sleep_idle(0.1);

    # The first listed worker has no long poll, and loses its connection as it is woken.

    my @ids = $redis->call(qw/CLIENT LIST/) =~ /^id=(\d+) .*name=ngx_queues-commands/mg;
    my ($library) = $redis->call(qw/CLIENT LIST/) =~ /commands\@(\w+)/;

    $redis->call('MULTI');
    $redis->call(qw/CLIENT KILL ID/, $_) for @ids;
    $redis->call('FCALL', "${library}_send", 1, $queue->root, "n$queue->{name}", 3, 'job');
    $redis->call('EXEC');

    is(next_response(\@polls, 5)->{body}, 'job', 'to the worker that waits');
    wait_for { $_->client->get($queue->path)->{status} == 200 } for @nodes;
};

subtest 'a notified worker exits before it reads the notification' => sub {
    my $queue = NgxQueues::Queue->new($first, visibilityTimeoutSeconds => 3600);
    my $redis = primary_of($queue);

    $queue->receive(at => $nodes[1]->client, waitSeconds => 1);

    my @polls = $queue->park(at => $nodes[2]->client, fresh => 1);

    wait_for { split(' ', $redis->call('HGET', $queue->key, 'ww')) == 2 };
    sleep_idle(0.1);

    my $worker = stop_worker($nodes[1]);

    $queue->send('job');
    cmp_ok(split(' ', $redis->call('HGET', $queue->key, 'ww')), '<', 2,
           'the stopped worker was notified');

    # The signal interrupts the worker's wait for events, and the master starts another one.

    kill $_ => $worker for qw/QUIT CONT/;

    is(next_response(\@polls, 3)->{body}, 'job', 'the waiting worker gets the message');
    wait_for { grep { $_ != $worker } $nodes[1]->worker_pids };
};

subtest standard => sub { run_history(\@nodes, 80) };
subtest FIFO => sub { run_history(\@nodes, 40, kind => 'fifo') };
subtest 'fair groups and a retry policy' => sub {
    run_history(\@nodes, 40, fairGroups => \1, retryPolicy => { delaysSeconds => [60] });
};

$_->finish for reverse @nodes;

done_testing;
