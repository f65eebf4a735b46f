#!/usr/bin/perl

# Sending, receiving and deleting through the SQS API, in both protocols.

use strict;
use warnings;

use Digest::MD5 'md5_hex';
use Digest::SHA 'sha256_hex';
use Encode 'encode_utf8';
use List::Util 'pairs';
use MIME::Base64 'decode_base64';
use Test::More;

use NgxQueues::Server;
use NgxQueues::Sqs;

my $server = NgxQueues::Server->new(NgxQueues::Sqs::server_options());
my $sqs;

sub typed {
    my ($type, $value) = @_;

    return { DataType => $type,
             ($type =~ /^Binary/ ? 'BinaryValue' : 'StringValue') => $value };
}

sub digest {
    my (%attributes) = @_;

    my $text = '';

    for my $name (sort keys %attributes) {
        my ($type, $string, $binary) =
            @{ $attributes{$name} }{qw/DataType StringValue BinaryValue/};

        $text .= pack 'N/a N/a C N/a', encode_utf8($name), $type,
            $binary ? (2, decode_base64($binary)) : (1, encode_utf8($string));
    }

    return md5_hex($text);
}

sub entries {
    my (@entries) = @_;

    return Entries => [map { +{ Id => "e$_", %{ $entries[$_] } } } 0 .. $#entries];
}

sub outcomes {
    my ($result) = @_;

    return join ' ', (map { $_->{Id} } @{ $result->{Successful} }),
        map { "$_->{Id}:$_->{Code}" } @{ $result->{Failed} };
}

sub round_trip {
    my ($name) = @_;

    my @queue = $sqs->queue($name);
    my $body = qq{<a b="\\n">&amp; \t\r\n+%\x{e9}\x{d7ff}\x{1f600}]]>};
    my %attributes = (
        'app.text' => typed(String => $body), "\x{e9}" => typed('String.x', 'y'),
        app => typed('Number.java.lang.Long', '-01.50e3'),
        Logo => typed('Binary.png', 'AP8='));
    my %trace = (AWSTraceHeader => typed(String => 'Root=1'));
    my $sent = $sqs->call(SendMessage => @queue, MessageBody => $body,
        MessageAttributes => \%attributes, MessageSystemAttributes => \%trace,
        MessageGroupId => 'tenant');
    my ($message) = $sqs->receive(@queue, VisibilityTimeout => 0);

    is_deeply($sent, { MessageId => $message->{MessageId},
        MD5OfMessageBody => md5_hex(encode_utf8($body)),
        MD5OfMessageAttributes => digest(%attributes),
        MD5OfMessageSystemAttributes => digest(%trace) }, 'send result');
    is_deeply([@$message{qw/Body MessageAttributes MD5OfBody/}],
              [$body, \%attributes, $sent->{MD5OfMessageBody}], 'content');
    like(delete $message->{Attributes}{$_}, qr/^\d{13}$/, $_)
        for qw/SentTimestamp ApproximateFirstReceiveTimestamp/;
    is_deeply($message->{Attributes}, { SenderId => '0' x 12,
        ApproximateReceiveCount => 1, MessageGroupId => 'tenant',
        AWSTraceHeader => 'Root=1' }, 'system attributes');

    for my $case (['app.*', 'app', 'app.text'], ['Logo', 'Logo'],
                  ['.*', keys %attributes], ['ezgh.groupId'])
    {
        my ($selector, @names) = @$case;

        ($message) = $sqs->receive(@queue, VisibilityTimeout => 0,
            AttributeNames => [], MessageAttributeNames => [$selector]);
        is_deeply([@$message{qw/Attributes MessageAttributes
                                MD5OfMessageAttributes/}],
            [undef, @names ? ({ %attributes{@names} }, digest(%attributes{@names}))
                           : (undef, undef)], "selector $selector");
    }

    $sqs->call(PurgeQueue => @queue);
    $sqs->as(headers => { 'X-Amzn-Trace-Id' => 'Root=2' })
        ->call(SendMessage => @queue, MessageBody => 'x' x 2**20);
    ($message) = $sqs->receive(@queue, AttributeNames => [],
                               MessageSystemAttributeNames => ['AWSTraceHeader']);
    is(length $message->{Body}, 2**20, 'the largest body');
    is_deeply($message->{Attributes}, { AWSTraceHeader => 'Root=2' },
              'the trace header');
    return;
}

sub invalid_input {
    my ($name) = @_;

    my @queue = $sqs->queue($name, MaximumMessageSize => 1024);
    my @send = (SendMessage => @queue, MessageBody => 'x');
    my $text = typed(String => 'x');
    my @attributes = (
        (map { +{ $_ => $text } } qw/.a a. a..b aWs.a Amazon.a ezgh.a a:b/, '',
                                  "\x{180}", 'a' x 257),
        (map { +{ a => typed($_, 'x') } } qw/string Strings String. Binary/, ''),
        (map { +{ a => typed(Number => $_) } } qw/x . 1e 1..2 - 2e126 1e-129/,
                                               '1' x 39),
        (map { +{ a => typed(String => $_) } } '', "\0", 'x' x 1017),
        { a => { %$text, BinaryValue => 'AA==' } },
        { map { ("a$_" => $text) } 1 .. 11 });

    is($sqs->error(@send, MessageAttributes => $attributes[$_]),
       'InvalidParameterValue', "attribute $_") for 0 .. $#attributes;
    is($sqs->error(@send, @$_), 'InvalidParameterValue', $_->[0])
        for pairs DelaySeconds => 901, DelaySeconds => -1,
            MessageGroupId => 'a b', MessageDeduplicationId => 'd',
            MessageBody => 'x' x (2**20 + 1),
            MessageSystemAttributes => { Other => $text };
    is($sqs->error(@send, MessageBody => "12345${_}6789"),
       'InvalidMessageContents', 'forbidden character')
        for "\0", "\x1f", "\x{ffff}";
    is($sqs->error(@send, MessageAttributes => { a => { %$text, $_ => ['AAAA'] } }),
       'UnsupportedOperation', $_) for qw/StringListValues BinaryListValues/;
    is($sqs->error(@send, MessageBody => ''), 'MissingParameter', 'no body');
    is($sqs->error(ReceiveMessage => @queue, @$_), 'InvalidParameterValue',
       $_->[0]) for pairs MaxNumberOfMessages => 0, MaxNumberOfMessages => 11,
                    WaitTimeSeconds => 21, VisibilityTimeout => 43201,
                    AttributeNames => [('a') x 101], Padding => 'x' x 16384;
    is_deeply([$sqs->receive(@queue)], [], 'nothing was stored');

    is($sqs->error(@send, MessageAttributes => { a => $_ }), '', 'at a limit')
        for typed(String => 'x' x 1016), typed(Binary => 'AAAA' x 338),
            { %$text, StringListValues => [], BinaryListValues => [] },
            map { typed(Number => $_) } qw/1e126 .1E-127 0 +5./, '9' x 38;
    return;
}

sub batches {
    my ($name) = @_;

    my @queue = $sqs->queue($name, MaximumMessageSize => 1024);
    my %body = (MessageBody => 'x');
    my %invalid = (
        EmptyBatchRequest => [],
        TooManyEntriesInBatchRequest => [(\%body) x 200],
        BatchEntryIdsNotDistinct => [\%body, { %body, Id => 'e0' }],
        InvalidBatchEntryId => [{ %body, Id => 'a.b' }],
        BatchRequestTooLong => [({ MessageBody => 'x' x 600_000 }) x 2]);

    is($sqs->error(SendMessageBatch => @queue, entries(@{ $invalid{$_} })), $_, $_)
        for sort keys %invalid;

    my $sent = $sqs->call(SendMessageBatch => @queue, entries(
        (map { +{ MessageBody => $_ } } "\0", 'a', 'x' x 1025, 'b'),
        { %body, DelaySeconds => 900 }, { %body, MessageDeduplicationId => 'd' }));
    my @messages = $sqs->receive(@queue);

    is(outcomes($sent), 'e1 e3 e4 e0:InvalidMessageContents '
       . 'e2:InvalidParameterValue e5:InvalidParameterValue', 'partial failure');
    is_deeply([map { @$_{qw/MessageId MD5OfBody/} } @messages],
              [map { @$_{qw/MessageId MD5OfMessageBody/} }
                   @{ $sent->{Successful} }[0, 1]], 'results match their entries');

    my @handles = map { +{ %$_{ReceiptHandle} } } { ReceiptHandle => 'x\\' },
                      @messages;

    is(outcomes($sqs->call(ChangeMessageVisibilityBatch => @queue, entries(
           (map { +{ %$_, VisibilityTimeout => 0 } } @handles[0, 1]), $handles[2]))),
       'e1 e0:ReceiptHandleIsInvalid e2:MissingParameter', 'visibility batch');

    my ($again) = $sqs->receive(@queue);

    is($sqs->error(ChangeMessageVisibility => @queue, %{ $handles[1] },
                   VisibilityTimeout => 600), '', 'earlier handle');
    is($sqs->error(ChangeMessageVisibility => @queue, %$again{ReceiptHandle},
                   VisibilityTimeout => 900), '', 'latest handle');
    is(outcomes($sqs->call(DeleteMessageBatch => @queue, entries(@handles))),
       'e1 e2 e0:ReceiptHandleIsInvalid', 'delete batch');
    is($sqs->error(DeleteMessage => @queue, %$again{ReceiptHandle}), '',
       'a delete of a deleted message');
    is_deeply([@{ $sqs->attributes(@queue) }{
        map { "ApproximateNumberOfMessages$_" } '', 'NotVisible', 'Delayed' }],
        [0, 0, 1], 'only the delayed message is left');
    return;
}

sub fifo {
    my ($name) = @_;

    my @queue = $sqs->queue("$name.fifo");
    my @send = (SendMessage => @queue, MessageBody => 'a');
    my @ids = (MessageGroupId => 'g"', MessageDeduplicationId => 'd\\');

    is($sqs->error(@send), 'MissingParameter', 'no group');
    is($sqs->error(@$_), 'InvalidParameterValue', 'invalid in a FIFO queue')
        for [@send, @ids[0, 1]], [@send, @ids, DelaySeconds => 1],
            [SendMessageBatch => @queue,
             entries({ MessageBody => 'x', @ids }, { MessageBody => 'x' })];

    my $first = $sqs->call(@send, @ids, DelaySeconds => 0);

    is_deeply($sqs->call(@send, @ids, MessageBody => 'b'),
              { %$first, MD5OfMessageBody => md5_hex('b') }, 'a duplicate');

    $sqs->call(SetQueueAttributes => @queue,
               Attributes => { ContentBasedDeduplication => 'True' });

    my ($next) = map { $sqs->call(@send, @ids[0, 1], MessageBody => "c\n") } 1, 2;

    cmp_ok($next->{SequenceNumber}, 'gt', $first->{SequenceNumber}, 'it rises');
    is_deeply([map { @{ $_->{Attributes} }{'SequenceNumber', @ids[0, 2]} }
                   $sqs->receive(@queue)],
              [$first->{SequenceNumber}, @ids[1, 3],
               $next->{SequenceNumber}, $ids[1], sha256_hex("c\n")], 'received');
    return;
}

for my $protocol (qw/json query/) {
    $sqs = NgxQueues::Sqs->new($server, protocol => $protocol);

    subtest "$protocol: $_", main->can($_), "$protocol-$_"
        for qw/round_trip invalid_input batches fifo/;
}

$server->finish;

done_testing;
