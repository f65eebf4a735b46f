package NgxQueues::Fencing;

# Helpers for the tests of fencing and of "queues_redis_replicas all".

use strict;
use warnings;

use Exporter 'import';
use Test::More;
use Time::HiRes qw/time sleep/;

use NgxQueues::Server;
use NgxQueues::Shards qw/admin_locations send_status/;
use NgxQueues::Wait;

our @EXPORT_OK = qw/node node_listing health fenced sends keeps_sending awaited
                    receive_status is_online monitors released/;

sub node {
    my ($redis, $http, %options) = @_;

    return NgxQueues::Server->new(redis => $redis, http => $http,
                                  server => admin_locations(), %options);
}

# A node whose queues_redis lists only these sentinels.

sub node_listing {
    my ($sentinels, $redis, @arguments) = @_;

    local $redis->{monitors} = $sentinels;

    return node($redis, @arguments);
}

sub receive_status { return $_[0]->post('/messages/receive', {})->{status} }

sub is_online {
    my ($replica, $primary) = @_;

    my $port = $replica->client_port;

    return $primary->command(qw/INFO replication/) =~ /port=$port,state=online/;
}

# The ids of the workers' connections to a cluster's replica that have queried it.

sub monitors {
    my ($replica) = @_;

    my @ids = $replica->command(qw/CLIENT LIST/) =~ /^id=(\d+) .* name=ngx_queues-replica .* cmd=info /mg;

    return @ids;
}

# How often the node has stopped waiting for a replica.

sub released {
    my ($node) = @_;

    return scalar(() = $node->error_log =~ /sends no longer wait for a failed/g);
}

sub health { return $_[0]->client->get('/health')->{status} }

# How often the node has logged that it stopped using a primary.

sub fenced {
    my ($node) = @_;

    return scalar(() = $node->error_log =~ /\[error\].* is fenced because/g);
}

sub sends {
    my ($queue, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    return ok(wait_for(sub { send_status($queue) == 201 }, 60), $name);
}

# Every send succeeds for longer than it takes to fence a primary.

sub keeps_sending {
    my ($queue, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my $end = time + 9;
    my %statuses;

    while (time < $end) {
        $statuses{ send_status($queue) }++;
        sleep 0.2;
    }

    return is(join(' ', sort keys %statuses), 201, $name);
}

# The number of replicas that a send waits for.

sub awaited {
    my ($queue, $primary) = @_;

    my $monitor = $primary->client;

    $monitor->call('MONITOR');
    send_status($queue);
    $primary->command(qw/ECHO sent/);

    my $line = '';

    $line = $monitor->get while $line !~ /"(?:WAIT|ECHO)"/;

    return $line =~ /"WAIT" "(\d+)"/ ? $1 : 0;
}

1;
