#!/usr/bin/perl

# Configurations of the release load in the current build, without a new warning:
# its examples, and one that has every directive and parameter. docs/upgrading.md has the breaks.

use strict;
use warnings;

use Test::More;

use NgxQueues::Example;
use NgxQueues::Jwt;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Release qw/release_dir release_module/;
use NgxQueues::Server;

my $example = NgxQueues::Example->new('release', from => release_dir() . '/docs/examples',
                                      replace => { 'redis.internal' => '127.0.0.1' });
my $etc = $example->dir . '/etc/nginx';
my $secret = 'c2VjcmV0' x 8;
my %files = ('queues.secret' => $secret, 'redis.password' => $secret,
             'proxy.credentials' => "queues:$secret",
             'queues.keys' => 'a' x 64 . ' admin * *',
             map { $_ => "admin $secret admin * *" } qw/queues.sqs guides.sqs/);

spurt("$etc/$_", "$files{$_}\n", oct 600) for keys %files;
spurt("$etc/tls/internal-ca.pem", slurp($example->{tls}->ca));
$example->certificate('etc/nginx/tls/fullchain.pem', 'etc/nginx/tls/privkey.pem',
                      'queues.example.com');

my $server = NgxQueues::Server->new(redis => 0, queues => 0, start => 0, locations => '');

# $write puts a configuration for the given module into the server's folder.

sub loads {
    my ($name, $write) = @_;
    my ($old, $new) = map {
        $write->($_);

        my ($loaded, $output) = $server->test_configuration;

        { loaded => $loaded, output => $output, warnings => $output =~ s/.*\[warn\]//g };
    } release_module(), $ENV{NGX_QUEUES_MODULE};

    ok($old->{loaded}, "$name: the release loads it") or diag($old->{output});
    ok($new->{loaded} && $new->{warnings} <= $old->{warnings},
       "$name: so does the current build") or diag($new->{output});

    return;
}

sub localized {
    my ($text) = @_;

    $text =~ s/\blisten\s+\K80\b/127.0.0.1:8080/g;

    return $example->text($text) =~ s/\blisten\s+127\.0\.0\.1:\K(\d+)/$example->port($1)/ger;
}

sub loads_in_http {
    my ($name, $text) = @_;

    $text = localized($text);

    return loads($name, sub { $server->configure(module => $_[0], http => $text) });
}

for my $file (qw{two-hosts/nginx.conf several-nodes/node.conf}) {
    loads($file, sub {
        local $ENV{NGX_QUEUES_MODULE} = $_[0];

        $example->nginx($file, start => 0);
        spurt($server->dir . '/nginx.conf', slurp("$etc/nginx.conf"));
    });
}

sub released { my ($path) = @_; return slurp(release_dir() . "/$path") || die "$path is missing\n" }

# A block of the README is either a whole nginx.conf, or a fragment for its http block.

sub readme_loads {
    my ($setup) = @_;
    my @blocks = released('README.md') =~ /^```nginx\n(.*?)^```/msg;
    my @whole = grep { /^http \{/m } @blocks;
    my @fragments = grep { !/^http \{/m } @blocks;

    ok(scalar @fragments, 'the README has fragments');
    ok(scalar @whole, 'and a whole nginx.conf');

    loads_in_http("the README's fragment $_", $setup . $fragments[$_ - 1]) for 1 .. @fragments;

    for my $text (map { localized($_) } @whole) {
        spurt($server->dir . "/$_", "$files{$_}\n", oct 600) for qw/queues.secret queues.keys/;

        loads("the README's nginx.conf", sub {
            spurt($server->dir . '/nginx.conf', "load_module $_[0]; pid nginx.pid; error_log stderr;\n"
                                                . $text =~ s/^http \{\K/ access_log off;/mr);
        });
    }

    return;
}

my ($http, $locations) = released('docs/deploy.md') =~ /queues\.conf <<'END'\n(.*?)^END$/msg;

# queues-setup writes this line to a separate file.

$http = "queues_redis unix:/run/redis-queues/redis.sock;\n$http";

my $setup = join '', $http =~ /^(queues_(?:redis|secret_file|api_keys) .*\n)/mg;

spurt("$_/stripe.secret", "whsec_$secret\n", oct 600) for $etc, $server->dir;
spurt($server->dir . '/proxy_params', 'proxy_set_header Host $host;');

loads_in_http('the deployment guide', "$http server { listen 127.0.0.1:8081; $locations }");
readme_loads($setup);
loads_in_http('the Debian file', released('docs/examples/debian/guides.conf'));

spurt("$etc/oidc.pem", slurp(NgxQueues::Jwt->rsa->{file} . '.key'), oct 600);
spurt("$etc/sender.pem", slurp(NgxQueues::Jwt->ed25519->public));

my $complete = <<'END';
queues_redis 127.0.0.1:26379 127.0.0.1:26380 127.0.0.1:26381;
queues_redis_mode sentinel=queues;
queues_redis_user queues;
queues_redis_password_file /etc/nginx/redis.password;
queues_redis_sentinel_user queues;
queues_redis_sentinel_password_file /etc/nginx/redis.password;
queues_redis_database 3;
queues_redis_connect_timeout 2s;
queues_redis_timeout 10s;
queues_redis_replicas 1 500ms;
queues_redis_accept no_aof no_maxmemory memory_high slow_disk
                    few_replicas replica_lag global_keys;
queues_redis_tls on;
queues_redis_tls_name redis.example.com;
queues_redis_trusted_certificate /etc/nginx/tls/internal-ca.pem;
queues_redis_certificate /etc/nginx/tls/fullchain.pem;
queues_redis_certificate_key /etc/nginx/tls/privkey.pem;

queues_secret_file /etc/nginx/queues.secret;
queues_api_keys /etc/nginx/queues.keys;
queues_sqs_credentials /etc/nginx/queues.sqs;
queues_jwt_key /etc/nginx/sender.pem;
queues_jwt_issuer https://login.example.com;
queues_jwt_audience queues;
queues_jwt_leeway 30s;
queues_jwt_roles_claim groups;
queues_oidc_key /etc/nginx/oidc.pem;
queues_oidc_issuer https://queues.example.com;

queues_push on;
queues_push_allow_address 10.0.0.0/8 127.0.0.1;
queues_push_allow_host hooks.example.com ~\.example\.org$;
queues_push_allow_port 443 8000-8999;
queues_push_allow_localhost on;
queues_push_trusted_certificate /etc/nginx/tls/internal-ca.pem;
queues_push_max_deliveries 100;
queues_push_header_prefix Acme;
queues_push_proxy 127.0.0.1:3128 credentials_file=/etc/nginx/proxy.credentials address_check=nginx;

queues_zone queues 4m;
queues_worker_buffer_limit 256m;
queues_queen_max_atomic_items 1000;
queues_queen_max_atomic_size 8m;
queues_pubsub_max_delivery_attempts 1000;
queues_pubsub_max_fanout 10000;
queues_pubsub_max_fanout_size 64m;
queues_pubsub_max_ordered_snapshot 1000;
queues_project_limit * memory=256m queues=1000;
queues_project_limit acme/* queues=10;
queues_project_limit acme/shop off;
queues_rate_limit queue=200/s organization=1000/s burst=400;

queues_queue acme/shop/failed retention=14d;
queues_queue acme/shop/ordered fifo content_deduplication=on push=jobs batch_size=5
             retry=off push_rate=off;
queues_queue acme/shop/inbox visibility_timeout=1m receive_wait=20s delay=1s
             max_message_size=1m max_backlog=1000 deduplication_window=1h
             dead_letter=failed max_receives=5 push=app push_timeout=10s
             max_concurrency=5 retry=5s,5m,2h push_rate=5/10s;

queues_signature github github secret_file=/etc/nginx/queues.secret;
queues_signature shopify shopify secret_file=/etc/nginx/queues.secret;
queues_signature slack slack secret_file=/etc/nginx/queues.secret;
queues_signature standard standard secret_file=/etc/nginx/queues.secret;
queues_signature svix svix secret_file=/etc/nginx/queues.secret;
queues_signature stripe stripe secret_file=/etc/nginx/queues.secret tolerance=10m;
queues_signature token token secret_file=/etc/nginx/queues.secret header=X-Token;
queues_signature meta meta secret_file=/etc/nginx/queues.secret
                 verify_token_file=/etc/nginx/queues.secret;
queues_signature twilio twilio secret_file=/etc/nginx/queues.secret
                 url=https://queues.example.com;
queues_signature hmac hmac secret_file=/etc/nginx/queues.secret header=X-Signature
                 algorithm=sha512 encoding=base64 prefix=v1=;

server {
    listen 127.0.0.1:8080;

    location /v1/organizations/ { queues_api control live; }
    location /v1/receipts/ { queues_api receipts; }
    location / { queues_api all; }
    location /api/v1/ { queues_queen_api acme/shop; }
    location /v1/projects/ { queues_pubsub_api acme; }
    location /sqs { queues_sqs_api acme/shop unenforced=store; }
    location /.well-known/ { queues_oidc_discovery; }
    location /dashboard { queues_dashboard /queues; }
    location = /healthz { queues_health; }
    location = /metrics { queues_metrics queues=100 project=acme/shop; queues_auth off; }
    location = /ordered { queues_enqueue acme/shop/ordered group_id=$arg_group; }
    location = /inbox {
        queues_enqueue acme/shop/inbox request verify=stripe header=Cookie
                       attribute=source:$arg_source delay=$arg_delay
                       deduplication_id=$arg_id status=200 body=ok type=text/plain;
    }
    location = /_app { internal; queues_push_target app acme/shop/inbox unwrap; return 204; }
    location = /_jobs { internal; queues_push_target jobs acme/* other/*; return 204; }
    location = /_urls { internal; queues_push_url_log; }
}

queues_redis_accept sends_paused missing_commands writes_rejected data_loss
                    declaration_failing backlog_path large_repl_backlog missing_replica
                    few_sentinels no_function_info no_memory_usage no_notifications
                    low_quorum;
queues_history off;

queues_backlog_path /var/lib/nginx/queues min_free=20g keep=1d threads=default;
queues_backlog * compress after=2m;
queues_backlog acme/shop disk after=4m max_size=50g;
queues_backlog acme/chat off;

queues_queue acme/shop/archive retention=7d;
queues_queue acme/shop/exports fair_groups=on max_in_flight_per_group=2 retry=10s,1m;
queues_queue acme/shop/render push=renderer;

queues_schedule daily acme/shop/exports "cron=0 9 * * mon-fri" time_zone=Europe/Berlin
                body=sales attribute=source:cron group_id=reports overlap=allow;
queues_schedule tidy acme/shop/render every=5m uri=/cron/tidy overlap=skip;

queues_signature zoom zoom secret_file=/etc/nginx/queues.secret tolerance=10m;
queues_signature mux hmac secret_file=/etc/nginx/queues.secret header=Mux-Signature
                 key=text "format=t={time},v1={mac}" "text={time}.{body}" tolerance=10m;
queues_signature hubspot hmac secret_file=/etc/nginx/queues.secret header=X-Signature
                 key=base64 time_header=X-Timestamp time_unit=ms
                 "text={method}{url}{body}{time}" url=https://queues.example.com;
queues_signature discord public_key key_file=/etc/nginx/sender.pem header=X-Signature
                 encoding=base64 prefix=v1= time_header=X-Timestamp "text={time}{body}";

log_format ids $queues_message_id;

server {
    listen 127.0.0.1:8081;

    location = /exports {
        queues_enqueue acme/shop/exports group_id=$arg_tenant verify=discord copy=archive;
    }
    location = /render { queues_enqueue acme/shop/render request reply=30s reply_ttl=1h; }
    location = /_renderer {
        internal;
        queues_push_target renderer acme/shop/render unwrap;
        return 204;
    }
}

queues_redis_tls_verify on;
queues_redis_accept backlog_unshared backlog_foreign backlog_loss backlog_full
                    backlog_forgotten fixed_address moved_address password_rejected
                    shared_cache;

queues_queue acme/shop/expired retention=400d receive_rate=off;
queues_queue acme/shop/mail receive_rate=14/s dead_letter=expired max_receives=3
             on_expiry=dead_letter;
queues_queue acme/shop/texts receive_rate=5/10s dead_letter=expired max_receives=3
             on_expiry=delete;

queues_schedule last_day acme/shop/mail "cron=5/15 0 L * ?" catch_up=1h;
queues_schedule first_monday acme/shop/mail "cron=0 9 * * mon#1";
queues_schedule last_friday acme/shop/mail "cron=0 9 * * friL";
queues_schedule both_days acme/shop/mail "cron=0 0 13 * +fri";
queues_schedule midnight acme/shop/mail cron=@midnight;
queues_schedule annually acme/shop/mail cron=@annually;

queues_signature dated hmac secret_file=/etc/nginx/queues.secret header=X-Signature
                 encoding=base64url time_header=X-Timestamp time_unit=rfc3339
                 "text={time}{body}";

queues_gate acme/shop/app max_concurrency=8 max_concurrency_per_group=2 max_waiting=100
            without_redis=reject;
queues_gate acme/shop/reports without_redis=local;

log_format gates '$queues_gate $queues_gate_status $queues_gate_time';
log_format failures '$queues_error_message $queues_receive_count';

server {
    listen 127.0.0.1:8082;
    queues_wait acme/shop/reports;

    location / {
        queues_wait acme/shop/app timeout=1m group_id=$remote_addr;
        proxy_pass http://127.0.0.1:3000;
    }
    location /reports { proxy_pass http://127.0.0.1:3001; }
    location /open { queues_wait off; proxy_pass http://127.0.0.1:3000; }
    location = /later { queues_enqueue acme/shop/expired delay=365d; }
    location = /render {
        queues_enqueue acme/shop/render request reply=30s status=504
                       "set_header=X-Client:at $remote_addr" set_header=X-Debug:;
    }
}

queues_redis_accept shared_database secret_mismatch backlog_mismatch removed_parameter;
queues_push_allow_http 10.0.0.0/8;
queues_queue acme/shop/results priorities=on finished_retention=1h;
queues_signature text_key standard key=text;
queues_signature outgoing hmac header=X-Mac "format=t={time},v1={mac}" "text={time}.{body}";

server {
    listen 127.0.0.1:8083;

    location / {
        queues_wait acme/shop/app busy_timeout=5s bypass=$arg_own;
        proxy_pass http://127.0.0.1:3000;
    }
}

queues_queue acme/shop/kept priorities=on finished_retention=1h finished_bodies=on;
queues_schedule urgent acme/shop/kept every=1h priority=7;

server {
    listen 127.0.0.1:8084;

    location = /sqs { queues_sqs_api acme/shop max_delay=1d; }
    location / {
        queues_wait acme/shop/app event_streams=release;
        proxy_pass http://127.0.0.1:3000;
    }
}

queues_spool /var/lib/nginx/spool max_size=2g min_free=5g;
queues_redis_accept spool_waiting spool_failing spool_rejected;

server {
    listen 127.0.0.1:8085;
    queues_spool off;

    location = /inbox { queues_enqueue acme/shop/inbox; queues_spool off; }
}

queues_jwt_secret_file /etc/nginx/queues.secret;
queues_redis_accept no_info default_user eviction appendfsync;

server {
    listen 127.0.0.1:8086;

    location / {
        queues_wait acme/shop/app event_streams=hold client_abort=cancel;
        proxy_pass http://127.0.0.1:3000;
    }
    location /kept {
        queues_wait acme/shop/app client_abort=ignore;
        proxy_pass http://127.0.0.1:3000;
    }
}
END

my $unverified = <<'END';
queues_redis valkeys://127.0.0.1:6380;
queues_redis_tls_verify off;
queues_redis_accept tls_unverified;
queues_secret_file /etc/nginx/queues.secret;
END

loads_in_http('inbox.conf with unverified TLS',
              $unverified . slurp(release_dir() . '/docs/examples/inbox.conf'));

loads_in_http('queen.conf with a spool', <<'END' . released('docs/examples/queen.conf'));
queues_redis 127.0.0.1:6379;
queues_secret_file /etc/nginx/queues.secret;
queues_spool spool;
END

loads_in_http('a cluster', <<'END');
queues_redis 127.0.0.1:7000 127.0.0.1:7001;
queues_redis_mode cluster;
queues_redis_replicas all 500ms node_timeout=5s;
queues_secret_file /etc/nginx/queues.secret;
END

loads_in_http('a Redis URL', <<'END');
queues_redis "redis://queues:sesame@127.0.0.1:6379/3";
queues_secret_file /etc/nginx/queues.secret;
END

# A step that follows a node's upgrade is for the new release.

loads_in_http("the upgrade step $_", "queues_redis 127.0.0.1:6379; queues_secret_file /etc/nginx/queues.secret; $_")
    for slurp("$NgxQueues::Process::top/docs/upgrading.md") =~ /`(queues_redis_\w+ [^`]+;)`(?! to each node after its upgrade)/g;

loads_in_http('a cluster with the default wait', <<'END');
queues_redis 127.0.0.1:7000 127.0.0.1:7001;
queues_redis_mode cluster;
queues_redis_replicas node_timeout=30s;
queues_secret_file /etc/nginx/queues.secret;
END

is(join(' ', grep { $complete !~ /\b$_\b/ }
             slurp(release_dir() . '/docs/directives.md') =~ /^Syntax: `(\w+)/mg),
   '', 'the complete configuration has every directive of the release');
loads_in_http('the complete configuration', $complete);

done_testing;
