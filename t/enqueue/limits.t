#!/usr/bin/perl

# nginx's limits on an unwrap target slow deliveries but use up no receives.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/queue subscription/;
use NgxQueues::Server;
use NgxQueues::Wait;

# name => [limit, push timeout, last error]
my %cases = (
    rejected => ['limit_req zone=rate', '60s', qr/^http .*limit_req/],
    delayed => ['limit_req zone=rate burst=99', '1s', qr/^timeout /],
    busy => ['limit_conn open 1', '60s', qr/^http .*limit_conn/],
);

my $app = NgxQueues::Endpoint->new(plain => 1);
my $port = $app->port;
my $http = 'limit_req_zone $uri zone=rate:1m rate=1r/m;
            limit_conn_zone $uri zone=open:1m; queues_queue acme/shop/failed;';
my $locations = '';

for my $name (keys %cases) {
    my ($limit, $timeout) = @{ $cases{$name} };

    $http .= "queues_queue acme/shop/$name push=$name push_timeout=$timeout
                  dead_letter=failed max_receives=1;";
    $locations .= "location = /in/$name { queues_enqueue acme/shop/$name; }
                   location = /$name { internal; queues_push_target $name * unwrap;
                       $limit; proxy_pass http://127.0.0.1:$port; }";
}

my $server = NgxQueues::Server->new(http => $http, server => $locations);
my $client = $server->client;

$app->on('/busy', { hold => 'first' }, {});

for my $name (sort keys %cases) {
    $client->post("/in/$name", 'first');
    $app->wait(1, path => "/$name");
    $client->post("/in/$name", 'second');

    my $error =
        wait_for { subscription($client, $name)->{status}{lastError} } 20;

    like("$error->{class} $error->{message}", $cases{$name}[2], "$name: the error");
}

$app->release('first');
$server->configure(server => $locations =~ s/limit_[^;]*;//gr);
$server->reload(drained => 20);

is(($app->wait(2, path => "/$_"))[1]{body}, 'second', "$_: delivered later")
    for sort keys %cases;
is(queue($client, 'failed')->{counts}{visible}, 0, 'nothing is dead-lettered');

$server->finish;

done_testing;
