#!/usr/bin/perl

# How many idle connections a worker keeps, and that they give way to other sites.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::Process qw/free_port preload_library slurp/;
use NgxQueues::StoppedPush;
use NgxQueues::Wait;

# Delivers to many hosts, whose server is another nginx. Returns the broker, and a
# function that sends each host an event and returns the handshakes so far.

sub with_hosts {
    my ($hosts, %options) = @_;

    my $p = NgxQueues::StoppedPush->new(%options);
    my ($files, $port) = ($p->tls->files('*.example.com'), free_port());

    $p->{hosts} = NgxQueues::Server->new(queues => 0, redis => 0, api => 'return 404;',
        main => 'worker_rlimit_nofile 4096;', http => <<"    END");
    log_format connection '\$connection';
    server {
        listen 127.0.0.1:$port ssl;
        ssl_certificate $files->{certificate};
        ssl_certificate_key $files->{key};
        keepalive_timeout 600s;
        access_log %%DIR%%/connections.log connection;
        return 204;
    }
    END

    my @subscriptions = $p->subscribe_all(map { +{ host => "h$_.example.com", port => $port } } 1 .. $hosts);

    $p->{port} = $port;

    return ($p, sub {
        $_->send('x') for @subscriptions;
        $_->done for @subscriptions;

        return scalar uniq split ' ', slurp($p->{hosts}->dir . '/connections.log');
    });
}

subtest '1,000 hosts' => sub {
    my ($p, $send_to_all) = with_hosts(1000, main => 'worker_rlimit_nofile 8192;');

    is($send_to_all->(), 1000, 'each needs a handshake');
    $p->elapse(5);
    is($send_to_all->(), 1000, 'and none 5 seconds later');
    $p->finish;
};

subtest 'an hour of events' => sub {
    my ($p, $send) = with_hosts(1);
    my $handshakes = $send->();

    for (1 .. 70) {
        $p->elapse(50);
        $handshakes = $send->();
    }

    is($handshakes, 1, 'needs one connection');

    for (1 .. 4) {
        $p->elapse(50);
        $handshakes = $send->();
    }

    is($handshakes, 2, 'which is then replaced');
    $p->finish;
};

# The limits do not depend on TLS, and plain HTTP is cheaper. An endpoint gets under
# 1,024 connections, because it may not have more files.

for my $case (
    ['at most 4,096', 4096, 5, 9, 95, connections => 20_000, files => 8192, pretends => 1],
    ['a quarter of the connections', 32, 2, 1, 20, connections => 128, files => 1024],
    ['an eighth of the open files', 16, 1, 1, 20, connections => 4096, files => 128],
) {
    my ($name, $limit, $endpoints, $hosts, $each, %options) = @$case;

    subtest $name => sub {
        my $files = delete $options{files};

        local %ENV = (%ENV, delete $options{pretends} ? (LD_PRELOAD => preload_library('file_limit')) : ());

        my $p = NgxQueues::StoppedPush->new(%options, main => "worker_rlimit_nofile $files;",
            push => 'queues_push_allow_http 127.0.0.1; queues_push_max_deliveries 2000;');
        my @endpoints = map { $p->another_endpoint(plain => 1) } 1 .. $endpoints;

        for my $e (@endpoints) {
            my @subscriptions = $p->subscribe_all(map {
                +{ url => "http://h$_.example.com:${\ $e->port}/", batchSize => 1, maxConcurrency => $each }
            } 1 .. $hosts);

            $e->on('*', { hold => 'all' });
            $_->send(('x') x $each) for @subscriptions;
            $e->wait($hosts * $each, seconds => 60);
            $e->release('all');
            $_->done for @subscriptions;
        }

        is($p->kept(@endpoints), $limit, 'are kept');
        is($p->kept($endpoints[-1]), $hosts * $each, 'the oldest leave first') if @endpoints > 1;
        $p->finish;
    };
}

# Returns clients of the broker's own site, each idle after a request.

sub clients {
    my ($p, $count) = @_;

    return map { my $client = $p->server->client->connect; is_served($client); $client } 1 .. $count;
}

sub is_served {
    my ($client) = @_;

    return eval { $client->write("GET /site HTTP/1.1\r\nHost: a\r\n\r\n"); $client->response->{status} == 204 };
}

# With 256 of them, nginx closes idle clients from 240 connections on.

for my $case (
    ['connections', 64, 220, connections => 256],
    ['files', 32, 225, main => 'worker_rlimit_nofile 256;'],
) {
    my ($name, $hosts, $peak, %options) = @$case;

    subtest "a site that needs the $name" => sub {
        my ($p, $send_to_all) = with_hosts($hosts, %options,
            locations => 'location / { queues_api; } location /site { return 204; }');

        $send_to_all->();
        $p->elapse(5);

        my @clients = clients($p, 110);

        $p->elapse(2);
        is($p->kept($p->{port}), $hosts, 'the pool is full while a quarter is free');
        push @clients, clients($p, 50);
        $p->elapse(1);
        is($p->kept($p->{port}), 0, 'and empty a second after it is not');
        push @clients, clients($p, $peak - @clients);
        is(scalar(grep { is_served($_) } @clients), $peak, 'so the site keeps all its clients');

        $p->deliver(my $s = $p->customer);
        $p->elapse(3.99);
        is($p->kept($s), 1, 'a connection is still kept for 4 seconds');
        $p->elapse(0.01);
        is($p->kept($s), 0, 'but no longer');

        # Some clients stay after the peak, and keep their high descriptors.

        @clients = @clients[ grep { $_ % 3 == 0 } 0 .. $#clients ];
        $p->deliver($s);
        $p->elapse(10);
        is($p->kept($s), 1, 'after the peak, it is kept for longer again');
        unlike($p->server->error_log, qr/are not enough|Too many open files/, 'nginx never runs short');
        $p->finish;
    };
}

subtest 'a site that needs all connections immediately' => sub {
    my ($p, $send_to_all) = with_hosts(64, connections => 256,
        locations => 'location / { queues_api; } location /site { return 204; }');

    $send_to_all->();
    $p->elapse(5);
    is(scalar(grep { is_served($_) } clients($p, 225)), 225, 'gets those of the pool');
    $p->finish(allow => [qr/worker_connections are not enough, reusing/]);
};

done_testing;
