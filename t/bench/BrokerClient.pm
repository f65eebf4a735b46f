package BrokerClient;

# Runs the Go client in broker_client/, which takes messages from send to ack.
# A server is a hash of its name, protocol, pids and the client's options.

use strict;
use warnings;
use feature 'state';

use Exporter 'import';
use IPC::Open2;
use JSON::PP 'decode_json';
use List::Util 'max';

use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Toolchains 'go_build';

use Bench ();
use Brokers;
use Compare;
use GitHub;
use Usage 'cpu_seconds';

our @EXPORT_OK = qw/alternate create_queues ratio_of run_client selected webhooks/;

sub ngx_queues {
    my ($name, $instance) = @_;

    return { name => $name, protocol => 'http', pids => [$instance->pid, map { $_->pid } $instance->redis->primaries],
             options => [-url => $instance->url . Bench::API . '/p/queues', -key => $instance->key] };
}

# The client's options for GitHub's example webhooks as bodies

sub webhooks {
    state $file = temp_dir() . '/webhooks';

    spurt($file, join '', map { "$_->{body}\n" } @{ GitHub::examples() }) if !-e $file;

    return -documents => $file;
}

sub selected {
    my (@workloads) = @_;

    return grep { $_->{title} =~ ($ENV{BENCH_LOADS} || '.') } @workloads;
}

sub command {
    my ($server, @options) = @_;

    state $client = go_build('t/bench/broker_client') . '/broker_client';

    return (Brokers::on_core(Bench::client_core()), $client, @{ $server->{options} }, @options);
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
#
# A workload has a title, rounds, messages, and the client's options for "all" and for each
# protocol. With "seconds", a server gets more messages if it would finish them sooner.

sub alternate {
    my ($workload, @servers) = @_;

    my $name = $workload->{title} =~ s/\W+/-/gr;
    my @options = map { [-name => "$name-", map { @{ $workload->{$_} // [] } } 'all', $_->{protocol}] } @servers;
    my @messages = ($workload->{messages}) x @servers;
    my @runs;

    create_queues($servers[$_], @{ $options[$_] }) for 0 .. $#servers;

    for my $round (0 .. $workload->{rounds}) {
        for my $index ($round % 2 ? 0 .. $#servers : reverse 0 .. $#servers) {
            my $run = run_client($servers[$index], -messages => $messages[$index], @{ $options[$index] });

            $messages[$index] = max($workload->{messages}, int($run->{rate} * $workload->{seconds})) if $workload->{seconds};
            push @{ $runs[$index] }, $run if $round;
        }
    }

    return @runs;
}

sub ratio_of {
    my ($figure, @runs) = @_;

    return Compare::paired_ratio(sub { $_[0]{$figure} }, @runs);
}

1;
