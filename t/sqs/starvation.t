#!/usr/bin/perl

# Delayed and failing messages do not keep SQS consumers from the other messages.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Starvation;

my $redis = NgxQueues::RedisServer->new(clock => NgxQueues::Clock->new(stopped_at => time));
my $server = NgxQueues::Server->new(redis => $redis, NgxQueues::Sqs::server_options());
my $sqs = NgxQueues::Sqs->new($server, protocol => 'json');
my ($queue_url, $queues);

sub call {
    my ($action, @parameters) = @_;

    my $result = $sqs->call($action, QueueUrl => $queue_url, @parameters);

    die "$action: ", explain($result) if $result->{error} || @{ $result->{Failed} // [] };

    return $result;
}

# Uses the batch form of the action if there are several entries.

sub call_for_each {
    my ($action, @entries) = @_;

    return call($action, %{ $entries[0] }) if @entries == 1;

    while (my @batch = splice @entries, 0, 10) {
        call("${action}Batch", Entries => [map { +{ Id => "e$_", %{ $batch[$_] } } } keys @batch]);
    }

    return;
}

sub new_queue {
    my (@bodies) = @_;

    $queue_url = $sqs->call(CreateQueue => QueueName => 'q' . ++$queues)->{QueueUrl};

    return call_for_each(SendMessage => map { +{ MessageBody => $_ } } @bodies);
}

# Receives once, passes the failing messages to $release, and deletes the others.
# Returns the bodies.

sub work {
    my ($size, $release) = @_;

    my @messages = @{ call(ReceiveMessage => MaxNumberOfMessages => 0 + $size)->{Messages} };
    my (@failed, @finished);

    push @{ $_->{Body} eq 'failing' ? \@failed : \@finished }, { %$_{'ReceiptHandle'} }
        for @messages;
    call_for_each(DeleteMessage => @finished);
    $release->(@failed) if @failed;

    return map { $_->{Body} } @messages;
}

my %releases = (
    'a timeout' => sub { $redis->advance(31) },
    'visibility 0' => sub {
        call_for_each(ChangeMessageVisibility => map { +{ %$_, VisibilityTimeout => 0 } } @_);
    },
);

for my $size (1, 10) {
    for my $name (sort keys %releases) {
        new_queue(('failing') x $size, plain_jobs(3 * $size));
        work($size, $releases{$name});
        takes_turns([map { [work($size, $releases{$name})] } 1 .. 6],
                    "$size per receive: messages take turns after $name");
    }

    my @received;

    new_queue(plain_jobs(5 * $size));

    for (1 .. 6) {
        call_for_each(SendMessage => ({ MessageBody => 'delayed', DelaySeconds => 1 }) x $size);
        $redis->advance(2);
        push @received, work($size);
    }

    is("@received", join(' ', plain_jobs(5 * $size), ('delayed') x $size),
       "$size per receive: delayed messages wait for older plain ones");
}

$server->finish;
is_deeply([$redis->check], [], 'the data in Redis is consistent');

done_testing;
