# The field "reply" of a receive: its forms and errors. Flows with real handles
# are in receive_reply_flows.t.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

our $queues = '/v1/organizations/o/projects/p/queues';
our $receive = "POST $queues/q/messages/receive";
our $entry = '{"receiptHandle":"nonsense","status":200,"body":"done"}';

plan tests => 2 + 3 * 2 + 3 * 2 + 2 + 2 + 2 + 2 * 2;

run_tests();

__DATA__

=== a queue with a message
--- request eval
["POST $::queues\n{\"name\":\"q\"}", "POST $::queues/q/messages\n{\"body\":\"a\"}"]
--- error_code eval: [201, 201]



=== anything but a list of at most ten objects is rejected
--- request eval
[map { "$::receive\n{\"reply\":$_}" }
     $::entry, '["handle"]', '[' . "$::entry," x 10 . "$::entry]"]
--- error_code eval: [(400) x 3]
--- response_body_like eval: [('reply.* must be an array of at most 10 objects') x 3]



=== an entry follows the rules of POST /v1/receipts/reply
--- request eval
[map { "$::receive\n{\"reply\":[$::entry,{\"receiptHandle\":\"a\"$_}]}" }
     '', ',"status":204,"body":"x"', ',"status":200,"result":1']
--- error_code eval: [(400) x 3]
--- response_body_like eval
['"field":"reply\[1\]\.status"', '"field":"reply\[1\]\.body"', '"field":"reply\[1\]\.result"']



=== it cannot be combined with "ack"
--- request eval: "$::receive\n{\"reply\":[$::entry],\"ack\":[]}"
--- error_code: 400
--- response_body_like: reply\S* cannot be combined with \\"ack\\"



=== the body of a receive has at most 4,096 bytes
--- request eval: "$::receive\n{\"reply\":[" . $::entry =~ s/done/'x' x 4096/er . ']}'
--- error_code: 413
--- response_body_like: request_too_large.*4,?096



=== an invalid handle fails alone, and no rejected request has taken the message
--- request eval: "$::receive\n{\"reply\":[$::entry]}"
--- response_body_like eval
'^\{"messages":\[\{.*"body":"a".*\}\],"ackResults":\[\{"error":"receipt_handle_invalid"\}\]\}$'



=== an empty list has empty results, and null is no list
--- request eval: ["$::receive\n{\"reply\":[],\"ack\":null}", "$::receive\n{\"reply\":null}"]
--- response_body eval: ['{"messages":[],"ackResults":[]}', '{"messages":[]}']
