# Send, peek, get, run now, receive, delete and import, each with its main error.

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

=== TEST 1: send: the queue does not exist
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages
{"body": "o-1"}
--- error_code: 404
--- response_body_like chomp
"error":"queue_not_found"



=== TEST 2: peek: the queue does not exist
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/messages
--- error_code: 404
--- response_body_like chomp
"error":"queue_not_found"



=== TEST 3: create the queue
--- request
POST /v1/organizations/acme/projects/shop/queues
{"name": "orders", "visibilityTimeoutSeconds": 600}
--- error_code: 201



=== TEST 4: peek into an empty queue
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/messages
--- response_body chomp
{"messages":[],"nextPageToken":null}



=== TEST 5: send a delayed message
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages
{"body": "o-1", "attributes": {"source": "checkout"}, "delaySeconds": 900}
--- error_code: 201
--- response_body_like chomp
^\{"messages":\[\{"messageId":"[-0-9a-f]{36}"\}\]\}$



=== TEST 6: peek at the delayed messages
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/messages?state=delayed
--- response_body_like chomp
^\{"messages":\[\{"messageId":"<messageId>","body":"o-1",.*"deliverAt":



=== TEST 7: peek: an unknown state
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/messages?state=all
--- error_code: 400
--- response_body_like chomp
"error":"invalid_argument".*"field":"state"



=== TEST 8: get the message
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/messages/<messageId>
--- response_body_like chomp
"body":"o-1",.*"state":"delayed"



=== TEST 9: run it now
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/run-now
{"messageIds": ["<messageId>"]}
--- response_body chomp
{"due":1,"remaining":0,"failed":[]}



=== TEST 10: receive it
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/receive
{"maxMessages": 10, "waitSeconds": 20}
--- response_body_like chomp
"receiptHandle":"[-\w]+","body":"o-1","attributes":\{"source": "checkout"\},.*"receiveCount":1\}



=== TEST 11: receive: too many messages
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/receive
{"maxMessages": 11}
--- error_code: 400
--- response_body_like chomp
"error":"invalid_argument".*"field":"maxMessages"



=== TEST 12: run now: the message is already running
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/run-now
{"messageIds": ["<messageId>"]}
--- response_body chomp
{"due":0,"remaining":0,"failed":[{"messageId":"<messageId>","error":"message_not_waiting"}]}



=== TEST 13: delete the message
--- request
DELETE /v1/organizations/acme/projects/shop/queues/orders/messages/<messageId>
--- error_code: 204



=== TEST 14: get: the message does not exist
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/messages/<messageId>
--- error_code: 404
--- response_body_like chomp
"error":"message_not_found"



=== TEST 15: delete: the message does not exist
--- request
DELETE /v1/organizations/acme/projects/shop/queues/orders/messages/<messageId>
--- error_code: 404
--- response_body_like chomp
"error":"message_not_found"



=== TEST 16: delete by ids: the message does not exist
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/delete
{"messageIds": ["<messageId>"]}
--- response_body chomp
{"deleted":0,"remaining":0,"failed":[{"messageId":"<messageId>","error":"message_not_found"}]}



=== TEST 17: send a batch, with a job key
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages
{"messages": [{"body": "o-2"}, {"body": "o-3", "key": "reminder"}]}
--- error_code: 201



=== TEST 18: delete by ids
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/delete
{"messageIds": ["<messageId>"]}
--- response_body chomp
{"deleted":1,"remaining":1,"failed":[]}



=== TEST 19: peek by job key
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/messages?key=reminder
--- response_body_like chomp
"body":"o-3"



=== TEST 20: delete by job keys
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/delete
{"keys": ["reminder"]}
--- response_body chomp
{"deleted":1,"remaining":0,"failed":[]}



=== TEST 21: send: a reserved attribute
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages
{"messages": [{"body": "AA==", "attributes": {"ezgh.bodyEncoding": "base64"}}]}
--- error_code: 400
--- response_body_like chomp
"error":"invalid_argument".*"field":"messages\[0\]\.attributes"



=== TEST 22: an import accepts that attribute
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/import
{"messages": [{"body": "AA==", "attributes": {"ezgh.bodyEncoding": "base64"}}]}
--- error_code: 201
--- response_body_like chomp
^\{"messages":\[\{"messageId":"[-0-9a-f]{36}"\}\]\}$



=== TEST 23: the imported message has it
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/messages/<messageId>
--- response_body_like chomp
"body":"AA==","attributes":\{"ezgh.bodyEncoding":"base64"\}



=== TEST 24: import: a repeated attribute
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/import
{"messages": [{"body": "a", "attributes": {"a": "1", "\u0061": "2"}}]}
--- error_code: 400
--- response_body_like chomp
only once



=== TEST 25: create a queue whose dead letters go to the first one
--- request
POST /v1/organizations/acme/projects/shop/queues
{"name": "bills", "redrivePolicy": {"deadLetterQueueId": "orders", "maxReceiveCount": 5}}
--- error_code: 201



=== TEST 26: send it a job with a key
--- request
POST /v1/organizations/acme/projects/shop/queues/bills/messages
{"body": "b-1", "key": "bill"}
--- error_code: 201



=== TEST 27: receive the job
--- request
POST /v1/organizations/acme/projects/shop/queues/bills/messages/receive
{}
--- response_body_like chomp
"body":"b-1"



=== TEST 28: dead-letter it
--- request
POST /v1/receipts/dead-letter
{"entries": [{"receiptHandle": "<receiptHandle>", "reason": "declined"}]}
--- error_code: 200



=== TEST 29: redrive it
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/redrive
{"messageIds": ["<messageId>"]}
--- response_body_like chomp
"moved":1



=== TEST 30: a peek by job key names the redriven job
--- request
GET /v1/organizations/acme/projects/shop/queues/bills/messages?key=bill
--- response_body chomp
{"messages":[],"redrivenMessageId":"<messageId>","nextPageToken":null}
