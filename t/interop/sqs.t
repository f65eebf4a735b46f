#!/usr/bin/perl

# AWS's SDKs for Java, Go and Python, and three workers with the settings of
# docs/compatible/sqs.md: Spring Cloud AWS, Go and Celery.
#
# With "send", a worker's program sends a job for each line "QUEUE JOB" of its input.
# A job's first letter is its FIFO group. With "work", it consumes jobs and jobs.fifo,
# and prints "started JOB" and "finished JOB". A job "fail..." fails, and "hold..."
# waits until it can remove a file of its name.

use strict;
use warnings;

use JSON::PP 'encode_json';
use POSIX 'mkfifo';
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Process qw/reap slurp spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::SqsPrograms qw/build_programs start_program/;
use NgxQueues::Wait;

my $MESSAGES = 'queues.messages.send,queues.messages.receive';
my ($MANUAL_PERMISSIONS) = block('docs/compatible/sqs.md', qr/keys create/) =~ /--permissions (\S+)/;
my $NGINX_WORKERS = 3;
my $TIMEOUT = 600;
my @QUEUES = qw/jobs jobs.fifo/;

my $top = $NgxQueues::Process::top;
my ($java, $go, $python) = build_programs();

# The settings for Spring and Go must not use the key of the other AWS services.

my @workers = (
    { name => 'Spring Cloud AWS', command => [@$java, 'interop.Worker'],
      env => { AWS_ACCESS_KEY_ID => 'other', SQS_KEY_ID => 'spring', LOGGING_LEVEL_IO_AWSPRING => 'debug' },
      stopping => qr/Stopping container/ },
    { name => 'Go', command => ["$go/worker"],
      env => { AWS_ACCESS_KEY_ID => 'other', SQS_KEY_ID => 'go' }, stopping => qr/stopping/ },
    { name => 'Celery', command => [$python, "$top/t/interop/sqs/python/worker.py"],
      env => { PYTHONPATH => "$top/docs/examples/sqs" }, stopping => qr/Warm shutdown/ },
);

my ($server, $sqs, $dir, $worker, $sender);

sub start_server {
    $server = NgxQueues::Server->new(
        NgxQueues::Sqs::server_options(go => "$MESSAGES *", spring => "queues.get,$MESSAGES *",
                                       manual => "$MANUAL_PERMISSIONS *"),
        workers => $NGINX_WORKERS, redis => { aof => 1, clock => 1 });
    $sqs = NgxQueues::Sqs->new($server);
    $dir = temp_dir();

    return;
}

sub start {
    my ($log, $env, @command) = @_;

    return start_program($server, "$dir/$log", $env, @command);
}

sub start_worker { return start(work => $worker->{env}, @{ $worker->{command} }, 'work') }

sub send_jobs {
    my ($queue, @jobs) = @_;

    syswrite $sender, "$queue $_\n" for @jobs;

    return;
}

sub jobs {
    my ($event, $pattern) = @_;

    my @jobs = slurp("$dir/work") =~ /^$event ($pattern)$/mg;

    return @jobs;
}

sub stored {
    my ($queue) = @_;

    my $counts = $sqs->attributes(QueueUrl => $queue);

    return $counts->{ApproximateNumberOfMessages} + $counts->{ApproximateNumberOfMessagesNotVisible};
}

sub eventually {
    my ($name, $condition) = @_;

    return if ok(wait_for(\&$condition, 90), $name);

    die map { substr slurp("$dir/$_"), -4000 } qw/send work/;
}

sub are_done {
    my ($name, @jobs) = @_;

    return eventually($name, sub {
        !grep({ !jobs(finished => $_) } @jobs) && !grep { stored($_) } @QUEUES
    });
}

# nginx's timers do not follow Redis's clock. A new job wakes the long polls.

sub end_timeouts {
    my ($queue) = @_;

    $server->redis->advance($TIMEOUT + 1);
    send_jobs($queue, 'wake' . int $server->redis->command('TIME')->[0]);

    return;
}

sub create_queues {
    for my $queue (@QUEUES) {
        $sqs->queue("dead-$queue");
        $sqs->queue($queue, VisibilityTimeout => $TIMEOUT, RedrivePolicy => encode_json({
            deadLetterTargetArn => "arn:aws:sqs:us-east-1:000000000000:dead-$queue",
            maxReceiveCount => 2,
        }));
    }

    return;
}

sub fifo_order {
    my @jobs = map { ("a$_", "b$_") } 1 .. 12;

    send_jobs('jobs.fifo', @jobs);
    are_done('FIFO jobs run', @jobs);
    is_deeply([jobs(started => 'a\d+'), jobs(started => 'b\d+')],
              [map({ "a$_" } 1 .. 12), map { "b$_" } 1 .. 12], 'once, in the order of each group');

    return;
}

sub dead_letter {
    my ($queue) = @_;

    send_jobs($queue, "fail-$queue");

    for my $attempt (1, 2) {
        eventually("$queue: attempt $attempt fails", sub {
            jobs(started => "fail-$queue") == $attempt && stored($queue) == 1
        });
        end_timeouts($queue);
    }

    eventually('the job becomes a dead letter', sub { stored("dead-$queue") && !stored($queue) });

    return;
}

sub start_redis {
    my $connections = sub { scalar(() = $server->error_log =~ /commands is ready/g) };
    my $before = $connections->();

    $server->redis->start;

    return wait_for { $connections->() >= $before + $NGINX_WORKERS } 60;
}

sub survives {
    my ($fault, $cause) = @_;

    send_jobs(jobs => "hold-$fault");
    eventually("a job runs before the $fault", sub { jobs(started => "hold-$fault") });
    $cause->();
    spurt("$dir/hold-$fault", '');
    send_jobs($_, "after-$fault-$_") for @QUEUES;
    are_done('it is deleted afterwards, and new jobs run',
             "hold-$fault", map { "after-$fault-$_" } @QUEUES);

    return;
}

# The reload ends the open long polls, so that the next ones find Redis down.

sub failed_polls {
    my $offset = length $server->access_log;

    $server->redis->shutdown;
    $server->reload(drained => 60);
    eventually('polls fail while Redis is down',
               sub { substr($server->access_log, $offset) =~ /" 503 / });
    eventually('the worker logs that', sub { slurp("$dir/work") =~ /A poll of the queue \S+ failed/ })
        if $worker->{name} eq 'Celery';
    start_redis();
    send_jobs($_, "after-outage-$_") for @QUEUES;

    return are_done('the worker goes on afterwards', map { "after-outage-$_" } @QUEUES);
}

# Returns the second worker.

sub slow_job {
    send_jobs(jobs => 'hold-slow');
    eventually('a slow job starts', sub { jobs(started => 'hold-slow') });

    my $pid = start_worker();

    end_timeouts('jobs');
    eventually('it is redelivered after its timeout', sub { jobs(started => 'hold-slow') == 2 });

    # One at a time: Spring cannot delete a message twice in a batch, here or on AWS.

    for my $run (1, 2) {
        spurt("$dir/hold-slow", '');
        eventually("run $run finishes, and the job is deleted",
                   sub { jobs(finished => 'hold-slow') == $run && !stored('jobs') });
    }

    return $pid;
}

sub graceful_stop {
    my ($pid) = @_;

    send_jobs(jobs => 'hold-stop');
    eventually('a job runs before SIGTERM', sub { jobs(started => 'hold-stop') });
    kill TERM => $pid;
    eventually('the worker begins to stop', sub { slurp("$dir/work") =~ $worker->{stopping} });
    spurt("$dir/hold-stop", '');
    ok(defined reap($pid, 90), 'it exits');
    is(jobs(finished => 'hold-stop') . ' ' . stored('jobs'), '1 0', 'after it has deleted the job');

    return;
}

# The manual warns of this.

sub without_dead_letter_queue {
    $sqs->call(SetQueueAttributes => QueueUrl => 'jobs', Attributes => { RedrivePolicy => '' });
    send_jobs(jobs => 'fail-alone');

    return eventually('without a dead-letter queue, a failed job is deleted',
                      sub { jobs(started => 'fail-alone') && !stored('jobs') });
}

subtest SDKs => sub {
    start_server();

    for my $program ([Java => @$java, 'interop.Sdk'], [Go => "$go/sdk"],
                     [boto3 => $python, "$top/t/client/sqs.py"])
    {
        my ($name, @command) = @$program;

        is(reap(start($name, {}, @command), 120), 0, $name) or diag(slurp("$dir/$name"));
    }

    is(stored('batched'), 0, "Java's batch manager has deleted its messages");
    $server->finish;
};

subtest "the manual's listener, with the manual's key" => sub {
    start_server();

    my $pid = start(work => { AWS_ACCESS_KEY_ID => 'other', SQS_KEY_ID => 'manual' }, @$java, 'interop.Worker', 'manual');

    eventually('it starts', sub { slurp("$dir/work") =~ /Started Worker/ });
    $sqs->call(SendMessage => QueueUrl => 'signups', MessageBody => 'Ada');
    eventually('creates its queue, and finishes a job', sub { slurp("$dir/work") =~ /^Welcome, Ada$/m && !stored('signups') });

    kill TERM => $pid;
    reap($pid, 60);
    $server->finish;
};

for my $each (@workers) {
    subtest $each->{name} => sub {
        $worker = $each;
        start_server();
        create_queues();

        mkfifo("$dir/input", oct 600) or die "mkfifo: $!\n";

        my $sending = start(send => $worker->{env}, 'sh', '-c', 'exec "$@" send <input', 'sh',
                            @{ $worker->{command} });
        my $first = start_worker();

        open $sender, '>', "$dir/input" or die "input: $!\n";

        fifo_order();
        dead_letter($_) for @QUEUES;
        survives(reload => sub { $server->reload(drained => 60) });
        survives(restart => sub { $server->redis->shutdown; start_redis() });
        failed_polls();
        graceful_stop($first);

        my @pids = (start_worker(), slow_job());

        without_dead_letter_queue() if $worker->{name} eq 'Celery';

        close $sender;
        is(reap($sending, 60), 0, 'the sender has had no error') or diag(slurp("$dir/send"));
        kill TERM => @pids;
        reap($_, 60) for @pids;
        $server->finish;
    };
}

done_testing;
