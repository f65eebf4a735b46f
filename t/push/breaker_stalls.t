#!/usr/bin/perl

# Situations in which the circuit breaker must not hold back good messages.

use strict;
use warnings;

use Test::More;

use NgxQueues::Push;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new;

sub start {
    my $hook = $site->subscribe(retryPolicy => { delaysSeconds => [1] },
                                batchSize => 1);

    $hook->on(@_);

    return $hook;
}

sub failures {
    my ($hook) = @_;

    return $hook->queue->redis->call('HGET', $hook->queue->root . ':s:'
                                     . substr($hook->is('subscription'), 4), 'ne');
}

sub arrives {
    my ($hook, $body) = @_;

    $hook->send($body);

    return wait_at_most { $hook->bodies =~ /$body/ } 30;
}

my $removed = start(({ status => 503, headers => ['Retry-After' => 3600],
                       hold => 'removed' }) x 5, {});

$removed->send(map { "first-$_" } 1 .. 5);
$removed->wait(5);
$removed->update(retryPolicy => undef, batchSize => 10);
arrives($removed, 'second');
$removed->endpoint->release('removed');
wait_for { failures($removed) == 5 };
$removed->send('a' .. 'j');
is($removed->bodies(($removed->wait(7))[6]), 'a b c d e f g h i j',
   'late failures open no breaker after the policy was removed');

my $busy = start({ status => 500, hold => 'busy' }, {},
                 { status => 429, headers => ['Retry-After' => 3600] }, {});

$busy->send('bad');
$busy->wait(1);
arrives($busy, 'earlier');
wait_for { $busy->counts eq '0 1 0' };
$busy->endpoint->release('busy');
wait_for { failures($busy) == 2 };
ok(arrives($busy, 'later'), "a known bad message's Retry-After delays no other");

# Probes stop skipping ahead when 10,000 messages wait for a retry.

my $crowded = start({ reject => '\bbad-' });
my $queue = $crowded->queue;
my $deadlines = $queue->key =~ s/:h:/:f:/r . ':' . $queue->generation;

$crowded->send(map { "bad-$_" } 1 .. 10);
wait_for { failures($crowded) >= 11 } 60;
$queue->redis->call('ZADD', $deadlines, map { (9e12, "1-$_") } 1 .. 10000);
ok(arrives($crowded, 'good'), 'probes still try new messages then');
$queue->redis->call('ZREMRANGEBYSCORE', $deadlines, 9e12, 9e12);

$site->finish;

done_testing;
