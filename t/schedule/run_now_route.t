# POST …/schedules/NAME/run-now, and the fields priority and lastMessageId.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

run_tests();

__DATA__

=== a schedule with a priority
--- request
POST /v1/organizations/o/projects/p/queues
{"name":"jobs","priorities":true,"schedules":[{"name":"a","cron":"@yearly","overlap":"skip","priority":7}]}
--- error_code: 201
--- response_body_like: ^(?!.*(?:ezgh|lastMessageId)).*"priority":7

=== a run
--- request
POST /v1/organizations/o/projects/p/queues/jobs/schedules/a/run-now
--- error_code: 201
--- response_body_like: ^\{"messages":\[\{"messageId":"[-\w]{36}"\}\]\}

=== another one, while the first is in the queue
--- request
POST /v1/organizations/o/projects/p/queues/jobs/schedules/a/run-now
{}
--- error_code: 201
--- response_body_like: "duplicate":true

=== it is the last run
--- request
GET /v1/organizations/o/projects/p/queues/jobs
--- response_body_like: "lastMessageId":"[-\w]{36}"

=== an unknown schedule
--- request
POST /v1/organizations/o/projects/p/queues/jobs/schedules/b/run-now
--- error_code: 404
--- response_body_like: schedule_not_found

=== a run takes no fields
--- request
POST /v1/organizations/o/projects/p/queues/jobs/schedules/a/run-now
{"body":"other"}
--- error_code: 400
--- response_body_like: "field":"body"
