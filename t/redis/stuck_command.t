#!/usr/bin/perl

# If the rest of a command arrives while an earlier one blocks, Valkey 9.1 runs it
# only once further bytes arrive. The relay does the same for any server.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process 'free_port';
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Shards 'send_status';
use NgxQueues::SlowLink;
use NgxQueues::Wait;

my $primary = NgxQueues::RedisServer->new(port => 1);
my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $primary);
my $link = NgxQueues::SlowLink->new(to => $primary->port, rate => 1e9);

sub start_node {
    my ($seconds) = @_;

    my $server = NgxQueues::Server->new(redis => 0, http => 'queues_redis 127.0.0.1:' . $link->port . ";
        queues_redis_timeout ${seconds}s; queues_redis_connect_timeout 60s;
        queues_redis_replicas all @{[ $seconds - 1 ]}s;");
    my $queue = NgxQueues::Queue->new($server);

    wait_for { send_status($queue) == 201 };

    return ($server, $queue);
}

subtest 'a send' => sub {

    # The timeout ends before the PING of an idle connection, which comes after 10 seconds.

    my ($server, $queue) = start_node(9);

    for my $command (qw/WAIT ROLE/) {
        $link->call(set => stick => $command);
        is(send_status($queue), 201, "is confirmed although its $command is stuck");
    }

    is($link->call('stuck'), 2, 'both were stuck');
    $server->finish;
};

# It pauses writes, and then demotes the primary. The worker reads all outstanding
# replies before it reconnects and repeats the rejected send.

subtest 'a planned failover' => sub {
    my ($server, $queue) = start_node(60);
    my $stuck = $link->call('stuck');

    $primary->command(qw/CLIENT PAUSE 60000 WRITE/);
    $link->call(set => stick => 'WAIT');

    my $send = $queue->client->start(POST => $queue->path('/messages'), { body => 'x' });

    wait_for { $send->answered; $link->call('stuck') > $stuck };
    $primary->command(qw/REPLICAOF 127.0.0.1/, free_port());
    $primary->command(qw/CLIENT UNPAUSE/);
    ok(wait_for { $server->error_log =~ /connection for sends lost/ }, 'the worker leaves the old primary');
    $primary->command(qw/REPLICAOF NO ONE/);
    is(($queue->client->wait_all([$send], scaled(20)))[0]{status}, 201, 'and repeats the send');
    $server->finish;
};

done_testing;
