#!/usr/bin/perl

# TLS connections to endpoints that have not responded are paced.

use strict;
use warnings;

use Test::More;

use NgxQueues::Push;

my $push = NgxQueues::Push->new;
my @subscriptions = map {
    $push->subscribe(batchSize => 1, maxConcurrency => 20, state => 'paused')
} 1, 2;

for (@subscriptions) {
    $_->on({ hold => 'all' });
    $_->send(map { "message $_" } 1 .. 20);
}

# With idle connections to reuse, slow handshakes cannot imitate the pacing.

my $warm = $push->subscribe(batchSize => 1, maxConcurrency => 40);

$warm->on({ hold => 'warm' });
$warm->send(map { "message $_" } 1 .. 40);
$warm->wait(40);
$push->endpoint->release('warm', always => 1);
$warm->done;

$_->resume for @subscriptions;
$_->wait(20) for @subscriptions;

is($_->most, 20, 'max concurrency is reached without a response')
    for @subscriptions;

# An open delivery's score is the time of its claim plus a constant.

my $redis = $push->server->redis->client;
my %deadlines = map { @{ $redis->call('ZRANGE', $_, 0, -1, 'WITHSCORES') } }
                @{ $redis->call('KEYS', '*:pd:*') };
my @times = sort { $a <=> $b } values %deadlines;

cmp_ok($times[-1] - $times[0], '>=', 250,
       'both share one new delivery per 10 ms');

$push->endpoint->release('all', always => 1);
ok($_->done, 'all messages are delivered') for @subscriptions;

$push->finish;

done_testing;
