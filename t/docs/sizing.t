#!/usr/bin/perl

# The figures of docs/operate/sizing.md follow from the benchmark results, and the example
# projects of docs/operate/cluster.md have the slots that it shows.

use strict;
use warnings;

use List::Util qw/sum uniq/;
use Test::More;

use NgxQueues::Process qw/slurp free_port/;
use NgxQueues::RedisServer;

my $sizing = slurp("$NgxQueues::Process::top/docs/operate/sizing.md");
my $benchmarks = slurp("$NgxQueues::Process::top/docs/reference/benchmark-results.md");

sub cells { return map { s/^ +| +$//gr } $_[0] =~ /\|([^|]+)/g }

# The rows of the first table under a heading, without its header.

sub table {
    my ($page, $heading) = @_;

    my ($table) = $page =~ /^#+ \Q$heading\E\n.*?^\| -[^\n]*\n((?:\|[^\n]*\n)+)/ms
        or die "no table under \"$heading\"\n";

    return map { [cells($_)] } split /\n/, $table;
}

sub number { return $_[0] =~ tr/,//dr }

sub is_near {
    my ($shown, $exact, $name) = @_;

    return cmp_ok(abs(number($shown) / $exact - 1), '<', 0.05,
                  "$name: $shown is about " . int $exact);
}

# Returns the cell of a benchmark in the named column.

sub result {
    my ($workload, $column) = @_;

    for my $table (grep { /^\| \Q$workload\E \|/m } split /\n\n/, $benchmarks) {
        my ($header, $row) = $table =~ /\A(.*)(?s:.*)^(\| \Q$workload\E \|.*)/m;
        my %cells;

        @cells{ cells($header) } = cells($row);

        return number($cells{$column}) if $cells{$column};
    }

    die "no benchmark \"$workload\" has \"$column\"\n";
}

sub redis_cost { return sum map { result($_, 'Redis µs') } @_ }

my %suffixes = (Standard => '', FIFO => ', FIFO with 1,000 groups', Delayed => ', delayed');

for my $row (table($sizing, 'The ceiling of one queue')) {
    my ($messages, $send, $consume, $ceiling) = @$row;
    my ($kind) = split ' ', $messages;

    $consume =~ s/(\d+), then ack/+ ack $1/ if $kind ne 'Standard';
    is_near($ceiling, 1e6 / redis_cost(map { "$_$suffixes{$kind}" } $send, $consume),
            "$messages, $send, $consume");
}

my ($fifo, $standard) = map { redis_cost("Send 1$_", "Receive + ack 1$_") } $suffixes{FIFO}, ', standard queue';
my ($factor) = $sizing =~ /FIFO queue takes about (\S+) times/;

is($factor, sprintf('%.1f', $fifo / $standard), 'a FIFO queue beside a standard one');

my %example = map { $_->[0] => $_ } table($sizing, 'A job queue');

for my $case (['one producer and one worker', '8 nginx workers'],
              ['140 separate clients', '8 workers'])
{
    my ($clients, $workers) = @$case;
    my $cost = redis_cost("500 per second, 1,000 bytes, $workers");
    my $row = $example{"Redis CPU, $clients"};

    is_near($row->[1] =~ /× ([\d,]+)/, $cost, "µs per job, $clients");
    is_near($row->[2] =~ /([\d.]+)%/, 500 * $cost / 1e4, "percent of a core, $clients");
}

my ($webhooks) = $sizing =~ /about ([\d,]+) webhooks of 10 KB per second/;

is_near($webhooks, 1e6 / redis_cost('10 KB: arrival', '10 KB: delivery'), 'webhooks per second');

my ($per_sync, $per_second) = $sizing =~ /^\| All bodies of 10 KB.*\| (\d+) \/ 1 sync \| ([\d,]+) \|/m;
my ($at_40_ms) = slurp("$NgxQueues::Process::top/docs/reference/benchmarks.md")
                 =~ /^\| 256 senders, 10 KB, 40 ms per sync \| ([\d,]+)/m;

is_near($per_sync, 0.04 * number($at_40_ms), 'large messages per sync');
is_near($per_second, $per_sync / 0.004, 'and with 4 ms per sync');

my %bytes = map { $_->[0] => $_->[1] } table($sizing, 'A webhook inbox');

$bytes{'`default`'} = $bytes{Default};

is_near($bytes{$_}, result("Bytes per webhook, standard, $_", 'Result') =~ /(\d+)/,
        "a webhook with $_") for '`off`', '`default`', '`compress`';

# The few bytes of "disk" are measured most exactly in the largest backlog.

my ($megabytes) = result('Backlog of 400,000 webhooks, `maxmemory 256mb`', 'Result') =~ /([\d.]+)/;

is_near($bytes{'`disk`'}, 1e6 * $megabytes / 400_000, 'a webhook with `disk`');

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
