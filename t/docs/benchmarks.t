#!/usr/bin/perl

# The figures in the README and in docs/reference/benchmarks.md are those of the results.

use strict;
use warnings;

use List::Util qw/max min uniq/;
use Test::More;

use NgxQueues::Process 'slurp';

my $top = $NgxQueues::Process::top;
my ($summary) = slurp("$top/README.md") =~ /^## Performance\n(.*?)^## /ms;
my $benchmarks = slurp("$top/docs/reference/benchmark-results.md");
my $page = slurp("$top/docs/reference/benchmarks.md");

# The cells of the first row with this name.

sub row {
    my ($name) = @_;
    my ($cells) = $benchmarks =~ /^\| \Q$name\E \| (.*) \|$/m or die "no row \"$name\"\n";

    return split / \| /, $cells;
}

my @rates = map { (row($_))[0] =~ s/.*\(|\)//gr } 'Send 1', 'Send 10';

is_deeply([/accept (\S+) .* or (\S+) in batches/], \@rates, 'sends per second') for $summary, $page;

is_deeply([$summary =~ /one sender reaches (\S+) .* senders (\S+)\./],
          [map { (row("Jobs of 200 bytes, $_"))[0] } '1 sender', '32 senders'], "the deployment guide's rates");

is_deeply([$page =~ /they take (\S+) times/g],
          [map { row("All CPU, minimal client, $_") } '1 worker', '8 workers'], 'jobs without a package');

my ($cpu) = $page =~ /^\| \*\*CPU per delivered event.*\n((?:\| [^*].*\n){3})/m;
my @shares = map {
    my (undef, undef, $own, undef, @peers) = map { tr/, //dr } split /\|/;

    sprintf '%.0f', 100 * $own / min(@peers);
} split /\n/, $cpu;

is_deeply([/signed push takes (\d+)% to (\d+)%/], [min(@shares), max(@shares)], 'beside webhook servers')
    for $summary, $page;

($_) = /^## The packages\n(.*?)^#/ms for $benchmarks, $page;

is_deeply([$summary =~ /([\d.]+) times/g],
          [map { (row($_))[0] } 'Ten concurrent senders', 'One sequential sender, concurrency 1'],
          'the Node.js package beside BullMQ');

my ($node, $adapter, $python) = split /the module `|the Python package/, $benchmarks;

# The lowest and highest value of a column, among the rows whose name matches.

sub range {
    my ($tables, $name, $column) = @_;
    my @values = map { (split / \| /)[$column] } $tables =~ /^\| ([^|]*$name[^|]* \| \d.*) \|$/mg;

    return uniq min(@values), max(@values);
}

is_deeply([$page =~ /\d\.\d\d/g], [
    (row('Ten concurrent senders'))[0], range($node, 'batchSize', 1), range($python, '', 1),
    range($node, 'bytes per waiting job', 3),
    (map { range($node, $_, 1) } 'sequential', '100 per second', 'Handlers', 'idle'),
    range($node, 'send to handler', 3), range($python, '', 3),
    $adapter =~ /^\| [^|]+ \| (\d\S+)/mg,
], "the summary of the packages' results");

my ($defaults) = slurp("$top/docs/examples/bullmq-switch/index.js") =~ /(settings\["\*"\] = .*)/
    or die "the switch has no defaults\n";

like(slurp("$top/t/bench/jobs.mjs"), qr/\Q$defaults/, "the module's rows have the switch's defaults");

done_testing;
