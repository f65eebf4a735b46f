package SlowDisks;

# The rate from send to ack and the latency with slow syncs, on one server and on three,
# beside the baseline, RabbitMQ and NATS.

use strict;
use warnings;
use feature 'state';

use List::Util 'max';

use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::RedisSentinel;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::SlowSync;
use NgxQueues::Tls;

use Bench;
use BrokerClient qw/alternate create_queues ratio_of run_client selected webhooks/;
use Brokers;
use Compare;
use Figures;
use RabbitMq;

my $SYNC_MS = 4;
my @REDIS = Bench::synced_redis(qw/--auto-aof-rewrite-percentage 100/);
my $DELAY_FILE = temp_dir() . '/delay';

sub set_sync_time {
    my ($ms) = @_;

    return NgxQueues::SlowSync::write_number($DELAY_FILE, $ms);
}

# What precedes a server's command

sub launcher {
    state $program = temp_dir() . '/slow_disk';

    -e $program or system($ENV{CC} || 'cc', qw/-O2 -W -Wall -Werror -pthread -o/, $program,
                          "$NgxQueues::Process::top/t/bench/slow_disk/slow_disk.c") == 0
        or die "slow_disk.c does not compile\n";

    return $program, $DELAY_FILE;
}

sub one_redis {
    my (@options) = @_;

    my $redis = NgxQueues::RedisServer->new(@REDIS, @options);

    return $redis, $redis;
}

# As with "queues-setup --servers"

sub three_redis {
    my $redis = NgxQueues::RedisSentinel->new(@REDIS, replicas => 2);

    $_->await_rewrite for $redis->nodes;

    return $redis, $redis->sentinels, $redis->nodes;
}

# $start_redis returns what nginx connects to, and then all of its servers.

sub ngx_queues {
    my ($start_redis, $variable, $name) = @_;

    my $script = temp_dir() . '/redis-server';

    spurt($script, join(' ', "#!/bin/sh\nexec", (map { quotemeta } launcher(), $ENV{REDIS_SERVER} || 'redis-server'), '"$@"'), 0755);
    local $ENV{REDIS_SERVER} = $script;

    my ($redis, @processes) = $start_redis->();
    my $instance = NgxQueues::Server->new(
        redis => $redis, accept => Bench::RISKS, module => $ENV{$variable}, workers => $ENV{BENCH_WORKERS} || 4,
        connections => 4096, log_level => 'warn', http => 'queues_push off; client_body_buffer_size 512k;',
        server => 'access_log off; keepalive_requests 1000000000;', locations => Bench::locations());

    return { %{ BrokerClient::ngx_queues($name, $instance) }, stop => sub {
        my $log = $instance->error_log;

        warn $log if length $log;
        note("**Invalid figures: $name confirmed sends without waiting for every replica.**")
            if $log =~ /sends no longer wait/;
        $instance->terminate;
        $_->kill for @processes;
    } };
}

sub rabbitmq {
    my ($nodes) = @_;

    return RabbitMq::is_installed() ? RabbitMq::rabbitmq($nodes, launcher()) : ();
}

sub nats {
    return if !Brokers::has_nats();

    my ($name, $port, $pid) = Brokers::start_nats(launcher => [launcher()]);

    return { name => $name, protocol => 'nats', pids => [$pid], options => [-url => "nats://127.0.0.1:$port"] };
}

sub saturated {
    my ($senders, $bodies, @options) = @_;

    return { title => "$senders " . ($senders == 1 ? 'sender' : 'senders') . ", $bodies", sync => $SYNC_MS,
             seconds => 1.2, messages => max(2 * $senders, 20), all => [-senders => $senders, -consumers => $senders, @options] };
}

sub workloads {
    return (map { saturated($_, '200 bytes') } 1, 16, 256),
           (map { saturated($_, '10 KB', -size => 10_000) } 16, 256),
           saturated(256, "GitHub's webhooks", webhooks()),
           { title => 'A lone message, 25 per second', sync => $SYNC_MS, is_paced => 1,
             messages => 30, all => [-senders => 1, -consumers => 1, -rate => 25] };
}

# A server that evades the delay, or confirms before it syncs, would win unfairly.

sub check_syncs {
    my ($server) = @_;

    my @options = (-name => 'check-', -senders => 1, -consumers => 0);

    create_queues($server, @options);

    my $fastest = run_client($server, @options, -messages => 50)->{fastest_send};

    die "$server->{name} confirmed a send in $fastest ms, but a sync takes $SYNC_MS ms\n" if $fastest < $SYNC_MS;

    return printf STDERR "  %s: the fastest lone send took %.2f ms\n", $server->{name}, $fastest;
}

# Each server's median, and our ratio to each other server

sub cells {
    my ($figure, $format, $own, @others) = @_;

    return (map { sprintf $format, Compare::median_of($figure, $_) } $own, @others),
           map { sprintf '%.2f', ratio_of($figure, $own, $_) } @others;
}

sub tables {
    my ($setup, $workloads, @servers) = @_;

    my (@rates, @latencies);

    set_sync_time($SYNC_MS);
    check_syncs($_) for @servers;

    for my $workload (selected(@$workloads)) {
        print STDERR "  $workload->{title}\n";
        set_sync_time($workload->{sync});

        my @runs = alternate({ %$workload, rounds => rounds() }, @servers);
        my $syncs_per_send = sprintf '%.1f', Compare::median_of('send', $runs[0]) / $workload->{sync};

        push @rates, [$workload->{title}, cells('rate', '%.0f', @runs), $syncs_per_send] if !$workload->{is_paced};
        push @latencies, [$workload->{title}, cells('p50', '%.1f', @runs)];
    }

    my @names = map { $_->{name} } @servers;
    my @header = ('Workload', @names, map { "÷ $_" } @names[1 .. $#names]);
    my $conditions = "on $setup with $workloads->[0]{sync} ms per sync";

    summary_table("Messages per second from send to ack, $conditions", [@header, 'Median send ÷ sync'], @rates);

    return summary_table("Median ms from send to consumer, $conditions", \@header, @latencies);
}

# Nothing is pinned: on one core, a replica would wait for its primary's CPU.

sub compare {
    my ($setup, $start_redis, $start_peers, @workloads) = @_;

    local $Brokers::is_pinned = 0;

    set_sync_time(0);

    my $baseline = $ENV{BENCH_BASELINE_MODULE} ? 'BENCH_BASELINE_MODULE' : 'RELEASE_MODULE';
    my @own;

    # The peers start first, because the load of their start can make nginx give up on a replica.

    my $passed = eval {
        my @peers = $start_peers->();

        push @own, ngx_queues($start_redis, @$_) for [MODULE => 'ngx_queues'], [$baseline => 'the baseline'];
        tables($setup, \@workloads, @own, @peers);
        1;
    };
    my $error = $@;

    set_sync_time(0);
    $_->{stop}->() for @own;
    Brokers::stop();

    return $passed || die $error;
}

# With a longer sync, many senders are no longer limited by the CPU.

sub slower {
    my ($senders, $bodies, @options) = @_;

    return { %{ saturated($senders, "$bodies, 40 ms per sync", @options) }, sync => 40, seconds => 3 };
}

sub one_server {
    return compare('one server', \&one_redis, sub { rabbitmq(1), nats() }, workloads());
}

# NATS would need minutes per round.

sub slower_disk {
    return compare('one server', \&one_redis, sub { rabbitmq(1) }, slower(256, '10 KB', -size => 10_000));
}

sub with_tls {
    my $files = NgxQueues::Tls->new->files('localhost', '127.0.0.1');

    return compare('one server with TLS to Redis', sub { one_redis(tls => $files) }, sub { rabbitmq(1) },
                   (map { saturated($_, '200 bytes') } 16, 256), saturated(256, '10 KB', -size => 10_000));
}

sub replicated {
    return compare('three servers', \&three_redis, sub { rabbitmq(3) }, workloads(), map { slower($_, '200 bytes') } 16, 256);
}

1;
