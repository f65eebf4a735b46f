#!/usr/bin/perl

# Processes share no connection: with psycopg and SQLAlchemy on PostgreSQL, and under uWSGI.

use strict;
use warnings;

use JSON::PP 'decode_json';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Packages '%PYTHON_ENV';
use NgxQueues::Postgresql;
use NgxQueues::Process qw/free_port reap slurp spawn stop temp_dir/;
use NgxQueues::Server;
use NgxQueues::Toolchains qw/python_bin python_env/;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(workers => 2);
my $dir = temp_dir();
my %env = (%PYTHON_ENV, PYTHONPATH => "$PYTHON_ENV{PYTHONPATH}:$NgxQueues::Process::top/t/packages",
           QUEUES_URL => $server->url, QUEUES_KEY => $server->key, QUEUES_PROJECT => 'o/p');

my $postgresql = NgxQueues::Postgresql->new;
my $url = $postgresql->url =~ s/:/+psycopg:/r;

for my $method (undef, 'forkserver') {
    my $name = $method // 'the default';
    my $out = temp_dir() . '/out';

    reap(spawn({ out => $out, env => { %env, DATABASE_URL => $postgresql->url } },
               python_env(), "$NgxQueues::Process::top/t/packages/psycopg_worker.py", $method // ()), 120);

    my $run = decode_json((slurp($out) =~ /^(\{.*)/m)[0] // die slurp($out));
    my %users;

    $users{ $_->{session} }{ $_->{process} } = 1 for @{ $run->{jobs} };

    is_deeply([ map { $_->{row} } @{ $run->{jobs} } ], [ 0 .. 99 ],
              "$name: 100 jobs read their own rows from a module's connection") or diag(slurp($out));
    is(scalar(grep { keys %$_ > 1 } values %users), 0, 'no connection is shared');
    is($run->{method}, $method, "the application's own start method stays");
}

for my $method (qw/fork spawn/) {
    my $out = "$dir/$method";

    reap(spawn({ out => $out, env => { %env, START_METHOD => $method, DATABASE_URL => $url } },
               python_env(), '-c', 'import sqlalchemy_worker; sqlalchemy_worker.main()'), 120);

    my $run = decode_json((slurp($out) =~ /^(\{.*)/m)[0] // die slurp($out));
    my @jobs = @{ $run->{jobs} };
    my %users = map { $_ => { parent => 1 } } @{ $run->{before} };

    for my $job (@jobs) {
        $users{$_}{ $job->{process} } = 1 for @{ $job->{sessions} };
    }

    is_deeply([ map { $_->{rows} } @jobs ], [ map { [ ($_) x 4 ] } 0 .. 99 ], "$method: 100 jobs read their own rows")
        or diag(slurp($out));
    is(scalar(grep { keys %$_ > 1 } values %users), 0, 'no connection is shared');
    is_deeply($run->{after}, $run->{before}, "the parent's connections stay open");
    is(scalar(grep { $_->{kept} } @jobs), 100, 'an in-memory database is kept');
}

$postgresql->stop;

my $port = free_port();
my $uwsgi = spawn({ out => "$dir/uwsgi", env => \%env }, python_bin() . '/pyuwsgi',
                  qw/--master --processes 4 --no-orphans --die-on-term --module uwsgi_app/,
                  '--http-socket', "127.0.0.1:$port");

wait_for { slurp("$dir/uwsgi") =~ /spawned uWSGI worker 4/ } or die slurp("$dir/uwsgi");

my $worker = NgxQueues::Packages->new($server, 'python', QUEUES_PROJECT => 'o/p')->queue->work;
my $client = NgxQueues::Client->new(port => $port);
my @paths = map { "/$_" } 1 .. 120;
my @bodies;

while (@bodies < @paths) {
    my @pending = map { $client->start(GET => $_) } @paths[ @bodies .. @bodies + 11 ];

    push @bodies, map { $_->{body} } $client->wait_all(\@pending, 60);
}

is_deeply(\@bodies, \@paths, 'under uWSGI, 120 requests get their own results');

stop($uwsgi, 'TERM', 20);

$uwsgi = spawn({ out => "$dir/embedded", env => \%env }, python_bin() . '/pyuwsgi',
               qw/--enable-threads --lazy-apps --die-on-term --module uwsgi_worker/, '--socket', "$dir/socket");

$worker->call(queue => 'embedded', { finishedRetentionSeconds => 600 }, {});
is($worker->call(result => 'embedded', $worker->call(send => 'embedded', 'double', { number => 4 }, {})->{messageId}),
   8, 'a worker runs within uWSGI');
ok(wait_for(sub { slurp("$dir/embedded") =~ /RuntimeError: An import in a worker's child has called run/ }),
   'and its child starts no further worker') or diag(slurp("$dir/embedded"));

stop($uwsgi, 'KILL', 20);
$worker->crash;
$server->finish;
done_testing;
