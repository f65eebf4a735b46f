# The directives for the health check, the metrics, the dashboard and its history.

use strict;
use warnings;

use NgxQueues::Directives qw/block_defaults client post/;
use NgxQueues::Env;
use NgxQueues::Wait;
use Test::Nginx::Socket 'no_plan';

# The first point takes up to a minute, so this reports whether a project's first
# maintenance has scheduled a sample. t/queues/stored_history.t checks the points.

sub sampling {
    my ($project) = @_;

    my $redis = NgxQueues::Env::redis()->client;

    wait_for { $redis->call('EXISTS', "ngxq:{$project}:a") };

    return $redis->call('EXISTS', "ngxq:{$project}:hs") ? "scheduled\n" : "not scheduled\n";
}

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_health: 200 without a credential
--- config
    location = /healthz { queues_health; }
--- request
GET /healthz
--- more_headers
Accept: */*
--- response_headers
Content-Type: application/json
Cache-Control: no-store
--- response_body chomp
{"status":"ok"}



=== TEST 2: queues_health: 503 without Redis
--- http_config
    queues_redis unix:$TEST_NGINX_DIR/missing.sock;
    queues_secret_file $TEST_NGINX_SECRET_FILE;
--- config
    location = /healthz { queues_health; }
--- request
GET /healthz
--- error_code: 503
--- response_body chomp
{"status":"unavailable"}



=== TEST 3: queues_health: needs its own location
--- config
    location / { queues_api; queues_health; }
--- must_die
--- error_log
[emerg]
"queues_api" and "queues_health" are in the same location



=== TEST 4: queues_health: takes no argument
--- config
    location = /healthz { queues_health on; }
--- must_die
--- error_log
[emerg]
invalid number of arguments in "queues_health"



=== TEST 5: queues_metrics: reports a queue's backlog
--- config
    location /v1/       { queues_api; }
    location = /metrics { queues_metrics project=acme/shop; }
--- init
::post('/queues', { name => 'jobs' });
::post('/queues/jobs/messages', { body => 'hello' });
--- request
GET /metrics
--- response_body_like
queues_queue_messages\{organization="acme",project="shop",queue="jobs",state="visible"\} 1



=== TEST 6: queues_metrics: an organization instead of a project
--- config
    location = /metrics { queues_metrics project=acme; }
--- must_die
--- error_log
[emerg]
write "project=ORGANIZATION/PROJECT"



=== TEST 7: queues_dashboard: serves the page with the API's prefix
--- config
    location /dashboard { queues_dashboard /mq; }
--- request
GET /dashboard
--- response_headers
Content-Type: text/html; charset=utf-8
--- response_body_filters eval: sub { (shift =~ /(<html.*\n)/)[0] }
--- response_body
<html lang="en" data-api="/mq">



=== TEST 8: queues_dashboard: a URL instead of a prefix
--- config
    location /dashboard { queues_dashboard https://queues.test; }
--- must_die
--- error_log
[emerg]
specify the path prefix before "/v1/" in API URLs



=== TEST 9: queues_history: on samples a project that is in use
--- http_config
    $TEST_NGINX_QUEUES
    queues_history on;
--- init
::client()->post('/v1/organizations/acme/projects/on/queues', { name => 'jobs' });
--- request
POST /v1/organizations/acme/projects/on/queues/jobs/messages
{"body": "hello"}
--- error_code: 201
--- response_body_filters eval: sub { ::sampling('acme/on') }
--- response_body
scheduled



=== TEST 10: queues_history: off does not
--- http_config
    $TEST_NGINX_QUEUES
    queues_history off;
--- init
::client()->post('/v1/organizations/acme/projects/off/queues', { name => 'jobs' });
--- request
POST /v1/organizations/acme/projects/off/queues/jobs/messages
{"body": "hello"}
--- error_code: 201
--- response_body_filters eval: sub { ::sampling('acme/off') }
--- response_body
not scheduled



=== TEST 11: queues_history: a duration instead of on or off
--- http_config
    $TEST_NGINX_QUEUES
    queues_history 7d;
--- must_die
--- error_log
[emerg]
in "queues_history" directive, it must be "on" or "off"
