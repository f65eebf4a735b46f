# The fields "problems", "deliveriesChecked" and "counts.running", and the short forms
# of a visibility entry. t/engine/queue/problems.t has the rules.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';

use NgxQueues::Env;
use NgxQueues::Process 'spurt';
use Test::Nginx::Socket 'no_plan';

no_shuffle();
no_root_location();

spurt("$ENV{TEST_NGINX_DIR}/readers", join '', map { sha256_hex("qk_$_->[0]") . " @$_\n" }
      [qw{all * *}], [qw{lister queues.list o/p/*}],
      ['reader', 'queues.list,queues.get', 'o/p/jobs']);

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => join "\n",
        $ENV{TEST_NGINX_QUEUES} =~ s{queues_api_keys \S+}
                                    {queues_api_keys $ENV{TEST_NGINX_DIR}/readers;}r,
        'queues_push off;', $block->directives // ());
    $block->set_value(config => 'location /v1/ { queues_api; }');
    $block->set_value(more_headers => "Content-Type: application/json\n"
                      . ($block->more_headers // 'Authorization: Bearer qk_all'));
});

our $project = '/v1/organizations/o/projects/p';
our $queues = "$project/queues";

run_tests();

__DATA__

=== a working queue has no problems
--- request eval
["POST $::queues\n" . '{"name":"jobs","visibilityTimeoutSeconds":3600}',
 "POST $::queues/jobs/messages\n" . '{"messages":[{"body":"one"}]}',
 "POST $::queues/jobs/messages/receive\n{}",
 "GET $::queues/jobs", "GET $::queues?view=full",
 "GET $::queues/jobs/messages?state=running"]
--- error_code eval: [201, 201, 200, 200, 200, 200]
--- response_body_like eval
['^(?!.*problems)', 'messageId', 'one',
 ('^(?!.*deliveriesChecked).*"running":1,.*"problems":\[\]') x 2, '"body":"one"']

=== a problem has six fields
--- request eval
["POST $::project/subscriptions\n"
 . '{"queueId":"jobs","state":"paused","target":{"kind":"https","url":"https://hooks.example.com/"}}',
 "POST $::queues\n" . '{"name":"other"}', "POST $::queues/other/pause\n{}",
 "GET $::queues/jobs"]
--- error_code eval: [201, 201, 200, 200]
--- response_body_like eval
['qsb_', 'other', 'paused',
 '"problems":\[\{"code":"subscription_paused","title":"Paused \(subscription\)",'
 . '"severity":"warning","rank":\d+,"message":"[^"]+","advice":"[^"]+"\}\]']

=== a reader sees no problem of the subscription, or of another queue
--- more_headers
Authorization: Bearer qk_reader
--- request eval: ["GET $::queues/jobs", "GET $::queues?view=full"]
--- error_code eval: [200, 200]
--- response_body_like eval
[('^(?!.*paused).*"problems":\[\],"deliveriesChecked":false') x 2]

=== problems need queues.get
--- more_headers
Authorization: Bearer qk_lister
--- request eval: "GET $::queues?view=full"
--- response_body_like: ^(?!.*problems).*"jobs".*"other"

=== a visibility entry needs a timeout, a reason or "attempted"
--- request eval
[map { "POST /v1/receipts/visibility\n" . qq({"entries":[{"receiptHandle":"x"$_}]}) }
     ',"reason":"no"', ',"attempted":false', ',"attempted":true', '', ',"reason":null']
--- error_code eval: [200, 200, 200, 400, 400]
--- response_body_like eval
[('invalid') x 3, ('visibilityTimeoutSeconds.*is required') x 2]

=== a problem that the queues share
--- directives: queues_redis_replicas 9 100ms;
--- request eval
["POST $::queues/jobs/messages\n" . '{"body":"two"}', "GET $::queues/other"]
--- error_code eval: [503, 200]
--- response_body_like eval
['unavailable', '"problems":\[\{"code":"sends_rejected",[^}]*"shared":true\},\{"code":"paused",[^}]*"\}\]']
