# The directives that serve and limit the Pub/Sub API.

use strict;
use warnings;

use MIME::Base64 'encode_base64';

use NgxQueues::Directives qw/block_defaults client/;
use NgxQueues::Env;
use NgxQueues::Pubsub;
use Test::Nginx::Socket 'no_plan';

our $shop = '/v1/projects/shop';

# Creates a topic with ordered subscriptions, and returns an NgxQueues::Pubsub.

sub create_topic {
    my ($topic, @subscriptions) = @_;

    my $pubsub = NgxQueues::Pubsub->new(undef, client => client());

    $pubsub->topic($topic);
    $pubsub->sub($_, $topic, enableMessageOrdering => \1, ackDeadlineSeconds => 600)
        for @subscriptions;

    return $pubsub;
}

sub publish {
    my ($topic, @texts) = @_;

    my $messages = join ', ', map { '{"data": "' . encode_base64($_, '') . '"}' } @texts;

    return qq(POST $shop/topics/$topic:publish\n{"messages": [$messages]});
}

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_pubsub_api: publishes and pulls
--- config
    location /v1/projects/ { queues_pubsub_api acme; }
--- request eval
["PUT $::shop/topics/orders\n{}",
 qq(PUT $::shop/subscriptions/billing\n{"topic": "projects/shop/topics/orders"}),
 ::publish(orders => 'hello'),
 qq(POST $::shop/subscriptions/billing:pull\n{"maxMessages": 1})]
--- response_body_like eval
['topics/orders', 'subscriptions/billing', '"messageIds"', '"data":"aGVsbG8="']



=== TEST 2: queues_pubsub_api: takes no project
--- config
    location /v1/projects/ { queues_pubsub_api acme/shop; }
--- must_die
--- error_log
[emerg]
the project comes from the request path



=== TEST 3: queues_pubsub_max_fanout: limits the copies of a publish
--- http_config
    $TEST_NGINX_QUEUES
    queues_pubsub_max_fanout 6;
--- config
    location /v1/projects/ { queues_pubsub_api acme; }
--- init
::create_topic(counted => qw/counted-1 counted-2/);
--- request eval
[::publish(counted => 1 .. 3), ::publish(counted => 1 .. 4)]
--- error_code eval: [200, 400]
--- response_body_like eval
['"messageIds"', 'limit of 6 messages \(queues_pubsub_max_fanout\)']



=== TEST 4: queues_pubsub_max_fanout: above the maximum
--- http_config
    $TEST_NGINX_QUEUES
    queues_pubsub_max_fanout 20001;
--- must_die
--- error_log
[emerg]
invalid "queues_pubsub_max_fanout 20001": specify a number of 1 to 20000



=== TEST 5: queues_pubsub_max_fanout_size: limits the bytes of all copies
--- http_config
    $TEST_NGINX_QUEUES
    queues_pubsub_max_fanout_size 1k;
--- config
    location /v1/projects/ { queues_pubsub_api acme; }
--- init
::create_topic(sized => qw/sized-1 sized-2/);
--- request eval
[::publish(sized => 'x' x 100), ::publish(sized => 'x' x 500)]
--- error_code eval: [200, 400]
--- response_body_like eval
['"messageIds"', 'of 1024 bytes \(queues_pubsub_max_fanout_size\)']



=== TEST 6: queues_pubsub_max_fanout_size: above the maximum
--- http_config
    $TEST_NGINX_QUEUES
    queues_pubsub_max_fanout_size 1025m;
--- must_die
--- error_log
[emerg]
invalid "queues_pubsub_max_fanout_size 1025m": specify a size of 1 to 1g



=== TEST 7: queues_pubsub_max_ordered_snapshot: a larger snapshot gets 400
--- http_config
    $TEST_NGINX_QUEUES
    queues_pubsub_max_ordered_snapshot 2;
--- config
    location /v1/projects/ { queues_pubsub_api acme; }
--- init
::create_topic(ledger => 'audit');
--- request eval
[::publish(ledger => 1, 2),
 qq(PUT $::shop/snapshots/two\n{"subscription": "projects/shop/subscriptions/audit"}),
 ::publish(ledger => 3),
 qq(PUT $::shop/snapshots/three\n{"subscription": "projects/shop/subscriptions/audit"})]
--- error_code eval: [200, 200, 200, 400]
--- response_body_like eval
['"messageIds"', 'snapshots/two',
 '"messageIds"', 'limit of 2\..*queues_pubsub_max_ordered_snapshot']



=== TEST 8: queues_pubsub_max_ordered_snapshot: above the maximum
--- http_config
    $TEST_NGINX_QUEUES
    queues_pubsub_max_ordered_snapshot 100001;
--- must_die
--- error_log
[emerg]
invalid "queues_pubsub_max_ordered_snapshot 100001": specify a number of 1 to 100000



=== TEST 9: queues_pubsub_max_delivery_attempts: a message is dropped after its last attempt
--- http_config
    $TEST_NGINX_QUEUES
    queues_pubsub_max_delivery_attempts 1;
--- config
    location /v1/projects/ { queues_pubsub_api acme; }
--- init
my $pubsub = ::create_topic(jobs => 'worker');

$pubsub->publish(jobs => 'hello');
$pubsub->modify('worker', 0, $pubsub->pull('worker', 1));
--- request
POST /v1/projects/shop/subscriptions/worker:pull
{"maxMessages": 1, "returnImmediately": true}
--- response_body chomp
{}



=== TEST 10: queues_pubsub_max_delivery_attempts: a negative number
--- http_config
    $TEST_NGINX_QUEUES
    queues_pubsub_max_delivery_attempts -1;
--- must_die
--- error_log
[emerg]
specify a number up to 1000000, or 0 for no limit
