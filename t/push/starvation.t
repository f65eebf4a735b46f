#!/usr/bin/perl

# Keyed, delayed and failing jobs do not keep a subscription from delivering plain jobs.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Idle;
use NgxQueues::Push;
use NgxQueues::RedisServer;
use NgxQueues::Starvation;
use NgxQueues::Wait;

my $PLAIN_DELIVERIES = 3;
my $OTHER_DELIVERIES = 30;

# A message that the response lists as failed does not open the circuit breaker, whose
# probes have their own order.
my %RESPONSE = (failed => { body => ['^failing'] });

my $redis = NgxQueues::RedisServer->new(clock => NgxQueues::Clock->new(stopped_at => time));
my $push = NgxQueues::Push->new(redis => $redis, http => 'queues_redis_timeout 60s;');

# Returns a paused subscription with plain jobs, and many jobs of another kind.

sub prepare {
    my ($kind, $concurrency, $size) = @_;

    my $subscription = $push->subscribe(queue => { retryPolicy => { delaysSeconds => [1] } },
        maxConcurrency => $concurrency, batchSize => $size, timeoutSeconds => 60);
    my $count = $OTHER_DELIVERIES * $size;

    if ($kind eq 'failing') {
        $subscription->on(\%RESPONSE);
        $subscription->send(('failing') x $count);
        wait_for { $subscription->queue->get->{json}{totals}{failedAttempts} == $count } 60;
    }

    $subscription->pause;
    $subscription->send(plain_jobs($PLAIN_DELIVERIES * $size));
    $redis->advance(0.001);
    $subscription->send(map { +{ body => $kind, key => "k$_" } } 1 .. $count) if $kind eq 'keyed';
    $subscription->send(({ body => $kind, delaySeconds => 1 }) x $count) if $kind eq 'delayed';

    return $subscription;
}

# Returns the bodies of each delivery, up to the last plain job. The endpoint responds only
# when nginx is idle, so that a slow connection cannot be overtaken again and again.

sub deliver_plain_jobs {
    my ($subscription, $count) = @_;

    my $earlier = $subscription->requests;
    my $hold = $subscription->path;

    $subscription->on({ %RESPONSE, hold => $hold });
    $subscription->resume;

    wait_for {
        sleep_idle(0.02);
        $push->endpoint->release($hold);
        $count == grep { $_->{body} =~ /^plain/ } $subscription->messages;
    } 120;

    $subscription->pause;
    $push->endpoint->release($hold, always => 1);

    my @deliveries = map { $subscription->bodies($_) } $subscription->requests;

    splice @deliveries, 0, $earlier;
    pop @deliveries while @deliveries && $deliveries[-1] !~ /plain/;

    return map { [split] } @deliveries;
}

my @cases = map { ([$_, 1, 1], [$_, 1, 3], [$_, 4, 1]) } qw/failing keyed delayed/;
my @subscriptions = map { prepare(@$_) } @cases;

# Every retry and delay is now due, and the worker's lease has not expired.
$redis->advance(2);

for my $case (@cases) {
    my ($kind, $concurrency, $size) = @$case;
    my @deliveries = deliver_plain_jobs(shift @subscriptions, $PLAIN_DELIVERIES * $size);
    my $name = "$kind jobs, maxConcurrency $concurrency, batchSize $size";

    if ($kind eq 'failing' && $concurrency == 1) {
        takes_turns(\@deliveries, "$name: retries and plain jobs take turns");
        next;
    }

    # One claim can fill every free slot, and concurrent deliveries arrive in any order.
    my $retries = $kind eq 'failing' ? $PLAIN_DELIVERIES * $concurrency : 0;
    my $reordered = 3 * ($concurrency - 1);
    my $ahead = @deliveries - $PLAIN_DELIVERIES;

    cmp_ok($ahead, '<=', $retries + $reordered, "$name: $ahead overtake the last plain job");
}

$push->finish;
is_deeply([$redis->check], [], 'the data in Redis is consistent');

done_testing;
