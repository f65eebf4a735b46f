#!/usr/bin/perl

# The claim that takes a queue's last message also waits for the next one. So no later
# message may depend on a second claim.

use strict;
use warnings;

use Test::More;

use NgxQueues::Calls;
use NgxQueues::Clock;
use NgxQueues::Idle;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Push;
use NgxQueues::RedisServer;
use NgxQueues::SlowLink;
use NgxQueues::Sqs;
use NgxQueues::Wait;

# While the clock stands still, a stalled worker keeps its lease. With a new lease, it
# would claim again.

my $redis = NgxQueues::RedisServer->new(port => 1, clock => NgxQueues::Clock->new(stopped_at => time));
my $link = NgxQueues::SlowLink->new(to => $redis->port, rate => 1e9);
my %sqs = NgxQueues::Sqs::server_options();
my $push = NgxQueues::Push->new(redis => $redis, locations => $sqs{locations},
    http => "$sqs{http} queues_history off; queues_redis_timeout 60s;");
my $monitor = NgxQueues::Calls->new($redis);

sub claims_of {
    my ($subscription) = @_;

    return grep { "qsb_$_->{args}[0]" eq $subscription->is('subscription') } $monitor->seen('push_claim');
}

# Returns a subscription whose first claim has found the queue empty.

sub idle_subscription {
    my $subscription = $push->subscribe(format => 'raw', @_);

    wait_for { claims_of($subscription) };
    sleep_idle(0.1);
    $monitor->forget;

    return $subscription;
}

subtest 'a message does not wait for an open delivery' => sub {
    my $subscription = idle_subscription();

    $subscription->on({ hold => 'first' }, {});

    for my $count (1, 2) {
        $subscription->send("event $count");
        is(($subscription->wait($count))[-1]{body}, "event $count", "event $count arrives");
    }

    ok(wait_for(sub { $subscription->counts eq '0 1 0' }), 'the first is still open');
    $push->endpoint->release('first');
    ok($subscription->done, 'both are acknowledged');
};

subtest 'the timer of a delayed message outlives the ack of another' => sub {
    my $subscription = idle_subscription();

    $subscription->send({ body => 'delayed', delaySeconds => 1 });
    $subscription->send('lone');
    wait_for { $subscription->counts eq '0 0 1' };
    $redis->advance(1);

    ok(within_idle(sub { $subscription->requests == 2 }, 3), 'it is delivered when it is due');
};

subtest 'a backlog reads no body twice' => sub {
    my $subscription = idle_subscription(rateLimit => { requests => 1, periodSeconds => 1 });

    $subscription->send(qw/a b c/);

    for my $count (1 .. 3) {
        $subscription->wait($count);
        $redis->advance(1);
    }

    my @selections = map { $_->{args}[5] // '' } claims_of($subscription);

    is("@selections[0 .. 2]", 'woken  ', 'only its first claim looks ahead');
};

subtest 'a delivery that fails before it connects is retried' => sub {
    my $subscription = idle_subscription();

    $subscription->update(target => { attributeHeaders => { map { ("X-Copy-$_" => 'long') } 1 .. 4 } });
    NgxQueues::Sqs->new($push->server)->call(SendMessage =>
        QueueUrl => $subscription->queue->name, MessageBody => 'x',
        MessageAttributes => { long => { DataType => 'String', StringValue => 'v' x 20_000 } });
    wait_for { $subscription->last_error eq 'refused' };
    $redis->advance(1.5);

    ok(within_idle(sub { $monitor->seen('push_settle') == 2 }, 3), 'after its backoff');
    $subscription->delete;
};

# From here on, one node sends, and another delivers through the link.

$push->server->configure(http => $push->directives . "$sqs{http} queues_push off;");
$push->server->reload(drained => 20);

my $node = $push->node(start => 0);

spurt($node->dir . '/nginx.conf', slurp($node->dir . '/nginx.conf')
                                  =~ s/^queues_redis \K[^;]+/127.0.0.1:${\ $link->port}/mr);
$node->start;

subtest 'a notification during the claim causes another claim' => sub {
    my $subscription = idle_subscription();

    $link->call(set => hold => 'push_claim');
    $subscription->send('first');
    wait_for { $subscription->counts eq '0 1 0' };
    $subscription->send('second');
    sleep_idle(0.1);
    $link->call(set => hold => '');

    ok(within_idle(sub { $subscription->requests == 2 }, 1), 'both are delivered');
};

$node->finish;
$push->finish;

done_testing;
