#!/usr/bin/perl

# How many round trips to Redis a burst needs to reach the concurrency limit, and how
# many claims find nothing. A slow disk separates the round trips.

use strict;
use warnings;

use Test::More;

use NgxQueues::Calls;
use NgxQueues::Push;
use NgxQueues::RedisServer;
use NgxQueues::SlowSync;

my ($SYNC_MS, $CONCURRENCY) = (40, 63);

my $disks = NgxQueues::SlowSync->new;
my $redis = $disks->run(sub { NgxQueues::RedisServer->new(aof => 1, config => [qw/--appendfsync always/]) });
my $push = NgxQueues::Push->new(redis => $redis, endpoint => { plain => 1 },
                                push => 'queues_push_allow_localhost on; queues_redis_timeout 60s;');
my $monitor = NgxQueues::Calls->new($redis);

# Returns the claims until all messages of a burst are with the endpoint.

sub claims_of_burst {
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

    my @claims = $monitor->seen('push_claim');

    $disks->every(0);
    $push->endpoint->release('burst');
    $subscription->done(60) or die "the burst was not delivered\n";

    return @claims;
}

my @claims = claims_of_burst($CONCURRENCY);
my $round_trips = 1 + grep { $claims[$_]{at} - $claims[$_ - 1]{at} >= $SYNC_MS / 1000 } 1 .. $#claims;

cmp_ok($round_trips, '<=', 15, "$CONCURRENCY deliveries start within a few round trips");
cmp_ok(scalar claims_of_burst(4), '<=', 10, 'a small burst makes few empty claims');

$push->finish;

done_testing;
