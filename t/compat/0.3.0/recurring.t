#!/usr/bin/perl

# Version 0.3.0 preserves the state of a queues_schedule and delivers its runs.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Enqueue qw/project queue schedule_states/;
use NgxQueues::Process ();
use NgxQueues::Server;
use NgxQueues::Wait;

my $clock = NgxQueues::Clock->new(stopped_at => 2_000_000_000);

$clock->advance(0.95);

my $release = NgxQueues::Server->new(redis => { clock => $clock }, module =>
    "$NgxQueues::Process::top/build/release-0.3.0/build/ngx_queues_module.so");
my $node = NgxQueues::Server->new(node_of => $release, http =>
    'queues_queue acme/shop/jobs; queues_schedule tick acme/shop/jobs every=1s;');
my $old = $release->client;
my $jobs = project . '/queues/jobs';

wait_for { schedule_states($release->redis) };
$clock->advance(1);

my $message = wait_for { $old->post("$jobs/messages/receive", {})->{json}{messages}[0] };

is_deeply($message->{attributes},
          { 'ezgh.schedule' => 'tick', 'ezgh.scheduledFor' => '2033-05-18T03:33:21Z' },
          'the release delivers a run');
is($old->patch($jobs, { maxBacklog => 5 })->{status}, 200, 'it updates the queue');
is($old->post("$jobs/purge", {})->{status}, 202, 'and purges it');
is(queue($node->client, 'jobs')->{schedules}[0]{lastRunAt}, '2033-05-18T03:33:21Z',
   'the state is preserved');

$_->finish for $node, $release;

done_testing;
