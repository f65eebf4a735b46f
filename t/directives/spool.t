# queues_spool, and the response fields of spooled requests. Redis is full in every block.

use strict;
use warnings;

use NgxQueues::Directives qw/block_defaults client await_body/;
use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

$_->command(qw/CONFIG SET maxmemory 1/) for NgxQueues::Env::redis()->primaries;

$ENV{TEST_NGINX_INBOX} = "$ENV{TEST_NGINX_QUEUES} queues_redis_timeout 60s; "
                         . 'queues_queue acme/shop/inbox;';

our $push = "POST /api/v1/push\n" . '{"items":[{"queue":"log","transactionId":"a","payload":1},'
            . '{"queue":"log","transactionId":"b","payload":2}]}';

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_spool: an inbox accepts a request that Redis cannot take
--- http_config
    $TEST_NGINX_INBOX
    queues_spool $TEST_NGINX_DIR/accepts min_free=0;
--- config
    location = /inbox { queues_enqueue acme/shop/inbox; }
--- request
POST /inbox
event
--- error_code: 202
--- response_headers
Content-Type: application/json
--- response_body_like: ^\{"spooled":true\}$



=== TEST 2: queues_spool: Queen's items are buffered, and counted in bufferedMessages
--- http_config
    $TEST_NGINX_INBOX
    queues_spool $TEST_NGINX_DIR/queen min_free=0;
--- config
    location /api/v1/ { queues_queen_api acme/shop; }
--- request eval
[$::push, 'GET /api/v1/system/maintenance']
--- error_code eval
[201, 200]
--- response_body_like eval
['"index":1,"message_id":null,"transaction_id":"b","queueName":"log","status":"buffered"',
 '"bufferedMessages":([1-9]),"bufferHealthy":true,"bufferStats":\{"pending":\1,"failed":0\}']



=== TEST 3: queues_spool: max_size= limits each folder
--- http_config
    $TEST_NGINX_INBOX
    queues_spool $TEST_NGINX_DIR/small max_size=4k min_free=0;
--- config
    location = /inbox { queues_enqueue acme/shop/inbox; }
    location /api/v1/ { queues_queen_api acme/shop; }
--- request eval
[("POST /inbox\nevent") x 2, $::push]
--- error_code eval
[202, 503, 201]



=== TEST 4: queues_spool: min_free= leaves disk space free
--- http_config
    $TEST_NGINX_INBOX
    queues_spool $TEST_NGINX_DIR/reserved min_free=1000000g;
--- config
    location = /inbox { queues_enqueue acme/shop/inbox; }
    location /api/v1/ { queues_queen_api acme/shop; }
--- request eval
["POST /inbox\nevent", $::push, 'GET /api/v1/system/maintenance']
--- error_code eval
[503, 503, 200]
--- response_body_like eval
['Redis is full', 'Redis is full', '"bufferedMessages":0,"bufferHealthy":false']



=== TEST 5: queues_spool: off in a location
--- http_config
    $TEST_NGINX_INBOX
    queues_spool $TEST_NGINX_DIR/location min_free=0;
--- config
    location = /inbox { queues_enqueue acme/shop/inbox; }
    location = /off   { queues_enqueue acme/shop/inbox; queues_spool off; }
    location /api/v1/ {
        queues_spool off;
        queues_queen_api acme/shop;
        limit_except GET { allow all; }
    }
--- request eval
["POST /inbox\nevent", "POST /off\nevent", $::push]
--- error_code eval
[202, 503, 503]



=== TEST 6: queues_spool: off in a server
--- http_config
    $TEST_NGINX_INBOX
    queues_spool $TEST_NGINX_DIR/server min_free=0;
--- config
    location = /inbox { queues_enqueue acme/shop/inbox; }
    location /api/v1/ { queues_queen_api acme/shop; }
    queues_spool off;
--- request eval
["POST /inbox\nevent", $::push]
--- error_code eval
[503, 503]



=== TEST 7: queues_spool: off in http
--- http_config
    $TEST_NGINX_INBOX
    queues_spool off;
--- config
    location = /inbox { queues_enqueue acme/shop/inbox; }
    location /api/v1/ { queues_queen_api acme/shop; }
--- request eval
["POST /inbox\nevent", $::push]
--- error_code eval
[503, 503]



=== TEST 8: queues_spool: an undeclared queue is not spooled
--- http_config
    $TEST_NGINX_INBOX
    queues_spool $TEST_NGINX_DIR/undeclared min_free=0;
--- config
    location = /other { queues_enqueue acme/shop/other; }
--- request
POST /other
event
--- error_code: 503



=== TEST 9: queues_spool: the metrics
--- http_config
    $TEST_NGINX_INBOX
    queues_spool $TEST_NGINX_DIR/metrics min_free=0;
--- config
    location = /inbox   { queues_enqueue acme/shop/inbox; }
    location = /metrics { queues_metrics; }
--- init
::client()->post('/inbox', 'event');
::await_body('/metrics', qr/state="waiting"\} 1$/m);
--- request eval
[('GET /metrics') x 4]
--- response_body_like eval
['queues_spool_requests\{folder="acme.shop.inbox",state="waiting"\} 1\n',
 'queues_spool_bytes\{folder="acme.shop.inbox"\} 4096\n',
 'queues_spool_oldest_age_seconds\{folder="acme.shop.inbox"\} \d+\n',
 'queues_spool_outcomes_total\{outcome="spooled"\} 1\n']



=== TEST 10: queues_spool: only http takes a directory
--- config
    location / { queues_api; queues_spool $TEST_NGINX_DIR/spool; }
--- must_die
--- error_log
[emerg]
"queues_spool" takes a directory in "http"



=== TEST 11: queues_spool: max_size= is at least one block
--- http_config
    $TEST_NGINX_QUEUES
    queues_spool $TEST_NGINX_DIR/spool max_size=4095;
--- must_die
--- error_log eval
qr/\[emerg\].*"max_size=4095".*4k/



=== TEST 12: queues_spool: min_free= is a size
--- http_config
    $TEST_NGINX_QUEUES
    queues_spool $TEST_NGINX_DIR/spool min_free=10%;
--- must_die
--- error_log eval
qr/\[emerg\].*"min_free=10%".*size/



=== TEST 13: queues_spool: not inside a cache
--- http_config
    $TEST_NGINX_QUEUES
    queues_spool $TEST_NGINX_DIR/cache/spool;
    proxy_cache_path $TEST_NGINX_DIR/cache keys_zone=cache:1m;
--- must_die
--- error_log
[emerg]
overlaps the directory of a cache



=== TEST 14: queues_spool: not inside the backlog
--- http_config
    $TEST_NGINX_QUEUES
    queues_backlog_path $TEST_NGINX_DIR/backlog;
    queues_spool $TEST_NGINX_DIR/backlog/spool;
--- must_die
--- error_log
[emerg]
overlaps the directory of "queues_backlog_path"



=== TEST 15: queues_spool: a location without the spool reports that of its project
--- http_config
    $TEST_NGINX_INBOX
    queues_spool $TEST_NGINX_DIR/reported min_free=1000000g;
--- config
    location /api/v1/ { queues_queen_api acme/shop; }
    location /api/v1/system/ { queues_queen_api acme/shop; queues_spool off; }
--- request eval
[$::push, 'GET /api/v1/system/maintenance']
--- error_code eval
[503, 200]
--- response_body_like eval
['Redis is full', '"bufferHealthy":false']



=== TEST 16: queues_spool: a project without a spool has a healthy one
--- http_config
    $TEST_NGINX_INBOX
    queues_spool $TEST_NGINX_DIR/unreported min_free=1000000g;
--- config
    location /api/v1/ { queues_queen_api acme/shop; }
    location /api/v1/system/ { queues_queen_api acme/other; queues_spool off; }
--- request eval
[$::push, 'GET /api/v1/system/maintenance']
--- error_code eval
[503, 200]
--- response_body_like eval
['Redis is full', '"bufferHealthy":true']
