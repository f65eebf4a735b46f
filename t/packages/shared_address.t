#!/usr/bin/perl

# A worker runs each job once, beside a client that sends invalid handles from its address.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Packages 'scenario';
use NgxQueues::Process 'slurp';
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(workers => 2, redis => { clock => NgxQueues::Clock->new(stopped_at => time) },
    server => 'location = /v1/receipts/visibility { queues_api; access_log %%DIR%%/heartbeats; }');
my $neighbor = $server->client;

# Also keeps the address above its limit, however long the test takes.

sub wait_while_limited {
    my ($condition) = @_;

    return wait_for {
        $neighbor->post('/v1/receipts/ack', { receiptHandles => [('wrong') x 10] })->{status} == 429 && $condition->();
    };
}

sub heartbeats { return scalar(() = slurp($server->dir . '/heartbeats') =~ /" 200 /g) }

scenario $server, 'a neighbor with invalid handles', sub {
    my ($app) = @_;

    wait_while_limited(sub { 1 });
    $app->queue(finishedRetentionSeconds => 600)->job($app->blocked('long'));
    $app->job($_ % 2 ? { result => $_ } : {}) for 1 .. 19;
    $app->work({}, concurrency => 3, visibilityTimeoutSeconds => 1);
    ok(wait_while_limited(sub { $app->total('acknowledged') == 19 }), 'acks and replies succeed');

    # Together, these steps outlast the visibility timeout.

    for (1, 2) {
        my $before = heartbeats();

        ok(wait_while_limited(sub { heartbeats() >= $before + 2 }), 'so do heartbeats');
        $server->redis->advance(0.9);
    }

    is_deeply($app->api(post => '/q/messages/receive', {})->{messages}, [], 'the long job stays hidden');
    $app->unblock('long');
    ok(wait_while_limited(sub { $app->total('acknowledged') == 20 }), 'and finishes');
    is($app->events('start'), 20, 'each job has run once');
};

$server->finish;

done_testing;
