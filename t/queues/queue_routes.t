# The operations on a queue, each with its main error. queues.t has every field.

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

=== TEST 1: create a queue
--- request
POST /v1/organizations/acme/projects/shop/queues
{"name": "orders", "visibilityTimeoutSeconds": 60}
--- error_code: 201
--- response_body_like chomp
"name":"orders","kind":"standard","visibilityTimeoutSeconds":60,



=== TEST 2: create: the name is taken
--- request
POST /v1/organizations/acme/projects/shop/queues
{"name": "orders"}
--- error_code: 409
--- response_body_like chomp
"error":"queue_exists"



=== TEST 3: list the queues
--- request
GET /v1/organizations/acme/projects/shop/queues?prefix=ord
--- response_body_like chomp
^\{"queues":\[\{"queueId":"<queueId>",.*\}\],"nextPageToken":null\}$



=== TEST 4: list: an unknown view
--- request
GET /v1/organizations/acme/projects/shop/queues?view=all
--- error_code: 400
--- response_body_like chomp
"error":"invalid_argument".*"field":"view"



=== TEST 5: an update keeps the other settings
--- request
PATCH /v1/organizations/acme/projects/shop/queues/orders
{"retentionSeconds": 604800}
--- response_body_like chomp
"visibilityTimeoutSeconds":60,.*"retentionSeconds":604800,



=== TEST 6: update: the kind cannot change
--- request
PATCH /v1/organizations/acme/projects/shop/queues/orders
{"kind": "fifo"}
--- error_code: 400
--- response_body_like chomp
"error":"invalid_argument".*"field":"kind"



=== TEST 7: the history of a week has hourly steps
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/history?range=7d
--- response_body_like chomp
^\{"stepSeconds":3600,"points":\[.*\]\}$



=== TEST 8: history: an unknown range
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/history?range=1h
--- error_code: 400
--- response_body_like chomp
\\"range\\" must be \\"3h\\" or \\"7d\\".*"field":"range"



=== TEST 9: pause the queue
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/pause
--- response_body_like chomp
"state":"paused"



=== TEST 10: a paused queue accepts messages
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages
{"body": "o-1"}
--- error_code: 201



=== TEST 11: a paused queue delivers nothing
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages/receive
--- response_body chomp
{"messages":[]}



=== TEST 12: resume the queue
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/resume
--- response_body_like chomp
"state":"active"



=== TEST 13: get the queue by its id, with counts
--- request
GET /v1/organizations/acme/projects/shop/queues/<queueId>
--- response_body_like chomp
"name":"orders",.*"counts":\{"visible":1,"inFlight":0,



=== TEST 14: purge the queue
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/purge
--- error_code: 202
--- response_body chomp
{}



=== TEST 15: the purged queue is empty
--- request
GET /v1/organizations/acme/projects/shop/queues/orders
--- response_body_like chomp
"counts":\{"visible":0,"inFlight":0,



=== TEST 16: delete the queue
--- request
DELETE /v1/organizations/acme/projects/shop/queues/orders
--- error_code: 204



=== TEST 17: get: the queue does not exist
--- request
GET /v1/organizations/acme/projects/shop/queues/orders
--- error_code: 404
--- response_body_like chomp
"error":"queue_not_found"



=== TEST 18: history: the queue does not exist
--- request
GET /v1/organizations/acme/projects/shop/queues/orders/history
--- error_code: 404
--- response_body_like chomp
"error":"queue_not_found"



=== TEST 19: pause: the queue does not exist
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/pause
--- error_code: 404
--- response_body_like chomp
"error":"queue_not_found"



=== TEST 20: resume: the queue does not exist
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/resume
--- error_code: 404
--- response_body_like chomp
"error":"queue_not_found"



=== TEST 21: purge: the queue does not exist
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/purge
--- error_code: 404
--- response_body_like chomp
"error":"queue_not_found"
