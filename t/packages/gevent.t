#!/usr/bin/perl

# A Python worker after gevent's monkey patching.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Packages '%PYTHON_ENV';
use NgxQueues::Process qw/reap slurp spawn stop temp_dir/;
use NgxQueues::Server;
use NgxQueues::Toolchains 'python_env';
use NgxQueues::Wait;

my $loop = $ENV{PYTHON_LOOP} // 'asyncio';

# No lease expires, however slow the machine is.
my $server = NgxQueues::Server->new(redis => { clock => NgxQueues::Clock->new(stopped_at => time) });
my ($app, $log);

sub start_worker {
    my ($method) = @_;

    $app->end if $app;
    $app = NgxQueues::Packages->new($server, 'python')->queue(finishedRetentionSeconds => 600);
    $app->call(configure => 'q');
    $log = temp_dir() . '/log';

    # The worker installs uvloop itself, after the monkey patching.
    my %env = (%PYTHON_ENV, PYTHONPATH => "$NgxQueues::Process::top/src/clients/python",
               QUEUES_URL => $server->url, QUEUES_KEY => $server->key, QUEUES_PROJECT => $app->{project});

    return spawn({ out => $log, env => \%env }, python_env(),
                 "$NgxQueues::Process::top/t/packages/gevent_worker.py", $method);
}

sub send_job {
    my ($name, %arguments) = @_;

    return $app->call(send => 'q', $name, \%arguments)->{messageId};
}

sub result { return $app->call(result => 'q', $_[0]) }

for my $method (qw/fork spawn/) {
    subtest $method => sub {
        my $parent = start_worker($method);
        my $text = 'x' x 900_000;

        ok(result(send_job(echo => text => $text)) eq $text, "a job and its result can exceed a pipe's buffer");
        ok(wait_for(sub { index(slurp($log), "$text logged") >= 0 }), 'so can a log record');
        like($app->error(result => 'q', send_job('crash'))->{lastFailure}, qr/exited with status 3/,
             'a crash is reported');
        is(result(send_job(hang => how => $_)), 'timeout', "a handler that $_ gets Interrupted")
            for 'sleeps', $method eq 'fork' ? ('computes', 'waits for a greenlet') : ();
        ok(result(send_job(echo_async => text => $text)) =~ /^$loop\S* x++\z/, "async job $_ runs in $loop")
            for 1 .. 4;
        is(result(send_job('hang_async')), 'timeout', 'an async handler is cancelled');
        kill TERM => $parent;
        is(reap($parent, 40), 0, 'SIGTERM stops the worker');
        unlike(slurp($log) =~ s/x{100,}//r, qr/Traceback/, 'gevent reports no error');
    };
}

my $parent = start_worker('fork');
my @children;

wait_for { (@children = slurp($log) =~ /child (\d+) has started/g) == 2 } or die slurp($log);
is_deeply(result(send_job('running_threads')), ['fork hook'], "a child does not run its parent's threads");
stop($parent, 'KILL', 20);
ok(wait_for(sub { !grep { NgxQueues::Server::alive($_) } @children }), 'the children end with a killed parent')
    or kill KILL => @children;

$server->finish;
done_testing;
