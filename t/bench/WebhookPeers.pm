package WebhookPeers;

# Signed push beside other webhook servers: from the send of a 1 KB event until its
# endpoint has verified it. WebhookServers.pm starts the servers, and deliveries.mjs
# sends and receives the events.

use strict;
use warnings;

use IPC::Open2;
use JSON::PP qw/decode_json encode_json/;
use List::Util qw/min sum0/;
use POSIX ();
use Time::HiRes qw/clock_gettime sleep/;

use NgxQueues::Process qw/children slurp/;
use NgxQueues::Tls;

use Bench;
use Figures;
use Push 'HOST';
use WebhookServers;

my $EVENT = '{"id":"########","text":"' . 'x' x 997 . '"}';
my $ENDPOINTS = 1000;
my $SETTLING = 2;               # seconds after the last delivery in which a server records it
my %PEERS = (BENCH_SVIX => \&WebhookServers::svix, BENCH_WEBHOOKX => \&WebhookServers::webhookx);

my @MANY = 0 .. $ENDPOINTS - 1;
my ($LONE, $BACKLOG, @STEADY) = map { $ENDPOINTS + $_ } 0 .. 34;
my %HANGS = map { $_ => 1 } @STEADY[0, 11, 22];

# Those without a title warm up. The hanging endpoints come last, because their events stay.

my @WORKLOADS = (
    { pattern => 'sequential', endpoints => [$LONE], count => 300, intervalMs => 0 },
    { title => 'One event at a time', pattern => 'sequential', endpoints => [$LONE], count => 500, intervalMs => 5 },
    { title => 'A backlog for one endpoint', pattern => 'backlog', endpoints => [$BACKLOG], count => 2000 },
    { title => 'One event each for 1,000 endpoints', pattern => 'burst', endpoints => \@MANY, count => $ENDPOINTS },
    { title => 'The same again, 5 seconds later', pattern => 'burst', endpoints => \@MANY, count => $ENDPOINTS,
      pause => 5 - $SETTLING },
    { title => '30 endpoints beside 3 that hang', pattern => 'steady', endpoints => \@STEADY, count => 990,
      intervalMs => 20 },
);

sub with_descendants { return map { ($_, with_descendants(children($_))) } @_ }

# Unlike Bench::cpu_time(), this includes the threads and children that have exited.

sub cpu_seconds {
    my (@pids) = @_;

    return sum0 map {
        my @stat = split ' ', slurp("/proc/$_/stat") =~ s/.*\)//sr;
        my $process_clock = -8 * ($_ + 1) + 2;

        @stat ? clock_gettime($process_clock) + ($stat[13] + $stat[14]) / POSIX::sysconf(POSIX::_SC_CLK_TCK) : 0;
    } with_descendants(@pids);
}

# The proportional set size counts PostgreSQL's shared memory once.

sub megabytes {
    my (@pids) = @_;

    return sum0(map { slurp("/proc/$_/smaps_rollup") =~ /^Pss:\s+(\d+)/m } with_descendants(@pids)) * 1024 / 1e6;
}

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

    my $result = read_result($driver);
    my @latencies = @{ $result->{latencies} };

    note("$server->{name} repeated $result->{repeats} deliveries in \"${\ ($workload->{title} // 'warm-up')}\".")
        if $result->{repeats};
    sleep $SETTLING;

    return { cpu => 1e6 * (cpu_seconds(@{ $server->{pids} }) - $before) / @latencies,
             p50 => percentile(50, @latencies), p99 => percentile(99, @latencies),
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
            push @starts, sub { $PEERS{$variable}->(@_, $program) };
        } else {
            note("`webhookpeers` skipped a server: `$variable` is not the path of a program.");
        }
    }

    return @starts;
}

sub report_workload {
    my ($title, $names, @rounds_by_server) = @_;

    my @medians = map {
        my $rounds = $_;

        +{ map { my $figure = $_; $figure => median(map { $_->{$figure} } @$rounds) } keys %{ $rounds->[0] } };
    } @rounds_by_server;
    my ($own, undef, @peers) = @medians;

    summary_table($title, ['', 'CPU µs', 'Median ms', 'p99 ms', 'Handshakes', 'Memory MB'], map {
        [$names->[$_], split ' ', sprintf '%.0f %.1f %.1f %.0f %.0f', @{ $medians[$_] }{qw/cpu p50 p99 handshakes megabytes/}]
    } 0 .. $#medians);

    return if !@peers;

    return row($title, values => [map {
        my ($figure, $label, $target) = @$_;
        my $ratio = $own->{$figure} / min(map { $_->{$figure} } @peers);

        [sprintf('%.2fx %s', $ratio, $label), $ratio <= $target, "<= $target"];
    } [cpu => "the best peer's CPU", 0.2], [p50 => 'its median', 1], [p99 => 'its p99', 1]]);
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

    report_workload($WORKLOADS[$_]{title}, \@names, @{ $rounds[$_] }) for grep { $WORKLOADS[$_]{title} } 0 .. $#WORKLOADS;

    return;
}

1;
