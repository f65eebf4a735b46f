#!/usr/bin/perl

# The round trips to Redis that start and settle a burst's deliveries. A slow disk separates them.

use strict;
use warnings;

use Test::More;

use NgxQueues::Calls;
use NgxQueues::Push;
use NgxQueues::RedisServer;
use NgxQueues::SlowSync;

my ($SYNC_MS, $LONG_SYNC_MS, $CONCURRENCY) = (40, 500, 63);

my $disks = NgxQueues::SlowSync->new;
my $redis = $disks->run(sub { NgxQueues::RedisServer->new(aof => 1, config => [qw/--appendfsync always/]) });
my $push = NgxQueues::Push->new(redis => $redis, endpoint => { plain => 1 },
                                push => 'queues_push_allow_localhost on; queues_redis_timeout 60s;');
my $monitor = NgxQueues::Calls->new($redis);

# Returns once the endpoint holds all messages of a burst.

sub start_burst {
    my ($messages) = @_;

    my $subscription = $push->subscribe(url => 'http://localhost:' . $push->endpoint->port . "/$messages", path => "/$messages",
                                        format => 'raw', maxConcurrency => $CONCURRENCY, timeoutSeconds => 60,
                                        queue => { visibilityTimeoutSeconds => 600 });

    # An endpoint gets only two connections at a time until it has responded.

    $subscription->on({}, { hold => 'burst' });
    $subscription->send('first');
    $subscription->done(60) or die "the first message was not delivered\n";

    $disks->every($SYNC_MS);
    $monitor->forget;
    $subscription->queue->post('/messages?maxMessages=100', { messages => [({ body => 'next' }) x $messages] });
    $subscription->wait(1 + $messages);

    return $subscription;
}

sub end_burst {
    my ($subscription, $sync_ms) = @_;

    $disks->every($sync_ms);
    $push->endpoint->release('burst');
    $subscription->done(60) or die "the burst was not delivered\n";

    return $disks->every(0);
}

my $burst = start_burst($CONCURRENCY);
my @claims = $monitor->seen('push_claim');
my $round_trips = 1 + grep { $claims[$_]{at} - $claims[$_ - 1]{at} >= $SYNC_MS / 1000 } 1 .. $#claims;

cmp_ok($round_trips, '<=', 15, "$CONCURRENCY deliveries start within a few round trips");
end_burst($burst, $LONG_SYNC_MS);

my @settled = map { $_->{at} } $monitor->seen('push_done');

ok(scalar(grep { $settled[$_] - $settled[$_ - 2] < $LONG_SYNC_MS / 1000 } 2 .. $#settled),
   'more than two calls settle them in one round trip');

$burst = start_burst(4);
cmp_ok(scalar $monitor->seen('push_claim'), '<=', 10, 'a small burst makes few empty claims');
end_burst($burst, 0);

$push->finish;

done_testing;
