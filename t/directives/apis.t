# The directives that serve the Queues, SQS and Queen APIs, and the limits of Queen.

use strict;
use warnings;

use NgxQueues::Directives qw/$PROJECT block_defaults/;
use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

sub queen_push {
    my ($log, @payloads) = @_;

    my $items = join ', ', map { qq({"queue": "$log", "payload": "$_"}) } @payloads;

    return qq(POST /api/v1/push\n{"items": [$items]});
}

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_api: creates a queue, sends and receives
--- config
    location /v1/ { queues_api; }
--- request eval
[qq(POST $::PROJECT/queues\n{"name": "jobs"}),
 qq(POST $::PROJECT/queues/jobs/messages\n{"body": "hello"}),
 "POST $::PROJECT/queues/jobs/messages/receive"]
--- error_code eval: [201, 201, 200]
--- response_body_like eval: ['"name":"jobs"', '"messageId"', '"body":"hello"']



=== TEST 2: queues_api: a parameter restricts the routes
--- config
    location /v1/ { queues_api control; }
--- request eval
[qq(POST $::PROJECT/queues\n{"name": "managed"}),
 "POST $::PROJECT/queues/managed/messages/receive"]
--- error_code eval: [201, 404]
--- response_body_like eval: ['"name":"managed"', '"error":"not_found"']



=== TEST 3: queues_api: needs Redis
--- http_config
    queues_secret_file $TEST_NGINX_SECRET_FILE;
--- config
    location /v1/ { queues_api; }
--- must_die
--- error_log
[emerg]
"queues_api" needs Redis: add "queues_redis unix:PATH;" or "queues_redis HOST:PORT;" to "http"; on a single server, "queues-setup"



=== TEST 4: queues_sqs_api: creates a queue in its project
--- config
    location /    { queues_sqs_api acme/shop; queues_auth off; }
    location /v1/ { queues_api; queues_auth off; }
--- request eval
[qq(POST /\n{"QueueName": "orders"}), "GET $::PROJECT/queues/orders"]
--- more_headers eval
["X-Amz-Target: AmazonSQS.CreateQueue\nContent-Type: application/x-amz-json-1.0", '']
--- response_body_like eval: ['"QueueUrl":"\S+/orders"', '"name":"orders"']



=== TEST 5: queues_sqs_api: needs access keys
--- config
    location / { queues_sqs_api acme/shop; }
--- must_die
--- error_log
[emerg]
"queues_sqs_api" has no credentials to check: add "queues_sqs_credentials FILE;"



=== TEST 6: queues_queen_api: pushes and pops
--- config
    location /api/v1/ { queues_queen_api acme/shop; }
--- request eval
[::queen_push(events => 'hello'), 'GET /api/v1/pop/queue/events']
--- error_code eval: [201, 200]
--- response_body_like eval: ['"status":"queued"', '"data":"hello"']



=== TEST 7: queues_queen_api: needs a project
--- config
    location /api/v1/ { queues_queen_api acme; }
--- must_die
--- error_log
[emerg]
invalid "queues_queen_api acme": write "ORGANIZATION/PROJECT"



=== TEST 8: queues_queen_max_atomic_items: a push with more items gets 400
--- http_config
    $TEST_NGINX_QUEUES
    queues_queen_max_atomic_items 2;
--- config
    location /api/v1/ { queues_queen_api acme/shop; }
--- request eval
[::queen_push(counted => qw/a b/), ::queen_push(counted => qw/a b c/)]
--- error_code eval: [201, 400]
--- response_body_like eval: ['"status":"queued"', 'queues_queen_max_atomic_items is 2']



=== TEST 9: queues_queen_max_atomic_items: above the maximum
--- http_config
    $TEST_NGINX_QUEUES
    queues_queen_max_atomic_items 10001;
--- must_die
--- error_log
[emerg]
invalid "queues_queen_max_atomic_items 10001": specify a number of 1 to 10000



=== TEST 10: queues_queen_max_atomic_size: a larger push gets 413
--- http_config
    $TEST_NGINX_QUEUES
    queues_queen_max_atomic_size 1k;
--- config
    location /api/v1/ { queues_queen_api acme/shop; }
--- request eval
[::queen_push(sized => 'x' x 600), ::queen_push(sized => 'x' x 600, 'y' x 600)]
--- error_code eval: [201, 413]
--- response_body_like eval: ['"status":"queued"', 'queues_queen_max_atomic_size is 1024']



=== TEST 11: queues_queen_max_atomic_size: not a size
--- http_config
    $TEST_NGINX_QUEUES
    queues_queen_max_atomic_size 8mb;
--- must_die
--- error_log
[emerg]
"queues_queen_max_atomic_size" directive invalid value



=== TEST 12: queues_sqs_api: max_delay= applies to its location, also inside "if"
--- config
    location /v1/   { queues_api; queues_auth off; }
    location /      { queues_sqs_api acme/shop; queues_auth off; }
    location /long/ { queues_sqs_api acme/shop max_delay=1d; queues_auth off; if ($arg_if) { set $unused 1; } }
--- init
NgxQueues::Directives::post('/queues', { name => 'delays' });
--- request eval
[map { qq(POST $_->[0]\n{"QueueUrl": "delays", "MessageBody": "a", "DelaySeconds": $_->[1]}) }
 ['/', 900], ['/', 901], ['/long/', 86400], ['/long/', 86401], ['/long/?if=1', 86400]]
--- more_headers
X-Amz-Target: AmazonSQS.SendMessage
Content-Type: application/x-amz-json-1.0
--- error_code eval: [200, 400, 200, 400, 200]
--- response_body_like eval: ['MessageId', '\b900\b', 'MessageId', '\b86400\b', 'MessageId']



=== TEST 13: queues_sqs_api: max_delay= fails one entry, and the retention the whole batch
--- config
    location /v1/ { queues_api; queues_auth off; }
    location /    { queues_sqs_api acme/shop max_delay=400d; queues_auth off; }
--- init
NgxQueues::Directives::post('/queues', { name => 'batches' });
--- request eval
[map { qq(POST /\n{"QueueUrl": "batches", "Entries": [
    {"Id": "a", "MessageBody": "a", "DelaySeconds": 3600},
    {"Id": "b", "MessageBody": "b", "DelaySeconds": $_}]}) } 34_560_001, 34_560_000]
--- more_headers
X-Amz-Target: AmazonSQS.SendMessageBatch
Content-Type: application/x-amz-json-1.0
--- error_code eval: [200, 400]
--- response_body_like eval: ['(?=.*"Successful":\[\{"Id":"a").*"Failed":\[\{"Id":"b"', '[Rr]etention']



=== TEST 14: queues_sqs_api: max_delay= does not apply to a queue's own delay
--- config
    location / { queues_sqs_api acme/shop max_delay=1d; queues_auth off; }
--- request
POST /
{"QueueName": "slow", "Attributes": {"DelaySeconds": "901"}}
--- more_headers
X-Amz-Target: AmazonSQS.CreateQueue
Content-Type: application/x-amz-json-1.0
--- error_code: 400
--- response_body_like: \b900\b



=== TEST 15: queues_sqs_api: max_delay= is too short
--- config
    location / { queues_sqs_api acme/shop max_delay=899s; queues_auth off; }
--- must_die
--- error_log
[emerg]
15m to 400d



=== TEST 16: queues_sqs_api: max_delay= is too long
--- config
    location / { queues_sqs_api acme/shop max_delay=401d; queues_auth off; }
--- must_die
--- error_log
[emerg]
15m to 400d
