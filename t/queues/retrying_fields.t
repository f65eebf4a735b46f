# counts.retrying, totals.failedAttempts and peek's state=retrying in a queue
# without failures. failing_jobs.t has queues with failures.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

our $queues = '/v1/organizations/o/projects/p/queues';

run_tests();

__DATA__

=== a running job is in flight, but not retrying
--- request eval
["POST $::queues\n" . '{"name":"jobs","visibilityTimeoutSeconds":3600,"retryPolicy":{"delaysSeconds":[60]}}',
 "POST $::queues/jobs/messages\n" . '{"messages":[{"body":"running"}]}',
 "POST $::queues/jobs/messages/receive\n{}",
 "GET $::queues/jobs", "GET $::queues?view=full"]
--- error_code eval: [201, 201, 200, 200, 200]
--- response_body_like eval
['jobs', 'messageId', 'running',
 ('"inFlight":1,"delayed":0,"running":1,"retrying":0,.*"failedAttempts":0\}') x 2]

=== peek does not list it as retrying
--- request eval
[map { "GET $::queues/jobs/messages?state=$_" } qw/inFlight retrying/]
--- error_code eval: [200, 200]
--- response_body_like eval: ['"body":"running"', '^\{"messages":\[\],"nextPageToken":null\}']

=== the error for an unknown state names all of them
--- request eval: "GET $::queues/jobs/messages?state=failed"
--- error_code: 400
--- response_body_like: must be \\"visible\\", \\"inFlight\\", \\"running\\", \\"retrying\\", \\"delayed\\" or \\"finished\\"

=== the plain list has no counts
--- request eval: "GET $::queues"
--- response_body_like: ^(?!.*(?:retrying|failedAttempts)).*"jobs"
