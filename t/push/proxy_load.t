#!/usr/bin/perl

# A proxy that is full, or drops packets, costs no other tenant an event.

use strict;
use warnings;

use Test::More;

use NgxQueues::Location qw/targets subscribe/;
use NgxQueues::Proxy;
use NgxQueues::Push;
use NgxQueues::Wait;

sub start {
    my ($proxy, %options) = @_;

    return NgxQueues::Push->new(%options, push => 'queues_push_proxy ' . $proxy->address . ' address_check=proxy;');
}

sub gets_all_events {
    my ($p, $name) = @_;

    my $dead = NgxQueues::Queue->new($p->server);
    my $s = $p->subscribe(host => 'tenant.example.com', format => 'raw', retryPolicy => { delaysSeconds => [3600] },
                          queue => { redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 1 } });

    $s->send('a' .. 'j');
    $s->done(120);

    return is(join('', sort map { $_->{body} } $s->requests), 'abcdefghij', $name);
}

subtest 'a hanging endpoint fills the proxy' => sub {
    my $proxy = NgxQueues::Proxy->new(slots => 4);
    my $p = start($proxy);
    my $hanging = $p->subscribe(format => 'raw', timeoutSeconds => 10, maxConcurrency => 4);

    $hanging->on({ hold => 'forever' });
    $hanging->send(('x') x 10) for 1 .. 3;
    $hanging->wait(4);

    gets_all_events($p, 'a tenant with one attempt gets all its events');
    $hanging->delete;
    $p->endpoint->release('forever', always => 1);
    $p->finish;
};

subtest "another node's backlog fills the proxy" => sub {
    my $proxy = NgxQueues::Proxy->new(slots => 4);
    my ($p, $other) = map { start($proxy) } 1, 2;
    my $busy = $other->subscribe(format => 'raw', maxConcurrency => 4, retryPolicy => { delaysSeconds => [3600] });

    $busy->on({ delay => 0.5 });
    $busy->send(('x') x 10) for 1 .. 150;
    $busy->wait(8);

    gets_all_events($p, 'a tenant with one attempt gets all its events');
    cmp_ok(scalar $busy->requests, '<', 500, 'long before the backlog ends');
    $_->finish for $p, $other;
};

subtest '1,000 subscriptions wait for a proxy that drops packets' => sub {
    my $proxy = NgxQueues::Proxy->new;

    plan skip_all => 'the kernel permits no socket filter' if !$proxy->drop;

    my $p = start($proxy, main => 'worker_rlimit_nofile 8192;', server => targets(app => 'return 204;'));
    my $location = subscribe($p, 'app');
    my @waiting = map {
        $p->subscribe(format => 'raw', queue => { client => $p->client }, retryPolicy => { delaysSeconds => [3600] });
    } 1 .. 1000;

    $_->send('x') for @waiting;

    my $rounds = 0;

    while (!$waiting[-1]->last_error) {
        $location->send('x');
        $location->done(30) or last;
        $rounds++;
    }

    is($waiting[-1]->last_error, 'timeout', 'they time out');
    cmp_ok($rounds, '>=', 20, 'a location target delivers meanwhile');
    $proxy->down;
    $p->finish;
};

done_testing;
