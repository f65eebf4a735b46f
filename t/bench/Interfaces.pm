package Interfaces;

# Each interface from send to ack on a slow disk, beside the baseline. The senders and
# consumers are in interfaces.mjs.

use strict;
use warnings;

use File::Basename 'dirname';
use IPC::Open2;
use JSON::PP qw/decode_json encode_json/;
use List::Util qw/first max pairs/;

use NgxQueues::Process qw/free_port spurt temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::SlowSync;
use NgxQueues::Sqs;
use NgxQueues::Wait;

use Bench;
use Compare;
use Figures;
use GitHub;

use constant {
    SENDERS => 64,
    LONE_MESSAGES => 11,        # per round
    ROUND_SYNCS => 100,         # the duration of a round with many senders
};

my $SYNC_MS = $ENV{BENCH_SYNC_MS} || 4;

# Each title's client in interfaces.mjs, and its concurrency unless that is the default

my @INTERFACES = (
    'Queues API' => ['queues'], 'SQS' => ['sqs'], 'Pub/Sub over gRPC' => ['pubsub'], 'Queen' => ['queen'],
    'Inbox' => ['inbox'], 'Inbox, concurrency 100' => [inbox => 100], 'Signed push' => ['push'], 'Replies' => ['replies'],
    'Node.js package' => ['node'], 'Node.js package, concurrency 16' => [node => 16],
    'Python package' => ['python'], 'Python package, concurrency 16' => [python => 16],
);

# Its names differ, because some clients parse it.

sub document {
    my ($size) = @_;

    my $field = 0;

    return Bench::varied_json($size) =~ s/field_\d\d/sprintf 'f%07d', ++$field/ger;
}

# Returns titles, and files with a JSON document per line.

sub bodies {
    my @bodies = ('300 bytes' => [document(300)],
                  "GitHub's webhooks" => [map { $_->{body} } @{ GitHub::examples() }]);

    @bodies = ("$ENV{BENCH_BODY_KB} KB" => [document(1000 * $ENV{BENCH_BODY_KB})]) if $ENV{BENCH_BODY_KB};

    for my $documents (grep { ref } @bodies) {
        my $file = temp_dir() . '/documents';

        spurt($file, join "\n", @$documents);
        $documents = $file;
    }

    return @bodies;
}

sub start_broker {
    my ($disks, $module, $client, $concurrency) = @_;

    my $app_port = free_port();
    my %sqs = NgxQueues::Sqs::server_options();
    my $limit = $concurrency ? "max_concurrency=$concurrency" : '';
    my $declared = $client =~ /inbox|replies/ ? "queues_queue o/p/bench push=app $limit;" : '';
    my $reply = $client eq 'replies' ? 'reply=1m' : '';
    my $redis = $disks->run(sub {
        NgxQueues::RedisServer->new(aof => 1, config => [qw/--appendfsync always --auto-aof-rewrite-percentage 0/]);
    });
    my $nginx = NgxQueues::Server->new(
        redis => $redis, module => $module, workers => 4, http2 => 1, log_level => 'warn',
        http => "$sqs{http} $declared queues_push_allow_localhost on;",
        server => 'access_log off; keepalive_requests 1000000000; client_body_buffer_size 512k;',
        locations => <<"END");
location = /_app { internal; queues_push_target app o/p/* unwrap; proxy_pass http://127.0.0.1:$app_port; }
location = /inbox { queues_enqueue o/p/bench request $reply; }
location = /sqs { queues_sqs_api o/p; }
location /google.pubsub.v1. { queues_pubsub_api o; }
location /api/v1/ { queues_queen_api o/p; }
location / { queues_api; }
END

    local @ENV{qw/QUEUES_URL QUEUES_KEY QUEUES_PROJECT GRPC_HOST SQS_SECRET/} =
        ($nginx->url, $nginx->key, 'o/p', '127.0.0.1:' . $nginx->h2_port, NgxQueues::Sqs::secret());

    # A build inside a source tree, such as the release's, brings its own packages.

    local $ENV{PACKAGES} = first { -d } dirname($module) . '/../src/clients', "$NgxQueues::Process::top/src/clients";

    $nginx->wait_for_project('o/p');

    my $pid = open2(my $from, my $to, 'node', "$NgxQueues::Process::top/t/bench/interfaces.mjs",
                    $client, $app_port, $concurrency // ());

    return { nginx => $nginx, client => $client, pid => $pid, from => $from, to => $to };
}

sub stop_broker {
    my ($broker) = @_;

    my $api = $broker->{nginx}->client;

    # Pub/Sub and Queen have no such queue. Their consumers check each ack's response.

    my $is_empty = $broker->{client} =~ /pubsub|queen/ || wait_for {
        my $counts = $api->get(Bench::API . '/p/queues/bench')->{json}{counts};

        $counts && !$counts->{visible} && !$counts->{inFlight};
    };

    close $broker->{to};
    waitpid $broker->{pid}, 0;
    Bench::stop_instance($broker->{nginx});

    return $is_empty || die "not every message was acknowledged\n";
}

sub run_round {
    my ($broker, %round) = @_;

    print { $broker->{to} } encode_json(\%round), "\n";

    return decode_json(readline($broker->{from}) // die "the client failed\n", $broker->{nginx}->error_log);
}

# Returns the runs of each broker. They take turns.

sub alternate {
    my ($brokers, %round) = @_;

    my @runs;

    for my $number (1 .. rounds) {
        push @{ $runs[$_] }, run_round($brokers->[$_], %round) for $number % 2 ? (0, 1) : (1, 0);
    }

    return @runs;
}

# Both builds' medians, and the median of the rounds' ratios

sub cells {
    my ($figure, $format, @runs) = @_;

    return (map { sprintf $format, Compare::median_of($figure, $_) } @runs),
           sprintf '%.2f', Compare::paired_ratio(sub { $_[0]{$figure} }, @runs);
}

# Returns a row of each table, without the title.

sub measure {
    my ($brokers, $documents) = @_;

    my @many = (documents => $documents, senders => SENDERS);

    # The rates differ twentyfold, so the warm-up decides how many messages a round has.

    my $messages = 2 * SENDERS;

    for (1 .. 2) {
        my $rate = max map { run_round($_, @many, messages => $messages)->{rate} } @$brokers;

        $messages = max 2 * SENDERS, int $rate * ROUND_SYNCS * $SYNC_MS / 1000;
    }

    my @busy = alternate($brokers, @many, messages => $messages);
    my @lone = alternate($brokers, documents => $documents, senders => 1, messages => LONE_MESSAGES,
                         pauseMs => 4 * $SYNC_MS);

    return [cells('arrival', '%.1f', @lone), map { sprintf '%.1f', Compare::median_of($_, $lone[0]) / $SYNC_MS } qw/arrival send/],
           [cells('rate', '%.0f', @busy), sprintf '%.1f', Compare::median_of('rate', $busy[0]) * $SYNC_MS / 1000];
}

sub lines {
    my $disks = NgxQueues::SlowSync->new;
    my @modules = ($ENV{MODULE}, $ENV{BENCH_BASELINE_MODULE} || $ENV{RELEASE_MODULE});
    my @bodies = pairs bodies();
    my (@latencies, @rates);

    $disks->every($SYNC_MS);

    for my $interface (pairs @INTERFACES) {
        my @loads = grep { $_->[0] =~ ($ENV{BENCH_LOADS} || '.') } map { ["$interface->[0], $_->[0]", $_->[1]] } @bodies
            or next;
        my @brokers = map { start_broker($disks, $_, @{ $interface->[1] }) } @modules;

        for my $load (@loads) {
            my ($latency, $rate) = measure(\@brokers, $load->[1]);

            push @latencies, [$load->[0], @$latency];
            push @rates, [$load->[0], @$rate];
        }

        stop_broker($_) for @brokers;
    }

    my @header = ('Workload', 'ngx_queues', 'The baseline', 'Ratio');

    summary_table("Median ms from a lone send to its consumer, with $SYNC_MS ms per sync",
                  [@header, 'Arrival ÷ sync', 'Send ÷ sync'], @latencies);

    return summary_table('Messages per second from ' . SENDERS . " senders, with $SYNC_MS ms per sync",
                         [@header, 'Messages per sync time'], @rates);
}

1;
