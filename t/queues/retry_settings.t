# A queue's retryPolicy and state: create, update, get, list, pause and resume.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

add_block_preprocessor(\&NgxQueues::Env::defaults);
no_shuffle();
no_root_location();

our $queues = '/v1/organizations/o/projects/p/queues';
our $longest = join ',', (86_400) x 20;

# The pattern of a queue with these delays, this state and, optionally, a warning
# with the seconds of the retries and of the retention.
sub queue {
    my ($delays, $state, @seconds) = @_;

    return '"retryPolicy":' . ($delays ? "\\{\"delaysSeconds\":\\[$delays]}" : 'null')
        . ",\"state\":\"$state\","
        . (@seconds ? "\"warning\":\"The retries take $seconds[0] seconds, but "
                      . "messages expire after $seconds[1]\\.[^\"]*\"," : '')
        . '"createdAt"';
}

our @invalid = (
    ['5', 'retryPolicy', 'must be an object'],
    (map { [$_, 'retryPolicy.delaysSeconds', 'array of 1 to 20 integers'] }
     '{}', '{"delaysSeconds":[]}', '{"delaysSeconds":"5"}',
     "{\"delaysSeconds\":[1,$longest]}"),
    (map { ["{\"delaysSeconds\":[5,$_]}", 'retryPolicy.delaysSeconds[1]', 'from 1 to 86400'] }
     0, 86_401, 1.5, '"5"', 'null'),
    ['{"delaysSeconds":[5],"pauseOn":[410]}', 'retryPolicy.pauseOn', 'Allowed: delaysSeconds\.'],
);

plan tests => 2 * (6 + 2 * @invalid + 3 + 2 + 9 + 3 + 9 + 5);

run_tests();

__DATA__

=== a policy is created, read, listed, kept, replaced and removed
--- request eval
["POST $::queues\n" . '{"name":"jobs","retryPolicy":{"delaysSeconds":[5,60,300]}}',
 "GET $::queues/jobs", "GET $::queues",
 "PATCH $::queues/jobs\n" . '{"visibilityTimeoutSeconds":5}',
 "PATCH $::queues/jobs\n" . '{"retryPolicy":{"delaysSeconds":[1]}}',
 "PATCH $::queues/jobs\n" . '{"retryPolicy":null}']
--- error_code eval: [201, (200) x 5]
--- response_body_like eval
[map { main::queue($_, 'active') } ('5,60,300') x 4, '1', '']



=== invalid policies
--- request eval
[map { ("POST $::queues\n{\"name\":\"bad\",\"retryPolicy\":$_->[0]}",
        "PATCH $::queues/jobs\n{\"retryPolicy\":$_->[0]}") } @::invalid]
--- error_code eval: [(400) x (2 * @::invalid)]
--- response_body_like eval
[map { ("^(?=.*\"field\":\"\Q$_->[1]\E\").*$_->[2]") x 2 } @::invalid]



=== "state" is rejected with the routes that change it
--- request eval
["POST $::queues\n" . '{"name":"bad","state":"paused"}',
 map { "PATCH $::queues/jobs\n{\"state\":\"$_\"}" } qw/paused active/]
--- error_code eval: [400, 400, 400]
--- response_body_like eval: [('^(?=.*"field":"state").*/pause or .*/resume') x 3]



=== pause and resume take no fields
--- request eval: [map { "POST $::queues/jobs/$_\n" . '{"seconds":60}' } qw/pause resume/]
--- error_code eval: [400, 400]
--- response_body_like eval: [('"field":"seconds"') x 2]



=== pause and resume are idempotent; an update and a purge keep the pause
--- request eval
[("POST $::queues/jobs/pause") x 2,
 "PATCH $::queues/jobs\n" . '{"retryPolicy":{"delaysSeconds":[7]}}',
 "POST $::queues/jobs/purge", "GET $::queues/jobs", "GET $::queues?view=full",
 ("POST $::queues/jobs/resume") x 2, "POST $::queues/none/pause"]
--- error_code eval: [200, 200, 200, 202, 200, 200, 200, 200, 404]
--- response_body_like eval
[(main::queue('', 'paused')) x 2, main::queue(7, 'paused'), '^\{}$',
 (main::queue(7, 'paused')) x 2, (main::queue(7, 'active')) x 2, 'queue_not_found']



=== a repeated create returns the first policy and its warning
--- more_headers
Authorization: Bearer qk_test-all-0123456789abcdefghijklmn
Idempotency-Key: once
--- request eval
my $create = "POST $::queues\n{\"name\":\"once\",\"retentionSeconds\":345600,\"retryPolicy\":{\"delaysSeconds\":[$::longest]}}";
[$create, "DELETE $::queues/once", $create]
--- error_code eval: [201, 204, 201]
--- response_body_like eval
my $queue = main::queue($::longest, 'active', 1_728_000, 345_600);
[$queue, '^$', $queue]



=== the warning follows the policy, the retention and maxReceiveCount
--- request eval
my $patch = "PATCH $::queues/jobs\n";
["POST $::queues\n" . '{"name":"dead"}',
 $patch . '{"retryPolicy":{"delaysSeconds":[20,100]},"retentionSeconds":121}',
 $patch . '{"retentionSeconds":120}', "GET $::queues/jobs",
 (map { $patch . "{\"redrivePolicy\":{\"deadLetterQueueId\":\"dead\",\"maxReceiveCount\":$_}}" }
  1, 2, 5),
 "POST $::queues/jobs/pause", $patch . '{"retryPolicy":null}']
--- error_code eval: [201, (200) x 8]
--- response_body_like eval
[main::queue('', 'active'),
 (map { main::queue('20,100', 'active', @$_) } [], ([120, 120]) x 2, [], [], [320, 120]),
 main::queue('20,100', 'paused', 320, 120), main::queue('', 'paused')]



=== the gauge
--- config
location / { queues_api; }
location = /metrics { queues_metrics; }
--- request eval
["GET $::queues/jobs", "GET /metrics", "GET /metrics", "POST $::queues/jobs/resume",
 "GET /metrics"]
--- error_code eval: [(200) x 5]
--- response_body_like eval
my $gauge = '\nqueues_queue_paused\{organization="o",project="p",queue="%s"} %d\n';
['"paused"', sprintf($gauge, jobs => 1), sprintf($gauge, dead => 0), '"active"',
 sprintf($gauge, jobs => 0)]
