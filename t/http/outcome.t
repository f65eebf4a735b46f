# Each API marks a 5xx that changed nothing. t/redis/outcome.t has the requests that may have.

use strict;
use warnings;

use NgxQueues::Env 'no_redis';
use Test::Nginx::Socket;

no_root_location();
add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => <<'END');
queues_redis unix:$TEST_NGINX_DIR/missing.sock;
queues_secret_file $TEST_NGINX_SECRET_FILE;
queues_api_keys $TEST_NGINX_KEYS_FILE;
limit_req_zone $server_name zone=slow:1m rate=1r/m;
END
    $block->set_value(more_headers => "Authorization: Bearer $NgxQueues::Env::key_all\nContent-Type: application/json");
    NgxQueues::Env::defaults($block);
});

plan tests => 2 * (blocks() + 1);

no_shuffle();
run_tests();

__DATA__

=== a send without Redis
--- request
POST /v1/organizations/o/projects/p/queues/jobs/messages
{"body": "x"}
--- error_code: 503
--- response_headers
Queues-Outcome: rejected



=== a publish
--- config: location /v1/projects/ { queues_pubsub_api o; }
--- request
POST /v1/projects/p/topics/events:publish
{"messages": [{"data": "eA=="}]}
--- error_code: 503
--- response_headers
Queues-Outcome: rejected



=== a push
--- config: location /api/v1/ { queues_queen_api o/p; }
--- request
POST /api/v1/push
{"items": [{"queue": "audit", "payload": 1}]}
--- error_code: 503
--- response_headers
Queues-Outcome: rejected



=== a 4xx needs no header
--- request
POST /v1/organizations/o/projects/p/queues/jobs/messages
{}
--- error_code: 400
--- response_headers
!Queues-Outcome



=== limit_req
--- config: location / { queues_api; limit_req zone=slow; }
--- request eval
[ "POST /v1/unknown", "POST /v1/unknown" ]
--- error_code eval
[ 404, 503 ]
--- response_headers eval
[ '!Queues-Outcome', 'Queues-Outcome: rejected' ]
