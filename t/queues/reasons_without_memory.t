#!/usr/bin/perl

# Failures that workers report while their project or Redis is full.

use strict;
use warnings;

use Test::More;

use NgxQueues::Filler 'random_text';
use NgxQueues::Messages qw/peek_all reason/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my %KIND = (standard => [], fifo => [ kind => 'fifo' ], fair => [ maxInFlightPerGroup => 100 ]);
my $NO_REASON = 'worker: No reason was recorded.';
my $server = NgxQueues::Server->new(redis => { clock => 1 },
    http => join '', map { "queues_project_limit o/$_-short memory=1m; queues_project_limit o/$_-long memory=1m;" }
                         keys %KIND);

# Returns a queue with 20 jobs and three attempts, and its dead-letter queue.
sub job_queues {
    my ($kind, $project) = @_;
    my @common = ($server, project => $project, visibilityTimeoutSeconds => 600, @{ $KIND{$kind} });
    my $dead = NgxQueues::Queue->new(@common);
    my $queue = NgxQueues::Queue->new(@common, redrivePolicy => {
        deadLetterQueueId => $dead->name, maxReceiveCount => 3 });

    $queue->send(map { +{ body => "job $_", $kind eq 'standard' ? () : (groupId => "g$_"),
                          $kind eq 'fifo' ? (deduplicationId => "d$_") : () } } 1 .. 20);

    return $queue, $dead;
}

sub fill {
    my ($project) = @_;
    my $filler = NgxQueues::Queue->new($server, project => $project);

    for my $bytes (50_000, 1_000, 1) {
        wait_for { $filler->post('/messages', { body => random_text($bytes) })->{status} == 429 }
            or die "$project does not fill\n";
    }

    return;
}

# Skips the earlier backoff, and fails all jobs in batches.
sub fail_all {
    my ($queue, $reason) = @_;

    $server->redis->advance(10);

    my @jobs = $queue->drain;

    $queue->fail(undef, $reason, splice @jobs, 0, 10) while @jobs;

    return;
}

sub tally {
    my (@reasons) = @_;
    my %count;

    $count{ $_ // 'none' }++ for @reasons;

    return \%count;
}

sub waiting { return tally(map { $_->{lastFailure} } peek_all($_[0], 'state=retrying')) }
sub dead_letters { return tally(map { reason($_) } peek_all($_[0])) }

for my $kind (sort keys %KIND) {
    subtest "$kind: a full project keeps short reasons" => sub {
        my ($queue, $dead) = job_queues($kind, "o/$kind-short");
        my $reason = 'model file is missing; ' x 6;     # 20 of them fit only once

        fill("o/$kind-short");

        for my $attempt (1, 2) {
            fail_all($queue, $reason);
            is_deeply(waiting($queue), { "worker: $reason" => 20 }, "attempt $attempt");
        }

        fail_all($queue, $reason);
        is_deeply(dead_letters($dead), { "worker: $reason" => 20 }, 'the dead letters');
    };

    subtest "$kind: a full project keeps a sample of long reasons" => sub {
        my ($queue, $dead) = job_queues($kind, "o/$kind-long");
        my $reason = 'y' x 1024;

        fill("o/$kind-long");

        for my $attempt (1, 2) {
            fail_all($queue, $reason);
            is_deeply(waiting($queue), { "worker: $reason" => 4, $NO_REASON => 16 }, "attempt $attempt");
        }

        is($queue->get->{json}{totals}{failedAttempts}, 40, 'all failures count');
        fail_all($queue, $reason);
        is_deeply(dead_letters($dead), { "worker: $reason" => 4, none => 16 }, 'no dead letter is a timeout');
    };

    subtest "$kind: a full Redis keeps a sample" => sub {
        my ($queue, $dead) = job_queues($kind, "o/$kind-redis");
        my ($reason, @jobs) = ('y' x 1024, $queue->drain);

        $server->redis->client->call(qw/CONFIG SET maxmemory 1/);
        $queue->dead_letter($reason, splice @jobs, 0, 10) while @jobs;
        $server->redis->client->call(qw/CONFIG SET maxmemory 0/);
        is_deeply(dead_letters($dead), { "worker: $reason" => 4, none => 16 }, 'all moved');
    };
}

$server->finish;
done_testing;
