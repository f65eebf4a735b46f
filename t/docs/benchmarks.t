#!/usr/bin/perl

# The figures in the README and in docs/reference/benchmarks.md are those of the results.

use strict;
use warnings;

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

($_) = /^## The packages\n(.*?)^#/ms for $benchmarks, $page;

is_deeply([$summary =~ /([\d.]+) times/g],
          [map { (row($_))[0] } 'Ten concurrent senders', 'One sequential sender, concurrency 1'],
          'the Node.js package beside BullMQ');

ok(index($benchmarks, "| $_ |") > 0, "the packages' results have the ratio $_")
    for $page =~ /\d\.\d\d/g;

done_testing;
