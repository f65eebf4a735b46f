# The field "ack" of a receive: its forms and errors. Flows with real handles
# are in receive_ack_flows.t.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

our $queues = '/v1/organizations/o/projects/p/queues';
our $receive = "POST $queues/q/messages/receive";
our $invalid = '{"error":"receipt_handle_invalid"}';

plan tests => 2 + 2 * 2 + 2 + 5 * 2 + 2;

run_tests();

__DATA__

=== a queue with a message
--- request eval
["POST $::queues\n{\"name\":\"q\"}", "POST $::queues/q/messages\n{\"body\":\"a\"}"]
--- error_code eval: [201, 201]



=== invalid handles fail alone, and the receive runs
--- request eval: "$::receive\n{\"ack\":[\"nonsense\",\"\"]}"
--- response_body_like eval
'^\{"messages":\[\{.*"body":"a".*\}\],"ackResults":\['
. quotemeta("$::invalid,$::invalid") . '\]\}$'



=== an empty list has empty results, and null is no list
--- request eval: ["$::receive\n{\"ack\":[]}", "$::receive\n{\"ack\":null}"]
--- response_body eval: ['{"messages":[],"ackResults":[]}', '{"messages":[]}']



=== anything but a list of at most ten strings is rejected
--- request eval
[map { "$::receive\n{\"ack\":$_}" }
     '"handle"', 'true', '[1]', '["a",null]', '[' . '"a",' x 10 . '"a"]']
--- error_code eval: [(400) x 5]
--- response_body_like eval: [('ack.* must be an array of at most 10 strings') x 5]



=== a queue that does not exist
--- request eval: "POST $::queues/none/messages/receive\n{\"ack\":[\"a\"]}"
--- error_code: 404
--- response_body_like: queue_not_found
