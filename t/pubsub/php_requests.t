# The requests of Google's PHP client over REST. It sends the whole request
# message, so the body repeats the resource name of the path. once.t has its
# acknowledgements, which need ack ids.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';

use NgxQueues::Env;
use NgxQueues::Jwt;
use NgxQueues::Process 'spurt';
use Test::Nginx::Socket;

my $keys = "$ENV{TEST_NGINX_DIR}/php.keys";
my $account = NgxQueues::Jwt->rsa;

spurt($keys, sha256_hex('all') . " all * *\n"
             . sha256_hex('mine') . " mine * o/shop/mine\n");

our $topic = '"topic":"projects\/shop\/topics\/orders"';
our $subscription = '"subscription":"projects\/shop\/subscriptions\/billing"';
our $self_signed = $account->token({
    iss => 'a@example.com', sub => 'a@example.com', iat => time,
    exp => time + 3600, aud => 'https://pubsub.googleapis.com/',
});

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => '$TEST_NGINX_REDIS queues_push off; '
        . 'queues_secret_file $TEST_NGINX_SECRET_FILE; '
        . "queues_api_keys $keys; " . ($block->http_config // ''));
    $block->set_value(config => 'location /v1/ { queues_pubsub_api o; }');
    $block->set_value(more_headers => "Content-Type: application/json\n"
        . ($block->more_headers // 'Authorization: Bearer all'));
});

sub trust_account {
    return 'queues_jwt_key ' . $account->public . '; '
           . 'queues_jwt_audience https://pubsub.googleapis.com/;';
}

sub call {
    my ($method, $path, $members) = @_;

    return "$method /v1/projects/shop/$path?%24alt=json%3Benum-encoding%3Dint"
           . (defined $members ? "\n{$members}" : '');
}

sub billing {
    my ($verb, $members) = @_;

    return call(POST => "subscriptions/billing:$verb",
                "$subscription,$members");
}

# Each method whose name is not in a field "name", with that field's value.

sub verbs {
    my ($id, $value) = @_;

    return call(POST => "topics/$id:publish",
                qq("topic":$value,"messages":[{"data":"bWluZQ=="}])),
        map { call(POST => "subscriptions/$id:$_->[0]",
                   qq("subscription":$value,$_->[1])) }
            [pull => '"maxMessages":1'],
            [seek => '"time":"2020-01-01T00:00:00Z"'],
            [modifyPushConfig => '"pushConfig":{}'],
            [acknowledge => '"ackIds":["x"]'],
            [modifyAckDeadline => '"ackIds":["x"]'];
}

no_shuffle();
plan 'no_plan';
run_tests();

__DATA__

=== create
--- request eval
[::call(PUT => 'topics/orders', '"name":"projects\/shop\/topics\/orders",'
        . '"labels":{"team":"a","env":"prod"}'),
 ::call(PUT => 'subscriptions/billing',
        '"name":"projects\/shop\/subscriptions\/billing",' . $::topic
        . ',"ackDeadlineSeconds":600,"retainAckedMessages":true'),
 ::call(PUT => 'snapshots/before',
        '"name":"projects\/shop\/snapshots\/before",' . $::subscription)]
--- response_body_like eval
[map { qq("name":"projects/shop/$_") }
 qw{topics/orders subscriptions/billing snapshots/before}]



=== publish, pull, and pull again after each kind of seek
--- request eval
my $pull = ::billing(pull => '"maxMessages":1000');

[::call(POST => 'topics/orders:publish',
        $::topic . ',"messages":[{"data":"eA==","attributes":{"k":"v"}}]'),
 $pull, ::billing(pull => '"returnImmediately":true,"maxMessages":1000'),
 ::billing(seek => '"snapshot":"projects\/shop\/snapshots\/before"'), $pull,
 ::billing(seek => '"time":"2020-01-01T00:00:00.123456Z"'), $pull]
--- response_body_like eval
my ($message, $empty) = ('"data":"eA==","attributes":\{"k":"v"\}', '^\{\}$');

['"messageIds":\["\d+"\]', $message, $empty, ($empty, $message) x 2]



=== update() names each label in its mask, in camelCase
--- request eval
[map { ::call(PATCH => 'topics/orders',
              '"topic":{"name":"projects\/shop\/topics\/orders",' . $_) }
 '"labels":{"env":"test"}},"updateMask":"labels.env"',
 '"labels":{"cost_center":"1","tier_1":"2","a-b":"3"}},'
 . '"updateMask":"labels.costCenter,labels.tier1,labels.a-b"']
--- response_body_like eval
[map { quotemeta qq("labels":{"team":"a","env":"test"$_}) }
 '', ',"cost_center":"1","tier_1":"2","a-b":"3"']



=== update() names the subfields of a subscription
--- request eval
[map { ::call(PATCH => 'subscriptions/billing', '"subscription":{'
              . '"name":"projects\/shop\/subscriptions\/billing",' . $_) }
 '"labels":{"env":"test"}},"updateMask":"labels.env"',
 '"retryPolicy":{"minimumBackoff":"20s","maximumBackoff":"30s"}},'
 . '"updateMask":"retryPolicy.minimumBackoff,retryPolicy.maximumBackoff"']
--- response_body_like eval
['"labels":\{"env":"test"\}', '"minimumBackoff":"20s","maximumBackoff":"30s"']



=== switch to push and back
--- request eval
[map { (::billing(modifyPushConfig => qq("pushConfig":{$_})),
        ::call(GET => 'subscriptions/billing')) }
 '"pushEndpoint":"https:\/\/example.com\/"', '']
--- response_body_like eval
[map { ('^\{\}$', quotemeta qq("pushConfig":{$_})) }
 '"pushEndpoint":"https://example.com/"', '']



=== the path decides which resource is used
--- more_headers
Authorization: Bearer mine
--- request eval
[::call(PUT => 'topics/mine', '"name":"projects/shop/topics/orders"'),
 ::call(PUT => 'subscriptions/mine', '"topic":"projects/shop/topics/mine"'),
 ::call(POST => 'topics/mine:publish', $::topic . ',"messages":[{"data":"eQ=="}]'),
 ::verbs(mine => '"projects/shop/subscriptions/billing"')]
--- error_code eval
[(200) x 7, 400, 400]
--- response_body_like eval
['topics/mine', 'subscriptions/mine', ('messageIds') x 2, '"data":"eQ=="',
 ('^\{\}$') x 2, ('invalid ack ID') x 2]



=== the resources that those bodies named are untouched
--- request eval
::call(GET => 'subscriptions/billing:counts')
--- response_body_like: "visible":0,"inFlight":1,



=== the path decides which resource is authorized
--- more_headers
Authorization: Bearer mine
--- request eval
[(::verbs(orders => '"projects/shop/topics/mine"'))[0],
 (::verbs(billing => '"projects/shop/subscriptions/mine"'))[1 .. 5]]
--- error_code eval
[(403) x 6]
--- response_body_like eval
[('PERMISSION_DENIED') x 6]



=== the name must be a string, and other fields are still unknown
--- request eval
[::verbs(mine => 1), ::verbs(mine => '"","name":""'),
 ::call(POST => 'topics/orders:publish', $::subscription),
 ::billing(pull => $::topic)]
--- error_code eval
[(400) x 14]
--- response_body_like eval
[('must be a string') x 6,
 map { "Unknown name ..$_" } ('name') x 6, 'subscription', 'topic']



=== detach and delete
--- request eval
[::call(POST => 'subscriptions/billing:detach'),
 map { ::call(DELETE => $_) }
 qw{snapshots/before subscriptions/billing topics/orders}]
--- response_body eval
[('{}') x 4]



=== a service account's self-signed JWT is not trusted
--- more_headers eval
"Authorization: Bearer $::self_signed"
--- request eval
::call(GET => 'topics/mine')
--- error_code: 401



=== if it is trusted, it has no roles
--- http_config eval
::trust_account()
--- more_headers eval
"Authorization: Bearer $::self_signed"
--- request eval
::call(GET => 'topics/mine')
--- error_code: 403



=== an API key is not read from Google's header or parameter
--- more_headers
x-goog-api-key: all
--- request eval
['GET /v1/projects/shop/topics/mine', 'GET /v1/projects/shop/topics/mine?key=all']
--- error_code eval
[401, 401]
