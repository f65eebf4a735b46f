package JobPackages;

# The Node.js package beside BullMQ, and the Python package beside Celery.

use strict;
use warnings;

use Bench;
use Compare;
use Figures;
use JobPackageSetup;
use Jobs;

my %LOADS = (
    single     => { title => 'Ten concurrent senders' },
    sequential => { title => 'One sequential sender, concurrency 1', producers => 1, consumers => 1 },
    one        => { title => 'One sequential sender' },
    bulk       => { title => '`sendMany`', batch => 10 },
    hundreds   => { title => '`sendMany` with `batchSize: 100`', batch => 10, batchSize => 100 },
    results    => { title => 'Kept results', results => 1 },
    steadyresults => { title => 'Kept results, 100 per second', results => 1, rate => 100 },
    uneven     => { title => 'Handlers of 1 to 40 ms', uneven => 1 },
    eight      => { title => 'Ten concurrent senders, 8 nginx workers', setup => 'node-8' },
    sizing     => { title => '500 per second, 1000 bytes, 8 nginx workers', setup => 'node-8',
                    rate => 500, bytes => 1000, consumers => 40 },
    idle       => { title => '30 idle queues, per queue and minute', idleQueues => 30 },
    listener   => { title => 'With a `completed` listener', listener => 1 },
    steadylistener => { title => 'With a `completed` listener, 100 per second', listener => 1,
                        rate => 100 },
    nodefaults => { title => 'Without keeping completed jobs', withoutDefaults => 1 },
);

# The targets are for the ratio of all CPU, and for the requests per job.

my %NODE = (
    title => 'Node.js package', setup => 'node-1', peer => 'BullMQ',
    version => \&JobSetup::bullmq_version,
    loads => [qw/single eight delay retry results bulk hundreds steady steadyresults steadydelay
                 steadyretry sizing uneven sequential idle/],
    all => { single => 0.5, delay => 0.5, hundreds => 0.5, retry => 0.7, steadyresults => 1 },
    requests => { single => 0.36, delay => 0.36, retry => 0.6, bulk => 0.21, hundreds => 0.13,
                  steady => 2.1, steadyresults => 2.1, uneven => 1.25, idle => 13 },
);
my %ADAPTER = (
    title => 'module `ngx-queues/bullmq`', setup => 'adapter-1', peer => 'BullMQ',
    version => \&JobSetup::bullmq_version,
    loads => [qw/single listener steadylistener nodefaults/],
    all => { single => 1, listener => 1, nodefaults => 1 },
);
my %PYTHON = (
    title => 'Python package', setup => 'python-1', peer => 'Celery',
    version => \&JobPackageSetup::celery_version,
    loads => [qw/one steady uneven/],
    all => { map { $_ => 0.75 } qw/one steady uneven/ },
);

my @tables;

sub parts {
    return (packagenode => sub { compare(%NODE) }, packagememory => \&memory,
            packagelatency => \&latency, packagebullmq => sub { compare(%ADAPTER) },
            packagepython => sub { compare(%PYTHON) });
}

sub summary {
    summary_table(@$_) for @tables;

    return;
}

sub workload {
    my ($load) = @_;

    return $LOADS{$load} // Jobs::workload($load);
}

sub target_row {
    my ($label, $value, $target) = @_;

    return row($label, internal => 1,
               values => [[sprintf('%.2f', $value), $target ? ($value <= $target, "<= $target") : ()]]);
}

# Polls reach their idle length within the first round, which does not count.

sub idle_rounds {
    my ($class, $names, %workload) = @_;

    my @setups = map { $class->new($_, %workload) } @$names;
    my $seconds = 10;
    my %runs;

    for my $round (0 .. Jobs::round_count()) {
        my @before = map { $_->counters } @setups;

        sleep $seconds;

        for my $setup ($round ? @setups : ()) {
            my ($before, $after) = (shift @before, $setup->counters);

            push @{ $runs{ $setup->{name} } }, { map {
                $_ => ($after->{$_} - $before->{$_}) * 60 / $seconds / $workload{idleQueues}
            } keys %$after };
        }
    }

    return %runs;
}

sub memory {
    my @bytes = map { Jobs::waiting_jobs($_)->{bytes} } qw/node-1 bullmq/;

    target_row('Node.js, Redis bytes per waiting job ÷ BullMQ', $bytes[0] / $bytes[1]);
    push @tables, ['Memory', ['', 'The Node.js package', 'BullMQ', 'Ratio'],
        ['Redis bytes per waiting job', (map { sprintf '%.0f', $_ } @bytes),
         sprintf '%.2f', $bytes[0] / $bytes[1]]];

    return;
}

# Here the producer and the worker share a process, and so a clock.

sub latency {
    my @setups = qw/node-1 bullmq/;
    my %runs = Jobs::run_rounds('JobSetup', \@setups, rate => 100);
    my @delays = map { median(map { $_->{delay} } @$_) } @runs{@setups};

    push @tables, ['Latency at 100 jobs per second', ['', 'The Node.js package', 'BullMQ', 'Ratio'],
        ['Median ms from send to handler',
         map { sprintf '%.2f', $_ } @delays, $delays[0] / $delays[1]]];

    return;
}

sub measure {
    my ($load, @setups) = @_;

    my $rounds = $load eq 'idle' ? \&idle_rounds : \&Jobs::run_rounds;
    my %runs = $rounds->('JobPackageSetup', \@setups, %{ workload($load) });
    my ($ours, $theirs) = @runs{@setups};
    my (%cost, %ratio);

    for my $figure (qw/worker nginx redis requests/) {
        $cost{$figure} = median(map { $_->{$figure} } @$ours);
    }

    for my $figure (qw/worker redis all/) {
        $ratio{$figure} = Compare::paired_ratio(sub { $_[0]{$figure} }, $ours, $theirs);
    }

    return (\%cost, \%ratio);
}

sub compare {
    my %package = @_;

    my ($title, $peer) = @package{qw/title peer/};
    my $pattern = $ENV{BENCH_LOADS} || '.';
    my @rows;

    for my $load (grep { /$pattern/ } @{ $package{loads} }) {
        my ($cost, $ratio) = measure($load, workload($load)->{setup} // $package{setup}, lc $peer);
        my $name = workload($load)->{title};

        target_row("$title, all CPU ÷ $peer: $name", $ratio->{all}, $package{all}{$load});
        target_row("$title, requests: $name", $cost->{requests}, $package{requests}{$load});
        push @rows, [$name, (map { sprintf '%.2f', $_ } @$ratio{qw/all worker redis/}),
                     (map { sprintf '%.0f', $_ } @$cost{qw/worker nginx redis/}),
                     sprintf '%.2f', $cost->{requests}];
    }

    push @tables, ["Per job, the $title beside $peer " . $package{version}->(),
        ['', (map { "$_ CPU ÷ $peer" } qw/All Worker Redis/), (map { "$_ µs" } qw/Worker nginx Redis/),
         'HTTP requests'], @rows];

    return;
}

1;
