#!/usr/bin/perl

# A wait for a reply continues after a reload, but never outlasts its connection.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/app_target queue subscription/;
use NgxQueues::Replies qw/take reply waiting summary/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $http = <<'END';
queues_redis_timeout 60s;
queues_queue acme/shop/render push=app max_concurrency=1 push_timeout=1m;
queues_queue acme/shop/jobs;
END
my $server = NgxQueues::Server->new(http => $http, server => app_target($app) . <<'END');
location = /render { queues_enqueue acme/shop/render request reply=5m; }
location = /jobs { queues_enqueue acme/shop/jobs request reply=5m; }
location = /metrics { queues_metrics; }
END
my $client = $server->client(timeout => 60);

sub job {
    my ($body) = @_;

    my $request = $client->start(POST => '/jobs', $body);

    waiting($client, 1);

    return $request;
}

sub is_postponed {
    my ($request, $name, $seconds) = @_;

    my ($response) = $client->wait_all([$request], 60);

    cmp_ok($response->{time}, '>', $seconds, "after more than $seconds s") if $seconds;

    return like("$response->{status} " . ($response->{headers}{location} // ''),
                qr{^504 /jobs\?ezgh-reply=}, $name);
}

sub old_workers_exit {
    return ok((wait_for { $server->worker_pids(all => 1) == 1 } 60), 'the old workers exit');
}

subscription($client, 'render');
queue($client, 'jobs');

subtest 'running and queued requests, and a reply URL' => sub {
    $app->on('*', { echo => 1, hold => 'all' });

    my @requests = map { $client->start(POST => '/render', $_) } 1 .. 3;
    my $url = $client->post('/render', 4, headers => { Prefer => 'respond-async' })
        ->{headers}{location};

    push @requests, $client->start(GET => $url);
    waiting($client, 4);
    $app->wait(1, seconds => 60);

    $server->reload for 1, 2;
    $app->release('all', always => 1);

    is_deeply([map { summary($_) } @requests], [map { "200 $_" } 1 .. 4], 'get their replies');
    is(scalar $app->requests, 4, 'each ran once');
    is($app->most('/webhooks'), 1, 'within max_concurrency');
    old_workers_exit();
};

subtest 'a request whose body arrives after the reload' => sub {
    my $connection = $client->connect;

    $connection->write("POST /render HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n"
                       . "Authorization: Bearer ${\ $server->key}\r\n\r\n");
    $client->get('/metrics', fresh => 1);    # the worker has then accepted both
    $server->reload;
    $connection->write('late');

    is(summary($connection->response(60)), '200 late', 'waits too');
    old_workers_exit();
};

subtest 'a reload that replaces queues_zone, and a lost connection to Redis' => sub {
    my $request = job('a');

    $server->configure(http => "$http queues_zone other 2m;");
    $server->reload;
    $_->command(qw/CLIENT KILL TYPE pubsub/) for $server->redis->primaries;
    reply($client, take($client, 'jobs'));

    is(summary($request), '200 re: a', 'the reply arrives');
    old_workers_exit();
};

subtest 'an old worker' => sub {
    my $request = job('b');

    $server->reload;
    $request->close;
    old_workers_exit();

    $request = $client->start(POST => '/jobs', 'c', headers => { Prefer => 'wait=5' });
    take($client, 'jobs', 2);
    $server->reload;
    is_postponed($request, 'ends a wait whose time is over', 4.9);
    old_workers_exit();
};

subtest 'a stop' => sub {
    my $before = job('d');

    $server->reload;

    my $after = $client->start(POST => '/jobs', 'e');

    waiting($client, 2);
    ok($server->quit(60), 'does not wait for replies');
    is_postponed($before, 'the old worker responds');
    is_postponed($after, 'and the new one');
};

subtest 'worker_shutdown_timeout' => sub {
    $server->configure(main => 'worker_shutdown_timeout 10s;');
    $server->start;

    my $request = job('f');

    $server->reload;
    is_postponed($request, 'the client gets its URL before nginx closes the connection', 4.5);
};

$server->finish;

done_testing;
