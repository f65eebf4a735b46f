# The operations on a push subscription, each with its main error. subscriptions.t has
# every field.

use strict;
use warnings;

use NgxQueues::Directives 'await_body';
use NgxQueues::Env;
use NgxQueues::Routes 'chain_block';
use Test::Nginx::Socket 'no_plan';

no_shuffle();
no_root_location();
add_block_preprocessor(\&chain_block);

run_tests();

__DATA__

=== TEST 1: create: the queue does not exist
--- config
location /v1/ { queues_api; }
location = /_app { internal; queues_push_target app acme/shop/*; return 204; }
--- request
POST /v1/organizations/acme/projects/shop/subscriptions
{"queueId": "orders", "target": {"name": "app"}}
--- error_code: 404
--- response_body_like chomp
"error":"queue_not_found".*"field":"queueId"



=== TEST 2: list: the queue does not exist
--- request
GET /v1/organizations/acme/projects/shop/subscriptions?queue=orders
--- error_code: 404
--- response_body_like chomp
"error":"queue_not_found".*"field":"queue"



=== TEST 3: create the queue
--- request
POST /v1/organizations/acme/projects/shop/queues
{"name": "orders"}
--- error_code: 201



=== TEST 4: create a subscription
--- request
POST /v1/organizations/acme/projects/shop/subscriptions
{"queueId": "orders", "target": {"name": "app"}}
--- error_code: 201
--- response_body_like chomp
"target":\{"kind":"location","name":"app",.*"state":"active",.*"signingSecret":"whsec_\w{43}"



=== TEST 5: create: the queue already has one
--- request
POST /v1/organizations/acme/projects/shop/subscriptions
{"queueId": "orders", "target": {"name": "app"}}
--- error_code: 409
--- response_body_like chomp
"error":"subscription_exists"



=== TEST 6: list the subscriptions
--- request
GET /v1/organizations/acme/projects/shop/subscriptions
--- response_body_like chomp
^\{"subscriptions":\[\{"subscriptionId":"<subscriptionId>",.*\}\],"nextPageToken":null\}$



=== TEST 7: an update keeps the other settings
--- request
PATCH /v1/organizations/acme/projects/shop/subscriptions/<subscription>
{"batchSize": 3}
--- response_body_like chomp
"name":"app",.*"batchSize":3,"maxConcurrency":10,



=== TEST 8: update: the batch is too large
--- request
PATCH /v1/organizations/acme/projects/shop/subscriptions/<subscription>
{"batchSize": 11}
--- error_code: 400
--- response_body_like chomp
"error":"invalid_argument".*"field":"batchSize"



=== TEST 9: update: only pause and resume change the state
--- request
PATCH /v1/organizations/acme/projects/shop/subscriptions/<subscription>
{"state": "active"}
--- error_code: 400
--- response_body_like chomp
"error":"invalid_argument".*"field":"state"



=== TEST 10: a rotation returns another secret
--- request
POST /v1/organizations/acme/projects/shop/subscriptions/<subscription>/rotate-secret
--- response_body_like chomp
"signingSecret":"(?!<signingSecret>)whsec_\w{43}"



=== TEST 11: rotate: a malformed secret
--- request
POST /v1/organizations/acme/projects/shop/subscriptions/<subscription>/rotate-secret
{"signingSecret": "hush"}
--- error_code: 400
--- response_body_like chomp
"error":"invalid_argument".*"field":"signingSecret"



=== TEST 12: pause the subscription
--- request
POST /v1/organizations/acme/projects/shop/subscriptions/<subscription>/pause
--- response_body_like chomp
"state":"paused",.*"pausedBy":"request"



=== TEST 13: send a message during the pause
--- request
POST /v1/organizations/acme/projects/shop/queues/orders/messages
{"body": "o-1"}
--- error_code: 201



=== TEST 14: resume the subscription
--- request
POST /v1/organizations/acme/projects/shop/subscriptions/<subscription>/resume
--- response_body_like chomp
"state":"active",.*"lastSuccessAt":null



=== TEST 15: a get has the time of the delivery, and no secret
--- init
main::await_body('/v1/organizations/acme/projects/shop/subscriptions', qr/"lastSuccessAt":"/);
--- request
GET /v1/organizations/acme/projects/shop/subscriptions/<subscription>
--- response_body_like chomp
^(?!.*whsec_).*"health":"healthy","lastError":null,"lastSuccessAt":"\d{4}-\d\d-\d\dT[\d:]{8}Z"



=== TEST 16: delete the subscription
--- request
DELETE /v1/organizations/acme/projects/shop/subscriptions/<subscription>
--- error_code: 204



=== TEST 17: get: the subscription does not exist
--- request
GET /v1/organizations/acme/projects/shop/subscriptions/<subscription>
--- error_code: 404
--- response_body_like chomp
"error":"subscription_not_found"



=== TEST 18: pause: the subscription does not exist
--- request
POST /v1/organizations/acme/projects/shop/subscriptions/<subscription>/pause
--- error_code: 404
--- response_body_like chomp
"error":"subscription_not_found"



=== TEST 19: resume: the subscription does not exist
--- request
POST /v1/organizations/acme/projects/shop/subscriptions/<subscription>/resume
--- error_code: 404
--- response_body_like chomp
"error":"subscription_not_found"



=== TEST 20: delete: the subscription does not exist
--- request
DELETE /v1/organizations/acme/projects/shop/subscriptions/<subscription>
--- error_code: 404
--- response_body_like chomp
"error":"subscription_not_found"
