#!/usr/bin/perl

# Responses of queues_enqueue, and the messages that it stores.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => <<'END');
$TEST_NGINX_QUEUES
queues_queue o/p/small max_message_size=1k;
queues_queue o/p/stored;
queues_queue o/p/orders.fifo;
queues_queue o/p/sqs.fifo;
END
    $block->set_value(config => <<'END');
queues_auth off;
location /v1/       { queues_api; queues_auth off; }
location = /small   { queues_enqueue o/p/small; if ($arg_a) { set $a 1; } }
location = /private { queues_enqueue o/p/small; queues_auth on; }
location = /missing { queues_enqueue o/p/missing; }
location = /stored  { queues_enqueue o/p/stored header=X-Kept
                          attribute=from:$arg_from attribute=none:$arg_none; }
location = /orders  { queues_enqueue o/p/orders.fifo group_id=$arg_group
                          deduplication_id=$arg_id; }
location = /for_sqs { queues_enqueue o/p/sqs.fifo group_id=g
                          deduplication_id=$arg_id; }
location = /sqs     { queues_sqs_api o/p; queues_auth off; }
END
});

no_long_string();
no_shuffle();
run_tests();

__DATA__

=== TEST 1: 202 with the message id, also inside "if"
--- request
POST /small?a=1
hello
--- error_code: 202
--- response_body_like: ^\{"messageId":"[0-9a-f-]{36}"\}$



=== TEST 2: GET is not enqueued
--- request
GET /small
--- error_code: 405
--- response_headers
Allow: POST, PUT, PATCH



=== TEST 3: the size limit applies before base64
--- request eval
["POST /small\n" . "\xff" x 1024, "POST /small\n" . 'x' x 1025]
--- error_code eval
[202, 413]
--- response_body_like eval
['messageId', 'limit of 1024 bytes']



=== TEST 4: no credential
--- request
POST /private
--- error_code: 401



=== TEST 5: no permission to send
--- request
POST /private
--- more_headers
Authorization: Bearer qk_test-get-0123456789abcdefghijklmn
--- error_code: 403



=== TEST 6: a valid credential
--- request
PUT /private
--- more_headers
Authorization: Bearer qk_test-all-0123456789abcdefghijklmn
--- error_code: 202



=== TEST 7: a missing queue asks the sender to retry
--- request
POST /missing
--- error_code: 503
--- response_headers
Retry-After: 1
--- error_log
cannot enqueue to "o/p/missing": it does not exist



=== TEST 8: the stored message
--- request eval
["POST /stored?from=a\"b\n\xff\x00",
 'GET /v1/organizations/o/projects/p/queues/stored/messages']
--- more_headers
Content-Type: image/png
X-Kept: yes
X-Other: no
--- error_code eval
[202, 200]
--- response_body_like eval
['messageId',
 quotemeta '"body":"/wA=","attributes":{"ezgh.bodyEncoding":"base64",'
           . '"from":"a\"b","ezgh.headerNames":"Content-Type,X-Kept",'
           . '"ezgh.header.content-type":"image/png",'
           . '"ezgh.header.x-kept":"yes"}']



=== TEST 9: only a repeated deduplication id is a duplicate
--- request eval
[map { "POST /orders?group=g&id=$_\nsame" } 1, 1, '', '']
--- error_code eval
[202, 202, 202, 202]
--- response_body_like eval
['"seq":"1"\}', '"seq":"1","duplicate":true', '"seq":"2"\}', '"seq":"3"\}']



=== TEST 10: invalid values of variables
--- request eval
['POST /orders', 'POST /orders?group=g&id=' . 'x' x 129,
 'POST /stored?from=' . 'x' x 1025]
--- error_code eval
[400, 400, 400]
--- response_body_like eval
['group id must', 'deduplication id must', 'at most 1024 bytes']



=== TEST 11: SQS gets binary data that is valid UTF-8, and the deduplication id
--- request eval
["POST /for_sqs?id=a\"1\n\x08\x01\x12\x03abc",
 'GET /sqs?Action=ReceiveMessage&QueueUrl=sqs.fifo'
 . '&AttributeName=MessageDeduplicationId&MessageAttributeName=All']
--- error_code eval
[202, 200]
--- response_body_like eval
['messageId', '<Body>CAESA2FiYw==<.*<Value>a&quot;1<.*bodyEncoding.*>base64<']
