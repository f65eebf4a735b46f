# An error names the input, the rule it broke and what is allowed.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

our $queues = '/v1/organizations/o/projects/p/queues';
our $auth = "Authorization: Bearer $NgxQueues::Env::key_all";

sub invalid {
    my ($message, $field) = @_;

    $message =~ s/"/\\"/g;

    return qq({"error":"invalid_argument","message":"$message")
           . ($field ? qq(,"field":"$field"}) : '}');
}

plan tests => 2 * blocks();

no_shuffle();
run_tests();

__DATA__

=== an unknown query parameter
--- request eval
"GET $::queues/q/messages?offset=x"
--- more_headers eval
$::auth
--- error_code: 400
--- response_body eval
main::invalid('Unknown query parameter "offset". Allowed: limit, state, pageToken, key.')



=== a duplicate query parameter
--- request eval
"GET $::queues/q/messages?limit=1&limit=2"
--- more_headers eval
$::auth
--- error_code: 400
--- response_body eval
main::invalid('Duplicate query parameter "limit". Allowed once each: limit, '
              . 'state, pageToken, key.')



=== a long name does not displace the allowed names
--- request eval
"GET $::queues/q/messages?" . 'x' x 600
--- more_headers eval
$::auth
--- error_code: 400
--- response_body eval
main::invalid('Unknown query parameter with a name of 600 bytes. Allowed: '
              . 'limit, state, pageToken, key.')



=== an invalid query parameter
--- request eval
"GET $::queues?pageToken=x"
--- more_headers eval
$::auth
--- error_code: 400
--- response_body eval
main::invalid('The query parameter "pageToken" must be the nextPageToken of a '
              . 'previous response.', 'pageToken')



=== an unknown field
--- request eval
"POST $::queues/q/messages/receive\n" . '{"max":1}'
--- more_headers eval
$::auth
--- error_code: 400
--- response_body eval
main::invalid('Unknown field "max". Allowed: maxMessages, waitSeconds, '
              . 'visibilityTimeoutSeconds, ack, reply.', 'max')



=== an object as the body of a message
--- request eval
"POST $::queues/q/messages\n" . '{"body":{"to":"a"}}'
--- more_headers eval
$::auth
--- error_code: 400
--- response_body eval
main::invalid('The field "body" must be a non-empty string. To send JSON, '
              . 'serialize it first, as JSON.stringify() does.', 'body')



=== an acknowledgement under a project
--- request
POST /v1/organizations/o/projects/p/receipts/ack
--- error_code: 404
--- response_body_like: Use /v1/receipts/ack, which has no organization or project



=== a visibility change under a queue
--- request eval
"POST $::queues/q/receipts/visibility"
--- error_code: 404
--- response_body_like: Use /v1/receipts/visibility,



=== a subscription to an internal service
--- request eval
"POST /v1/organizations/o/projects/p/subscriptions\n"
. '{"queueId":"q","target":{"url":"http://app:3000/x"}}'
--- more_headers eval
$::auth
--- error_code: 400
--- response_body eval
main::invalid('The field "target.url" must begin with https://, unless nginx has queues_push_allow_http; '
              . 'for an internal service, use a location target (queues_push_target).', 'target.url')
