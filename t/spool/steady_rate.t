#!/usr/bin/perl

# The spool empties although Redis is distant, and its senders do not wait for their responses.

use strict;
use warnings;

use Test::More;
use Time::HiRes 'sleep';

use NgxQueues::Enqueue 'queue';
use NgxQueues::RedisServer;
use NgxQueues::SlowLink;
use NgxQueues::Spool;
use NgxQueues::Wait;

my $redis = NgxQueues::RedisServer->new(port => 1);
my $link = NgxQueues::SlowLink->new(to => $redis->port, rate => 1e9);
my $spool = NgxQueues::Spool->new(redis => 0, workers => 1,
                                  http => 'queues_redis 127.0.0.1:' . $link->port . ';');
my $client = $spool->client;

queue($client, 'inbox');

$redis->command(qw/CONFIG SET maxmemory 1/);
$client->post('/inbox', 'outage') for 1 .. 200;

# This replay takes longer than one pause, and requests arrive during each of its round trips.

$link->call(set => delay => 0.2);
$redis->command(qw/CONFIG SET maxmemory 0/);

my (@pending, @responses);

ok(wait_for(sub {
    for (1 .. 20) {
        push @pending, $client->start(POST => '/inbox', 'steady');
        $client->wait_any([$pending[-1]], 0.001);
        sleep 0.02;
    }

    push @responses, $client->wait_all([shift @pending], 60) while @pending > 150;

    grep { $_->{json}{messageId} } @responses;
}, 60), 'requests return to Redis');

$link->call(set => delay => 0);
push @responses, $client->wait_all(\@pending, 60);
$spool->replayed('inbox');

is(scalar $spool->bodies('inbox'), 200 + @responses, 'each is stored once');

$spool->finish;

done_testing;
