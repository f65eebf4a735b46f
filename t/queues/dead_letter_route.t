# Requests to /v1/receipts/dead-letter, and the validation of reasons.
# failure_reasons.t uses real handles.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

sub both_routes {
    my ($reason) = @_;
    my $entry = qq/{"entries":[{"receiptHandle":"x","reason":$reason/;

    return ["POST /v1/receipts/dead-letter\n$entry}]}",
            qq/POST \/v1\/receipts\/visibility\n$entry,"visibilityTimeoutSeconds":0}]}/];
}

run_tests();

__DATA__

=== no credential is needed, and any origin may read the response
--- request
POST /v1/receipts/dead-letter
{"entries":[{"receiptHandle":"x"}]}
--- more_headers
--- response_headers
Access-Control-Allow-Origin: *
--- response_body: {"results":[{"error":"receipt_handle_invalid"}]}

=== the longest whole reason
--- request eval: main::both_routes('"' . '\u00e9' x 512 . '"')
--- error_code eval: [200, 200]

=== a longer reason does not cancel the request
--- request eval: main::both_routes('"x' . '\u00e9' x 20_000 . '"')
--- error_code eval: [200, 200]

=== an unattempted delivery can have a reason
--- request
POST /v1/receipts/visibility
{"entries":[{"receiptHandle":"x","visibilityTimeoutSeconds":0,"attempted":false,"reason":""}]}
--- response_body_like: receipt_handle_invalid

=== so can an attempted one
--- request
POST /v1/receipts/visibility
{"entries":[{"receiptHandle":"x","visibilityTimeoutSeconds":0,"attempted":true,"reason":"a"}]}
--- response_body: {"results":[{"error":"receipt_handle_invalid"}]}

=== attempted is a boolean
--- request
POST /v1/receipts/visibility
{"entries":[{"receiptHandle":"x","visibilityTimeoutSeconds":0,"attempted":"false"}]}
--- error_code: 400
--- response_body_like: "field":"entries\[0\]\.attempted"

=== a dead letter cannot be unattempted
--- request
POST /v1/receipts/dead-letter
{"entries":[{"receiptHandle":"x","attempted":false}]}
--- error_code: 400
--- response_body_like: attempted

=== a reason that is not a string
--- request eval: main::both_routes('7')
--- error_code eval: [400, 400]
--- response_body_like eval: [('reason.* must be a string') x 2]

=== a reason that is not UTF-8
--- request eval: main::both_routes(qq/"\xff"/)
--- error_code eval: [400, 400]

=== a dead letter has no timeout
--- request
POST /v1/receipts/dead-letter
{"entries":[{"receiptHandle":"x","visibilityTimeoutSeconds":0}]}
--- error_code: 400
--- response_body_like: visibilityTimeoutSeconds

=== no entries
--- request
POST /v1/receipts/dead-letter
{"entries":[]}
--- error_code: 400
