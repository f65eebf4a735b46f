# POST and GET …/workers. t/schedule/check_ins.t tests their effect.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

my $named = '"workerId":"a","name":"b"';

# a request's members, and the field of its error

sub invalid {
    return ['"name":"b"', 'workerId'], ['"workerId":"a"', 'name'],
        ['"workerId":"a","name":"\u001b[2J"', 'name'],
        ['"name":"b","workerId":"' . 'x' x 129 . '"', 'workerId'],
        [qq{$named,"state":"idle"}, 'state'], [qq{$named,"running":-1}, 'running'],
        [qq{$named,"concurrency":"2"}, 'concurrency'], [qq{$named,"jobs":[]}, 'jobs'],
        [qq{$named,"state":"stopped","schedules":[]}, 'schedules'],
        [qq{$named,"schedules":[{"name":"a"}]}, 'schedules[0].cron'],
        [qq{$named,"schedules":[{"name":"a","everySeconds":9,"partial":true}]}, 'schedules[0].partial'],
        [qq{$named,"state":"starting","schedules":[{"name":"a","everySeconds":9,"groupId":"g"}]},
         'schedules[0].groupId'];
}

run_tests();

__DATA__

=== a check-in with an unknown queue
--- request
POST /v1/organizations/o/projects/p/queues/jobs/workers
{"workerId":"a","name":"b"}
--- error_code: 404
--- response_body_like: queue_not_found

=== the list of an unknown queue
--- request
GET /v1/organizations/o/projects/p/queues/jobs/workers
--- error_code: 404
--- response_body_like: queue_not_found

=== the queue
--- request
POST /v1/organizations/o/projects/p/queues
{"name":"jobs"}
--- error_code: 201

=== a check-in
--- request
POST /v1/organizations/o/projects/p/queues/jobs/workers
{"workerId":"1 \"","name":"web 1:\\7","concurrency":8,"running":3,"state":"starting","schedules":[{"name":"a","cron":"@yearly"}]}
--- response_body_like: ^\{"listed":true,"schedulesChanged":true\}

=== invalid check-ins
--- request eval
[ map { "POST /v1/organizations/o/projects/p/queues/jobs/workers\n{$_->[0]}" } ::invalid ]
--- error_code eval: [ map { 400 } ::invalid ]
--- response_body_like eval: [ map { quotemeta qq{"field":"$_->[1]"} } ::invalid ]

=== the list
--- request
GET /v1/organizations/o/projects/p/queues/jobs/workers
--- response_body_like: ^\{"workers":\[\{"workerId":"1 \\"","name":"web 1:\\\\7","concurrency":8,"running":3,"firstSeenAt":("[^"]+Z"),"lastSeenAt":\1\}\]\}

=== a worker stops
--- request eval
[ "POST /v1/organizations/o/projects/p/queues/jobs/workers\n" . '{"workerId":"1 \"","name":"b","state":"stopped"}',
  'GET /v1/organizations/o/projects/p/queues/jobs/workers' ]
--- response_body_like eval: ['"listed":false', '^\{"workers":\[\]\}']
