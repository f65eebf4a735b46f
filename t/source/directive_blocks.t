#!/usr/bin/perl

# Every directive has two Test::Nginx blocks in t/directives: one that shows it at
# work, and one with its main error. A block counts for the directives that its
# title names and its configuration has:
#
#     === TEST 1: queues_push, queues_push_target: the target gets the message

use strict;
use warnings;

use Test::More;

use NgxQueues::Process 'slurp';

my $top = $NgxQueues::Process::top;

# t/docs/directives.t checks that these headings are the module's directives.

my @directives = slurp("$top/docs/directives.md") =~ /^### (queues_\w+)$/mg;
my (%works, %fails);

for my $block (map { split /^=== /m, slurp($_) } glob "$top/t/directives/*.t") {
    my ($subjects) = $block =~ /\ATEST \d+: ([\w, ]+):/ or next;
    my (undef, %section) = split /^--- (\w+)/m, $block;
    my $config = join '', map { $_ // '' } @section{qw/http_config config/};

    for my $directive (grep { $config =~ /^[^#\n]*\b$_[ ;]/m } split /, /, $subjects) {
        if (exists $section{must_die}) {
            $fails{$directive} ||= exists $section{error_log};

        } else {
            $works{$directive} ||= grep { /^response_|error_/ } keys %section;
        }
    }
}

cmp_ok(scalar @directives, '>', 60, 'the directives are found');
is(join(' ', grep { !$works{$_} } @directives), '', 'no directive lacks a working block');
is(join(' ', grep { !$fails{$_} } @directives), '', 'no directive lacks an error block');

done_testing;
