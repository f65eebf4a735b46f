package RabbitMq;

# ngx_queues beside one RabbitMQ node's quorum queues, from send to ack. Both sync
# before they confirm.

use strict;
use warnings;

use Cwd 'abs_path';
use File::Basename 'dirname';

use NgxQueues::Process qw/free_port slurp spurt temp_dir/;
use NgxQueues::Wait;

use Bench;
use BrokerClient qw/alternate create_queues ratio_of run_client selected webhooks/;
use Brokers;
use Compare;
use Figures;
use Usage 'megabytes';

# The client's options, by protocol

my %BATCHED = (http => [-batch => 10], amqp => [-senders => 1, -window => 160, -consumers => 1, -batch => 50]);

# The 1,000 queues come last, because they stay.

sub workloads {
    my $messages = $Compare::MESSAGES;
    my @large = (messages => $messages / 2, all => [-size => 10_000]);
    my @webhooks = (messages => $messages / 2, all => [webhooks()]);

    return map { +{ %$_, rounds => $ENV{BENCH_ROUNDS} || 5 } }
        { title => '200 bytes', messages => $messages },
        { title => '200 bytes, separate acks', messages => $messages, http => ['-separate-acks'] },
        { title => '200 bytes, batched', messages => 2 * $messages, %BATCHED },
        { title => '10 KB', @large },
        { title => '10 KB, batched', @large, %BATCHED },
        { title => "GitHub's webhooks", @webhooks },
        { title => "GitHub's webhooks, batched", @webhooks, %BATCHED },
        { title => '200 bytes, 100 per second', messages => 300, all => [-rate => 100], latency => 1 },
        { title => '200 bytes, 1,000 queues', messages => $messages / 4, all => [-queues => 1000] };
}

sub ngx_queues {
    my ($variable, $name) = @_;

    my $instance = Brokers::build_of($variable, qw/--auto-aof-rewrite-percentage 100/);

    Bench::pin($instance->pid);
    $instance->configure(http => 'queues_push off; client_body_buffer_size 512k;');
    $instance->reload(drained => 20);

    return BrokerClient::ngx_queues($name, $instance);
}

sub is_installed { return -f ($ENV{BENCH_RABBITMQ} // '') }

# Erlang and epmd are beside the program, or else in PATH. Nothing listens beyond loopback.

sub rabbitmq {
    my ($nodes, @launcher) = @_;

    my ($home, $epmd_port) = (temp_dir(), free_port());
    my $bin = abs_path(dirname($ENV{BENCH_RABBITMQ}));
    my @environment = (
        'env', '-i', "HOME=$home", "PATH=$bin:$ENV{PATH}", 'LANG=C.UTF-8',
        "ERL_EPMD_PORT=$epmd_port", 'ERL_EPMD_ADDRESS=127.0.0.1',
        'ERL_AFLAGS=-kernel inet_dist_use_interface {127,0,0,1}' . ($Brokers::is_pinned ? ' +S 1:1' : ''),
        'RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=+stbt u +sbwt none +sbwtdcpu none +sbwtdio none',
        "RABBITMQ_CONF_ENV_FILE=$home/none", "RABBITMQ_ADVANCED_CONFIG_FILE=$home/none.config",
        "RABBITMQ_ENABLED_PLUGINS_FILE=$home/plugins",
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
            "RABBITMQ_MNESIA_BASE=$dir/data", "RABBITMQ_LOG_BASE=$home", @launcher, $ENV{BENCH_RABBITMQ});
    }

    my $log = "$home/bench1\@localhost.log";

    for my $node (2 .. $nodes) {
        wait_for { slurp($log) =~ /rabbit on node '?bench$node\@localhost'? up/ } 30
            or die "RabbitMQ formed no cluster:\n", slurp($log);
    }

    my ($version) = slurp($log) =~ /Starting (RabbitMQ \S+)/;

    return { name => $version // 'RabbitMQ', protocol => 'amqp', pids => \@pids,
             options => [-url => "amqp://guest:guest\@127.0.0.1:$ports[0]"] };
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

    for my $workload (selected(workloads())) {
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
                     ["20,000 of GitHub's webhooks", 20_000, webhooks()])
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
        if !is_installed();

    costs();
    memory() if 'memory' =~ ($ENV{BENCH_LOADS} || '.');

    return;
}

1;
