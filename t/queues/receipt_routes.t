# The operations on a receipt handle, each with its main error, and the redrive of a
# dead letter. An empty "more_headers" omits the API key, which a handle replaces.

use strict;
use warnings;

use NgxQueues::Env;
use NgxQueues::Routes 'chain_block';
use Test::Nginx::Socket 'no_plan';

no_shuffle();
no_root_location();
add_block_preprocessor(\&chain_block);

run_tests();

__DATA__

=== TEST 1: create a queue that keeps finished jobs
--- request
POST /v1/organizations/acme/projects/shop/queues
{"name": "orders", "visibilityTimeoutSeconds": 600, "finishedRetentionSeconds": 3600}
--- error_code: 201



=== TEST 2: send a job
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages
{"body": "o-1"}
--- error_code: 201



=== TEST 3: receive it
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/receive
--- response_body_like chomp
"body":"o-1",.*"receiveCount":1\b



=== TEST 4: extend its timeout, and report progress
--- more_headers
--- request
POST /v1/receipts/visibility
{"entries": [{"receiptHandle": "<receiptHandle>", "visibilityTimeoutSeconds": 900, "progress": 40}]}
--- response_body chomp
{"results":[{"ok":true}]}



=== TEST 5: the job has the progress
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/messages/<messageId>
--- response_body_like chomp
"progress":40\b



=== TEST 6: release it
--- more_headers
--- request
POST /v1/receipts/visibility
{"entries": [{"receiptHandle": "<receiptHandle>", "visibilityTimeoutSeconds": 0}]}
--- response_body chomp
{"results":[{"ok":true}]}



=== TEST 7: it is delivered again
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/receive
--- response_body_like chomp
"body":"o-1",.*"receiveCount":2\b



=== TEST 8: acknowledge it
--- more_headers
--- request
POST /v1/receipts/ack
{"receiptHandles": ["<receiptHandle>"]}
--- response_body chomp
{"results":[{"ok":true}]}



=== TEST 9: acknowledge: the job has left the queue
--- more_headers
--- request
POST /v1/receipts/ack
{"receiptHandles": ["<receiptHandle>"]}
--- response_body chomp
{"results":[{"error":"receipt_handle_stale"}]}



=== TEST 10: extend: the job has left the queue
--- more_headers
--- request
POST /v1/receipts/visibility
{"entries": [{"receiptHandle": "<receiptHandle>", "visibilityTimeoutSeconds": 900}]}
--- response_body chomp
{"results":[{"error":"receipt_handle_stale"}]}



=== TEST 11: reply: the job has left the queue
--- more_headers
--- request
POST /v1/receipts/reply
{"entries": [{"receiptHandle": "<receiptHandle>", "status": 200}]}
--- response_body chomp
{"results":[{"error":"receipt_handle_stale"}]}



=== TEST 12: send another job
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages
{"body": "o-2"}
--- error_code: 201



=== TEST 13: receive it
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/receive
--- response_body_like chomp
"body":"o-2"



=== TEST 14: dead-letter: the queue has no redrive policy
--- more_headers
--- request
POST /v1/receipts/dead-letter
{"entries": [{"receiptHandle": "<receiptHandle>", "reason": "card declined"}]}
--- response_body chomp
{"results":[{"error":"no_dead_letter_queue"}]}



=== TEST 15: create a dead-letter queue
--- request
POST /v1/organizations/acme/projects/shop/queues
{"name": "failed"}
--- error_code: 201



=== TEST 16: set the redrive policy
--- request
PATCH /v1/organizations/acme/projects/shop/queues/orders
{"redrivePolicy": {"deadLetterQueueId": "failed", "maxReceiveCount": 5}}
--- response_body_like chomp
"maxReceiveCount":5\b



=== TEST 17: a dead-letter queue in use cannot be deleted
--- request
DELETE /v1/organizations/acme/projects/shop/queues/failed
--- error_code: 409
--- response_body_like chomp
"error":"queue_in_use"



=== TEST 18: dead-letter the job
--- more_headers
--- request
POST /v1/receipts/dead-letter
{"entries": [{"receiptHandle": "<receiptHandle>", "reason": "card declined"}]}
--- response_body chomp
{"results":[{"ok":true}]}



=== TEST 19: the dead letter has the reason
--- request
GET /v1/organizations/acme/projects/shop/queues/failed/messages/<messageId>
--- response_body_like chomp
"ezgh.deadLetterReason":"worker: card declined"



=== TEST 20: redrive: the queue does not exist
--- request
POST /v1/organizations/acme/projects/shop/queues/none/redrive
--- error_code: 404
--- response_body_like chomp
"error":"queue_not_found"



=== TEST 21: redrive: the destination does not exist
--- request
POST /v1/organizations/acme/projects/shop/queues/failed/redrive
{"destinationQueueId": "none"}
--- error_code: 400
--- response_body_like chomp
"error":"invalid_argument".*"field":"destinationQueueId"



=== TEST 22: redrive: a job that arrived after "until" stays
--- request
POST /v1/organizations/acme/projects/shop/queues/failed/redrive
{"until": 1700000000000}
--- response_body chomp
{"moved":0,"remaining":1}



=== TEST 23: redrive: "until" is no filter for ids
--- request
POST /v1/organizations/acme/projects/shop/queues/failed/redrive
{"until": 1700000000000, "messageIds": ["<messageId>"]}
--- error_code: 400
--- response_body_like: cannot be combined with .*until



=== TEST 24: redrive the job to its source
--- request
POST /v1/organizations/acme/projects/shop/queues/failed/redrive
--- response_body chomp
{"moved":1,"remaining":0}



=== TEST 25: it has the same id, and a new receive count
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/receive
--- response_body_like chomp
"messageId":"<messageId>",.*"receiveCount":1\b



=== TEST 26: finish it with a reply
--- more_headers
--- request
POST /v1/receipts/reply
{"entries": [{"receiptHandle": "<receiptHandle>", "status": 200, "body": "42 rows"}]}
--- response_body chomp
{"results":[{"ok":true}]}



=== TEST 27: the reply is the job's result
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/messages/<messageId>?waitSeconds=20
--- response_body_like chomp
"state":"acknowledged",.*"reply":\{"status":200,"body":"42 rows"\}



=== TEST 28: list the finished jobs, the newest first
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/messages?state=finished
--- response_body_like chomp
^\{"messages":\[\{"messageId":"<messageId>","state":"acknowledged",.*"receiveCount":2\b



=== TEST 29: the preflight of ack
--- more_headers
Origin: https://app.example
--- request
OPTIONS /v1/receipts/ack
--- error_code: 204
--- response_headers
Access-Control-Allow-Origin: *
Access-Control-Allow-Methods: POST



=== TEST 30: the preflight of visibility
--- more_headers
Origin: https://app.example
--- request
OPTIONS /v1/receipts/visibility
--- error_code: 204
--- response_headers
Access-Control-Allow-Origin: *
Access-Control-Allow-Methods: POST



=== TEST 31: the preflight of dead-letter
--- more_headers
Origin: https://app.example
--- request
OPTIONS /v1/receipts/dead-letter
--- error_code: 204
--- response_headers
Access-Control-Allow-Origin: *
Access-Control-Allow-Methods: POST



=== TEST 32: the preflight of reply
--- more_headers
Origin: https://app.example
--- request
OPTIONS /v1/receipts/reply
--- error_code: 204
--- response_headers
Access-Control-Allow-Origin: *
Access-Control-Allow-Methods: POST



=== TEST 33: the preflight of ack: the location serves no receipts
--- http_config
$TEST_NGINX_QUEUES
--- config
location / { queues_api control live; }
--- request
OPTIONS /v1/receipts/ack
--- error_code: 404
--- response_body_like chomp
"error":"not_found"



=== TEST 34: the preflight of visibility: the location serves no receipts
--- request
OPTIONS /v1/receipts/visibility
--- error_code: 404
--- response_body_like chomp
"error":"not_found"



=== TEST 35: the preflight of dead-letter: the location serves no receipts
--- request
OPTIONS /v1/receipts/dead-letter
--- error_code: 404
--- response_body_like chomp
"error":"not_found"



=== TEST 36: the preflight of reply: the location serves no receipts
--- request
OPTIONS /v1/receipts/reply
--- error_code: 404
--- response_body_like chomp
"error":"not_found"
