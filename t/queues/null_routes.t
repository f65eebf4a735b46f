# The errors for null in an update. t/queues/null_updates.t tests each setting.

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

=== a queue with removable settings
--- request
POST /v1/organizations/o/projects/p/queues
{"name":"jobs","retryPolicy":{"delaysSeconds":[5]},"schedules":[{"name":"rare","cron":"0 0 29 2 *"}]}
--- error_code: 201

=== an update has both kinds of null
--- request
PATCH /v1/organizations/o/projects/p/queues/jobs
{"visibilityTimeoutSeconds":60,"delaySeconds":null,"maxBacklog":null,"redrivePolicy":null,"retryPolicy":null}
--- error_code: 400
--- response_body_like: ^\{"error":"invalid_argument","message":"\\"retryPolicy\\": null would remove that setting, but \\"delaySeconds\\" is null too\. Omit the fields that you do not change\.","field":"retryPolicy"

=== escapes in a name hide neither kind
--- request
PATCH /v1/organizations/o/projects/p/queues/jobs
{"\u0072etryPolicy":null,"\u0064elaySeconds":null}
--- error_code: 400
--- response_body_like: \\"retryPolicy\\": null would remove that setting, but \\"delaySeconds\\"

=== a check-in has both kinds
--- request
POST /v1/organizations/o/projects/p/queues/jobs/workers
{"workerId":"a","name":"b","state":"starting","concurrency":null,"schedules":null}
--- error_code: 400
--- response_body_like: \\"schedules\\": null would remove that setting, but \\"concurrency\\".*"field":"schedules"

=== a worker that stops can have null for its schedules
--- request
POST /v1/organizations/o/projects/p/queues/jobs/workers
{"workerId":"a","name":"b","state":"stopped","concurrency":null,"schedules":null}
--- response_body_like: "schedulesChanged":false

=== a list of headerNames is read-only
--- request
POST /v1/organizations/o/projects/p/subscriptions
{"queueId":"jobs","target":{"url":"https://hooks.example.com/","headerNames":["A"]}}
--- error_code: 400
--- response_body_like: is read-only; set \\"target\.headers\\" instead.*"field":"target\.headerNames"

=== so the error for an unknown field does not offer it
--- request
POST /v1/organizations/o/projects/p/subscriptions
{"queueId":"jobs","target":{"url":"https://hooks.example.com/","bogus":1}}
--- error_code: 400
--- response_body_like: Allowed: kind, url, name, format, headers, attributeHeaders,

=== but it can be null
--- request
POST /v1/organizations/o/projects/p/subscriptions
{"queueId":"jobs","state":"paused","rateLimit":{"requests":5},
 "target":{"url":"https://hooks.example.com/","format":"raw","attributeHeaders":{"A":"a"},"headerNames":null}}
--- error_code: 201

=== a subscription's update has both kinds
--- request
PATCH /v1/organizations/o/projects/p/subscriptions/<subscription>
{"batchSize":null,"retryPolicy":null,"rateLimit":null}
--- error_code: 400
--- response_body_like: \\"rateLimit\\": null would remove that setting, but \\"batchSize\\".*"field":"rateLimit"

=== a target has both kinds
--- request
PATCH /v1/organizations/o/projects/p/subscriptions/<subscription>
{"target":{"timeoutSeconds":50,"headerNames":null,"attributeHeaders":null}}
--- error_code: 400
--- response_body_like: but \\"target\.headerNames\\" is null too.*"field":"target\.attributeHeaders"
