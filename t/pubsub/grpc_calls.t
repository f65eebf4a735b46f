#!/usr/bin/perl

# Pub/Sub with grpcio, over TLS and in cleartext, on two nodes.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Grpc 'run_client';
use NgxQueues::Jwt;
use NgxQueues::Process 'free_port';
use NgxQueues::Pubsub;

my $limited = '127.0.0.1:' . free_port();
my $signer = NgxQueues::Jwt->secret;

my $node = NgxQueues::Pubsub::server(auth => 1, http2 => 1, tls => 1,
    redis => { aof => 1 },
    keys => [sha256_hex('limited') . ' limited pubsub.consume acme/shop/mine',
             sha256_hex('cases') . ' cases * acme/shop/case*',
             sha256_hex('chosen') . ' chosen * acme/shop/case*,'
             . 'acme/shop/subscription-*,acme/shop/snapshot-*'],
    server => 'location = /metrics { queues_metrics; }');

my $other = NgxQueues::Pubsub::server(auth => 1, http2 => 1, node_of => $node,
                                      http => <<"END");
${\ $signer->directive }
queues_jwt_leeway 0;

server {
    listen $limited http2;
    location / { queues_pubsub_api acme; queues_rate_limit queue=1/m; }
}
END

run_client('calls.py', {
    TLS_HOST => '127.0.0.1:' . $node->tls_port, API_KEY => $node->key,
    OTHER_HOST => '127.0.0.1:' . $other->h2_port, LIMITED_HOST => $limited,
    GRPC_DEFAULT_SSL_ROOTS_FILE_PATH => $node->ca,
},
    token => sub {
        $signer->token({ sub => 'me', exp => time + shift, roles => ['*@*'] });
    },
    rest_ack => sub {
        NgxQueues::Pubsub->new($other)->ack(shift, { ackId => shift });
    },
    acknowledged => sub {
        $node->client->get('/metrics')->{body}
            =~ /^queues_messages_acknowledged_total\{api="pubsub"\} (\d+)/m
            ? $1 : 0;
    },
    take_mailboxes => sub {
        $node->redis->client->call('EVAL', <<'END', 1, 'ngxq:{acme/shop}');
local keys = redis.call('KEYS', KEYS[1] .. ':gflow:*')
for _, key in ipairs(keys) do redis.call('HSET', key, 'owner', '1') end
return #keys
END
    },
    redis_calls => sub { $node->redis->calls('fcall') },
    reload => sub { $node->reload(drained => 30) },
    stop_redis => sub { $node->redis->shutdown });

$node->redis->start;
$_->finish for $other, $node;

done_testing;
