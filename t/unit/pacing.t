#!/usr/bin/perl

# Simulates the pacing of a subscription whose messages are partly bad, or whose
# application is down. "prove -v" prints the figures.
#
# They are the seconds that good messages wait on average, for each share of bad
# ones. The queue has the settings of docs/examples/inbox.conf and gets 2 messages
# per second for an hour, and the application responds in 50 ms. Each figure is
# the worst of three runs. An undelivered message counts until the hour ends, so
# 1,800 means that almost none arrived.

use strict;
use warnings;

use List::Util 'max';
use Test::More;

use NgxQueues::Compile qw/compile no_headers temp_path/;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Seed;

plan(skip_all => no_headers()) if no_headers();

my $top = $NgxQueues::Compile::top;
my @flags = ('-O2', '-fno-sanitize=all', '-Wno-unused-function',
             "-I$top/src/push/engine", "-I$top/t/unit/pacing");
my %sources = (machine => "$top/src/push/engine/ngx_queues_push_pacing.c",
               queue   => "$top/t/unit/pacing/simulation.c");

# Each puts a fault back: the case that shows it, its limit, the file, its text,
# and the replacement. The simulated queue only imitates Redis's probes, which
# t/engine/push/probe.t tests.

my %faults = (
    'one Retry-After opens the breaker' =>
        [ 'stream retry_after_60 random 50', 60,
          machine => 'return p->failures >=',
                     'return outcome->retry_after || p->failures >=' ],
    "a probe's Retry-After always holds back the others" =>
        [ 'stream retry_after_60 runs 50', 300,
          machine => 'p->per_message == 0', '1' ],
    'probes are 100 messages apart' =>
        [ 'backlog 1 in 2', 60,
          queue => '(int) (unit_random() % count)', 'count - 1' ],
    'the threshold falls between runs of failures' =>
        [ 'backlog 5 in 10', 60, machine => ' && p->misled == 0', '' ],
    'retries that time out keep the concurrency low' =>
        [ 'stream timeout_2 random 10', 60,
          machine => '(acknowledged || timed_out)', '((void) timed_out, acknowledged)' ],
    "a rate limit's 429 uses an attempt" =>
        [ 'limit 60 at 2 per 1', 3, machine => '!outcome->is_deferrable', '1' ],
    'a 429 without Retry-After uses an attempt' =>
        [ 'bare limit 60 at 2 per 1', 3,
          machine => 'wait = NGX_QUEUES_PUSH_ASSUMED_WAIT', 'wait = 0' ],
    'the probe interval does not grow' =>
        [ 'outage 500 0', 99,
          machine => 'ngx_min(p->backoff, NGX_QUEUES_PUSH_PROBE_MAX)', '1000' ],
);

sub object {
    my ($source, $name, @options) = @_;

    compile(@flags, @options, '-c', $source, '-o', temp_path("$name.o"))
        or die "cannot compile $source\n";

    return temp_path("$name.o");
}

# Returns the figure of each case whose name starts with the prefix.

sub simulate {
    my ($objects, $prefix) = @_;

    my $program = temp_path('simulation');

    compile(@flags, values %$objects, '-o', $program)
        or die "cannot build $program\n";

    open my $pipe, '-|', $program, $prefix or die "$program: $!\n";

    my %figures = map { /^(.+): (\S+)$/ } <$pipe>;

    close $pipe or die "$program failed\n";

    return \%figures;
}

my %objects = map { $_ => object($sources{$_}, $_) } keys %sources;
my $figures = simulate(\%objects, '');

note("$_: $figures->{$_}") for sort keys %$figures;

for my $failure (qw/400 500 retry_after_1 retry_after_60 tenant_limit bare_429/) {
    for my $pattern (qw/random periodic fives/) {
        cmp_ok(max(map { $figures->{"stream $failure $pattern $_"} } 1, 10, 25, 50),
               '<=', 60, "$failure, $pattern, up to half: good ones wait a minute at most");
    }
}

cmp_ok($figures->{"stream $_ runs 50"}, '<=', 60, "$_, 50 in a row: a minute at most")
    for qw/500 retry_after_1/;
cmp_ok($figures->{'stream retry_after_60 runs 50'}, '<=', 300,
       'retry_after_60, 50 in a row: five minutes at most');

cmp_ok($figures->{"stream 400 $_ 90"}, '<', 1, "400, $_, 90%: good ones do not wait")
    for qw/random periodic fives runs/;

cmp_ok($figures->{"stream $_"}, '<=', 60, "$_: a minute at most")
    for 'timeout_2 random 1', 'timeout_2 random 25', 'timeout_30 random 1';

cmp_ok($figures->{"backlog $_"}, '<=', 60, "a backlog in which $_ are bad")
    for '1 in 2', '1 in 4', '1 in 5', '1 in 10', '5 in 10';

for my $failure (qw/500 retry_after_1 retry_after_60 timeout_30/) {
    my $longest = { retry_after_60 => 61, timeout_30 => 46 }->{$failure} // 16;

    for my $arrivals (0, 1200) {
        my $case = "$failure $arrivals";

        cmp_ok($figures->{"outage $case"}, '<', 100,
               "$failure, $arrivals arrivals: an outage costs few requests");
        cmp_ok($figures->{"outage $case recovery"}, '<=', $longest,
               '... and the next probe ends it');
    }
}

for my $case (sort grep { /^limit .*\d$/ } keys %$figures) {
    cmp_ok($figures->{$case}, '<=', 3, "$case s: at most three times the minimum");
    cmp_ok($figures->{"$case attempts"}, '<=', 2, '... with two attempts each');
}

cmp_ok($figures->{"bare limit $_"}, '<=', 3, "$_ s, without Retry-After: the same time")
    for '60 at 2 per 1', '600 at 2 per 1', '3000 at 50 per 1';

cmp_ok($figures->{'limit 600 at 2 per 1 requests'}, '<=', 6,
       'a backlog does not flood a rate-limited endpoint');

for my $name (sort keys %faults) {
    my ($case, $limit, $file, $text, $replacement) = @{ $faults{$name} };
    my $code = slurp($sources{$file});

    $code =~ s/\Q$text\E/$replacement/ or die "$sources{$file} lacks \"$text\"\n";
    spurt(temp_path('faulty.c'), $code);

    my %faulty = (%objects, $file => object(temp_path('faulty.c'), 'faulty', '-O0'));

    cmp_ok(simulate(\%faulty, $case)->{$case}, '>', $limit,
           "a target is missed if $name");
}

done_testing;
