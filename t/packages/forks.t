#!/usr/bin/perl

# Forked processes share no connection: with SQLAlchemy on PostgreSQL, and under uWSGI.
# PACKAGE_PYTHON=FILE and UWSGI=FILE select other versions than Debian's.

use strict;
use warnings;

use JSON::PP 'decode_json';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Packages qw/$PYTHON %PYTHON_ENV/;
use NgxQueues::Process qw/free_port reap slurp spawn stop temp_dir/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(workers => 2);
my $dir = temp_dir();
my %env = (%PYTHON_ENV, PYTHONPATH => "$PYTHON_ENV{PYTHONPATH}:$NgxQueues::Process::top/t/packages",
           QUEUES_URL => $server->url, QUEUES_KEY => $server->key, QUEUES_PROJECT => 'o/p');

# Returns its process id and URL. PostgreSQL does not run as root.

sub start_postgresql {
    my $bin = (glob '/usr/lib/postgresql/*/bin')[-1] // die "PostgreSQL is not installed\n";
    my ($data, $log) = (temp_dir(), "$dir/postgresql");
    my @as_user = $> ? () : qw/setpriv --reuid=nobody --pdeathsig=keep/;

    chown scalar(getpwnam 'nobody'), -1, $data if @as_user;
    reap(spawn({ out => $log }, @as_user, "$bin/initdb", qw/--no-sync --no-locale -E UTF8 -U test/, $data), 120);

    my $pid = spawn({ out => $log, death => 'TERM' },
                    @as_user, "$bin/postgres", '-F', '-D', $data, '-k', $data, '-h', '');

    wait_for { slurp($log) =~ /ready to accept connections/ } or die slurp($log);

    return ($pid, "postgresql+psycopg2://test@/postgres?host=$data");
}

my ($postgresql, $url) = start_postgresql();

for my $method (qw/fork forkserver spawn/) {
    my $out = "$dir/$method";

    reap(spawn({ out => $out, env => { %env, START_METHOD => $method, DATABASE_URL => $url } },
               $PYTHON, '-c', 'import sqlalchemy_worker; sqlalchemy_worker.main()'), 120);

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

stop($postgresql, 'INT', 20);

my $port = free_port();
my $uwsgi = spawn({ out => "$dir/uwsgi", env => \%env }, $ENV{UWSGI} // qw{/usr/bin/uwsgi --plugin python3},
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
$worker->crash;
$server->finish;
done_testing;
