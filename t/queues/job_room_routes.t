# The header Receipt-Handle of a send. t/tenants/job_room.t has the project's limit.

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

=== TEST 1: create a queue for one job
--- request
POST /v1/organizations/acme/projects/shop/queues
{"name": "steps", "visibilityTimeoutSeconds": 600, "maxBacklog": 1}
--- error_code: 201



=== TEST 2: fill it
--- request
POST /v1/organizations/acme/projects/shop/queues/steps/messages
{"body": "extract"}
--- error_code: 201



=== TEST 3: run the job
--- request
POST /v1/organizations/acme/projects/shop/queues/steps/messages/receive
--- response_body_like: "body":"extract"



=== TEST 4: an invalid handle is ignored, and the error names the header
--- more_headers
Authorization: Bearer qk_test-all-0123456789abcdefghijklmn
Receipt-Handle: \u<receiptHandle>
--- request
POST /v1/organizations/acme/projects/shop/queues/steps/messages
{"body": "classify"}
--- error_code: 429
--- response_body_like: is full.*Receipt-Handle



=== TEST 5: the handle replaces no API key
--- more_headers
Receipt-Handle: <receiptHandle>
--- request
POST /v1/organizations/acme/projects/shop/queues/steps/messages
{"body": "classify"}
--- error_code: 401



=== TEST 6: the job sends its next step
--- more_headers
Authorization: Bearer qk_test-all-0123456789abcdefghijklmn
Receipt-Handle: <receiptHandle>
--- request
POST /v1/organizations/acme/projects/shop/queues/steps/messages
{"body": "classify"}
--- error_code: 201



=== TEST 7: its room ends, and the error does not ask for the header again
--- more_headers
Authorization: Bearer qk_test-all-0123456789abcdefghijklmn
Receipt-Handle: <receiptHandle>
--- request
POST /v1/organizations/acme/projects/shop/queues/steps/messages
{"body": "notify"}
--- error_code: 429
--- response_body_like: is full.*acknowledged\."
