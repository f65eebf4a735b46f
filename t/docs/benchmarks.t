#!/usr/bin/perl

# The README's figures are those of docs/benchmarks.md.

use strict;
use warnings;

use List::Util qw/max min/;
use Test::More;

use NgxQueues::Process 'slurp';

my $top = $NgxQueues::Process::top;
my ($summary) = slurp("$top/README.md") =~ /^## Performance\n(.*?)^## /ms;
my $benchmarks = slurp("$top/docs/benchmarks.md");

# The cells of the first row with this name.

sub row {
    my ($name) = @_;
    my ($cells) = $benchmarks =~ /^\| \Q$name\E \| (.*) \|$/m or die "no row \"$name\"\n";

    return split / \| /, $cells;
}

is_deeply([$summary =~ /(\d+,\d+)/g],
          [map { (row($_))[0] =~ s/.*\(|\)//gr } 'Send 1', 'Send 10'], 'sends per second');

my ($bulk, @single) = (row('All CPU ÷ BullMQ'))[1, 0, 2, 3, 4, 6];    # without the mean

is_deeply([$summary =~ /([\d.]+) times/g], [$bulk, min(@single), max(@single)],
          'the Node.js package beside BullMQ');

done_testing;
