#!/usr/bin/perl

# Damaged queue data as clients, webhook endpoints and operators see it.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw(slurp);
use NgxQueues::Push;
use NgxQueues::Queue;

my $push = NgxQueues::Push->new(workers => 1);
my $server = $push->server;
my $redis = $server->redis->client;
my $queue = NgxQueues::Queue->new($server, name => 'orders');
my $settings = $queue->key =~ s/:h:/:q:/r;

$queue->send('a');
$redis->call('DEL', $queue->key);
$queue->send('b');
$redis->call('DEL', $settings);
is($queue->counts, '2 0 0', 'a queue survives the loss of either hash');

$redis->call('HSET', $settings, v => 99);

my $response = $queue->post('/messages', { body => 'c' });

is($response->{status}, 503, 'an unknown format version fails a send');
like($response->{body}, qr/version 99, .* version 1 or 2\. [\w ]+\."/,
     'the message names both versions');
$redis->call('HSET', $settings, v => 1);

my $log = slurp("$server->{dir}/error.log");

like($log, qr/damaged data in Redis .* $_ hash of queue "orders" was lost/,
     "the lost $_ hash is logged") for qw(state settings);
like($log, qr/rejected: The queue "orders" has format version 99/,
     'the version is logged');

my $subscription = $push->subscribe;

for my $key ($subscription->queue->key, $queue->root . ':pa',
             map { "ngxq:$_" } qw({push}:m {push}:n {push}:p projects known))
{
    $redis->call('DEL', $key);
    $server->reload(drained => 30);
    $subscription->send('x');
    ok($subscription->done, "a new worker delivers without $key");
}

$push->finish(allow => [qr/damaged data in Redis|format version/]);

done_testing;
