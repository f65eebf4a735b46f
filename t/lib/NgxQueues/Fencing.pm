package NgxQueues::Fencing;

# Helpers for the tests of fencing and of "queues_redis_replicas all".

use strict;
use warnings;

use Exporter 'import';
use Test::More;

use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Shards qw/admin_locations send_status/;
use NgxQueues::Wait;

our @EXPORT_OK = qw/node health fenced sends awaited/;

sub node {
    my ($redis, $http, %options) = @_;

    return NgxQueues::Server->new(redis => $redis, http => $http,
                                  server => admin_locations(), %options);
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

# The number of replicas that a send waits for.

sub awaited {
    my ($queue, $primary) = @_;

    $primary->command(qw/CONFIG SET slowlog-log-slower-than 0
                         slowlog-max-len 10000/);
    $primary->command(qw/SLOWLOG RESET/);
    send_status($queue);

    my ($wait) = grep { $_->[0] eq 'WAIT' }
        map { $_->[3] } @{ $primary->command(qw/SLOWLOG GET -1/) };

    return $wait ? $wait->[1] : 0;
}

1;
