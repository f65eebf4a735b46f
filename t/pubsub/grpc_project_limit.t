#!/usr/bin/perl

# queues_project_limit with a gRPC client.

use strict;
use warnings;

use Test::More;

use NgxQueues::Grpc 'run_client';
use NgxQueues::Pubsub;

my $server = NgxQueues::Pubsub::server(
    http2 => 1, http => 'queues_project_limit acme/shop memory=1m queues=2;');
my $rest = NgxQueues::Pubsub->new($server);

$rest->topic('orders');
$rest->sub('billing', 'orders');

run_client('project_limit.py', { GRPC_HOST => '127.0.0.1:' . $server->h2_port,
                                 API_KEY => $server->key });

$server->finish;

done_testing;
