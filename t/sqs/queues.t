#!/usr/bin/perl

# Managing queues through the SQS API, in both protocols.

use strict;
use warnings;

use JSON::PP qw/decode_json encode_json/;
use List::Util 'pairs';
use Test::More;

use NgxQueues::Server;
use NgxQueues::Settings 'extra_settings';
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(NgxQueues::Sqs::server_options(
    sender => 'queues.messages.send o/p/*-mine', owner => '* o/p/*-mine'));
my $arn = 'arn:aws:sqs:us-east-1:000000000000';
my $sqs;

sub redrive {
    my ($target, $count) = @_;

    return RedrivePolicy => encode_json({ deadLetterTargetArn => $target,
                                          maxReceiveCount => $count // '1' });
}

sub names {
    my ($urls) = @_;

    return join ' ', map { s/.*-//r } @$urls;
}

sub attributes {
    my ($name) = @_;

    my @queue = $sqs->queue($name, DelaySeconds => '5');
    my $all = $sqs->attributes(@queue);
    my %invalid = (
        InvalidAttributeName => [Nope => 1, QueueArn => 'a', FifoQueue => 'false',
                                 DeduplicationScope => 'queue'],
        InvalidAttributeValue => [VisibilityTimeout => 43201, Policy => '{}',
            MaximumMessageSize => 1023, MessageRetentionPeriod => '',
            KmsMasterKeyId => 'k', SqsManagedSseEnabled => 'true',
            RedriveAllowPolicy => '{"redrivePermission":"denyAll"}'],
        InvalidParameterValue => [RedrivePolicy => '[', redrive('x'),
                                  redrive("$arn:none"), redrive("$arn:$name", 0)]);

    is($queue[1], "http://sqs.test:9324/000000000000/$name", 'URL');

    for my $prefix (qw{/store /break /last}) {
        my $path = "$prefix/000000000000/$name";

        is($sqs->as(path => $_)->call(GetQueueUrl => QueueName => $name)->{QueueUrl},
           "http://sqs.test:9324$path", "URL at $_") for "$prefix/", $path;
        is($sqs->as(path => $path)->error('ListQueueTags'), '', 'it names the queue');
    }


    for my $code (sort keys %invalid) {
        for my $pair (pairs @{ $invalid{$code} }) {
            is($sqs->error($_ => @queue, QueueName => 'never',
                           Attributes => { DelaySeconds => 9, @$pair }),
               $code, "$_: @$pair") for qw/CreateQueue SetQueueAttributes/;
        }
    }

    is($sqs->error(GetQueueUrl => QueueName => 'never'), 'NonExistentQueue',
       'nothing was created');
    is_deeply($sqs->attributes(@queue), $all, 'nothing was changed');
    like(delete $all->{"${_}Timestamp"}, qr/^\d{10}$/, $_)
        for qw/Created LastModified/;
    is_deeply($all, { QueueArn => "$arn:$name", DelaySeconds => 5,
        VisibilityTimeout => 30, MaximumMessageSize => 2**20,
        MessageRetentionPeriod => 345_600, ReceiveMessageWaitTimeSeconds => 0,
        SqsManagedSseEnabled => 'false',
        (map { @$_{qw/sqs sqs_default/} } grep { $_->{sqs} && $_->{sqs_default} } extra_settings()),
        map { ("ApproximateNumberOfMessages$_" => 0) } '', qw/NotVisible Delayed/,
    }, 'defaults');
    is_deeply($sqs->call(GetQueueAttributes => @queue), {}, 'no names');
    is_deeply([$sqs->queue($name, @$_)], \@queue, 'an existing queue')
        for [], [DelaySeconds => '05', SqsManagedSseEnabled => 'FALSE'];
    is($sqs->error(CreateQueue => QueueName => $name,
                   Attributes => { DelaySeconds => 0 }),
       'QueueAlreadyExists', 'with another value');
    is($sqs->error(CreateQueue => QueueName => @$_), 'InvalidParameterValue',
       'invalid name') for ['a.fifo'], ['a/b'], ['a' x 81],
                           ['a', Attributes => { FifoQueue => 'true' }];

    my %fifo = (FifoQueue => 'true', DeduplicationScope => 'messageGroup',
                FifoThroughputLimit => 'perMessageGroupId',
                RedriveAllowPolicy => '{"redrivePermission": "allowAll"}');

    @queue = $sqs->queue("$name.fifo", %fifo);
    is_deeply({ %{ $sqs->attributes(@queue) }{keys %fifo} }, \%fifo, 'FIFO');
    is($sqs->error(SetQueueAttributes => @queue,
                   Attributes => { FifoQueue => 'false' }),
       'InvalidAttributeValue', 'the type is fixed');
    return;
}

sub policies {
    my ($name) = @_;

    my $store = $sqs->as(path => '/store/');
    my @queue = $store->queue($name, KmsMasterKeyId => 'alias/<k>');
    my @add = (AddPermission => @queue, Label => 'l', AWSAccountIds => ['1' x 12],
               Actions => [qw/SendMessage */]);

    is($sqs->attributes(@queue)->{KmsMasterKeyId}, 'alias/<k>', 'stored');
    is($sqs->attributes(@queue)->{KmsDataKeyReusePeriodSeconds}, 300,
       'a key has a default reuse period');
    is($sqs->error(@add), 'UnsupportedOperation', 'rejected by default');
    is($store->error(@add), $_, 'AddPermission') for '', 'InvalidParameterValue';
    is_deeply(decode_json($sqs->attributes(@queue)->{Policy})->{Statement}, [{
        Sid => 'l', Effect => 'Allow', Action => [qw/SQS:SendMessage SQS:*/],
        Principal => { AWS => 'arn:aws:iam::111111111111:root' },
        Resource => "$arn:$name" }], 'the statement');
    is($sqs->error(RemovePermission => @queue, Label => 'l'), $_,
       'RemovePermission') for '', 'InvalidParameterValue';
    $sqs->call(SetQueueAttributes => @queue, Attributes => { KmsMasterKeyId => '' });
    is($sqs->attributes(@queue)->{$_}, undef, "$_ is cleared")
        for qw/Policy KmsMasterKeyId KmsDataKeyReusePeriodSeconds/;

    my %kms = (KmsMasterKeyId => 'k');
    my %managed = (SqsManagedSseEnabled => 'true');

    is($store->error($_ => @queue, QueueName => "$name-2",
                     Attributes => { %kms, %managed }),
       'InvalidAttributeName', "$_ with both types of encryption")
        for qw/CreateQueue SetQueueAttributes/;

    for ([ \%kms, 'k false' ], [ \%managed, 'true' ], [ \%kms, 'k false' ]) {
        $store->call(SetQueueAttributes => @queue, Attributes => $_->[0]);
        is(join(' ', grep { defined } @{ $sqs->attributes(@queue) }{ keys %kms, keys %managed }),
           $_->[1], 'one type replaces the other');
    }

    return;
}

# Clients match these phrases of AWS.

sub phrases {
    my ($name) = @_;

    my @queue = $sqs->queue($name, MaximumMessageSize => 1024);
    my @large = (MessageBody => 'x' x 1025);
    my $too_long = qr/Message must be shorter than 1024 bytes\./;
    my $conflict = 'A queue already exists with the same name and a different '
                   . 'value for attribute DelaySeconds';

    for my $missing ('none', 'not a name') {
        like($sqs->call($_ => QueueUrl => $missing, QueueName => $missing, @large)
                 ->{message}, qr/^The specified queue does not exist\./, $_)
            for qw/GetQueueUrl SendMessage ReceiveMessage GetQueueAttributes
                   PurgeQueue DeleteQueue ListQueueTags/;
    }

    like($sqs->call(SendMessage => @queue, @large)->{message}, $too_long, 'size');
    like($sqs->call(SendMessageBatch => @queue, Entries => [{ Id => 'a', @large }])
             ->{Failed}[0]{Message}, $too_long, 'size in a batch');
    like($sqs->call(CreateQueue => QueueName => $name,
                    Attributes => { DelaySeconds => 1 })->{message},
         qr/^$conflict\b/, 'a conflict');
    return;
}

sub tags {
    my ($name) = @_;

    my %tags = ('<"&' => '', "\x{e9}" x 128 => "\x{1f600}" x 256);
    my @queue = %{ $sqs->call(CreateQueue => QueueName => $name,
                              tags => { a => 'x', A => 'y' }) };

    $sqs->call(TagQueue => @queue, Tags => \%tags);
    $sqs->call(UntagQueue => @queue, TagKeys => [qw/a absent/]);
    is($sqs->error(TagQueue => @queue, Tags => $_), 'InvalidParameterValue',
       'invalid tags') for { '' => 'x' }, { 'k' x 129 => '' }, { k => 'v' x 257 },
                           map { +{ map { $_ => '' } 1 .. $_ } } 48, 51;
    is_deeply($sqs->call(ListQueueTags => @queue), { Tags => { %tags, A => 'y' } },
              'the remaining tags');
    return;
}

sub listing {
    my ($name) = @_;

    my @list = (ListQueues => QueueNamePrefix => $name);

    is_deeply($sqs->call(@list), {}, 'no queues');
    $sqs->queue("$name-$_") for 100 .. 202, 'mine';

    my $page = $sqs->call(@list, MaxResults => 102);

    is(names($page->{QueueUrls}), join(' ', 100 .. 201), 'first page');
    $page = $sqs->call(@list, MaxResults => 2, %$page{NextToken});
    is_deeply([names($page->{QueueUrls}), $page->{NextToken}],
              ['202 mine', undef], 'last page');
    is(names($sqs->as(id => 'owner')->call(@list, MaxResults => 1)->{QueueUrls}),
       'mine', 'only permitted queues');
    is($sqs->error(@list, @$_), 'InvalidParameterValue', $_->[0])
        for pairs NextToken => 'x', MaxResults => 1001;
    return;
}

sub dead_letters {
    my ($name) = @_;

    my @dead = $sqs->queue($name);
    my @source = (SourceArn => "$arn:$name");
    my $foreign = "arn:aws:sqs:eu-west-1:123456789012:$name";
    my @queues = map { [$sqs->queue("$name-$_", redrive($foreign))] } qw/a b/;

    is($sqs->attributes(@{ $queues[0] })->{RedrivePolicy},
       qq({"deadLetterTargetArn":"$foreign","maxReceiveCount":1}), 'the policy');
    is($sqs->error(CreateQueue => QueueName => "$name-a",
                   Attributes => { redrive("$arn:$name", $_) }),
       $_ == 1 ? '' : 'QueueAlreadyExists', 'policies are compared') for 1, 2;
    is(names($sqs->call(ListDeadLetterSourceQueues => @dead)->{queueUrls}), 'a b',
       'sources');

    for my $queue (@queues) {
        $sqs->call(SendMessage => @$queue, MessageBody => $queue->[1]) for 1 .. 5;
        $sqs->receive(@$queue, VisibilityTimeout => 0) for 1, 2;
    }

    wait_for { $sqs->attributes(@dead)->{ApproximateNumberOfMessages} == 10 } 20;
    is_deeply([map { @{ $_->{Attributes} }{
                   qw/DeadLetterQueueSourceArn ApproximateReceiveCount/} }
               sort { $a->{Body} cmp $b->{Body} }
               $sqs->receive(@dead, VisibilityTimeout => 0)],
              [map { ("$arn:$name-$_", 2) x 5 } qw/a b/], 'dead letters');

    my $task = $sqs->call(StartMessageMoveTask => @source,
        DestinationArn => "$arn:$name-a", MaxNumberOfMessagesPerSecond => 1);
    my $latest = sub { $sqs->call(ListMessageMoveTasks => @source)->{Results}[0] };
    my %running = (%$task, @source, Status => 'RUNNING',
        DestinationArn => "$arn:$name-a", MaxNumberOfMessagesPerSecond => 1,
        ApproximateNumberOfMessagesToMove => 10);

    is_deeply({ %{ $latest->() }{keys %running} }, \%running, 'a running task');

    my $moved = $sqs->call(CancelMessageMoveTask => %$task)
        ->{ApproximateNumberOfMessagesMoved};

    is($sqs->error(@$_), 'ResourceNotFoundException', $_->[0])
        for [CancelMessageMoveTask => %$task],
            [ListMessageMoveTasks => SourceArn => "$arn:none"],
            [StartMessageMoveTask => @source, DestinationArn => "$arn:none"];
    is($sqs->error(CancelMessageMoveTask => TaskHandle => $_),
       'InvalidParameterValue', 'a malformed handle') for 'foobared', "x/$name";
    $sqs->call(StartMessageMoveTask => @source);
    wait_for { $latest->()->{Status} ne 'RUNNING' } 20;
    is_deeply([map { @$_{qw/Status ApproximateNumberOfMessagesMoved TaskHandle/} }
        @{ $sqs->call(ListMessageMoveTasks => @source, MaxResults => 9)->{Results} }],
        ['COMPLETED', 10 - $moved, undef, 'CANCELLED', $moved, undef], 'history');

    is($sqs->error(DeleteQueue => @dead), $_, 'deleting a dead-letter queue')
        for '', 'NonExistentQueue';
    is($sqs->attributes(@$_)->{RedrivePolicy}, undef, 'detached') for @queues;
    return;
}

sub permissions {
    my ($name) = @_;

    my ($sender, $owner) = map { $sqs->as(id => $_) } qw/sender owner/;
    my @mine = ($sqs->queue("$name-mine"), QueueName => "$name-mine",
                SourceArn => "$arn:$name-mine", TaskHandle => "id/$name-mine",
                MessageBody => 'x');
    my @other = $sqs->queue($name, redrive("$arn:$name-mine"));

    is($sender->error($_ => @mine), '', "sender: $_") for qw/GetQueueUrl SendMessage/;
    is($sender->error($_ => @mine), 'AccessDenied', "sender: $_") for qw/
        ReceiveMessage DeleteMessage DeleteMessageBatch ChangeMessageVisibility
        ChangeMessageVisibilityBatch CreateQueue GetQueueAttributes PurgeQueue
        SetQueueAttributes DeleteQueue ListQueues ListDeadLetterSourceQueues
        TagQueue UntagQueue ListQueueTags AddPermission RemovePermission
        StartMessageMoveTask CancelMessageMoveTask ListMessageMoveTasks/;
    is($owner->error(@$_), 'AccessDenied', "another queue: $_->[0]")
        for [SendMessageBatch => @other], [GetQueueUrl => QueueName => 'none'],
            [SetQueueAttributes => @mine, Attributes => { redrive("$arn:$name") }],
            [StartMessageMoveTask => @mine, DestinationArn => "$arn:$name"],
            [DeleteQueue => @mine];
    is_deeply($owner->call(ListDeadLetterSourceQueues => @mine), {},
              'other sources are hidden');

    my $limited = $sqs->as(path => '/limited/');
    my ($message) = $limited->receive(@mine);

    is((map { $limited->error(SendMessage => @mine) } 1 .. 5)[-1],
       'RequestThrottled', 'rate limit');
    is($limited->error(DeleteMessage => @mine, %$message{ReceiptHandle}), '',
       'deletes are not limited');
    return;
}

for my $protocol (qw/json query/) {
    $sqs = NgxQueues::Sqs->new($server, protocol => $protocol);

    subtest "$protocol: $_", main->can($_), "$protocol-$_"
        for qw/attributes policies phrases tags listing dead_letters permissions/;
}

$server->finish;

done_testing;
