#!/usr/bin/perl

# A Redis from a snapshot must not remove files that later messages need.

use strict;
use warnings;

use File::Copy 'copy';
use Test::More;

use NgxQueues::Backlog qw/adopt backlog_findings tokens/;
use NgxQueues::Messages 'consume_all';
use NgxQueues::PackedQueue 'labels';
use NgxQueues::Process 'temp_dir';
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Stored 'files';
use NgxQueues::Wait;

my $dir = temp_dir() . '/backlog';
my $http = "queues_backlog_path $dir min_free=0 keep=0; queues_backlog o/p disk after=0;";
my $redis = NgxQueues::RedisServer->new(clock => 1);
my $live = NgxQueues::Server->new(http => $http, redis => $redis);
my $queue = NgxQueues::PackedQueue->new($live, $dir);
my $token;

# A write makes a node run maintenance a second later.

sub advance {
    my ($seconds, @nodes) = @_;

    $redis->advance($seconds);

    return map { NgxQueues::Queue->new($_) } @nodes;
}

sub reports {
    my ($pattern, $name, @nodes) = @_;

    wait_at_most { backlog_findings(@nodes) =~ $pattern } 30;

    return like(backlog_findings(@nodes), $pattern, $name);
}

# A step of the clock must not overtake a node's renewals, as real time cannot.

sub wait_for_renewals {
    my %stamps;

    return wait_for {
        my %tokens = tokens($dir);

        $stamps{ $tokens{$token} } = 1;
        keys %stamps > 2;
    } 40;
}

# Lets time pass until the files are gone, or the node has twice been offered them.

sub offer_removal {
    my ($node) = @_;

    my %due;

    return wait_for {
        advance(16, $node);
        wait_at_most { !files($dir) } 2;

        my $first = $node->redis->command('ZRANGE', 'ngxq:{o/p}:br', 0, 0, 'WITHSCORES');

        $due{ $first->[1] } = 1 if @$first;
        !files($dir) || $node != $live && keys %due > 2;
    } 60;
}

subtest 'a drill with the live directory' => sub {
    my $restored = NgxQueues::RedisServer->new(clock => $redis->clock, start => 0);

    $queue->add(qw/a1 a2/);
    ($token) = tokens($dir);
    $redis->command('SAVE');
    copy($redis->dir . '/dump.rdb', $restored->dir) or die "copy: $!\n";
    $restored->start;

    my $drill = NgxQueues::Server->new(node_of => $live, redis => $restored,
                                       http => $http);

    wait_for { $queue->post('/purge', {}, at => $drill->client)->{status} < 300 };
    wait_for_renewals();
    offer_removal($drill);
    is(scalar files($dir), 2, 'its purge removes no file');

    advance(61);
    reports(qr/^backlog_foreign, backlog_foreign\z/, 'both report it', $live, $drill);
    $drill->finish;

    is(labels(consume_all($queue)), 'a1 a2', 'the live messages are intact');
    ok(adopt($live), 'the live deployment adopts the directory');
    reports(qr/^none\z/, 'which ends the finding', $live);

    offer_removal($live);
    ok((wait_for { !files($dir) }), 'and removal resumes');
};

subtest 'Redis loses its last writes, as in a failover' => sub {
    $queue->add('b1');
    $redis->command('SAVE');
    wait_for_renewals();
    $redis->kill;
    $redis->start;
    wait_for { $queue->get->{status} == 200 };

    is(labels(consume_all($queue)), 'b1', 'the message is delivered');
    offer_removal($live);
    ok((wait_for { !files($dir) }), 'its folder is removed without adoption');
    is(backlog_findings($live), 'none', 'there is no finding');
};

$live->finish;

done_testing;
