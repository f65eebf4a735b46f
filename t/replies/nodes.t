#!/usr/bin/perl

# "reply=" on two nodes. It also runs with REDIS=cluster and REDIS=sentinel.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/app_target queue subscription/;
use NgxQueues::Metrics;
use NgxQueues::Replies qw/take reply waiting outcomes summary/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $app = NgxQueues::Endpoint->new(plain => 1);
my %options = (http => <<'END', server => app_target($app) . <<'END');
queues_redis_timeout 60s;
queues_queue acme/shop/render push=app max_concurrency=4 push_timeout=1m retry=1s;
queues_queue acme/shop/jobs;
END
location = /render { queues_enqueue acme/shop/render request reply=5m; }
location = /jobs { queues_enqueue acme/shop/jobs request reply=5m; }
location = /metrics { queues_metrics; }
END

my $first = NgxQueues::Server->new(%options);
my $second = NgxQueues::Server->new(%options, node_of => $first);
my @clients = map { $_->client(timeout => 120) } $first, $second;
my %async = (headers => { Prefer => 'respond-async' });

subscription($clients[0], 'render');
queue($clients[0], 'jobs');

subtest '200 clients and max_concurrency=4' => sub {
    $app->on('*', { echo => 1, hold => 'all' });

    my @requests = map { $clients[$_ % 2]->start(POST => '/render', "client $_") } 1 .. 200;

    waiting($_, 100) for @clients;
    $app->wait(4, seconds => 60);
    $app->release('all', always => 1);

    is_deeply([map { summary($_) } @requests], [map { "200 client $_" } 1 .. 200],
              'each gets its own response');
    is($app->most('/webhooks'), 4, 'the application has at most 4 requests');
    is(outcomes($_)->{returned}, 100, 'each node counts its replies') for @clients;
};

subtest 'a reply URL on another node' => sub {
    my $url = $clients[0]->post('/jobs', 'a', %async)->{headers}{location};
    my $request = $clients[1]->start(GET => $url);

    waiting($clients[1], 1);
    reply($clients[0], take($clients[0], 'jobs'), status => 201);

    is(summary($request), '201 re: a', 'waits for the reply');
    is(summary($_->get($url)), '201 re: a', 'and can be read again') for @clients;
};

subtest 'a reload' => sub {
    my $request = $clients[0]->start(POST => '/jobs', 'b');

    waiting($clients[0], 1);
    $first->reload;
    reply($clients[1], take($clients[1], 'jobs'));
    is(summary($request), '200 re: b', 'does not end the wait');

    wait_for { $first->worker_pids(all => 1) == 1 } 60 or die "the old worker stays\n";
};

subtest 'a lost subscription' => sub {
    my $request = $clients[0]->start(POST => '/jobs', 'c');
    my ($message) = take($clients[1], 'jobs');
    my ($worker) = $first->worker_pids;

    waiting($clients[0], 1);

    # The worker is stopped, so it cannot subscribe again before the reply.

    kill STOP => $worker;
    $_->command(qw/CLIENT KILL TYPE pubsub/) for $first->redis->primaries;
    reply($clients[1], $message);
    kill CONT => $worker;

    is(summary($request), '200 re: c', 'loses no reply');
};

subtest 'a disconnect' => sub {
    my $request = $clients[0]->start(POST => '/jobs', 'd');

    waiting($clients[0], 1);
    $request->close;
    waiting($clients[0], 0);

    is(outcomes($clients[0])->{disconnected}, 1, 'is counted');
    is((take($clients[0], 'jobs'))[0]{body}, 'd', 'and leaves the message queued');
};

$_->finish for $second, $first;

done_testing;
