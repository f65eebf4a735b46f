#!/usr/bin/perl

# The README's figures are those of docs/benchmarks.md.

use strict;
use warnings;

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

$benchmarks =~ s/.*^## The packages//ms;

is_deeply([$summary =~ /([\d.]+) times/g],
          [map { (row($_))[0] } 'Ten concurrent senders', 'One sequential sender, concurrency 1'],
          'the Node.js package beside BullMQ');

done_testing;
