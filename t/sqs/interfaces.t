#!/usr/bin/perl

# One queue through SQS, the Queues API, queuectl and a push subscription.

use strict;
use warnings;

use Digest::MD5 'md5_hex';
use Encode 'encode_utf8';
use JSON::PP 'decode_json';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Push;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $push = NgxQueues::Push->new(NgxQueues::Sqs::server_options());
my $client = $push->client;
my $cli = NgxQueues::Cli->new(server => $push->server);
my $sqs = NgxQueues::Sqs->new($push->server);
my $xml = $sqs->as(protocol => 'query');
my $project = '/v1/organizations/o/projects/p';
my $path = "$project/queues/shared.fifo/messages";

my @queue = $sqs->queue('shared.fifo', ContentBasedDeduplication => 'true');
my @send = (SendMessage => @queue, MessageGroupId => 'g', MessageAttributes =>
            { logo => { DataType => 'Binary.png', BinaryValue => 'AP8' } });
my $attributes = { logo => 'AP8=', 'ezgh.type.logo' => 'Binary.png' };

sub metrics { return $client->get('/metrics')->{body} }

my $id = $xml->call(@send, MessageBody => qq{"one"\n})->{MessageId};

ok($client->post($path, { body => qq{"one"\n}, groupId => 'g' })
       ->{json}{messages}[0]{duplicate}, 'the deduplication window is shared');
like($cli->ok('peek', 'shared.fifo', '--json')->{out}, qr/$id/, 'queuectl peeks');

my $message = $client->post("$path/receive", {})->{json}{messages}[0];

is_deeply([@$message{qw/messageId body attributes/}],
          [$id, qq{"one"\n}, $attributes], 'the Queues API receives');
$sqs->call(DeleteMessage => @queue, ReceiptHandle => $message->{receiptHandle});

$client->post($path, '{"body": "\u0000\ud800\u00e9", "groupId": "g",'
                     . '"attributes": {"empty": "", "\u0061": "\u0000\ud800\u00e9"}}');

for my $case ([$xml, "\x{fffd}\x{fffd}\x{e9}"], [$sqs, "\0\x{fffd}\x{e9}"]) {
    my ($receiver, $text) = @$case;

    ($message) = $receiver->receive(@queue, VisibilityTimeout => 0);
    is_deeply([@$message{qw/Body MD5OfBody MessageAttributes/}],
              [$text, md5_hex(encode_utf8($text)),
               { a => { DataType => 'String', StringValue => $text } }],
              "$receiver->{protocol}: undeliverable characters are replaced");
}

$cli->ok('ack', $message->{ReceiptHandle});
is_deeply([$sqs->receive(@queue)], [], 'queuectl acknowledges an SQS handle');

my @polls = map { $_->start(ReceiveMessage => @queue, WaitTimeSeconds => 20,
                            AttributeNames => ['MessageGroupId']) } $sqs, $xml;
my $native = $client->start(POST => "$path/receive", { waitSeconds => 20 });

ok(wait_for(sub { metrics() =~ /^queues_parked_requests 3$/m }, 15),
   'long polls of both APIs wait together');
$client->post($path, { messages => [map { +{ body => $_, groupId => $_ } } qw/a b c/] });

my @groups = (($client->wait_all([$native], 30))[0]{json}{messages}[0]{groupId},
              map { $_->()->{Messages}[0]{Attributes}{MessageGroupId} } @polls);

is_deeply([sort @groups], [qw/a b c/], 'each gets one message');
$sqs->call(PurgeQueue => @queue);

$client->post("$project/subscriptions", { queueId => 'shared.fifo', target => {
    kind => 'https',
    url => 'https://hooks.example.com:' . $push->endpoint->port . '/hook' } });
$id = $sqs->call(@send, MessageBody => 'pushed')->{MessageId};

my ($delivery) = $push->endpoint->wait(1, seconds => 30);

is_deeply([@{ decode_json($delivery->{body})->{messages}[0] }{qw/messageId attributes/}],
          [$id, $attributes], 'a subscription delivers');

$client->post("$project/queues",
              '{"name": "bare", "kind": "fifo", "contentBasedDeduplication": true}');
like($sqs->call(@send, QueueUrl => 'bare', MessageBody => 'x')->{SequenceNumber},
     qr/^\d{23}$/, 'a FIFO queue without the suffix');
is($sqs->error(SendMessage => QueueUrl => 'bare', MessageBody => 'x'),
   'MissingParameter', 'needs a group too');

like(metrics(), qr/^queues_messages_sent_total\{api="sqs"\} 3$/m, 'sends are counted');
like(metrics(), qr/operation="SqsDeleteMessage"/, 'actions are counted');

$push->finish;

done_testing;
