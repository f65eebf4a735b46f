#!/usr/bin/perl

# Nodes of 0.5.0 share the list of waiting workers, but follow up on no notification.

use strict;
use warnings;

use Test::More;

use NgxQueues::Idle;
use NgxQueues::Queue;
use NgxQueues::Release;
use NgxQueues::WakeUps qw/run_history listed_poll stop_worker/;

NgxQueues::Release::use_release('0.5.0');

my $site = NgxQueues::Release->new(acl => 1, workers => 1);
my ($release, $failed, $current) = ($site->server, $site->node, $site->current);
my @queues = map { NgxQueues::Queue->new($release, project => "acme/$_") } qw/sent passed/;

# This lists the current worker without a long poll. Its maintenance then comes to rest.

$queues[1]->receive(at => $current->client, waitSeconds => 1);
sleep_idle(1.3);

my @abandoned = map { listed_poll($_, $failed) } @queues;
my @polls = map { listed_poll($_, $release) } @queues;

sleep_idle(0.1);

my $stopped = stop_worker($failed);

$queues[0]->send({ at => $current->client }, 'sent');
$queues[1]->send('passed on');

my @responses = responses_within(5, @polls);

is(shift(@responses)->{json}{messages}[0]{body}, $_,
   "a current node follows up on a notification that it has $_") for 'sent', 'passed on';

$_->reset for @abandoned;
kill CONT => $stopped;

subtest standard => sub { run_history([$release, $failed, $current], 40) };
subtest FIFO => sub { run_history([$release, $failed, $current], 20, kind => 'fifo') };

$_->finish for $failed, $current, $site;

done_testing;
