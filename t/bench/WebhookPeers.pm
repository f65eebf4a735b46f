package WebhookPeers;

# Signed push beside other webhook servers: from the send of a 1 KB event until its
# endpoint has verified it. WebhookServers.pm starts the servers, and deliveries.mjs
# sends and receives the events.

use strict;
use warnings;

use IPC::Open2;
use JSON::PP qw/decode_json encode_json/;
use List::Util qw/first min reductions/;
use Time::HiRes 'sleep';

use NgxQueues::Tls;

use Bench;
use Figures;
use Push 'HOST';
use Usage qw/cpu_seconds megabytes/;
use WebhookServers;

my $EVENT = '{"id":"########","text":"' . 'x' x 997 . '"}';
my $ENDPOINTS = 1000;
my $SETTLING = 2;               # seconds after the last delivery in which a server records it
my %PEERS = (
    BENCH_SVIX => [\&WebhookServers::svix],
    BENCH_WEBHOOKX => [\&WebhookServers::webhookx, sub { WebhookServers::webhookx(@_, async => 1) }],
);

my @MANY = 0 .. $ENDPOINTS - 1;
my ($LONE, $BACKLOG, @STEADY) = map { $ENDPOINTS + $_ } 0 .. 34;
my %HANGS = map { $_ => 1 } @STEADY[0, 11, 22];

# Returns indexes into the 1,000 endpoints. The share of the nth is proportional to 1/n.

sub zipf {
    my ($count) = @_;

    my @limits = reductions { $a + $b } map { 1 / $_ } 1 .. $ENDPOINTS;

    srand 1;

    return [map { my $point = rand $limits[-1]; first { $limits[$_] > $point } @MANY } 1 .. $count];
}

# Those without a title warm up. The hanging endpoints come last, because their events stay.

my @WORKLOADS = (
    { pattern => 'sequential', endpoints => [$LONE], count => 300, intervalMs => 0 },
    { title => 'One event at a time', pattern => 'sequential', endpoints => [$LONE], count => 500, intervalMs => 5 },
    { title => 'A backlog for one endpoint', pattern => 'backlog', endpoints => [$BACKLOG], count => 2000 },
    { title => 'One event each for 1,000 endpoints', pattern => 'burst', endpoints => \@MANY, count => $ENDPOINTS },
    { title => 'The same again, 5 seconds later', pattern => 'burst', endpoints => \@MANY, count => $ENDPOINTS,
      pause => 5 - $SETTLING, cpu_target => 0.4 },
    { title => '50 events per second for 1,000 endpoints', pattern => 'steady', endpoints => \@MANY, count => 6000,
      warmUp => 3000, intervalMs => 20, order => zipf(6000), cpu_target => 0.33 },
    { title => '30 endpoints beside 3 that hang', pattern => 'steady', endpoints => \@STEADY, count => 990,
      intervalMs => 20 },
);

sub start_driver {
    my ($files) = @_;

    my %driver;

    $driver{pid} = open2($driver{out}, $driver{in}, 'taskset', '-c', Bench::client_core(), 'node',
                         "$NgxQueues::Process::top/t/bench/deliveries.mjs", @$files{qw/certificate key/},
                         $STEADY[-1] + 1);
    $driver{ports} = read_result(\%driver);

    return \%driver;
}

sub read_result { return decode_json(readline($_[0]{out}) // die "deliveries.mjs failed\n") }

sub run_workload {
    my ($server, $driver, $targets, $workload) = @_;

    sleep $workload->{pause} // 0;

    my $before = cpu_seconds(@{ $server->{pids} });

    print { $driver->{in} } encode_json({
        %$workload, targets => [@$targets[ @{ $workload->{endpoints} } ]], eventBytes => length $EVENT,
        scheme => $server->{scheme}, headers => { %{ $server->{headers} }, 'Content-Type' => 'application/json' },
    }), "\n";

    if ($workload->{warmUp}) {
        read_result($driver);
        $before = cpu_seconds(@{ $server->{pids} });
    }

    my $result = read_result($driver);
    my @latencies = @{ $result->{latencies} };

    note("$server->{name} repeated $result->{repeats} deliveries in \"${\ ($workload->{title} // 'warm-up')}\".")
        if $result->{repeats};
    sleep $SETTLING;

    return { cpu => 1e6 * (cpu_seconds(@{ $server->{pids} }) - $before) / @latencies,
             p50 => percentile(50, @latencies), p99 => percentile(99, @latencies),
             $workload->{pattern} =~ /burst|backlog/
                 ? (map { ("start$_" => percentile($_, @{ $result->{sinceStart} })) } 50, 99) : (),
             handshakes => $result->{handshakes}, megabytes => megabytes(@{ $server->{pids} }) };
}

# Returns the server's name and a result for each workload.

sub run_server {
    my ($start, $files, @workloads) = @_;

    # A system's openssl.cnf can prefer another key exchange, which the endpoints would reject.
    local $ENV{OPENSSL_CONF} = '/dev/null';

    my ($server, $driver) = ($start->($files->{ca}), start_driver($files));
    my @ports = @{ $driver->{ports} };

    my @results = eval {
        my @targets = map {
            +{ %{ $server->{subscribe}->("e$_", "https://$server->{host}:$ports[$_]/", $EVENT) },
               port => $ports[$_], hangs => $HANGS{$_} }
        } 0 .. $#ports;

        # The servers notice new endpoints, and finish their own work on them.
        sleep 5;

        map { run_workload($server, $driver, \@targets, $_) } @workloads;
    };
    my $error = $@;

    $server->{stop}->();
    close $driver->{in};
    waitpid $driver->{pid}, 0;
    die "$server->{name}: $error" if !@results;

    return ($server->{name}, \@results);
}

sub start_functions {
    my @starts = (\&WebhookServers::ngx_queues, sub { WebhookServers::ngx_queues(@_, reports => 1) });

    for my $variable (sort keys %PEERS) {
        my $program = $ENV{$variable};

        if ($program && -x $program && !-d $program) {
            push @starts, map { my $start = $_; sub { $start->(@_, $program) } } @{ $PEERS{$variable} };
        } else {
            note("`webhookpeers` skipped a server: `$variable` is not the path of a program.");
        }
    }

    return @starts;
}

sub report_workload {
    my ($workload, $names, @rounds_by_server) = @_;

    my @medians = map {
        my $rounds = $_;

        +{ map { my $figure = $_; $figure => median(map { $_->{$figure} } @$rounds) } keys %{ $rounds->[0] } };
    } @rounds_by_server;
    my ($own, undef, @peers) = @medians;
    my @figures = grep { exists $own->{ $_->[0] } } (
        [cpu => 'CPU µs', '%.0f', $workload->{cpu_target} // 1],
        [p50 => 'Median ms', '%.1f', 1], [p99 => 'p99 ms', '%.1f', 1],
        [start50 => 'Median from the first send', '%.0f', 1], [start99 => 'p99 from the first send', '%.0f', 1],
        [handshakes => 'Handshakes', '%.0f'], [megabytes => 'Memory MB', '%.0f']);

    summary_table($workload->{title}, ['', map { $_->[1] } @figures], map {
        my $medians = $medians[$_];

        [$names->[$_], map { sprintf $_->[2], $medians->{ $_->[0] } } @figures]
    } 0 .. $#medians);

    return if !@peers;

    return row("$workload->{title}, compared with the best peer", values => [map {
        my ($figure, $label, undef, $target) = @$_;
        my $ratio = $own->{$figure} / min(map { $_->{$figure} } @peers);

        [sprintf('%s: %.2fx', $label, $ratio), $ratio <= $target, "<= $target"];
    } grep { $_->[3] } @figures]);
}

sub lines {
    my $files = NgxQueues::Tls->new->files('localhost', HOST);
    my @starts = start_functions();
    my (@names, @rounds);

    for my $round (1 .. rounds) {
        for my $server ($round % 2 ? 0 .. $#starts : reverse 0 .. $#starts) {
            ($names[$server], my $results) = run_server($starts[$server], $files, @WORKLOADS);
            push @{ $rounds[$_][$server] }, $results->[$_] for 0 .. $#WORKLOADS;
        }
    }

    report_workload($WORKLOADS[$_], \@names, @{ $rounds[$_] }) for grep { $WORKLOADS[$_]{title} } 0 .. $#WORKLOADS;

    return;
}

1;
