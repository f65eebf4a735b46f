#!/usr/bin/perl

# Subscriptions whose next message is due tomorrow do not poll Redis. nginx's timers
# cannot be advanced, so this test waits for a real minute.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::Calls;
use NgxQueues::Clock;
use NgxQueues::Idle;
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Wait;

my ($SUBSCRIPTIONS, $MAX_CLAIMS_PER_MINUTE) = (100, 20);

# While the clock stands still, a stalled worker keeps its lease. With a new lease, it
# would claim for every subscription.

my $redis = NgxQueues::RedisServer->new(clock => NgxQueues::Clock->new(stopped_at => time));
my $push = NgxQueues::Push->new(redis => $redis,
                                http => 'queues_history off; queues_redis_timeout 60s;');
my $monitor = NgxQueues::Calls->new($redis);

my @subscriptions = map {
    my $queue = NgxQueues::Queue->new($push->server, client => $push->client,
                                      retentionSeconds => 4 * 86_400);

    $queue->send({ body => 'tomorrow', delaySeconds => 86_400 });
    $push->subscribe(queue => $queue);
} 1 .. $SUBSCRIPTIONS;

# The first claim of each subscription sets its timer.

wait_for { uniq(map { $_->{args}[0] } $monitor->seen('push_claim')) == $SUBSCRIPTIONS } 60;
sleep_idle(2);
$monitor->forget;

my $minutes = sleep(60) / 60;
my $claims = $monitor->seen('push_claim') / $minutes;

cmp_ok($claims, '<=', $MAX_CLAIMS_PER_MINUTE, sprintf '%.0f claims per minute', $claims);

$subscriptions[0]->send('now');
is($subscriptions[0]->bodies($subscriptions[0]->wait(1)), 'now',
   'a new message does not wait for the timer');

$push->finish;

done_testing;
