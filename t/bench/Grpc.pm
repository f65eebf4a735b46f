package Grpc;

# Pub/Sub over gRPC compared with REST over HTTP/1.1, and the cost of streams.
# The client is Node.js, so only the servers' CPU time and memory are reported.

use strict;
use warnings;

use IPC::Open2;
use List::Util 'sum';

use Bench;
use Figures;

my ($from, $to);

sub with_client {
    my ($workload) = @_;

    my $instance = Bench::instance($ENV{MODULE});
    my $host = '127.0.0.1:' . NgxQueues::Process::free_port();

    local @ENV{qw/GRPC_HOST REST_URL API_KEY/} =
        ($host, $instance->url, $instance->key);

    return Bench::on($instance, sub {
        Bench::configure(
            server => "$instance->{server} listen $host http2;"
                      . 'http2_max_concurrent_streams 2000;',
            locations => 'location / { queues_pubsub_api o; '
                         . 'client_body_buffer_size 64k; }');

        Pubsub::put('topics/grpc', {});
        Pubsub::put('subscriptions/grpc', {
            topic => 'projects/pubsub/topics/grpc', ackDeadlineSeconds => 600 });

        my $pid = open2($from, $to, 'node',
                        "$NgxQueues::Process::top/t/bench/grpc.mjs");

        $workload->();

        close $to;
        waitpid $pid, 0;
    });
}

sub command {
    my @words = @_;

    print $to "@words\n";

    return readline($from) // die "the gRPC client failed at \"@words\"\n";
}

# µs of nginx and Redis per message

sub cost {
    my ($name, $count, @more) = @_;

    my $spent = spent(sub { command($name, $count, @more) });

    return [map { 1e6 * $_ / $count } @$spent{qw/nginx redis/}];
}

sub compare {
    my ($title, $runs) = @_;

    my %cpu;

    for my $protocol (qw/rest grpc/) {
        for my $process (0, 1) {
            $cpu{$protocol}[$process] =
                median(map { $_->[$process] } @{ $runs->{$protocol} });
        }
    }

    my @rest = map { sum @$_ } @{ $runs->{rest} };
    my @grpc = map { sum @$_ } @{ $runs->{grpc} };
    my $ratio = median(map { $grpc[$_] / $rest[$_] } 0 .. $#rest);

    row("$title, REST", cpu => $cpu{rest}, values => [micro(median(@rest))]);

    return row("$title, gRPC", cpu => $cpu{grpc},
               values => [share($ratio, 'REST', 1)]);
}

sub against_rest {
    return with_client(sub {
        my (%single, %publish, %consume);

        for my $protocol (qw/rest grpc grpc rest/ x (6 * rounds)) {
            push @{ $single{$protocol} }, cost("${protocol}Publish", 500, 1);
            push @{ $publish{$protocol} },
                cost("${protocol}Publish", 10_000, 100);
            push @{ $consume{$protocol} }, cost("${protocol}Consume", 10_500);
            command('close');
        }

        compare('Publish 1', \%single);
        compare('Publish 100', \%publish);
        compare('Consume + ack 100', \%consume);
    });
}

sub growth {
    my ($title, $before) = @_;

    my $kib = (dirty() - $before) / 1024;

    return row($title, values => [
        [sprintf('%+d KiB in the worker', $kib), $kib < 1024, '< 1024']]);
}

sub calls_in_3_seconds {
    my $before = commands()->{fcall};

    sleep 3;

    return commands()->{fcall} - $before;
}

sub idle {
    return with_client(sub {
        my $baseline = calls_in_3_seconds();

        command('open', 1000);
        sleep 1;

        my $calls = calls_in_3_seconds();

        row('1,000 idle streams', values => [
            ["$calls Redis calls in 3 s; $baseline without streams",
             $calls <= $baseline + 1, 'no polling']]);
    });
}

sub memory {
    return with_client(sub {
        my $step = 100 * (int(backlog() / 2000) || 1);
        my $before;

        # the first step warms up the allocator

        for (0 .. 20) {
            command('grpcPublish', $step, 100);
            command('grpcConsume', $step);
            $before //= dirty();
        }

        growth(20 * $step . ' messages on one stream', $before);
        command('close');

        $before = dirty();
        command('open', 1);
        command('grpcPublish', 100_000, 100);
        growth('100000 messages for a client that does not read', $before);
    });
}

1;
