package RabbitMq;

# ngx_queues beside one RabbitMQ node's quorum queues, from send to ack. Both sync
# before they confirm. The client for both is in rabbitmq/.

use strict;
use warnings;
use feature 'state';

use Cwd 'abs_path';
use File::Basename 'dirname';
use IPC::Open2;
use JSON::PP 'decode_json';

use NgxQueues::Process qw/free_port slurp spurt temp_dir/;
use NgxQueues::Toolchains 'go_build';

use Bench;
use Brokers;
use Compare;
use Figures;
use GitHub;
use Usage qw/cpu_seconds megabytes/;

# Options of the client: for both, and for only one protocol.

my %BATCHED = (http => [-batch => 10], amqp => [-senders => 1, -window => 160, -consumers => 1, -batch => 50]);
my @SMALL = (-messages => $Compare::MESSAGES);
my @LARGE = (-messages => $Compare::MESSAGES / 2, -size => 10_000);
my $WEBHOOKS = temp_dir() . '/webhooks';
my @WEBHOOKS = (-messages => $Compare::MESSAGES / 2, -documents => $WEBHOOKS);

# The 1,000 queues come last, because they stay.

my @WORKLOADS = (
    { title => '200 bytes', both => \@SMALL },
    { title => '200 bytes, separate acks', both => \@SMALL, http => ['-separate-acks'] },
    { title => '200 bytes, batched', both => [-messages => 2 * $Compare::MESSAGES], %BATCHED },
    { title => '10 KB', both => \@LARGE },
    { title => '10 KB, batched', both => \@LARGE, %BATCHED },
    { title => "GitHub's webhooks", both => \@WEBHOOKS },
    { title => "GitHub's webhooks, batched", both => \@WEBHOOKS, %BATCHED },
    { title => '200 bytes, 100 per second', both => [-messages => 300, -rate => 100], latency => 1 },
    { title => '200 bytes, 1,000 queues', both => [-messages => $Compare::MESSAGES / 4, -queues => 1000] },
);

# A server is a hash of its name, protocol, pids and the client's options.

sub ngx_queues {
    my ($variable, $name) = @_;

    my $instance = Brokers::build_of($variable, qw/--appendfsync always --auto-aof-rewrite-percentage 100/);

    die "The servers would sync to a tmpfs; set TMPDIR to a directory on a disk\n"
        if qx{df --output=fstype ${\ $instance->redis->dir}} =~ /tmpfs/;

    Bench::pin($instance->pid);
    $instance->configure(http => 'queues_push off; client_body_buffer_size 512k;');
    $instance->reload(drained => 20);

    return { name => $name, protocol => 'http', pids => [$instance->pid, $instance->redis->pid],
             options => [-url => $instance->url . Bench::API . '/p/queues', -key => $instance->key] };
}

# Erlang and epmd are beside the program, or else in PATH. Nothing listens beyond loopback.

sub rabbitmq {
    my ($nodes, %more) = @_;

    my ($home, $epmd_port) = (temp_dir(), free_port());
    my $bin = abs_path(dirname($ENV{BENCH_RABBITMQ}));
    my @environment = (
        'env', '-i', "HOME=$home", "PATH=$bin:$ENV{PATH}", 'LANG=C.UTF-8',
        "ERL_EPMD_PORT=$epmd_port", 'ERL_EPMD_ADDRESS=127.0.0.1',
        'ERL_AFLAGS=+S 1:1 -kernel inet_dist_use_interface {127,0,0,1}',
        'RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=+stbt u +sbwt none +sbwtdcpu none +sbwtdio none',
        "RABBITMQ_CONF_ENV_FILE=$home/none", "RABBITMQ_ADVANCED_CONFIG_FILE=$home/none.config",
        "RABBITMQ_ENABLED_PLUGINS_FILE=$home/plugins", (map { "$_=$more{$_}" } keys %more),
        'RUNNING_UNDER_SYSTEMD=1',      # Erlang then replaces the script's process
    );
    my @pids = Brokers::daemon($epmd_port, @environment, 'epmd');
    my ($peers, @ports) = ('');

    spurt("$home/plugins", "[].\n");

    for my $node (1 .. $nodes) {
        my $dir = temp_dir();

        push @ports, free_port();
        $peers .= "cluster_formation.classic_config.nodes.$node = bench$node\@localhost\n";
        spurt("$dir/rabbitmq.conf", "listeners.tcp.1 = 127.0.0.1:$ports[-1]\ndistribution.listener.interface = 127.0.0.1\n"
                                    . ($node > 1 ? $peers : ''));

        push @pids, Brokers::daemon($ports[-1], @environment, "RABBITMQ_NODENAME=bench$node\@localhost",
            'RABBITMQ_DIST_PORT=' . free_port(), "RABBITMQ_CONFIG_FILE=$dir/rabbitmq.conf",
            "RABBITMQ_MNESIA_BASE=$dir/data", "RABBITMQ_LOG_BASE=$home", $ENV{BENCH_RABBITMQ});
    }

    my $log = slurp("$home/bench1\@localhost.log");
    my ($version) = $log =~ /Starting (RabbitMQ \S+)/;

    die "RabbitMQ formed no cluster:\n$log" if grep { $log !~ /rabbit on node '?bench$_\@localhost'? up/ } 2 .. $nodes;

    return { name => $version // 'RabbitMQ', protocol => 'amqp', pids => \@pids,
             options => [-url => "amqp://guest:guest\@127.0.0.1:$ports[0]"] };
}

sub command {
    my ($server, @options) = @_;

    state $client = go_build('t/bench/rabbitmq') . '/rabbitmq';

    return ('taskset', '-c', Bench::client_core(), $client, @{ $server->{options} }, @options);
}

sub create_queues {
    my ($server, @options) = @_;

    return system(command($server, @options, '-create')) == 0 || die "$server->{name} created no queues\n";
}

# Returns the client's figures, and the µs of CPU per message as "server" and "total".

sub run_client {
    my ($server, @options) = @_;

    my $pid = open2(my $out, my $in, command($server, @options));
    my ($messages) = "@options" =~ /-messages (\d+)/;
    my ($figures, @server, @client);

    for (qw/before after/) {
        $figures = decode_json(readline($out) // die "the client failed with $server->{name}\n");
        push @server, cpu_seconds(@{ $server->{pids} });
        push @client, cpu_seconds($pid);
        syswrite $in, "\n";
    }

    waitpid $pid, 0;
    die "the client failed with $server->{name}\n" if $?;

    $figures->{server} = 1e6 * ($server[1] - $server[0]) / $messages;
    $figures->{total} = $figures->{server} + 1e6 * ($client[1] - $client[0]) / $messages;

    return $figures;
}

# Returns the runs of each server. They take turns, after a round of warm-up.

sub alternate {
    my ($workload, @servers) = @_;

    my $name = $workload->{title} =~ s/\W+/-/gr;
    my @options = map { [-name => "$name-", @{ $workload->{both} }, @{ $workload->{ $_->{protocol} } // [] }] } @servers;
    my @runs;

    create_queues($servers[$_], @{ $options[$_] }) for 0 .. $#servers;

    for my $round (0 .. $ENV{BENCH_ROUNDS} || 5) {
        for my $index ($round % 2 ? 0 .. $#servers : reverse 0 .. $#servers) {
            my $run = run_client($servers[$index], @{ $options[$index] });

            push @{ $runs[$index] }, $run if $round;
        }
    }

    return @runs;
}

sub ratio_of {
    my ($figure, @runs) = @_;

    return Compare::paired_ratio(sub { $_[0]{$figure} }, @runs);
}

# Our median, RabbitMQ's, and the median of the rounds' ratios

sub cells {
    my ($figure, $format, @runs) = @_;

    return (map { sprintf $format, Compare::median_of($figure, $_) } @runs), sprintf '%.2f', ratio_of($figure, @runs);
}

sub costs {
    my @servers = (ngx_queues(MODULE => 'ngx_queues'), rabbitmq(1),
                   $ENV{BENCH_BASELINE_MODULE} ? ngx_queues(BENCH_BASELINE_MODULE => 'the baseline') : ());
    my (@cpu, @latency);

    for my $workload (grep { $_->{title} =~ ($ENV{BENCH_LOADS} || '.') } @WORKLOADS) {
        my ($own, $peer, $baseline) = alternate($workload, @servers);

        push @cpu, [$workload->{title}, map { cells($_, '%.0f', $own, $peer) } qw/server total/];
        push @latency, [$workload->{title}, cells('p50', '%.2f', $own, $peer)] if $workload->{latency};

        row($workload->{title}, rate => Compare::median_of('rate', $own),
            values => [$baseline ? share(ratio_of('server', $own, $baseline), $servers[-1]{name}) : ()]);
    }

    Brokers::stop();

    my @names = map { $_->{name} } @servers[0, 1];

    summary_table('CPU per message in µs, from send to ack',
                  ['Workload', @names, 'Ratio', (map { "$_ and client" } @names), 'Ratio'], @cpu);

    return summary_table('Median latency in ms', ['Workload', @names, 'Ratio'], @latency);
}

# Each backlog gets new servers.

sub memory {
    my (@idle, @rows);

    for my $backlog (['200,000 messages of 200 bytes', 200_000], ['20,000 messages of 10 KB', 20_000, -size => 10_000],
                     ["20,000 of GitHub's webhooks", 20_000, -documents => $WEBHOOKS])
    {
        my ($title, $messages, @bodies) = @$backlog;
        my @servers = (ngx_queues(MODULE => 'ngx_queues'), rabbitmq(1));
        my $measure = sub { map { sprintf '%.0f', megabytes(@{ $_->{pids} }) } @servers };

        create_queues($_) for @servers;
        @idle = $measure->();

        run_client($_, @{ $BATCHED{ $_->{protocol} } }, -consumers => 0, -messages => $messages, @bodies)
            for @servers;

        # An AOF rewrite can still be running.
        sleep 5;

        push @rows, [$title, $measure->()];
        Brokers::stop();
    }

    return summary_table('Memory in MB', ['Backlog', 'ngx_queues', 'RabbitMQ'], ['None', @idle], @rows);
}

sub lines {
    return note('`rabbitmq` was skipped: `BENCH_RABBITMQ` is not the path of `rabbitmq-server`.')
        if !-f ($ENV{BENCH_RABBITMQ} // '');

    spurt($WEBHOOKS, join '', map { "$_->{body}\n" } @{ GitHub::examples() });

    costs();
    memory() if 'memory' =~ ($ENV{BENCH_LOADS} || '.');

    return;
}

1;
