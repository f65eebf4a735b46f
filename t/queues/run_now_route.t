# Requests to POST …/messages/run-now. retries.t tests its effect.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

run_tests();

__DATA__

=== an unknown queue
--- request
POST /v1/organizations/o/projects/p/queues/jobs/messages/run-now
--- error_code: 404
--- response_body_like: queue_not_found

=== nothing waits
--- request eval
[ qq|POST /v1/organizations/o/projects/p/queues\n{"name":"jobs"}|,
  "POST /v1/organizations/o/projects/p/queues/jobs/messages/run-now\n{}" ]
--- error_code eval: [201, 200]
--- response_body_like eval: ['jobs', '^\{"due":0,"remaining":0,"failed":\[\]\}']

=== null or no ids must not run everything
--- request eval
[ map { qq|POST /v1/organizations/o/projects/p/queues/jobs/messages/run-now\n{"messageIds":$_}| }
      'null', '[]', '["x"]' ]
--- error_code eval: [400, 400, 400]
--- response_body_like eval: [('"field":"messageIds') x 3]

=== nor must a misspelled field
--- request
POST /v1/organizations/o/projects/p/queues/jobs/messages/run-now
{"messageId":"01999f3d-02b4-7c1d-8e2f-3a4b5c6d7e8f"}
--- error_code: 400
--- response_body_like: messageId

=== or ids in the query string
--- request
POST /v1/organizations/o/projects/p/queues/jobs/messages/run-now?messageIds=x
--- error_code: 400
--- response_body_like: messageIds

=== no credential
--- request
POST /v1/organizations/o/projects/p/queues/jobs/messages/run-now
--- more_headers
--- error_code: 401
