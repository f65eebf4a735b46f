# The two wire formats of the SQS API, its URLs and its directive.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => '$TEST_NGINX_QUEUES');
    $block->set_value(config => 'location / { queues_sqs_api o/p; queues_auth off; }')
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
{"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"The specified queue does not exist. This project has no queue \"missing\"."}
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



=== a byte order mark does not hide a form's first parameter
--- request eval
"POST /a\n\xef\xbb\xbfDelaySeconds=900&Action=SendMessage&MessageBody=a"
--- error_code: 400
--- response_body_like: starts with a byte order mark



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



=== without authentication, the caller is the account
--- request
GET /?Action=GetCallerIdentity&Version=2011-06-15
--- response_body_like chomp
<GetCallerIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><GetCallerIdentityResult><Arn>arn:aws:iam::0{12}:root</Arn><UserId>0{12}</UserId><Account>0{12}</Account>



=== without authentication, an error still names the service
--- request
POST /
Action=CreateTopic
--- more_headers eval
"X-Amz-Date: 20260101T000000Z\nAuthorization: AWS4-HMAC-SHA256 "
. 'Credential=a/20260101/r/sns/aws4_request, SignedHeaders=host, Signature='
. '0' x 64
--- error_code: 400
--- response_body_like: InvalidAction.*service &quot;sns&quot;



=== plural names in a form
--- request eval
my $value = 'Value.DataType=String&%1$s.1.Value.StringValue';
my $form = sub { sprintf "%1\$s.1.Name=%2\$s&%1\$s.1.$value=%3\$s", @_ };
my $entry = 'SendMessageBatchRequestEntry.1';

["POST /\nAction=CreateQueue&QueueName=p&Attributes.1.Name=VisibilityTimeout"
 . '&Attributes.1.Value=7',
 "POST /p\nAction=GetQueueAttributes&AttributeNames.1=VisibilityTimeout",
 "POST /p\nAction=SendMessage&MessageBody=x&"
 . $form->('MessageAttributes', kind => 'single') . '&'
 . $form->('MessageSystemAttributes', AWSTraceHeader => 'Root'),
 "POST /p\nAction=SendMessageBatch&$entry.Id=a&$entry.MessageBody=x&"
 . $form->("$entry.MessageAttributes", kind => 'batch'),
 "POST /p\nAction=ReceiveMessage&MaxNumberOfMessages=2"
 . '&MessageAttributeNames.1=kind&MessageSystemAttributeNames.1=AWSTraceHeader',
 "POST /p\nAction=SendMessage&MessageBody=x&"
 . $form->('MessageAttributes', a => 1) . '&' . $form->('MessageAttribute', b => 2)]
--- error_code eval
[(200) x 5, 400]
--- response_body_like eval
['<QueueUrl>', '<Value>7<', 'MD5OfMessageAttributes', 'MD5OfMessageAttributes',
 '(?=.*<Value>Root<).*<StringValue>single<.*<StringValue>batch<', 'only once']



=== integers with a fraction or an exponent
--- request eval
[map { "POST /p\n{\"Entries\": [{\"Id\": \"a\", \"MessageBody\": \"x\", "
       . "\"DelaySeconds\": $_}]}" } qw/900.0 9e2 9010e-1 1e18 0.5 -1.0/]
--- more_headers
X-Amz-Target: AmazonSQS.SendMessageBatch
--- response_body_like eval
[('^\{"Successful"') x 2, map { "Failed.*not ..$_" } qw/901 10{18} 0\.5 -1/]



=== MaxNumberOfMessages 5.0
--- request
POST /a
{"MaxNumberOfMessages": 2.0, "WaitTimeSeconds": 0.0, "VisibilityTimeout": 3E1}
--- more_headers
X-Amz-Target: AmazonSQS.ReceiveMessage
--- response_body_like: ^\{"Messages":\[\{[^{]+\},\{[^{]+\}\]\}$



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
location /sqs/ { queues_sqs_api o/p; queues_auth off; }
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
location / { queues_sqs_api o/p; queues_auth off; client_max_body_size 10; }
--- request
POST /
Action=ListQueues
--- error_code: 400
--- response_body_like: <Code>InvalidParameterValue<.*client_max_body_size
--- response_headers
Content-Type: text/xml



=== nginx's own error in JSON
--- config
location / { queues_sqs_api o/p; queues_auth off; return 503; }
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
location / { queues_sqs_api o/p unenforced=on; queues_auth off; }
--- request
GET /
--- must_die
--- error_log
invalid "unenforced=on" in "queues_sqs_api": specify reject or store
