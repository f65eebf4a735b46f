#!/usr/bin/perl

# If the rest of a command arrives while an earlier one blocks, Valkey 9.1 runs it
# only once further bytes arrive. The relay does the same for any server.

use strict;
use warnings;

use Test::More;

use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Shards 'send_status';
use NgxQueues::SlowLink;
use NgxQueues::Wait;

my $primary = NgxQueues::RedisServer->new(port => 1);
my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $primary);
my $link = NgxQueues::SlowLink->new(to => $primary->port, rate => 1e9);

# The timeout ends before the PING of an idle connection, which comes after 10 seconds.

my $server = NgxQueues::Server->new(redis => 0,
    http => 'queues_redis 127.0.0.1:' . $link->port . ';
             queues_redis_replicas all 5s; queues_redis_timeout 9s;
             queues_redis_connect_timeout 60s;');
my $queue = NgxQueues::Queue->new($server);

wait_for { send_status($queue) == 201 };

for my $command (qw/WAIT ROLE/) {
    $link->call(set => stick => $command);
    is(send_status($queue), 201, "a send is confirmed although its $command is stuck");
}

# A planned failover pauses writes, and then demotes the primary. The worker reads
# all outstanding replies before it reconnects and repeats the rejected send.

$primary->command(qw/CLIENT PAUSE 60000 WRITE/);
$link->call(set => stick => 'WAIT');

my $send = $queue->client->start(POST => $queue->path('/messages'), { body => 'x' });

wait_for { $send->answered; $link->call('stuck') == 3 };
$primary->command(qw/REPLICAOF 127.0.0.1 1/);
$primary->command(qw/CLIENT UNPAUSE/);
wait_for { $server->error_log =~ /connection for sends lost/ };
$primary->command(qw/REPLICAOF NO ONE/);
is(($queue->client->wait_all([$send], 20))[0]{status}, 201, 'a send is repeated after a demotion');

is($link->call('stuck'), 3, 'a command was stuck in each case');
unlike($server->error_log, qr/timed out/, 'nothing times out');
$server->finish;

done_testing;
