package Replicas;

# The rate from send to ack with one replica and slow disks, beside the baseline and
# three RabbitMQ nodes. The client is that of RabbitMq.pm.

use strict;
use warnings;

use NgxQueues::Process ();
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::SlowSync;

use Bench;
use Brokers;
use Compare;
use Figures;
use RabbitMq;

# Senders, ms per sync, and messages for a few seconds

my @WORKLOADS = ([1, 4, 200], [16, 4, 2000], [16, 40, 320], [256, 40, 4000]);

sub ngx_queues {
    my ($disks, $variable, $name) = @_;

    my @redis = (aof => 1, port => 1, config => [qw/--appendfsync always --auto-aof-rewrite-percentage 0/]);
    my ($primary, $replica) = $disks->run(sub {
        my $first = NgxQueues::RedisServer->new(@redis);

        return $first, NgxQueues::RedisServer->new(@redis, replica_of => $first);
    });

    $replica->await_rewrite;

    my $instance = NgxQueues::Server->new(
        redis => $primary, module => $ENV{$variable}, workers => $ENV{BENCH_WORKERS} || 4,
        connections => 4096, log_level => 'warn', http => 'queues_push off;',
        server => 'access_log off; keepalive_requests 1000000000;', locations => Bench::locations());

    return { name => $name, protocol => 'http', instance => $instance, replica => $replica,
             pids => [$instance->pid, $primary->pid, $replica->pid],
             options => [-url => $instance->url . Bench::API . '/p/queues', -key => $instance->key] };
}

sub lines {
    my $disks = NgxQueues::SlowSync->new;
    my $baseline = $ENV{BENCH_BASELINE_MODULE} ? 'BENCH_BASELINE_MODULE' : 'RELEASE_MODULE';
    my @own = (ngx_queues($disks, MODULE => 'ngx_queues'), ngx_queues($disks, $baseline => 'the baseline'));
    my @servers = (@own, -f ($ENV{BENCH_RABBITMQ} // '') ? RabbitMq::rabbitmq(3, $disks->env) : ());
    my $cores = Bench::server_core() . ',' . Bench::client_core();
    my @rows;

    # On one core, a replica would wait for its primary's CPU.

    for my $pid (map { ($_, NgxQueues::Process::children($_)) } map { @{ $_->{pids} } } @servers) {
        system("taskset -a -p -c $cores $pid >/dev/null") == 0 or die "taskset failed\n";
    }

    for (@WORKLOADS) {
        my ($senders, $sync, $messages) = @$_;
        my $title = "$senders " . ($senders == 1 ? 'sender' : 'senders') . ", $sync ms per sync";

        next if $title !~ ($ENV{BENCH_LOADS} || '.');

        $disks->every($sync);

        my @runs = RabbitMq::alternate(
            { title => $title, both => [-messages => $messages, -senders => $senders, -consumers => $senders] }, @servers);

        push @rows, [$title, (map { sprintf '%.0f', Compare::median_of('rate', $_) } @runs),
                     (map { sprintf '%.2f', RabbitMq::ratio_of('rate', $runs[0], $_) } @runs[1 .. $#runs]),
                     sprintf '%.1f', Compare::median_of('send', $runs[0]) / $sync];
    }

    $disks->every(0);
    $_->{replica}->kill for @own;
    Bench::stop_instance($_->{instance}) for @own;
    Brokers::stop();

    my @names = map { $_->{name} } @servers;

    return summary_table('Messages per second with one replica, from send to ack',
                         ['Workload', @names, (map { "÷ $_" } @names[1 .. $#names]), 'Median send ÷ sync'], @rows);
}

1;
