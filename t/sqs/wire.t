# The two wire formats of the SQS API, its URLs and its directive.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => '$TEST_NGINX_QUEUES queues_auth off;');
    $block->set_value(config => 'location / { queues_sqs_api o/p; }')
        if !defined $block->config;
});

no_shuffle();
no_root_location();
plan 'no_plan';
run_tests();

__DATA__

=== a JSON result
--- request
POST /
{"QueueName": "a", "Unknown": [{}], "tags": null, "Attributes": []}
--- more_headers
X-Amz-Target: AmazonSQS.CreateQueue
--- response_body chomp
{"QueueUrl":"http://localhost/000000000000/a"}
--- response_headers_like
Content-Type: application/x-amz-json-1\.0
x-amzn-RequestId: [0-9a-f-]{36}



=== a Query result, by GET
--- request
GET /?Action=GetQueueUrl&QueueName=a&Version=2012-11-05
--- response_body_like chomp
^<\?xml version="1.0"\?><GetQueueUrlResponse xmlns="http://queue.amazonaws.com/doc/2012-11-05/"><GetQueueUrlResult><QueueUrl>http://localhost/000000000000/a</QueueUrl></GetQueueUrlResult><ResponseMetadata><RequestId>[0-9a-f-]{36}</RequestId></ResponseMetadata></GetQueueUrlResponse>$
--- response_headers
Content-Type: text/xml



=== an empty receive in JSON
--- request
POST /
{"QueueUrl": "a"}
--- more_headers
X-Amz-Target: AmazonSQS.ReceiveMessage
--- response_body chomp
{}



=== an empty result has its element; an action without a result has none
--- request eval
["POST /123/a\nAction=ReceiveMessage", "POST /123/a/\nAction=PurgeQueue"]
--- response_body_like eval
['"><ReceiveMessageResult></ReceiveMessageResult><ResponseMetadata>',
 '"><ResponseMetadata>']



=== markup and CR stay text in XML
--- request eval
["POST /\nAction=SendMessage&QueueUrl=a&MessageBody=%3C/Body%3E+%26%22%0D%2B",
 "POST /\nAction=ReceiveMessage&QueueUrl=a&AttributeName=SenderId"]
--- response_body_like eval
['<MessageId>',
 '<Body>&lt;/Body&gt; &amp;&quot;&#xD;\+</Body><Attribute><Name>SenderId<']



=== indexes sort as numbers
--- request eval
"POST /a\nAction=SendMessageBatch" . CORE::join '', map {
    "&SendMessageBatchRequestEntry.$_.Id=e$_"
    . "&SendMessageBatchRequestEntry.$_.MessageBody=x"
} 10, 2, 1
--- response_body_like: <Id>e1<.*<Id>e2<.*<Id>e10<



=== a JSON error
--- request
POST /
{"QueueName": "missing"}
--- more_headers
X-Amz-Target: AmazonSQS.GetQueueUrl
--- error_code: 400
--- response_body chomp
{"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"Queue \"missing\" does not exist in this project."}
--- response_headers
x-amzn-query-error: AWS.SimpleQueueService.NonExistentQueue;Sender



=== a Query error escapes the input that it quotes
--- request eval
"POST /\nAction=%3Cb%3E%00" . '%22' x 300
--- error_code: 400
--- response_body_like chomp
<Error><Type>Sender</Type><Code>InvalidAction</Code><Message>&quot;&lt;b&gt;\xef\xbf\xbd(&quot;)+ is not[^<]+</Message></Error><RequestId>[0-9a-f-]{36}</RequestId></ErrorResponse>$



=== no action
--- request
GET /
--- error_code: 404
--- response_body chomp
<UnknownOperationException/>



=== malformed forms
--- request eval
[map { "POST /a\nAction=SendMessage&$_" } 'MessageBody=%f', 'MessageBody=%ff',
 'MessageBody=a&MessageBody=b', 'MessageBody=a&MessageAttribute.-1.Name=a',
 'MessageBody=a&MessageAttribute.1.Value.DataType=String']
--- error_code eval
[404, 404, 400, 400, 400]
--- response_body_like eval
[('MalformedQueryString') x 2,
 map { "InvalidParameterValue.*$_" } 'only once', 'index', 'must have a name']



=== malformed JSON
--- request eval
[map { "POST /a\n$_" } '{', '[]', '{"MessageBody": 1}',
 '{"MessageBody": "a", "MessageBody": "b"}', '{"MessageAttributes": {"a": 1}}',
 '{"MessageBody": "a", "DelaySeconds": 1.5}']
--- more_headers
X-Amz-Target: AmazonSQS.SendMessage
--- error_code eval
[(400) x 6]
--- response_body_like eval
[map { "#InvalidParameterValueException.*$_" } 'JSON object', 'JSON object',
 'only strings', 'only once', 'only objects', 'integer']



=== another service's target
--- request
POST /
{}
--- more_headers
X-Amz-Target: Kinesis.ListQueues
--- error_code: 400
--- response_body_like: #InvalidAction



=== other methods do not run an action
--- request
DELETE /a?Action=DeleteQueue
--- error_code: 405
--- response_headers
Allow: GET, POST



=== a compressed body
--- request
POST /
Action=ListQueues
--- more_headers
Content-Encoding: gzip
--- error_code: 400
--- response_body_like: Content-Encoding is not supported



=== URLs follow the location and X-Forwarded-Proto
--- config
location /sqs/ { queues_sqs_api o/p; }
--- request eval
["GET /sqs/?Action=ListQueues", "GET /sqs/?Action=PurgeQueue"]
--- more_headers
X-Forwarded-Proto: https
--- error_code eval
[200, 400]
--- response_body_like eval
['<QueueUrl>https://localhost/sqs/000000000000/a<', 'MissingParameter']



=== nginx's own error in XML
--- config
location / { queues_sqs_api o/p; client_max_body_size 10; }
--- request
POST /
Action=ListQueues
--- error_code: 400
--- response_body_like: <Code>InvalidParameterValue<.*client_max_body_size
--- response_headers
Content-Type: text/xml



=== nginx's own error in JSON
--- config
location / { queues_sqs_api o/p; return 503; }
--- request
POST /
{}
--- more_headers
X-Amz-Target: AmazonSQS.ListQueues
--- error_code: 503
--- response_headers
Content-Type: application/x-amz-json-1.0
x-amzn-query-error: ServiceUnavailable;Receiver



=== an invalid parameter of the directive
--- config
location / { queues_sqs_api o/p unenforced=on; }
--- request
GET /
--- must_die
--- error_log
write "unenforced=reject" or "unenforced=store"
