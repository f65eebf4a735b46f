package JobSetup;

# One contender of Jobs.pm: a Redis, an nginx unless the client is BullMQ, and
# a process of jobs.mjs.
#
#     my $setup = JobSetup->new('minimal-8', consumers => 40);
#     my $per_job = $setup->run(2000, 100);       jobs, and jobs per second
#
# A setup's name is the client, and the number of nginx workers.

use strict;
use warnings;

use IO::Select;
use IPC::Open3;
use JSON::PP qw/decode_json encode_json/;
use List::Util 'sum0';

use NgxQueues::Npm 'npm_install';
use NgxQueues::Process qw/free_port slurp/;
use NgxQueues::RedisServer;
use NgxQueues::Server;

use Bench ();

# Both brokers' calls. INFO also counts the commands inside a script.

my $CALL = qr/fcall|fcall_ro|eval|evalsha|bzpopmin/;

my %DEFAULTS = (bytes => 200, producers => 10, consumers => 10, batch => 1,
                backoff => 60);

sub packages { return npm_install('t/bench/jobs') }

sub bullmq_version {
    return decode_json(slurp(packages() . '/node_modules/bullmq/package.json'))
        ->{version};
}

sub new {
    my ($class, $name, %options) = @_;

    my ($client, $workers) = split /-/, $name;
    my %settings = (%DEFAULTS, %options, client => $client);
    my $redis = NgxQueues::RedisServer->new(Bench::synced_redis());
    my $self = bless { name => $name, redis => $redis }, $class;

    local $ENV{QUEUES_PROJECT} = 'o/p';
    local @ENV{qw/QUEUES_URL QUEUES_KEY/} =
        $workers ? $self->start_nginx($workers, $settings{backoff}) : ('', '');

    @settings{qw/packages socket/} = (packages(), $redis->socket) if !$workers;
    $self->{log} = $redis->dir . '/client.log';
    $self->start_clients(%settings);

    return $self;
}

sub start_clients {
    my ($self, %settings) = @_;

    @$self{qw/pid to from/} = $self->start_client('orders', %settings);

    return;
}

sub program { return 'node', "$NgxQueues::Process::top/t/bench/jobs.mjs" }

# Returns the process id, its input and its output.

sub start_client {
    my ($self, $queue, %settings) = @_;

    open my $log, '>>', $self->{log} or die "$self->{log}: $!\n";

    my $pid = open3(my $to, my $from, '>&' . fileno $log, $self->program,
                    $queue, encode_json(\%settings));

    close $log;

    return ($pid, $to, $from);
}

sub read_from {
    my ($self, $client) = @_;

    my $output;

    return $output if IO::Select->new($client)->can_read(300)
                      && sysread $client, $output, 65536;

    die "the client of $self->{name} failed or stalled:\n",
        substr(slurp($self->{log}), -2000), "\n";
}

sub wait_for_jobs {
    my ($self) = @_;

    return $self->read_from($self->{from});
}

# Creates the queue of docs/jobs/http.md, and returns the URL and the key.
# Without reuseport, a few workers would accept all connections.

sub start_nginx {
    my ($self, $workers, $backoff) = @_;

    my $address = '127.0.0.1:' . free_port();
    my $nginx = $self->{nginx} = NgxQueues::Server->new(
        redis => $self->{redis}, workers => $workers, log_level => 'warn',
        accept => Bench::RISKS, http => 'queues_push off;',
        server => "listen $address reuseport; access_log off; client_body_buffer_size 512k;"
                  . 'location = /status { stub_status; }');

    for my $queue ({ name => 'orders-dead' }, {
        name => 'orders',
        retryPolicy => { delaysSeconds => [0 + $backoff, 10 * $backoff] },
        redrivePolicy => { deadLetterQueueId => 'orders-dead',
                           maxReceiveCount => 3 } })
    {
        my $response = $nginx->client(timeout => 30)
            ->post(Bench::API . '/p/queues', $queue);

        die "$queue->{name}: $response->{status} $response->{body}\n"
            if $response->{status} != 201;
    }

    $self->{workers} = [$nginx->worker_pids];

    return ("http://$address", $nginx->key);
}

sub counters {
    my ($self) = @_;

    my $statistics = $self->{redis}->command(qw/INFO commandstats/);
    my %pids = (redis => [$self->{redis}->pid], node => [$self->{pid}],
                nginx => $self->{workers} // []);
    my %counters = map { $_ => 1e6 * Bench::cpu_time(@{ $pids{$_} }) }
                       keys %pids;

    return { %counters, all => sum0(values %counters),
             calls => sum0($statistics =~ /^cmdstat_$CALL:calls=(\d+)/mg),
             aof => Bench::aof_bytes($self->{redis}),
             bytes => $self->{redis}->command(qw/INFO memory/)
                      =~ /^used_memory:(\d+)/m };
}

# Returns per job: µs of CPU (redis, nginx, node, all), Redis calls, the growth
# of Redis and of its AOF in bytes, and the median delay in ms.

sub run {
    my ($self, $jobs, $rate) = @_;

    my $before = $self->counters;

    printf { $self->{to} } "%d %d\n", $jobs, $rate // 0;

    my $delay = $self->wait_for_jobs($jobs);
    my $after = $self->counters;

    return { delay => 0 + $delay,
             map { $_ => ($after->{$_} - $before->{$_}) / $jobs } keys %$after };
}

sub DESTROY {
    my ($self) = @_;

    local ($?, $@, $!);

    if ($self->{pid}) {
        kill KILL => $self->{pid};
        waitpid $self->{pid}, 0;
    }

    if (my $nginx = $self->{nginx}) {
        warn $nginx->error_log if length $nginx->error_log;
        $nginx->terminate;
    }

    $self->{redis}->kill if $self->{redis};

    return;
}

1;
