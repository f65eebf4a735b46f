# The warning for a queue that has a retry policy while its subscription has none.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

add_block_preprocessor(\&NgxQueues::Env::defaults);
no_shuffle();
no_root_location();

our $queues = '/v1/organizations/o/projects/p/queues';
our $subscriptions = '/v1/organizations/o/projects/p/subscriptions';
our $policy = '"retryPolicy":{"delaysSeconds":[60,600]}';
our $target = '"state":"paused","target":{"url":"https://hooks.example.com/"}';
our $text = "Push deliveries ignore the queue's retry policy\\. [^\"]*set the subscription's";
our $warning = "\"warning\":\"$text";
our $no_warning = '^(?!.*"warning":)';

plan tests => 2 * (5 + 3 + 2 + 3 + 3);

run_tests();

__DATA__

=== the queue and its subscription both warn
--- request eval
["POST $::queues\n{\"name\":\"jobs\",$::policy}",
 "POST $::subscriptions\n{\"queueId\":\"jobs\",$::target}",
 "GET $::queues/jobs", "GET $::queues", "GET $::subscriptions"]
--- error_code eval: [201, 201, 200, 200, 200]
--- response_body_like eval
[$::no_warning, ($::warning) x 4]



=== the warning follows the queue's policy
--- request eval
["PATCH $::queues/jobs\n{\"retryPolicy\":null}", "GET $::subscriptions",
 "PATCH $::queues/jobs\n{$::policy}"]
--- error_code eval: [200, 200, 200]
--- response_body_like eval
[$::no_warning, $::no_warning, $::warning]



=== it is appended to another warning
--- request eval
["PATCH $::queues/jobs\n" . '{"rateLimit":{"messages":1,"periodSeconds":1}}',
 "GET $::subscriptions"]
--- error_code eval: [200, 200]
--- response_body_like eval
[("rate limit\\. $::text") x 2]



=== a FIFO queue
--- request eval
["POST $::queues\n{\"name\":\"ordered\",\"kind\":\"fifo\",$::policy}",
 "POST $::subscriptions\n{\"queueId\":\"ordered\",$::target}", "GET $::queues/ordered"]
--- error_code eval: [201, 201, 200]
--- response_body_like eval
[$::no_warning, $::warning, $::warning]



=== no warning if the subscription has a policy
--- request eval
["POST $::queues\n{\"name\":\"both\",$::policy}",
 "POST $::subscriptions\n{\"queueId\":\"both\",$::target,$::policy}", "GET $::queues/both"]
--- error_code eval: [201, 201, 200]
--- response_body_like eval
[($::no_warning) x 3]
