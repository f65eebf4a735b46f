package NgxQueues::MixedJobs;

# Long polls on several nginx workers: each job gets exactly its attempts, and none
# waits for the end of a long poll. The nodes come from job_server(), and share a Redis.
#
#     check_mixed_jobs(@nodes);

use strict;
use warnings;

use Exporter 'import';
use List::Util qw/min shuffle sum0/;
use Test::More;
use Time::HiRes 'sleep';

use NgxQueues::Idle;
use NgxQueues::Jobs;
use NgxQueues::Queue;
use NgxQueues::Seed;
use NgxQueues::Wait;

our @EXPORT = 'check_mixed_jobs';

my $JOBS = 400;
my $MAX_ATTEMPTS = 3;

# Seconds of idle time: longer than a job's delays, but far below a long poll's 20 seconds.
my $PATIENCE = 6;

# Returns a new queue and its consumers, once they wait on every worker.

sub start_consumers {
    my ($nodes, $per_worker, $handler) = @_;

    my $queue = job_queue($nodes->[0], visibilityTimeoutSeconds => 3600,
                          retryPolicy => { delaysSeconds => [1] });
    my $jobs = NgxQueues::Jobs->new($queue, $handler // sub { 1 });

    $jobs->add_consumers($_, $per_worker) for @$nodes;
    $queue->parked(scalar map { $_->worker_pids } @$nodes);
    sleep_idle(0.05);

    return ($queue, $jobs);
}

sub check_attempts {
    my (@nodes) = @_;

    my @clients = map { $_->client(timeout => 60) } @nodes;
    my (@unsent, %failures, %expected, %attempts);

    for my $number (1 .. $JOBS) {
        my $body = "job$number";

        $failures{$body} = (0, 0, 0, 0, 1, 2, $MAX_ATTEMPTS)[$number % 7];
        $expected{$body} = [1 .. min($failures{$body} + 1, $MAX_ATTEMPTS)];
        push @unsent, { body => $body, $number % 3 ? () : (key => $body),
                        $number % 4 ? () : (delaySeconds => 1) };
    }

    my @hopeless = sort grep { $failures{$_} == $MAX_ATTEMPTS } keys %failures;
    my $attempts_left = map { @$_ } values %expected;
    my ($queue, $jobs) = start_consumers(\@nodes, 3, sub {
        my ($body, $attempt) = @{ $_[0] }{qw/body receiveCount/};

        push @{ $attempts{$body} }, $attempt;
        $attempts_left--;

        return $attempt > $failures{$body};
    });

    @unsent = shuffle @unsent;

    while (my @batch = splice @unsent, 0, (1, 1, 1, 2, 10)[rand 5]) {
        $queue->send({ at => $clients[rand @clients] }, @batch);
        $jobs->work_for(rand 0.03);
    }

    ok($jobs->work_until(sub { $attempts_left <= 0 }, $PATIENCE), 'no wake-up is lost');
    wait_for { $jobs->work_for(0); $queue->counts eq '0 0 0' };
    $jobs->disconnect;

    is_deeply(\%attempts, \%expected, 'each job gets exactly its attempts');

    my %totals = (sent => $JOBS, acknowledged => $JOBS - @hopeless, expired => 0,
                  deadLettered => scalar @hopeless, failedAttempts => sum0(values %failures));
    my $dead = NgxQueues::Queue->existing($nodes[0], $queue->{project}, 'orders-dead');

    is_deeply({ %{ $_->get($queue->path)->{json}{totals} }{ keys %totals } }, \%totals, 'totals')
        for @clients;
    is_deeply([sort map { $_->{body} } $dead->drain(visibilityTimeoutSeconds => 3600)],
              \@hopeless, 'jobs that always fail become dead letters');

    return;
}

# When a job is due within 250 ms, only one worker keeps a timer for it. Each worker in
# turn is the only one whose consumers stay, so the test need not know which that is.

sub check_disconnects {
    my (@nodes) = @_;

    my @workers = map { $_->worker_pids } @nodes;

    for my $index (keys @workers) {
        my ($queue, $jobs) = start_consumers(\@nodes, 2);

        $queue->send({ body => 'first', delaySeconds => 1 });
        sleep 0.2;
        $queue->send({ body => 'second', delaySeconds => 1 });
        wait_for { $jobs->work_for(0.03); $jobs->succeeded };
        $jobs->disconnect(grep { $_ != $workers[$index] } @workers);

        # On a slow machine, a consumer can get a job just before it disconnects.
        ok($jobs->work_until(sub { $jobs->succeeded == 2 }, 2) || $queue->counts =~ /^0 [12] 0/,
           "worker $index takes over");
        $jobs->disconnect;
    }

    return;
}

# No consumer returns from its job, so each worker in turn serves its last long poll.

sub check_busy_consumers {
    my (@nodes) = @_;

    for my $interval (0, 0.06) {
        my ($queue, $jobs) = start_consumers(\@nodes, 2);
        my @polls = $jobs->requests;

        for my $index (keys @polls) {
            $queue->send({ body => 'slow', delaySeconds => 1 });
            sleep($index == 0 ? 0.1 : $interval);
        }

        is(scalar(grep { $_->{json}{messages}[0] } responses_within($PATIENCE, @polls)),
           scalar @polls, "jobs that are due $interval seconds apart reach every consumer");
    }

    return;
}

sub check_mixed_jobs {
    my (@nodes) = @_;

    subtest 'plain, keyed, delayed and failing jobs' => \&check_attempts, @nodes;
    subtest 'consumers disconnect before a job is due' => \&check_disconnects, @nodes;
    subtest 'consumers stay busy' => \&check_busy_consumers, @nodes;

    return;
}

1;
