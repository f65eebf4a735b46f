#!/usr/bin/perl

# MessageGroupId on standard queues, FairGroups and MaxInFlightPerGroup.

use strict;
use warnings;

use Test::More;

use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;

my $server = NgxQueues::Server->new(NgxQueues::Sqs::server_options());
my $sqs;

sub stored {
    my (@queue) = @_;
    my $all = $sqs->attributes(@queue);

    return join ' ', map { $all->{$_} // '-' } qw/FairGroups MaxInFlightPerGroup/;
}

sub change {
    my ($name, %attributes) = @_;

    return $sqs->call(SetQueueAttributes => QueueUrl => $name,
                      Attributes => \%attributes)->{message} // 'ok';
}

sub create {
    my ($name, %attributes) = @_;

    return $sqs->call(CreateQueue => QueueName => $name, Attributes => \%attributes)->{message} // 'ok';
}

sub put {
    my ($name, @groups) = @_;
    my $id = 0;

    return $sqs->call(SendMessageBatch => QueueUrl => $name, Entries =>
                      [map { +{ Id => 'm' . ++$id, MessageBody => 'x', MessageGroupId => $_ } } @groups]);
}

sub receive {
    my ($name, $count) = @_;

    return $sqs->receive(QueueUrl => $name, MaxNumberOfMessages => $count, VisibilityTimeout => 600,
                         AttributeNames => ['All']);
}

sub groups { return join ' ', sort map { $_->{Attributes}{MessageGroupId} } @_ }

for my $protocol (qw/json query/) {
    $sqs = NgxQueues::Sqs->new($server, protocol => $protocol);

    my @queue = $sqs->queue($protocol, MaxInFlightPerGroup => 1);
    my $quoted = q{a"\\b};

    is(stored(@queue), 'true 1', "$protocol: a limit implies FairGroups");
    is(create($protocol, @$_), 'ok', "a repeated create with [@$_]")
        for [], [FairGroups => 'true'], [MaxInFlightPerGroup => 1];
    like(create($protocol, @$_), qr/different value for attribute $_->[0]/, "but not with @$_")
        for [FairGroups => 'false'], [MaxInFlightPerGroup => 0], [MaxInFlightPerGroup => 2];

    like(change($protocol, @{ $_->[0] }), $_->[1], "@{ $_->[0] } is rejected")
        for [[FairGroups => 1], qr/^FairGroups must be/],
            [[MaxInFlightPerGroup => 10_001], qr/from 0 to 10000/],
            [[FairGroups => 'false'], qr/only if MaxInFlightPerGroup is 0/],
            [[FairGroups => 'false', MaxInFlightPerGroup => 2], qr/only if MaxInFlightPerGroup is 0/];
    like(create('f.fifo', FifoQueue => 'true', @$_), qr/^$_->[0] applies only to standard/,
         "a FIFO queue rejects $_->[0]") for [FairGroups => 'true'], [MaxInFlightPerGroup => 1];

    put($protocol, $quoted, 'b', 'b');
    NgxQueues::Queue->existing($server, 'o/p', $protocol)->send({ body => 'x', groupId => $quoted });

    my @running = receive($protocol, 10);

    is(groups(@running), "$quoted b", 'the limit holds for sends of both APIs');
    $sqs->call(DeleteMessage => @queue, ReceiptHandle => $_->{ReceiptHandle}) for @running;
    is(groups(receive($protocol, 10)), "$quoted b", 'DeleteMessage frees the slots');

    change($protocol, MaxInFlightPerGroup => 0);
    is(stored(@queue), 'true -', 'FairGroups outlasts the limit');
    change($protocol, FairGroups => 'false');
    is(stored(@queue), '- -', 'neither is returned unless it is set');

    for ([true => qr/quiet/], [false => qr/^busy busy busy$/]) {
        my ($is_fair, $expected) = @$_;
        my $name = "$protocol-$is_fair";

        create($name, FairGroups => $is_fair);
        put($name, ('busy') x 10) for 1 .. 3;
        put($name, 'quiet');
        like(groups(receive($name, 3)), $expected, "behind a backlog with FairGroups=$is_fair");
    }

    create("$protocol-long", FairGroups => 'true');
    put("$protocol-long", ('long') x 10);
    receive("$protocol-long", 4);
    put("$protocol-long", ('short') x 10);
    is(groups(receive("$protocol-long", 4)), 'short short short short', 'the least busy group goes first');
}

$server->finish;

done_testing;
