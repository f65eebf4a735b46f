# A field of Queen's clients that changes what is stored or delivered either
# works, or gets a 400 that names it and changes nothing.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);
add_block_preprocessor(sub {
    $_[0]->set_value(config => 'location /api/v1/ { queues_queen_api o/p; '
                               . 'queues_auth off; }');
});

sub post { "POST /api/v1/$_[0]\n$_[1]" }
sub get { "GET /api/v1/$_[0]" }

sub push_items {
    my ($queue, $count) = @_;

    return post('push', '{"items":['
        . join(',', map { qq({"queue":"$queue","payload":$_}) } 1 .. $count)
        . ']}');
}

our @bad_headers = ('[]', '"a"', '1', 'false', '{"a":1}', '{"a":"b","c":null}',
                    '{"a":{}}');
our @options = qw(mode from where partitionBy start retentionSinkHold);

plan('no_plan');
run_tests();

__DATA__

=== TEST 1: invalid headers reject the whole request
--- request eval
[(map { ::post('push', '{"items":[{"queue":"h","payload":1},'
                       . qq({"queue":"h","payload":2,"headers":$_}]})) }
      @::bad_headers),
 ::post('transaction', '{"operations":[{"type":"push","queue":"h","headers":1}]}'),
 ::post('transaction', '{"operations":[{"type":"push","headers":{"a":"b"},'
                       . '"items":[{"queue":"h"}]}]}'),
 ::get('resources/queues/h')]
--- error_code eval
[(400) x (@::bad_headers + 2), 404]
--- response_body_like eval
[('headers must be an object') x (@::bad_headers + 1),
 'headers cannot be combined with items', 'Queue not found']



=== TEST 2: commitOnDelivery takes no lease
--- request eval
[::push_items('c', 3),
 ::get('pop/queue/c?commitOnDelivery=yes'),
 ::get('pop/queue/c?commitOnDelivery=true'),
 ::get('pop/queue/c?commitOnDelivery=false&autoAck=true'),
 ::get('pop/queue/c?commitOnDelivery=false')]
--- error_code eval
[201, 400, 200, 200, 200]
--- response_body_like eval
['queued', 'commitOnDelivery must be true or false', '"leaseId":"".*"data":1,',
 '"leaseId":"".*"data":2,', '"leaseId":"[^"].*"data":3,']



=== TEST 3: a rejected pop registers no group and leases nothing
--- request eval
[::push_items('r', 1),
 (map { ::get("pop/queue/r?consumerGroup=g&$_") }
      'where=data.n+%3D+2', 'conflation=true', 'subscriptionFrom=soon',
      'subscriptionFrom=2099-01-01T00:00:00+02:00'),
 ::get('pop/queue/r/partition/Default?where=x'),
 ::get('pop?namespace=r&subscriptionFrom=1700000000'),
 ::get('consumer-groups?queue=r'),
 ::get('pop/queue/r?consumerGroup=g&subscriptionFrom=2099-01-01T00:00:00%2B02:00'),
 ::get('pop/queue/r?where=&conflation=false&subscriptionFrom=&frames=true')]
--- error_code eval
[201, (400) x 6, 200, 204, 200]
--- response_body_like eval
['queued', 'where.. is not supported', 'conflation.. is not supported',
 'subscriptionFrom must be', 'subscriptionFrom must be.*%2B',
 'where.. is not supported', 'subscriptionFrom must be', '^\[\]$', '^$',
 '"data":1,']



=== TEST 4: autopilot raises the default batch to 200
--- request eval
[::push_items('a', 210),
 map { ::get("pop/queue/a?autoAck=true&$_") }
     '', 'autopilot=false', 'autopilot=true&batch=2', 'autopilot=true',
     'autopilot=true']
--- error_code eval
[201, (200) x 5]
--- response_body_like eval
['queued', map { qq("data":$_,) . '[^{]*$' } 1, 2, 4, 204, 210]



=== TEST 5: unsupported options, at either level, create no queue
--- request eval
[(map { ::post('configure', qq({"queue":"o","options":{"$_":"other"}})),
        ::post('configure', qq({"queue":"o","$_":["x"],"options":{}})) }
      @::options),
 ::get('resources/queues/o')]
--- error_code eval
[(400) x (2 * @::options), 404]
--- response_body_like eval
[(map { ("\"$_.\" (?:is not supported|must be)") x 2 } @::options),
 'Queue not found']



=== TEST 6: values that turn those options off; options and labels at both levels
--- request eval
::post('configure', '{"queue":"o","mode":"replace","leaseTime":7,"ttl":1,'
       . '"options":{"from":null,"retentionSinkHold":"","ttl":2,"task":"t"}}')
--- response_body_like: "task":"t","options":\{"leaseTime":7,.*"ttl":2,



=== TEST 7: retryDelay out of range
--- request eval
[map { ::post('configure', qq({"queue":"d","retryDelay":$_})) }
     -1, 31536000001, '1e999', '"5"']
--- error_code eval
[(400) x 4]
--- response_body_like eval
[('retryDelay must be from 0 to 31536000000') x 3, 'retryDelay must be a number']
