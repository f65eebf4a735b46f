# The operations on a gate, each with its main error. api.t has the ranges and permissions.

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

=== TEST 1: get a gate
--- http_config
$TEST_NGINX_QUEUES
queues_gate acme/shop/app max_concurrency=8;
--- init
main::await_body('/v1/organizations/acme/projects/shop/gates', qr/"app"/);
--- request
GET /v1/organizations/acme/projects/shop/gates/app
--- response_body_like chomp
^\{"name":"app","state":"active","maxConcurrency":8,.*"counts":\{"running":0,"waiting":0\b



=== TEST 2: get: the gate does not exist
--- request
GET /v1/organizations/acme/projects/shop/gates/missing
--- error_code: 404
--- response_body_like chomp
"error":"gate_not_found"



=== TEST 3: get: an invalid name
--- request
GET /v1/organizations/acme/projects/shop/gates/app:waiting
--- error_code: 404
--- response_body_like chomp
"error":"gate_not_found"



=== TEST 4: get: the directive's whole path as the name
--- request
GET /v1/organizations/acme/projects/shop/gates/acme%2Fshop%2Fapp
--- error_code: 404
--- response_body_like chomp
only the last part



=== TEST 5: list the gates
--- request
GET /v1/organizations/acme/projects/shop/gates
--- response_body_like chomp
^\{"gates":\[\{"name":"app",.*\}\]\}$



=== TEST 6: another project has none
--- request
GET /v1/organizations/acme/projects/blog/gates
--- response_body chomp
{"gates":[]}



=== TEST 7: list: there are no pages
--- request
GET /v1/organizations/acme/projects/shop/gates?pageSize=1
--- error_code: 400
--- response_body_like chomp
takes no query parameters



=== TEST 8: an update keeps the other limits
--- request
PATCH /v1/organizations/acme/projects/shop/gates/app
{"maxWaiting": 50}
--- response_body_like chomp
"maxConcurrency":8,"maxConcurrencyPerGroup":0,"maxWaiting":50,



=== TEST 9: update: a gate needs a slot
--- request
PATCH /v1/organizations/acme/projects/shop/gates/app
{"maxConcurrency": 0}
--- error_code: 400
--- response_body_like chomp
"error":"invalid_argument".*"field":"maxConcurrency"



=== TEST 10: pause: a duration in the query string
--- request
POST /v1/organizations/acme/projects/shop/gates/app/pause?durationSeconds=600
--- error_code: 400
--- response_body_like chomp
Send fields in the JSON body



=== TEST 11: the rejected requests changed nothing
--- request
GET /v1/organizations/acme/projects/shop/gates/app
--- response_body_like chomp
"state":"active","maxConcurrency":8,



=== TEST 12: pause the gate for ten minutes
--- request
POST /v1/organizations/acme/projects/shop/gates/app/pause
{"durationSeconds": 600}
--- response_body_like chomp
"state":"paused","pausedUntil":"\d{4}-\d\d-\d\dT[\d:]{8}Z"



=== TEST 13: a second pause replaces the duration
--- request
POST /v1/organizations/acme/projects/shop/gates/app/pause
--- response_body_like chomp
"state":"paused","maxConcurrency":8,.*"problems":\[\{"code":"paused",



=== TEST 14: resume the gate
--- request
POST /v1/organizations/acme/projects/shop/gates/app/resume
--- response_body_like chomp
"state":"active",.*"problems":\[\]



=== TEST 15: pause: the gate does not exist
--- request
POST /v1/organizations/acme/projects/shop/gates/missing/pause
--- error_code: 404
--- response_body_like chomp
"error":"gate_not_found"



=== TEST 16: resume: the gate does not exist
--- request
POST /v1/organizations/acme/projects/shop/gates/missing/resume
--- error_code: 404
--- response_body_like chomp
"error":"gate_not_found"
