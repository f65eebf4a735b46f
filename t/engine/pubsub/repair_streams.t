#!/usr/bin/perl

# src/systemd/queues-repair-streams takes a stream's next id, which a publish or a seek may need.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Snapshot 'file_problems';
use NgxQueues::StreamRepair 'repair';
use NgxQueues::Topics;

my $redis = NgxQueues::Functions::start();

sub pull_all {
    my ($name) = @_;
    my @all;

    tend();

    while (1) {
        my (undef, @messages) = pull($name, 100);

        last if !@messages;
        push @all, @messages;
    }

    return ids_of(@all);
}

subtest 'a publish in the same millisecond' => sub {
    topic('news');
    subscribe('all', 'news');
    subscribe('some', 'news', filter => filter([ h => 'kind' ]));

    my @ids = publish('news', [ 'first', kind => 'a' ], 'second');

    for my $step (0, -60) {
        advance($step);
        is((repair($redis))[0], 0, "the repair succeeds after a step of the clock by $step s");
        push @ids, publish('news', [ 'next', kind => 'a' ]);
    }

    is(pull_all('all'), "@ids", 'every publish is stored');
    is(pull_all('some'), "@ids[ 0, 2, 3 ]", 'also in a subscription whose last id is older');
    sound('the data is consistent');
};

subtest 'a seek in progress' => sub {
    advance(120);
    topic('orders');

    my $queue = subscribe('billing', 'orders', flags => 'r');
    my @ids = map { publish('orders', 1 .. 100) } 1 .. 3;

    acks('billing', (pull('billing', 100))[ 1 .. 100 ]) for 1 .. 3;
    advance(1);
    f(qw/sub_seek billing t 1/);

    # The first step has replayed 100 messages. These acks are those of 0.12.0.

    my $stream = key('m', $queue, 2);

    $r->call('XDEL', $stream, @ids[ 50 .. 99 ]);
    $r->call('XTRIM', $stream, 'MINID', $ids[50]);

    like(join(' ', repair($redis)), qr/\A0 Repaired 3 of 3 /, 'without replicas, the repair succeeds');
    is_deeply([ file_problems($redis->dir) ], [], 'and the snapshot loads');

    # A copy starts the replication backlog, from which a replica could continue.

    $redis->cli('--rdb', temp_dir() . '/copy.rdb');
    like(join(' ', repair($redis)), qr/\A1 .*seek is in progress.*Run this again/s, 'with them, it must be repeated');
    is(pull_all('billing'), "@ids[ 100 .. 299 ]", 'the seek loses no message');
    is((repair($redis))[0], 0, 'and then the repair succeeds');
};

done_testing;
