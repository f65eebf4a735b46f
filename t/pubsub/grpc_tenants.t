#!/usr/bin/perl

# What tenants share, with Google's client over gRPC: an address, the key that signs
# push tokens, and a rate limit.

use strict;
use warnings;

use Test::More;

use NgxQueues::Grpc 'run_client';
use NgxQueues::Jwt;
use NgxQueues::Process 'free_port';
use NgxQueues::Server;

my %ports = map { $_ => free_port() } qw/ACME_PORT GLOBEX_PORT LIMITED_PORT/;
my $server = NgxQueues::Server->new(workers => 2, server => 'location /.well-known/ { queues_oidc_discovery; }', http => <<"END");
queues_push_allow_localhost on;
queues_oidc_key ${\ NgxQueues::Jwt->rsa->private };
queues_oidc_issuer http://127.0.0.1:%%PORT%%;

server { listen 127.0.0.1:$ports{ACME_PORT} http2;   location / { queues_pubsub_api acme; queues_auth off; } }
server { listen 127.0.0.1:$ports{GLOBEX_PORT} http2; location / { queues_pubsub_api globex; queues_auth off; } }

server {
    listen 127.0.0.1:$ports{LIMITED_PORT} http2;
    location / { queues_pubsub_api acme; queues_auth off; queues_rate_limit organization=1/m burst=4; }
}
END

run_client('tenants.mjs', { %ports, ISSUER => $server->url, PUBSUB_EMULATOR_HOST => "127.0.0.1:$ports{ACME_PORT}" });

$server->finish;

done_testing;
