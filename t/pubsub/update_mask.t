# Update masks in the query, and masks that name fields which are always empty.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => '$TEST_NGINX_QUEUES queues_push off;');
    $block->set_value(config => 'location /v1/ { queues_pubsub_api o; queues_auth off; }');
    $block->set_value(more_headers => 'Content-Type: application/json');
});

sub put {
    my ($path, $body) = @_;

    return "PUT /v1/projects/p/$path\n$body";
}

sub patch {
    my ($kind, $query, $fields, $mask) = @_;

    return "PATCH /v1/projects/p/${kind}s/abc?$query\n{\"$kind\": {$fields}"
           . ($mask ? ", \"updateMask\": \"$mask\"}" : '}');
}

no_shuffle();
plan 'no_plan';
run_tests();

__DATA__

=== create the resources
--- request eval
[::put('topics/abc', '{}'),
 ::put('subscriptions/abc', '{"topic": "projects/p/topics/abc"}'),
 ::put('snapshots/abc', '{"subscription": "projects/p/subscriptions/abc"}')]
--- response_body_like eval
[('"name"') x 3]



=== every update takes its mask from the query
--- request eval
[map { ::patch($_, 'alt=json&updateMask=labels', '"labels": {"a": "b"}') }
 qw/topic subscription snapshot/]
--- response_body_like eval
[('"labels":\{"a":"b"\}') x 3]



=== other spellings; fields outside the mask do not change
--- request eval
my $n = 20;

[map { $n++; ::patch(subscription => $_, qq("ackDeadlineSeconds": $n,
           "messageRetentionDuration": "${n}00s")) }
 'updateMask=ackDeadlineSeconds%2CmessageRetentionDuration',
 'update_mask=ack_deadline_seconds,message_retention_duration',
 'updateMask=ackDeadlineSeconds&updateMask=messageRetentionDuration']
--- response_body_like eval
[map { qq((?=.*"labels":\\{"a")(?=.*Seconds":$_).*"${_}00s") } 21 .. 23]



=== a mask in both places must be the same
--- request eval
[map { ::patch(topic => "updateMask=$_", '"labels": {"c": "d"}', 'labels') }
 'messageRetentionDuration', 'labels', '']
--- error_code eval
[400, 200, 200]
--- response_body_like eval
['differs from updateMask in the query', ('"c":"d"') x 2]



=== another parameter that cannot be decoded does not hide the mask
--- request eval
[map { ::patch(topic => $_, '"labels": {"c": "d"}') }
 'x=%zz&updateMask=labels', 'updateMask=labels&x=%zz']
--- response_body_like eval
[('"c":"d"') x 2]



=== invalid masks in the query
--- request eval
[map { ::patch(topic => $_, '') } 'updateMask=name', 'updateMask=',
 'updateMask=labels&updateMask=%ff']
--- error_code eval
[(400) x 3]
--- response_body_like eval
['field ..name.. is unknown', ('must be set') x 2]



=== clearing a field that is always empty changes nothing
--- request eval
[::patch(topic => '', '"kmsKeyName": "", "tags": {}', 'tags,schemaSettings,kmsKeyName,'
    . 'ingestionDataSourceSettings.awsKinesis,messageTransforms,messageStoragePolicy'),
 ::patch(subscription => '', '"bigqueryConfig": null', 'tags,bigqueryConfig,'
    . 'cloudStorageConfig.bucket,bigtable_config,messageTransforms')]
--- response_body_like eval
['"labels":\{"c":"d"\}', '"ackDeadlineSeconds":23']



=== setting one is rejected
--- request eval
[(map { ::patch(topic => "updateMask=$_", qq("$_": {"a": "b"})) }
      qw/tags ingestionDataSourceSettings messageStoragePolicy/),
 ::patch(topic => 'updateMask=kmsKeyName', '"kmsKeyName": "k"'),
 ::patch(subscription => 'updateMask=bigqueryConfig', '"bigqueryConfig": {"table": "t"}')]
--- error_code eval
[(400) x 5]
--- response_body_like eval
[('is not supported by this server') x 5]
