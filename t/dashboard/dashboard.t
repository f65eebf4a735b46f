#!/usr/bin/perl

# The dashboard in a real Chromium, by t/client/dashboard.mjs and its stories.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Browser 'stories_ok';
use NgxQueues::CheckLog;
use NgxQueues::Jwt;
use NgxQueues::Process qw/temp_dir spurt/;
use NgxQueues::Push;

my $limited = 'qk_limited';
my $reader = 'qk_reader';           # of logs
my $no_peek = 'qk_no_peek';
my $dir = temp_dir();
my $secret = 'a webhook secret of the dashboard test';

spurt("$dir/secret", "$secret\n");

# A stored point changes a queue's trend and charts, and a minute can end during any
# story. So the history is off, and the stories that need one supply its points.

my $p = NgxQueues::Push->new(workers => 2,
    redis => { config => [qw/--maxmemory 1gb/], clock => 1 },
    accept => 'no_aof few_replicas replica_lag global_keys',
    http => 'client_max_body_size 16m; queues_history off;'
            . ' queues_oidc_issuer https://queues.example.com; queues_oidc_key '
            . NgxQueues::Jwt->rsa->private . ';'
            . ' queues_backlog_path %%DIR%%/backlog min_free=0;'
            . ' queues_spool %%DIR%%/spool min_free=0;'
            . ' queues_backlog o/backlog disk after=0;'
            . ' queues_redis_accept backlog_loss;'      # a test deletes a file
            . ' queues_queue o/schedules/reports;'
            . ' queues_schedule tick o/schedules/reports every=1s;'
            . ' queues_schedule leap-day o/schedules/reports "cron=0 9 29 2 *"'
            . ' time_zone=Europe/Berlin;'
            . " queues_signature hub github secret_file=$dir/secret;"
            . ' queues_signature acme hmac header=Acme-Signature;'
            . ' queues_queue o/inbox/inbox retention=14d push=app retry=1h;'
            . ' queues_queue o/inbox/archive;'
            . ' queues_queue o/replay/inbox; queues_queue o/replay/archive;'
            . ' queues_queue o/outages/inbox; queues_gate o/outages/site;'
            . ' queues_project_limit o/fullProject memory=1m;'
            . ' queues_gate o/gates/app max_concurrency=8; queues_gate o/gates/model;',
    keys => [sha256_hex($limited)
             . ' limited queues.get,queues.messages.peek o/rights/seen',
             sha256_hex($no_peek) . ' no-peek queues.get o/namedJobs/*',
             sha256_hex('qk_tenant') . ' tenant queues.*,pubsub.* o/sendsRejected/*',
             sha256_hex('qk_lister') . ' lister queues.list o/unchecked/*',
             sha256_hex($reader) . ' reader queen.read.queues o/logs/*'],
    server => 'location /dashboard/ { queues_dashboard; }'
              . ' location /api/v1/ { queues_queen_api o/logs; }'
              . ' location /v1/projects/ { queues_pubsub_api o; }'
              . ' location /sqs/ { queues_sqs_api o/sqs; queues_auth off; }'
              . ' location = /in { queues_enqueue o/binary/inbox request; queues_spool off; }'
              . ' location @jobs { queues_push_target jobs *; return 204; }'
              . ' location /webhooks/ { queues_enqueue o/inbox/inbox request'
              . '     verify=hub copy=archive; }'
              . ' location @app { queues_push_target app o/inbox/* unwrap;'
              . '     if (-f %%DIR%%/app_is_up) { return 204; } return 502; }'
              . ' location = /gated { queues_wait o/gates/app timeout=5m;'
              . '     proxy_pass http://127.0.0.1:$server_port/dashboard/; }'
              . ' location = /archived { queues_enqueue o/replay/inbox copy=archive; }'
              . ' location = /outdated { queues_enqueue o/outages/inbox request verify=hub; }'
              . ' location = /down { queues_wait o/outages/site;'
              . '     proxy_pass http://127.0.0.1:$server_port/502; }'
              . ' location = /502 { return 502; }'
              . ' location = /page { queues_dashboard /proxied; }'
              . ' location /proxied/ { rewrite ^/proxied(/.*) $1 last; }');
my $s = $p->server;
my $files = $p->tls->files('*.example.com');

stories_ok('dashboard.mjs', $s, LIMITED => $limited, NO_PEEK => $no_peek,
    READER => $reader, BACKLOG => $s->dir . '/backlog', SPOOL => $s->dir . '/spool',
    WEBHOOK_SECRET => $secret, APP_IS_UP => $s->dir . '/app_is_up',
    ENDPOINT_CERTIFICATE => $files->{certificate}, ENDPOINT_KEY => $files->{key},
    REDIS_PID => join(' ', map { $_->pid } $s->redis->primaries),
    REDIS_SOCKET => ($s->redis->primaries)[0]->socket,
    REDIS_SOCKETS => join(' ', map { $_->socket } $s->redis->primaries),
    REDIS_CLOCK => { $s->redis->clock->env }->{CLOCK_OFFSET_FILE});

$NgxQueues::CheckLog::moved = 1;    # a group that had a lease was sought
$p->finish(allow => [qr/queues/]);

done_testing;
