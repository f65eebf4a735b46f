#!/usr/bin/perl

# A job that falls due wakes neither maintenance nor every nginx worker. The calls
# come from nginx's timers, so this test runs in real time.

use strict;
use warnings;

use List::Util qw/max sum0/;
use Test::More;
use Time::HiRes 'time';

use NgxQueues::Calls;
use NgxQueues::Idle;
use NgxQueues::Jobs;
use NgxQueues::RedisServer;

my ($JOBS, $JOBS_PER_SECOND, $CONSUMERS) = (160, 40, 40);
my $DELAY = 1;

# By the number of nginx workers, each of which runs maintenance.
my %MAX_MAINTENANCE_PER_SECOND = (1 => 8, 8 => 32);
my $MAX_CALLS_PER_JOB = 4.5;

# Returns the number of calls by function, and the seconds during which jobs fell due.

sub run_delayed_jobs {
    my ($workers) = @_;

    my $redis = NgxQueues::RedisServer->new;
    my $server = job_server(redis => $redis, workers => $workers);
    my $queue = job_queue($server);
    my $jobs = NgxQueues::Jobs->new($queue, sub { 1 });

    $jobs->add_consumers($server, $CONSUMERS / $workers);
    $queue->parked($workers);
    sleep_idle(0.1);

    my $monitor = NgxQueues::Calls->new($redis);
    my $started = time;
    my %calls;

    for my $sent (1 .. $JOBS) {
        $queue->send({ body => 'x' x 200, delaySeconds => $DELAY });
        $jobs->work_for($started + $sent / $JOBS_PER_SECOND - time);
    }

    $jobs->work_until(sub { $jobs->succeeded == $JOBS }, 5);

    my $seconds = time - $started - $DELAY;

    $calls{ $_->{name} }++ for $monitor->seen;
    note(join ', ', map { "$_ $calls{$_}" } sort keys %calls);
    $jobs->disconnect;
    $server->finish;

    return (\%calls, $seconds);
}

for my $workers (1, 8) {
    my ($calls, $seconds) = run_delayed_jobs($workers);
    my $maintenance = sum0(map { $_ // 0 } delete @$calls{qw/maintain project_note/}) / $seconds;
    my $per_job = sum0(values %$calls) / $JOBS;

    # Periodic calls continue while a slow machine falls behind the schedule.
    my $slowdown = max(1, $seconds * $JOBS_PER_SECOND / $JOBS);

    cmp_ok($maintenance, '<=', $MAX_MAINTENANCE_PER_SECOND{$workers},
           sprintf 'worker_processes %d: %.1f maintenance calls per second', $workers, $maintenance);
    cmp_ok($per_job, '<=', $MAX_CALLS_PER_JOB * $slowdown,
           sprintf 'worker_processes %d: %.2f other calls per job', $workers, $per_job);
}

done_testing;
