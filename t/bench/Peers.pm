package Peers;

# ngx_queues beside NATS JetStream and beanstalkd: a table, and the chart of
# docs/reference/benchmarks.md. Ratios are quotients of the printed medians,
# so that readers can check them.

use strict;
use warnings;

use List::Util qw/first min sum uniq/;

use Bench;
use Brokers;
use Chart;
use Compare;
use Figures;

my $OURS = 'ngx_queues';
my @MODES = qw/produce consume work/;
my %LABEL = (produce => 'Send %d', consume => 'Receive %d, then ack',
             work => 'Ack and receive %d');

# { workload, columns => { broker => text } }, in the order of the table

my (@table, @columns);

# [workload, nginx µs, Redis µs]

my @own_costs;


sub ours {
    my (%options) = @_;

    my $instance = Compare::current();

    Bench::on($instance, sub { queues($options{spread}) }) if $options{spread};

    return Brokers::ngx_queues($OURS, $instance, $options{spread} ? 'w%%%%' : Compare::new_queue($instance),
                               %options, message => { body => $Brokers::BODY });
}

sub brokers {
    my (%options) = @_;

    return ours(%options), Brokers::has_nats() ? Brokers::nats(%options) : (), Brokers::beanstalkd(%options);
}

sub publish {
    my ($workload, $brokers, @texts) = @_;

    @columns = uniq @columns, map { $_->{name} } @$brokers;

    push @table, { workload => $workload, columns => {
        map { $brokers->[$_]{name} => $texts[$_] } 0 .. $#$brokers } };

    return;
}

# Returns the median CPU per message as { mode => { broker => µs } }.

sub compare {
    my ($brokers, %options) = @_;

    my $runs = Compare::alternate($brokers, %options);
    my %costs;

    Brokers::stop();

    for my $mode (grep { $runs->{$_} } @MODES) {
        my $workload = sprintf($LABEL{$mode}, $options{batch} // 1)
                       . ($options{suffix} // '');
        my @texts;

        for my $index (0 .. $#$brokers) {
            my ($name, $own) = ($brokers->[$index]{name}, $runs->{$mode}[$index]);
            my $cost = sprintf '%.1f',
                $index ? median(map { Compare::cost($_) } @$own)
                       : sum(cpu(1, '', @$own));

            $costs{$mode}{$name} = $cost;
            push @texts, sprintf '%s (%.0f)', $cost,
                         sprintf '%.2e', Compare::median_of('rate', $own);

            row("$workload, $name", numbers(1, '', @$own), internal => 1,
                $index ? (cpu => undef) : (), values => [micro($cost)]);
            Chart::bar($workload, $name, $cost) if !$options{suffix};
        }

        publish($workload, $brokers, @texts);
        push @own_costs, [$workload, map { sprintf '%.2f', $_ } cpu(1, '', @{ $runs->{$mode}[0] })];
    }

    return \%costs;
}

# The targets are set against peers that are used with two round trips.

sub with_targets {
    my ($targets, %options) = @_;

    my @brokers = brokers();
    my $costs = compare(\@brokers, %options, modes => [qw/produce consume produce work/]);

    for my $target (@$targets) {
        my ($mode, $name, $limit) = @$target;
        my $peer = first { /^$name / } map { $_->{name} } @brokers or next;
        my $base = $costs->{ $mode eq 'work' ? 'consume' : $mode };

        row('Target: ' . sprintf($LABEL{$mode}, $options{batch} // 1), internal => 1,
            values => [share($costs->{$mode}{$OURS} / $base->{$peer}, $peer, $limit)]);
    }

    return;
}

sub unbatched {
    return with_targets([[produce => NATS => 1.2], [work => NATS => 0.5],
                         [work => beanstalkd => 1.1]]);
}

sub batched {
    return with_targets([[work => NATS => 0.6]], batch => 10,
                        messages => 4 * $Compare::MESSAGES);
}

sub many_queues {
    my $queues = $Compare::QUEUES;

    return compare([brokers(spread => $queues)], suffix => ", $queues queues",
                   messages => 2 * $queues, warm_up => $queues);
}

# All brokers get the same load: half of what the slowest one can do.

sub latency {
    my @brokers = brokers();
    my $full = Compare::alternate(\@brokers);
    my %rates = map {
        $_ => 0 + sprintf '%.1e', min(map { Compare::median_of('rate', $_) } @{ $full->{$_} }) / 2
    } keys %$full;
    my $runs = Compare::alternate(\@brokers, rates => \%rates, warm_up => 100,
                                  messages => $Compare::MESSAGES / 8);

    Brokers::stop();
    publish_latency($_, "at $rates{$_}/s", \@brokers, $runs)
        for grep { $runs->{$_} } @MODES;

    return;
}

# With one request at a time, the latency includes no queueing.

sub lone_latency {
    my @brokers = brokers();
    my $runs = Compare::alternate(\@brokers, connections => 1,
                                  messages => $Compare::MESSAGES / 8);

    Brokers::stop();
    publish_latency($_, 'one connection', \@brokers, $runs)
        for grep { $runs->{$_} } @MODES;

    return;
}

sub publish_latency {
    my ($mode, $load, $brokers, $runs) = @_;

    return publish(sprintf("$LABEL{$mode}, %s: p50, p99", 1, $load), $brokers, map {
        sprintf '%.2f, %.2f ms', Compare::median_of('p50', $_),
                Compare::median_of('p99', $_)
    } @{ $runs->{$mode} });
}

sub summary {
    my @rows = map {
        [$_->{workload}, map { $_ // '' } @{ $_->{columns} }{@columns}]
    } @table;

    note('NATS was skipped: `BENCH_NATS` is not the path of `nats-server`.') if @rows && !Brokers::has_nats();
    summary_table('Server CPU per message in µs (messages per second)', ['Workload', @columns], @rows);

    return summary_table("The CPU time of $OURS, by server", ['Workload', 'nginx µs', 'Redis µs'], @own_costs);
}

1;
