# What the Queen API adds for inspection: paging, consumption, dead letter ids and guarded seeks.

use strict;
use warnings;

use NgxQueues::Directives qw/block_defaults/;
use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

sub queen_push {
    my ($queue, @partitions) = @_;

    return qq(POST /api/v1/push\n{"items": [)
           . join(',', map { qq({"queue": "$queue", "partition": "$_", "payload": 1}) } @partitions) . ']}';
}

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(config => 'location / { queues_queen_api acme/shop; }');

    return block_defaults($block);
});
no_root_location();
run_tests();

__DATA__

=== TEST 1: messages: pagination leads to the next page
--- request eval
[::queen_push('paged', qw/a b c/), map { "GET /api/v1/messages?queue=paged&limit=2&offset=$_" } 0, 2]
--- error_code eval: [201, 200, 200]
--- response_body_like eval
['queued', '"pagination":\{"nextOffset":2,"hasMore":true,"truncated":false\}',
 '"pagination":\{"nextOffset":3,"hasMore":false,"truncated":false\}']



=== TEST 2: messages: consumption has a named group's lease, and status stays Queen's
--- request eval
[::queen_push('leased', 'a'), 'GET /api/v1/pop/queue/leased?consumerGroup=w', 'GET /api/v1/messages?queue=leased']
--- error_code eval: [201, 200, 200]
--- response_body_like eval
['queued', 'leaseId', '"status":"pending",.*"consumption":\{"status":"processing","totalGroups":1,"checkedGroups":1,'
                      . '"consumedBy":0,"leasedBy":1,"leaseExpiresAt":"20']



=== TEST 3: seek: with mustExist, only an existing group moves
--- request eval
[::queen_push('sought', 'a'),
 map({ qq(POST /api/v1/consumer-groups/g/queues/sought/$_\n{"toEnd": true, "mustExist": true}) } 'seek', 'partitions/a/seek'),
 'GET /api/v1/consumer-groups?queue=sought',
 map { qq(POST /api/v1/consumer-groups/g/queues/sought/seek\n{"toEnd": true, "mustExist": $_}) } qw/false true 1/]
--- error_code eval: [201, 404, 404, 200, 200, 200, 400]
--- response_body_like eval
['queued', ('Consumer group not found') x 2, '^\[\]$', ('"partitionsUpdated":1') x 2, 'mustExist must be a boolean']



=== TEST 4: a group: one queue, with the partitions that it has not read, and what it has consumed
--- request eval
[::queen_push('one', qw/a b/), 'GET /api/v1/pop/queue/two?consumerGroup=reader',
 'GET /api/v1/pop/queue/one/partition/a?consumerGroup=reader&autoAck=true',
 map { "GET /api/v1/consumer-groups$_" } '/reader?queue=one', '/reader?queue=one&includeUnread=true',
 '/reader?queue=none', '/reader?queue=', '?queue=one']
--- error_code eval: [201, 204, (200) x 6]
--- response_body_like eval
['queued', '^$', 'messages', '^\{"one":\{"partitions":\[\{"partition":"a",[^}]+\}\]\}\}$',
 '^\{"one":\{"partitions":\[\{"partition":"a",[^}]+"offsetLag":0,[^}]+\},\{"partition":"b",[^}]+"offsetLag":1,[^}]+\}\]\}\}$',
 '^\{\}$', '"one":.*"two":', '"totalLag":1,"totalConsumed":1,']



=== TEST 5: dead letters: an invalid deadLetterId is rejected, and an unknown one is not found
--- request eval
my $message = '/api/v1/messages/00000000-0000-8000-8000-00000057906a/t';
[map { ("POST $message/retry?deadLetterId=$_", "DELETE $message?deadLetterId=$_") } '', 0, 'x', 7]
--- error_code eval: [(400) x 6, 404, 404]
--- response_body_like eval
[('deadLetterId must be a positive integer') x 6, ('Message not found') x 2]



=== TEST 6: a misspelled, repeated or misplaced option does not widen a change
--- request eval
my $message = '/api/v1/messages/00000000-0000-8000-8000-00000057906a/t';
["DELETE $message?dead_letter_id=7", "POST $message/retry?deadLetterID=7",
 "DELETE $message?deadLetterId=7&deadLetterId=8", 'DELETE /api/v1/dlq?queue=one&deadLetterId=7',
 qq(POST /api/v1/consumer-groups/g/queues/one/seek?mustExist=true\n{"toEnd": true})]
--- error_code eval: [(400) x 5]
--- response_body_like eval
[('is not supported by this operation') x 2, 'must appear only once', 'is not supported by this operation',
 'must be in the JSON body']
