# A backlog directory that cannot be created, and the names of the findings about nodes.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

plan tests => 2 * blocks();

run_tests();

__DATA__

=== TEST 1: nginx serves requests although mkdir() fails
--- http_config
$TEST_NGINX_QUEUES
queues_backlog_path $TEST_NGINX_KEYS_FILE/backlog;
queues_backlog * disk;
--- request
GET /v1/organizations/o/projects/p/queues
--- response_body_like: "queues":\[\]

=== TEST 2: queues_redis_accept covers mismatches and limits
--- http_config
$TEST_NGINX_QUEUES
queues_redis_accept backlog_mismatch secret_mismatch config_mismatch queue_full redis_full;
--- request
GET /v1/organizations/-/diagnostics
--- response_body_like: "findings":\[
