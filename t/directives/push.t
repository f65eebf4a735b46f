# The directives for push delivery to a location. t/push/signed_location.t has the signatures.

use strict;
use warnings;

use NgxQueues::Directives qw/$PROJECT block_defaults post await_body/;
use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

# Without a graceful exit, the next nginx could have to wait for a lease to expire.

master_on();
add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_push, queues_push_target: the target gets the message
--- http_config
    $TEST_NGINX_QUEUES
    queues_push on;
    queues_queue acme/shop/orders push=app;
--- config
    location = /orders { queues_enqueue acme/shop/orders request reply=50s; }

    location @app {
        queues_push_target app acme/shop/orders unwrap;
        return 200 "$request_method $request_uri, attempt $http_ezgh_receive_count\n";
    }
--- request
PUT /orders?id=7
hello
--- response_body
PUT /orders?id=7, attempt 1



=== TEST 2: queues_push: off leaves the message in the queue
--- http_config
    $TEST_NGINX_QUEUES
    queues_push off;
    queues_queue acme/shop/waiting push=app;
--- config
    location /v1/      { queues_api; }
    location = /orders { queues_enqueue acme/shop/waiting request reply=500ms status=202; }

    location @app {
        queues_push_target app acme/shop/waiting unwrap;
        return 204;
    }
--- request eval
["POST /orders\nhello", "POST $::PROJECT/queues/waiting/messages/receive"]
--- error_code eval: [202, 200]
--- response_body_like eval: ['"messageId"', '"receiveCount":1\b']



=== TEST 3: queues_push: neither on nor off
--- http_config
    $TEST_NGINX_QUEUES
    queues_push maybe;
--- must_die
--- error_log
[emerg]
in "queues_push" directive, it must be "on" or "off"



=== TEST 4: queues_push_target: a queue outside its patterns cannot use it
--- config
    location /v1/ { queues_api; }

    location @app {
        queues_push_target app acme/shop/mail-*;
        return 204;
    }
--- init
::post('/queues', { name => $_ }) for qw/mail-out invoices/;
--- request eval
[map { qq(POST $::PROJECT/subscriptions\n{"queueId": "$_", "target": {"name": "app"}}) }
 qw/mail-out invoices/]
--- error_code eval: [201, 400]
--- response_body_like eval: ['"kind":"location"', '"field":"target.name"']



=== TEST 5: queues_push_target: a bare queue name as the pattern
--- config
    location @app { queues_push_target app jobs; }
--- must_die
--- error_log
[emerg]
invalid pattern "jobs" in "queues_push_target": write ORGANIZATION/PROJECT/QUEUE



=== TEST 6: queues_push_header_prefix: renames the delivery's headers
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_header_prefix Acme;
    queues_queue acme/shop/renamed push=app;
--- config
    location = /orders { queues_enqueue acme/shop/renamed request reply=50s; }

    location @app {
        queues_push_target app acme/shop/renamed unwrap;
        return 200 "Acme=$http_acme_receive_count EZGH=$http_ezgh_receive_count\n";
    }
--- request
POST /orders
hello
--- response_body
Acme=1 EZGH=



=== TEST 7: queues_push_header_prefix: the reserved name
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_header_prefix Webhook;
--- must_die
--- error_log
[emerg]
invalid "queues_push_header_prefix Webhook": specify 1 to 64 letters, digits and hyphens



=== TEST 8: queues_push_max_deliveries: with 1, deliveries never overlap
limit_conn would log an overlap.
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_max_deliveries 1;
    limit_conn_zone $server_name zone=deliveries:1m;
--- config
    location /v1/   { queues_api; }
    location = /app { return 204; }

    location = /_app {
        internal;
        queues_push_target app acme/shop/burst;
        limit_conn deliveries 1;
        limit_conn_dry_run on;
        proxy_pass http://127.0.0.1:$TEST_NGINX_SERVER_PORT/app;
    }
--- init
::post('/queues', { name => 'burst' });
::post('/queues/burst/messages', { messages => [({ body => 'hello' }) x 10] });
::post('/subscriptions', { queueId => 'burst', target => { name => 'app' }, batchSize => 1 });
::await_body("$::PROJECT/queues/burst", qr/"acknowledged":10\b/);
--- no_error_log
limiting connections



=== TEST 9: queues_push_max_deliveries: zero
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_max_deliveries 0;
--- must_die
--- error_log
[emerg]
invalid "queues_push_max_deliveries 0": specify a number of 1 to 10000



=== TEST 10: acknowledgeOn: a target's redirect acknowledges the message
--- config
    location /v1/ { queues_api; }
    location @app { queues_push_target app acme/shop/*; return 302 /result; }
--- init
::post('/queues', { name => 'redirected' });
::post('/subscriptions', { queueId => 'redirected', target => { name => 'app' },
                           retryPolicy => { delaysSeconds => [3600], acknowledgeOn => [302] } });
::post('/queues/redirected/messages', { body => 'a' });
::await_body("$::PROJECT/subscriptions?queue=redirected", qr/"lastSuccessAt":"|"failing"/);
--- request eval
["GET $::PROJECT/subscriptions?queue=redirected", "GET $::PROJECT/queues/redirected"]
--- response_body_like eval: ['(?=.*"healthy").*"acknowledgeOn":\[302\]', '"acknowledged":1\b']



=== TEST 11: acknowledgeOn: invalid statuses
--- config
    location /v1/ { queues_api; }
    location @app { queues_push_target app acme/shop/*; return 204; }
--- request eval
[map { qq(POST $::PROJECT/subscriptions\n{"queueId": "any", "target": {"name": "app"},
    "retryPolicy": {"acknowledgeOn": [$_], "delaysSeconds": [1], "pauseOn": [410]}}) }
 299, 500, 408, 429, '302, 410', CORE::join ',', 300 .. 310]
--- error_code eval: [(400) x 6]
--- response_body_like eval
[map { "acknowledgeOn.*$_" } ('from 300 to 499') x 2, ('asks for a retry') x 2,
                             '410, which is also in pauseOn', '0 to 10']



=== TEST 12: queues_push: on warns if nothing starts the module, which then needs no Redis
--- http_config
    queues_push on;
--- config
    location = /site { return 204; }
--- request
GET /site
--- error_code: 204
--- error_log eval
qr/\[warn\].*"queues_push on" has no effect: .* add "location = \/healthz \{ queues_health; \}"/



=== TEST 13: queues_push: the warning's fix starts the module
--- http_config
    $TEST_NGINX_QUEUES
    queues_push on;
--- config
    location = /healthz { queues_health; }
--- init
::await_body('/healthz', qr/"ok"/);
--- request
GET /healthz
--- no_error_log
has no effect
