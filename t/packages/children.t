#!/usr/bin/perl

# The Python worker's child processes and signals, with each start method.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Packages '%PYTHON_ENV';
use NgxQueues::Process qw/reap slurp spawn stop temp_dir/;
use NgxQueues::Server;
use NgxQueues::Toolchains 'python_env';
use NgxQueues::Wait;

# No lease expires, however slow the machine is.
my $server = NgxQueues::Server->new(redis => { clock => NgxQueues::Clock->new(stopped_at => time) });
my ($app, $log);

sub new_project {
    $app->end if $app;
    $app = NgxQueues::Packages->new($server, 'python')->queue(finishedRetentionSeconds => 600);

    return $app->call(configure => 'q');
}

sub start {
    my ($file, @arguments) = @_;

    $log = temp_dir() . '/log';

    return spawn({ out => $log, env => { %PYTHON_ENV, QUEUES_URL => $server->url,
                       QUEUES_KEY => $server->key, QUEUES_PROJECT => $app->{project} } },
                 python_env(), '-Wdefault', "$NgxQueues::Process::top/t/packages/$file", @arguments);
}

sub send_job { return $app->call(send => 'q', @_[0, 1])->{messageId} }
sub result { return $app->call(result => 'q', send_job(@_[0, 1])) }
sub failure { return $app->error(result => 'q', send_job($_[0]))->{lastFailure} }

# Returns the job's id and the ids of its processes.

sub start_job {
    my ($name) = @_;

    my $file = temp_dir() . '/started';
    my $id = send_job($name, $app->blocked(1, started => $file));

    return ($id, split ' ', wait_for(sub { slurp($file) }, 60) // die slurp($log));
}

sub have_ended {
    my @pids = @_;

    return wait_for { !grep { NgxQueues::Server::alive($_) } @pids };
}

sub connections {
    my ($pid) = @_;

    my %is_tcp = map { 'socket:[' . (split)[9] . ']' => 1 } split /\n/, slurp('/proc/net/tcp');

    return scalar grep { $is_tcp{ readlink($_) // '' } } glob "/proc/$pid/fd/*";
}

for my $method (qw/fork spawn/) {
    subtest $method => sub {
        new_project();

        my $parent = start('children.py', $method);
        my ($long_job, $long_child) = start_job('wait');
        my $child = result('pid');

        isnt($child, $parent, 'a handler runs in a child');
        is(connections($child), 0, "without the parent's connections");
        is($app->call(result => 'q', result('send')), $child, 'it can send jobs');
        is(result('count_in_loop'), $_, 'async handlers share an event loop') for 1, 2;
        is_deeply(result(pool => [-1, -2]), [1, 2], 'a handler can start and end processes');

        is(failure('exit'), 'worker: exit: SystemExit: 3', 'sys.exit() fails the job');
        is(failure('unpicklable'), 'worker: unpicklable: TwoArguments: odd ?', 'so does any error');
        like(slurp($log), qr/KeyError: 'the cause'.*line \d+, in unpicklable/s,
             "the log has the child's stack and cause");
        is(result('pid'), $child, 'the child is reused');

        result(write_logs => { text => '100%s' });
        ok(wait_for(sub { slurp($log) =~ /^\S*TwoArguments: x+ end$/m }), "a child's log has its exception");
        is(join(', ', slurp($log) =~ /^(.*) 100%s$/mg), 'own, <_io audit, main: audit, main: root',
           "each record appears once per handler, with the parent's levels and formats");
        like(slurp($log), qr/^main: Started a worker for q with concurrency 2$/m, 'the start is logged');

        like(failure('crash'), qr/killed by SIGKILL/, 'a crash names its signal');

        my ($id, @pids) = start_job('hold_gil');

        $app->call(cancel => 'q', $id);
        ok(have_ended(@pids), "a cancel ends the job's processes");

        kill $method eq 'spawn' ? 'INT' : 'TERM', $parent, $long_child;
        $app->unblock(1);
        is(reap($parent, 40), 0, 'a signal to parent and child stops the worker');
        is($app->call(result => 'q', $long_job), 'finished', 'the long job outlasted all this');

        # Python 3.15 warns about its own __mp_main__ in any traceback.
        unlike(slurp($log), qr/Warning(?!: Module globals is missing a __spec__)/, 'Python warns of nothing');

        $parent = start('children.py', $method);
        ($id, @pids) = start_job('hold_gil');
        push @pids, result('pid');
        stop($parent, 'KILL', 20);
        ok(have_ended(@pids), 'busy and idle children end with a killed parent');
    } or diag(slurp($log) =~ s/x{100,}//r);
}

for my $method (qw/fork spawn/) {
    new_project();

    my $drained = send_job('in_transaction');
    my $parent = start('django_worker.py', $method, temp_dir() . '/db');

    wait_for { slurp($log) =~ /drained/ } 60;
    ok($app->call(result => 'q', $drained), "drain() keeps an async handler in Django's transaction");
    is_deeply([map { result(query => $_) } qw/keep expire keep/],
              [map { "ContentType $_" } qw/new reused new/],
              "$method: Django's models load, and a connection is neither inherited nor kept too long");

    send_job(unknown => 'expire') for 1, 2;
    like(wait_for(sub { (slurp($log) =~ /^on_error: (.*)\n/mg)[1] }), qr/new/, 'also in on_error');

    my @async = map { $app->call(send => 'q', 'in_transaction', undef, { attempts => 1 })->{messageId} } 1 .. 3;

    is((grep { !$app->call(result => 'q', $_) } @async), 3, "a child's async handlers are in no transaction");
    stop($parent, 'KILL', 20);
}

{
    new_project();

    my $parent = start('children.py', 'fork');
    my ($id) = start_job('wait');

    kill INT => $parent;
    wait_for { slurp($log) =~ /Shutting down/ };
    kill INT => $parent;
    is(reap($parent, 40), 0, 'a second Ctrl-C ends the wait');
    is($app->call(get => 'q', $id)->{receiveCount}, 0, 'and returns the job');
    like(slurp($log), qr/Job $id .*outlasted the shutdown/, 'with a warning');
}

{
    local $ENV{FAIL_IMPORT} = 1;

    new_project();

    my $id = send_job('pid');

    ok(reap(start('children.py', 'spawn'), 60), 'children that cannot start fail run()');
    like(slurp($log), qr/ImportError: planted.*cannot start/s, 'with the cause');
    is($app->call(get => 'q', $id)->{receiveCount}, 0, 'and use no attempt');
}

$server->finish;
done_testing;
