#!/usr/bin/perl

# The figures of docs/sizing.md follow from docs/benchmarks.md, and the example
# projects of docs/operate/cluster.md have the slots that it shows.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::Process qw/slurp free_port/;
use NgxQueues::RedisServer;

my $sizing = slurp("$NgxQueues::Process::top/docs/sizing.md");
my $benchmarks = slurp("$NgxQueues::Process::top/docs/benchmarks.md");

# The rows of the first table under a heading, without its header.

sub table {
    my ($page, $heading) = @_;

    my ($table) = $page =~ /^#+ \Q$heading\E\n.*?^\| -[^\n]*\n((?:\|[^\n]*\n)+)/ms
        or die "no table under \"$heading\"\n";

    return map { [map { s/^ +| +$//gr } /\|([^|]+)/g] } split /\n/, $table;
}

sub number { return $_[0] =~ tr/,//dr }

sub is_near {
    my ($shown, $exact, $name) = @_;

    return cmp_ok(abs(number($shown) / $exact - 1), '<', 0.05,
                  "$name: $shown is about " . int $exact);
}

my (%redis_microseconds, $kind);

for my $row (table($benchmarks, 'Figures for sizing')) {
    $kind = $row->[0] || $kind;
    $redis_microseconds{$kind}{ $row->[1] } = $row->[3];
}

for my $row (table($sizing, 'The ceiling of one queue')) {
    my ($messages, $send, $consume, $ceiling) = @$row;
    my @costs = map {
        $redis_microseconds{$messages}{$_} // die "no benchmark of $messages, $_\n"
    } $send, $consume;

    is_near($ceiling, 1e6 / ($costs[0] + $costs[1]), "$messages, $send, $consume");
}

my %example = map { $_->[0] => $_ } table($sizing, 'A job queue');
my %waiting = map { $_->[0] => $_->[2] } table($benchmarks, 'Waiting consumers');

for my $workers ('1 worker', '8 workers') {
    my $cost = number($waiting{"500 per second, 1,000 bytes, $workers"});
    my $row = $example{'Redis CPU, ' . $workers =~ s/ / nginx /r};

    is_near($row->[1] =~ /× ([\d,]+)/, $cost, "µs per job, $workers");
    is_near($row->[2] =~ /([\d.]+)%/, 500 * $cost / 1e4, "percent of a core, $workers");
}

my @ten_kilobytes = map { $_->[2] =~ /\+ (\d+)/ }
                    grep { $_->[0] =~ /^(?:Arrival|Delivery)$/ }
                    table($benchmarks, 'The webhook inbox');
my ($webhooks) = $sizing =~ /about ([\d,]+) webhooks of 10 KB per second/;

is_near($webhooks, 1e6 / ($ten_kilobytes[0] + $ten_kilobytes[1]), 'webhooks per second');

my ($measured) = grep { $_->[0] eq 'Redis bytes per webhook' }
                 table($benchmarks, 'Long backlogs');
my %bytes = map { $_->[0] => $_->[1] } table($sizing, 'A webhook inbox');
my @modes = qw/off compress disk/;

# The few bytes of "disk" are measured most exactly in the largest backlog.
$measured->[3] = 1e6 / 400_000 * ($benchmarks =~ /400,000 webhooks took ([\d.]+) MB/)[0];

is_near($bytes{"`$modes[$_]`"}, number($measured->[$_ + 1]), "a webhook with $modes[$_]")
    for 0 .. $#modes;

my $cluster = slurp("$NgxQueues::Process::top/docs/operate/cluster.md");
my $redis = NgxQueues::RedisServer->new(port => 1, config => [
    '--cluster-enabled', 'yes', '--cluster-port', free_port()]);
my @first_slots = $cluster =~ /(\d+)–\d+, (\d+)–\d+ and (\d+)–16383/;

sub slot { return $redis->command('CLUSTER', 'KEYSLOT', "ngxq:{$_[0]}") }

sub shard_count {
    my @slots = map { slot($_) } @_;
    my @shards;

    for my $slot (@slots) {
        push @shards, scalar grep { $_ <= $slot } @first_slots;
    }

    return scalar uniq @shards;
}

my %shown = $cluster =~ /KEYSLOT 'ngxq:\{(\S+)\}' +# (\d+)/g;

is($shown{$_}, slot($_), "the slot of $_") for sort keys %shown;
is(shard_count(keys %shown), 3, 'each service has a shard');
is(shard_count($cluster =~ m{`(acme/orders-\d)`}g), 3, 'so has each part of a queue');

done_testing;
