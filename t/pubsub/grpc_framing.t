#!/usr/bin/perl

# gRPC from a client that breaks the rules: see t/client/grpc/framing.mjs.

use strict;
use warnings;

use Test::More;

use NgxQueues::Grpc 'run_client';
use NgxQueues::Pubsub;
use NgxQueues::Wait;

my $server = NgxQueues::Pubsub::server(http2 => 1,
    http => 'queues_worker_buffer_limit 8m;', more => <<'END');
client_body_timeout 3s;
if ($uri ~ DeleteTopic) { return 403; }
END

my $rest = NgxQueues::Pubsub->new($server);

$rest->topic('orders');
$rest->sub('billing', 'orders', ackDeadlineSeconds => 600);

sub in_flight {
    return $server->client->get($rest->path(qw/subscriptions billing counts/))
        ->{json}{counts}{inFlight};
}

run_client('framing.mjs', { GRPC_HOST => '127.0.0.1:' . $server->h2_port },
    in_flight => \&in_flight,
    released => sub { wait_for { in_flight() == 0 } 20 },
    pause_redis => sub { $server->redis->stop },
    resume_redis => sub { $server->redis->cont },
    reload => sub { $server->reload(drained => 30) });

$server->finish;

done_testing;
