package JobPackages;

# The Node.js package beside BullMQ, and the Python package beside Celery. Its
# tables are those of docs/benchmarks.md.

use strict;
use warnings;

use Bench;
use Compare;
use Figures;
use JobPackageSetup;
use Jobs;

my $UNEVEN = { title => 'Handlers of 1 to 40 ms', uneven => 1 };

# The targets are the worker's requests per job for each load, and the mean CPU
# ratios of the loads with empty handlers.

my %NODE = (
    title => 'Node.js', setup => 'node-1', peer => 'BullMQ',
    version => \&JobSetup::bullmq_version,
    loads => [qw/single bulk delay retry steady uneven/],
    targets => { single => 1.1, bulk => 0.11, delay => 0.11, retry => 0.35,
                 steady => 1.1, uneven => 1, worker => 0.6, all => 1.1 },
);
my %PYTHON = (
    title => 'Python', setup => 'python-1', peer => 'Celery',
    version => \&JobPackageSetup::celery_version,
    loads => [qw/single steady uneven/],
);

my @tables;

sub parts {
    return (packagenode => sub { compare(%NODE) },
            packagepython => sub { compare(%PYTHON) });
}

sub summary {
    Jobs::table(@$_) for @tables;

    return;
}

sub workload {
    my ($load) = @_;

    return $load eq 'uneven' ? $UNEVEN : Jobs::workload($load);
}

sub target_row {
    my ($label, $value, $target) = @_;

    return row($label, values => [[sprintf('%.2f', $value),
                                   $target ? ($value <= $target, "<= $target") : ()]]);
}

sub measure {
    my ($load, @setups) = @_;

    my %runs = Jobs::run_rounds('JobPackageSetup', \@setups, %{ workload($load) });
    my ($ours, $theirs) = @runs{@setups};
    my %result = (requests => median(map { $_->{requests} } @$ours),
                  micros => median(map { $_->{worker} } @$ours));

    for my $figure (qw/worker redis all/) {
        $result{$figure} = Compare::paired_ratio(sub { $_[0]{$figure} }, $ours, $theirs);
    }

    return \%result;
}

sub compare {
    my %package = @_;

    my ($title, $peer, $loads, $targets) = @package{qw/title peer loads targets/};
    my %results = map { $_ => measure($_, $package{setup}, lc $peer) } @$loads;
    my @empty = grep { $_ ne 'uneven' } @$loads;
    my @rows;

    target_row("$title, requests per job: " . workload($_)->{title},
           $results{$_}{requests}, $targets->{$_}) for @$loads;

    for my $line (["Worker CPU ÷ $peer", 'worker', '%.2f'],
                  ["Redis CPU ÷ $peer", 'redis', '%.2f'],
                  ["All CPU ÷ $peer", 'all', '%.2f'],
                  ['Worker µs', 'micros', '%.0f'],
                  ["The worker's requests", 'requests', '%.2f'])
    {
        my ($label, $figure, $format) = @$line;
        my @values = map { $_->{$figure} } @results{@empty};
        my $mean = Jobs::geometric_mean(@values);

        push @rows, [$label, map { sprintf $format, $_ }
                                 @values, $mean, $results{uneven}{$figure}];
        target_row("$title, $label, geometric mean", $mean, $targets->{$figure})
            if $targets->{$figure};
    }

    push @tables, ["Per job, the $title package beside $peer " . $package{version}->(),
        ['', (map { workload($_)->{title} } @empty), 'Geometric mean', $UNEVEN->{title}],
        @rows];

    return;
}

1;
