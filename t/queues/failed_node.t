#!/usr/bin/perl

# Long polls on a healthy node are served although Redis notifies a failed one.

use strict;
use warnings;

use Test::More;

use NgxQueues::Idle;
use NgxQueues::Messages qw/queue_pair send_all/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::WakeUps qw/listed_poll stop_worker/;

my $healthy = NgxQueues::Server->new(
    server => 'location = /sqs { queues_sqs_api o/sqs; queues_auth off; }');
my @failed = map { NgxQueues::Server->new(node_of => $healthy) } 1, 2;

# With a project each, no case relies on the maintenance that another one causes.

my %queues = map {
    $_ => NgxQueues::Queue->new($healthy, project => "o/$_", visibilityTimeoutSeconds => 600,
                                kind => $_ eq 'fifo' ? 'fifo' : 'standard')
} qw/standard fifo keyed sqs delayed released/;

(my $source, $queues{dead}) = queue_pair($healthy, 'fifo', project => 'o/dead');
send_all($source, 'dead');
send_all($queues{released}, 'released');

my ($rejected, $released) = map { $_->receive } $source, $queues{released};
my @names = sort keys %queues;
my @abandoned;

for my $node (@failed) {
    push @abandoned, map { listed_poll($queues{$_}, $node) } @names;
}

sleep_idle(0.1);

my @stopped = map { stop_worker($_) } @failed;
my @polls = map { listed_poll($queues{$_}, $healthy) } @names;

sleep_idle(0.1);

send_all($queues{$_}, $_) for qw/standard fifo/;
$queues{keyed}->send({ body => 'keyed', key => 'k' });
$queues{delayed}->send({ body => 'delayed', delaySeconds => 1 });
$queues{released}->visibility(0, $released);
$source->dead_letter('broken', $rejected);
NgxQueues::Sqs->new($healthy, path => '/sqs')
    ->call(SendMessage => QueueUrl => $queues{sqs}->name, MessageBody => 'sqs');

ok(within_idle(sub { !grep { !$_->answered } @polls }, 5), 'no long poll waits for its timeout');

for my $name (@names) {
    my $poll = shift @polls;

    is($poll->answered && $poll->result->{json}{messages}[0]{body}, $name, "the $name message");
}

$_->reset for @abandoned;
kill CONT => @stopped;
$_->finish for @failed, $healthy;

done_testing;
