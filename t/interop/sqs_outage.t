#!/usr/bin/perl

# AWS's SDKs and Dramatiq while Redis is down. The SDKs' retries follow the real
# time, so the outages do too.
#
# A sender sends each line of its input, and prints "LINE sent|failed MILLISECONDS".

use strict;
use warnings;

use List::Util qw/max uniq/;
use POSIX 'mkfifo';
use Test::More;
use Time::HiRes qw/sleep time/;

use NgxQueues::Process qw/reap slurp spurt temp_dir/;
use NgxQueues::RedisCluster;
use NgxQueues::RedisSentinel;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::SqsPrograms qw/build_programs start_program/;
use NgxQueues::Wait;

my $NGINX_WORKERS = 3;
my $RETRY_DELAY_MS = 5000;

my $programs = "$NgxQueues::Process::top/t/interop/sqs";
my ($java, $go, $python) = build_programs();
my $modules = "$NgxQueues::Process::top/build/client";

my %senders = (
    boto3 => [$python, "$programs/python/sender.py"],
    Go => ["$go/sender"],
    Java => [@$java, 'interop.Sender'],
    JavaScript => ['node', "$programs/sender.mjs"],
);

my ($server, $sqs, $dir, %inputs);

sub start_server {
    my ($redis, $directives) = @_;

    my %options = NgxQueues::Sqs::server_options();

    $options{http} .= $directives // '';
    $server = NgxQueues::Server->new(%options, workers => $NGINX_WORKERS, redis => $redis);
    $sqs = NgxQueues::Sqs->new($server);
    $dir = temp_dir();

    return;
}

# Returns a function that sleeps until that many seconds into the outage.

sub stop_redis {
    my ($redis) = @_;

    $redis->shutdown;

    my $start = time;

    return sub { sleep max(0, $start + $_[0] - time) };
}

# The visible, delayed and in-flight messages. A worker may still be reconnecting.

sub counts {
    my ($queue) = @_;

    my $counts = wait_for { $sqs->attributes(QueueUrl => $queue) };

    return join ' ', map { $counts->{"ApproximateNumberOfMessages$_"} } '', qw/Delayed NotVisible/;
}

sub start_sender {
    my ($name, %env) = @_;

    mkfifo("$dir/$name.input", oct 600) or die "mkfifo: $!\n";

    my $pid = start_program($server, "$dir/$name", { MODULES => $modules, %env },
                            'sh', '-c', 'exec "$@" <"$0"', "$name.input", @{ $senders{ $name =~ s/-.*//r } });

    open $inputs{$name}, '>', "$dir/$name.input" or die "$name.input: $!\n";

    return $pid;
}

sub start_sends {
    my ($body, @names) = @_;

    syswrite $inputs{$_}, "$body\n" for @names;

    return;
}

# A result is "sent" or "failed", and then "after a wait" or "immediately".

sub results_are {
    my ($body, $expected, @names) = @_;

    for my $name (@names) {
        my ($result, $ms);

        wait_for { ($result, $ms) = slurp("$dir/$name") =~ /^$body (\w+) (\d+)$/m; $result } 90
            or die slurp("$dir/$name");

        like($result . ($ms < $RETRY_DELAY_MS ? ' immediately' : ' after a wait'), $expected,
             "$body: $name, in $ms ms");
    }

    return;
}

sub sdks {
    my ($redis, $primary, $directives) = @_;

    start_server($redis, $directives);
    $sqs->queue('jobs');

    my @default = sort keys %senders;
    my @single = map { "$_-once" } @default;
    my @pids = (map({ start_sender($_) } @default), map { start_sender($_, AWS_MAX_ATTEMPTS => 1) } @single);

    start_sends(before => @default, @single);
    results_are(before => qr/^sent/, @default, @single);

    my $at = stop_redis($primary);

    start_sends(restart => @default, @single);
    $at->(3);
    $redis->start;
    results_are(restart => qr/sent after a wait/, @default);
    results_are(restart => qr/failed immediately/, @single);
    is(counts('jobs'), (2 * @default + @single) . ' 0 0', 'each send is stored once');

    $at = stop_redis($redis);
    $at->(15);
    start_sends(outage => @default);
    results_are(outage => qr/failed immediately/, @default);

    close $_ for values %inputs;
    reap($_, 60) for @pids;

    return $server->finish;
}

sub jobs {
    my ($event) = @_;

    return uniq sort(slurp("$dir/work") =~ /^$event (\S+)$/mg);
}

sub start_dramatiq {
    my (%env) = @_;

    return start_program($server, "$dir/work", { PYTHONPATH => "$programs/python", %env },
                         $python, qw/-m dramatiq --processes 1 actors/);
}

sub stop_dramatiq {
    my ($pid) = @_;

    kill TERM => $pid;

    return reap($pid, 90);
}

# Dramatiq retries a job by sending a copy, and deletes the original even if that
# send fails. So the failing jobs are lost if only the deletes wait, or if a delete
# still waits when the send has given up.
#
# Redis stops at 0 seconds. It then starts and stops in turn at the case's times.

sub dramatiq {
    my (%case) = @_;

    my @jobs = qw/fail1 fail2 fail3 fail4 pass1 pass2/;

    start_server({ aof => 1, clock => 1 });
    reap(start_program($server, "$dir/send", {}, $python, "$programs/python/actors.py", @jobs), 60) == 0
        or die slurp("$dir/send");

    my $worker = start_dramatiq(%{ $case{env} // {} });

    wait_for { jobs('started') == @jobs } 60;

    my $redis = $server->redis;
    my $at = stop_redis($redis);

    spurt("$dir/go", '');

    for my $seconds (@{ $case{times} }) {
        $at->($seconds);
        $redis->running ? $redis->shutdown : $redis->start;
    }

    if ($case{in_flight}) {
        stop_dramatiq($worker);
        is(counts('default'), '0 0 ' . @jobs, 'every job is left in flight');
        $redis->advance(12 * 3600);
        $worker = start_dramatiq();
    }

    ok((wait_for { jobs('finished') == @jobs && counts('default') eq '0 0 0' } 60), 'every job finishes, and is deleted')
        or diag(substr slurp("$dir/work"), -4000);
    stop_dramatiq($worker);

    return $server->finish;
}

subtest 'one server' => sub {
    my $redis = NgxQueues::RedisServer->new(aof => 1);

    sdks($redis, $redis);
};

subtest Sentinel => sub {
    my $redis = NgxQueues::RedisSentinel->new(aof => 1, replicas => 2);

    sdks($redis, $redis->primary, 'queues_redis_replicas all 2s;');
};

subtest Cluster => sub {
    my $redis = NgxQueues::RedisCluster->new(aof => 1, replicas => 1);

    sdks($redis, $redis->owner('ngxq:{o/p}'), 'queues_redis_replicas 1 2s;');
};

subtest 'Dramatiq, 4 seconds' => \&dramatiq, times => [4];
subtest 'Dramatiq, 14 seconds' => \&dramatiq, times => [14], in_flight => 1;
subtest 'Dramatiq, two outages' => \&dramatiq, times => [7, 9, 14], in_flight => 1;
subtest 'Dramatiq, two attempts' => \&dramatiq, times => [8], in_flight => 1, env => { AWS_MAX_ATTEMPTS => 2 };

done_testing;
