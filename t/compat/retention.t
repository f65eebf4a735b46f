#!/usr/bin/perl

# Queues that the release has stored keep their retention, and dead-letter at expiry.
# The release treats those of this version as it treats its own.

use strict;
use warnings;

use Test::More;

use NgxQueues::Messages qw/bodies consume_all queue_pair send_all/;
use NgxQueues::Queue;
use NgxQueues::Release;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $DAY = 86_400;
my %options = (NgxQueues::Sqs::server_options(), redis => { clock => 1 });
my $release = NgxQueues::Server->new(%options, module => NgxQueues::Release::release_module());
my @pairs = map { [ queue_pair($release, $_) ] } qw/standard fifo/;

send_all($_->[0], qw/a1 a2/) for @pairs;
$release->quit;

my $current = NgxQueues::Server->new(NgxQueues::Sqs::server_options(), node_of => $release);

sub read_at { my ($node, $name) = @_; return NgxQueues::Queue->existing($node, 'o/p', $name) }

@pairs = map { [ map { read_at($current, $_->name) } @$_ ] } @pairs;

for my $pair (@pairs) {
    is($pair->[0]->is('retentionSeconds'), 4 * $DAY, 'a stored queue keeps its retention');
    is($pair->[0]->counts, '2 0 0', 'and its messages');
}

$release->redis->advance(4 * $DAY);

for my $pair (@pairs) {
    wait_for { $pair->[0]->counts eq '0 0 0' };
    is(bodies(consume_all($pair->[1])), 'a1 a2', 'which become dead letters');
}

my $sqs = NgxQueues::Sqs->new($current);
my $arn = $sqs->attributes($sqs->queue('dead'))->{QueueArn};

$sqs->queue('sqs', RedrivePolicy => qq({"deadLetterTargetArn":"$arn","maxReceiveCount":4}));
$release->start;

my $queue = read_at($release, 'sqs');

ok(!exists $queue->is('redrivePolicy')->{onExpiry}, 'the release finds no onExpiry in a queue of SQS');
is($release->client->patch($queue->path, { maxBacklog => 5 })->{status}, 200, 'and updates it');
ok(!read_at($current, 'sqs')->is('deadLettersOnExpiry'), 'which keeps its expiry');

$current->finish;
$release->finish;
done_testing;
