#!/usr/bin/perl

# How many idle connections a worker keeps.

use strict;
use warnings;

use Test::More;

use NgxQueues::Handshakes;
use NgxQueues::Wait;

# The limits do not depend on TLS, and plain HTTP is cheaper.

sub start {
    my (%options) = @_;

    my $p = NgxQueues::Handshakes->new(endpoint => { plain => 1 }, %options,
        push => 'queues_push_allow_http 127.0.0.1; queues_push_max_deliveries 2000;');

    $p->endpoint->on('*', { hold => 'round' });

    return ($p, $p->endpoint);
}

sub subscribe {
    my ($p, $host, $concurrency) = @_;

    return $p->subscribe(url => "http://h$host.example.com:" . $p->endpoint->port . '/',
        batchSize => 1, maxConcurrency => $concurrency, timeoutSeconds => 60);
}

sub respond {
    my ($endpoint, $count) = @_;

    $endpoint->release('round', always => 1);

    return $endpoint->wait($count, answered => 1);
}

subtest 'two rounds of events for 160 hosts' => sub {
    my ($p, $e) = start();

    subscribe($p, $_, 1)->send('first', 'second') for 1 .. 160;
    $e->wait(160);
    $p->at_once(sub { respond($e, 160) });
    $e->wait(320);
    is(scalar $e->connections, 160, 'the second needs no new connection');
    $p->finish;
};

for my $case (
    ['at most 512 are kept', 512, 27, connections => 8000, events => 'epoll_events 1024;'],
    ['or an eighth of the connections', 16, 1, connections => 128],
    ['or of the open files', 16, 1, main => 'worker_rlimit_nofile 128;'],
) {
    my ($name, $limit, $hosts, %options) = @$case;
    my ($p, $e) = start(%options);
    my $open = sub { scalar grep { !$_->{closed} } $e->connections };

    subscribe($p, $_, 20)->send(('x') x 20) for 1 .. $hosts;
    $e->wait(20 * $hosts);

    # No connection expires while the worker is blocked.

    $p->at_once(sub { respond($e, 20 * $hosts) }, sub {
        wait_for { $open->() <= $limit };
        is($open->(), $limit, $name);
    });
    $p->finish;
}

done_testing;
