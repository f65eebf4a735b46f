# The headers of a send, and the query parameters of a send or receive.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

our $queues = '/v1/organizations/o/projects/p/queues';

sub batch {
    my ($count, $path) = @_;

    return "POST $queues/q/messages$path\n" . '{"messages":[' . join(',', ('{"body":"x"}') x $count) . ']}';
}

sub stored { return '^\{"messages":\[(\{"messageId":"[^"]+"\},?)' . "{$_[0]}" . '\]\}' }

plan('no_plan');
run_tests();

__DATA__

=== the queue
--- request eval
qq(POST $::queues\n{"name":"q"})
--- error_code: 201

=== a slot remembers only its latest send
--- more_headers eval
"Authorization: Bearer qk_test-all-0123456789abcdefghijklmn\nIdempotency-Key: k\nIdempotency-Slot: " . 's' x 64
--- request eval
[map { main::batch($_, '') } 1, 1, 2, 1]
--- error_code eval
[(201) x 4]
--- response_body_like eval
[main::stored(1), '"duplicate":true', main::stored(2), main::stored(1)]

=== a slot that is too long
--- more_headers eval
"Authorization: Bearer qk_test-all-0123456789abcdefghijklmn\nIdempotency-Key: k\nIdempotency-Slot: " . 's' x 65
--- request eval
main::batch(1, '')
--- error_code: 400
--- response_body_like: 1 to 64 printable.*"field":"Idempotency-Slot"

=== two slots
--- more_headers
Authorization: Bearer qk_test-all-0123456789abcdefghijklmn
Idempotency-Key: k
Idempotency-Slot: a
Idempotency-Slot: b
--- request eval
main::batch(1, '')
--- error_code: 400
--- response_body_like: must be sent once

=== a slot without a key
--- more_headers
Authorization: Bearer qk_test-all-0123456789abcdefghijklmn
Idempotency-Slot: a
--- request eval
main::batch(1, '')
--- error_code: 400
--- response_body_like: needs an Idempotency-Key

=== maxMessages raises the limit of a send only
--- request eval
[map { main::batch(@$_) } [100, '?maxMessages=100'], [21, '?maxMessages=20'], [11, ''],
     [11, '/import?maxMessages=20']]
--- error_code eval
[201, 400, 400, 400]
--- response_body_like eval
[main::stored(100), '1 to 20 message objects', '1 to 10 message objects', '1 to 10 ']

=== maxMessages must be in its range, also for one message
--- request eval
[(map { main::batch(10, "?maxMessages=$_") } 101, 9, 'x'), qq(POST $::queues/q/messages?maxMessages=x\n{"body":"x"})]
--- error_code eval
[(400) x 4]
--- response_body_like eval
[('must be an integer from 10 to 100.*"field":"maxMessages"') x 4]

=== delaySeconds must be an integer in its range
--- request eval
[map { main::batch(1, "?delaySeconds$_") } qw/=600.0 =10m =3600000000 =34560001 =-1 =/, '']
--- error_code eval
[(400) x 7]
--- response_body_like eval
[('The query parameter ."delaySeconds." must be an integer from 0 to 34560000.*"field":"delaySeconds"') x 7]

=== a repeated query parameter
--- request eval
[main::batch(1, '?delaySeconds=0&delaySeconds=600'), "POST $::queues/q/messages/receive?waitSeconds=0&waitSeconds=1",
 "GET $::queues/q/messages/01890000-0000-7000-8000-000000000001?waitSeconds=0&waitSeconds=1"]
--- error_code eval
[(400) x 3]
--- response_body_like eval
[('must be sent only once') x 3]

=== a receive's query parameters must be integers in their ranges, even beside a field
--- request eval
[map { qq(POST $::queues/q/messages/receive?$_\n{"waitSeconds":0}) }
     qw/visibilityTimeoutSeconds=10m visibilityTimeoutSeconds=43201 maxMessages=0 maxMessages=11 waitSeconds=21/]
--- error_code eval
[(400) x 5]
--- response_body_like eval
[('from 0 to 43200.*"field":"visibilityTimeoutSeconds"') x 2, ('from 1 to 10.*"field":"maxMessages"') x 2,
 'from 0 to 20.*"field":"waitSeconds"']

=== an Idempotency-Key with another request
--- more_headers
Authorization: Bearer qk_test-all-0123456789abcdefghijklmn
Idempotency-Key: changed
--- request eval
[map { main::batch(@$_) } [1, ''], [2, ''], [1, '?delaySeconds=5'], [1, '?maxMessages=20']]
--- error_code eval
[201, 409, 409, 201]
--- response_body_like eval
[main::stored(1), ('"idempotency_conflict".*An earlier send with this Idempotency-Key was stored(?!.*new key)') x 2,
 '"duplicate":true']
