#!/usr/bin/perl

# The log lines that docs/troubleshooting.md quotes must be in the source.
# A quote can be a part of a line, and "…" stands for a variable part.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process 'slurp';

chdir $NgxQueues::Process::top or die $!;

# Returns the strings of a C or Lua file, with adjacent literals joined.
sub strings {
    my ($file) = @_;

    my $literal = qr/"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'/;
    my ($comment, $joint) = $file =~ /\.lua\z/ ? (qr/--.*/, qr/\s*\.\.\s*/)
                                               : (qr{/\*.*?\*/}s, qr/\s*/);

    return map { join '', map { substr($_, 1, -1) =~ s/\\(["'])/$1/gr } /$literal/g }
           grep { defined } slurp($file) =~ /$comment|($literal(?:$joint$literal)*)/g;
}

my $source = join "\n", map { strings($_) } grep { !m{^src/cli/} }
    glob 'ngx_queues_module.c src/*/*.c src/*/*/*.c redis/*/*.lua';

my ($section) = slurp('docs/troubleshooting.md') =~ /^## Log messages\n(.*?)(?=^## |\z)/ms;
my @quotes = map { /`([^`]+)`/g } ($section // '') =~ /^\|([^|\n]*)\|/mg;

cmp_ok(scalar @quotes, '>', 10, 'the page quotes log lines');

for my $quote (@quotes) {
    my $pattern = join '.*', map { quotemeta } split /…/, $quote;

    ok($source =~ /$pattern/, "in the source: $quote");
}

done_testing;
