package Jobs;

# An ordinary job queue beside BullMQ: a retry policy, consumers that wait, and
# several nginx workers. Its clients use plain HTTP.

use strict;
use warnings;

use List::Util qw/max pairkeys sum/;

use Bench;
use Compare;
use Figures;
use JobSetup;

my @WORKLOADS = (
    jobssingle => { title => 'Ten concurrent senders' },
    jobsbulk   => { title => 'In bulk', batch => 10 },
    jobsdelay  => { title => 'Delayed', delay => 1 },
    jobsretry  => { title => 'Fails once', failOnce => 1, backoff => 1 },
    jobssteady => { title => '100 per second', rate => 100 },
    jobssteadydelay => { title => 'Delayed, 100 per second', rate => 100,
                         delay => 1 },
    jobssteadyretry => { title => 'Fails once, 100 per second', rate => 100,
                         failOnce => 1, backoff => 1 },
);
my %WORKLOADS = @WORKLOADS;

my @SETUPS = qw/bullmq minimal-1 minimal-8 loop-1 loop-8/;

my %results;                    # part => setup => figure => median per job
my %rounds;                     # part => setup => the figures of each round

sub parts {
    my @compared = map {
        my $part = $_;

        $part => sub { measure($part, \@SETUPS, %{ $WORKLOADS{$part} }) };
    } pairkeys @WORKLOADS;

    return (@compared, jobsmemory => \&memory, jobssizing => \&sizing,
            jobscalls => \&calls);
}

sub workload { my ($name) = @_; return $WORKLOADS{"jobs$name"} }

sub geometric_mean { my @values = @_; return exp(sum(map { log } @values) / @values) }

sub jobs { return $ENV{BENCH_JOBS} || 1500 }

# A round's ratio to BullMQ varies by 0.2 or more, so three rounds are too few.

sub round_count { return $ENV{BENCH_ROUNDS} || 5 }

sub selected {
    my @names = @_;

    my $pattern = $ENV{BENCH_SETUPS} || '.';

    return grep { /$pattern/ } @names;
}

# The setups take turns, so that a change in the machine's speed affects all.
# A round at a fixed rate lasts a millisecond per job of BENCH_JOBS. If its jobs
# wait for a second, it lasts twice as long, so that most fall due during the sends.

sub run_rounds {
    my ($class, $names, %workload) = @_;

    my $rate = delete $workload{rate};
    my $milliseconds = jobs() * ($workload{delay} || $workload{failOnce} ? 2 : 1);
    my $count = $rate ? max(1, int($milliseconds * $rate / 1000)) : jobs();
    my @setups = map { $class->new($_, %workload) } @$names;
    my %runs;

    $_->run(jobs()) for @setups;

    for my $round (1 .. round_count()) {
        push @{ $runs{ $_->{name} } }, $_->run($count, $rate)
            for $round % 2 ? @setups : reverse @setups;
    }

    return %runs;
}

sub measure {
    my ($part, $names, %workload) = @_;

    my $title = delete $workload{title};
    my %runs = run_rounds('JobSetup', [selected(@$names)], %workload);

    $rounds{$part} = \%runs;

    for my $name (selected(@$names)) {
        my $result = $results{$part}{$name} = {};

        for my $figure (keys %{ $runs{$name}[0] }) {
            $result->{$figure} = median(map { $_->{$figure} } @{ $runs{$name} });
        }

        row("$title, $name", internal => 1, cpu => [@$result{qw/nginx redis/}], values => [
            micro($result->{node}, 'in Node.js'),
            [sprintf '%.2f Redis calls', $result->{calls}]]);
    }

    return;
}

# The first fill brings BullMQ's event stream to its maximum length.

sub waiting_jobs {
    my ($name, %settings) = @_;

    my $setup = JobSetup->new($name, consumers => 0, batch => 10, %settings);

    $setup->run(6000);

    return $setup->run(10 * jobs());
}

sub memory {
    for my $name (selected(qw/bullmq minimal-1/)) {
        my $result = $results{jobsmemory}{$name} = waiting_jobs($name);

        row("Waiting job, $name",
            values => [[sprintf '%.0f bytes in Redis', $result->{bytes}]]);
    }

    return;
}

my $SIZING_RATE = 500;

sub sizing {
    return measure('jobssizing', [qw/minimal-1 minimal-8/],
        title => 'The sizing example', rate => $SIZING_RATE, bytes => 1000,
        producers => 100, consumers => 40, batch => 10);
}

sub calls {
    measure('jobscalls', [qw/minimal-1 minimal-16/],
            title => '40 waiting consumers', rate => 100, consumers => 40);

    my ($one, $many) = @{ $results{jobscalls} }{qw/minimal-1 minimal-16/};

    return if !$one || !$many;

    my $ratio = $many->{calls} / $one->{calls};

    return row('Redis calls per job, 16 workers ÷ 1 worker', internal => 1,
               values => [[sprintf('%.2f', $ratio), $ratio <= 1.2, '<= 1.2']]);
}


sub summary {
    my @parts = grep { $results{$_} } pairkeys @WORKLOADS;

    ratio_table(@parts) if @parts && selected('bullmq');
    cost_table(@parts) if @parts;
    memory_and_delay_table();
    waiting_table();

    return;
}

sub workers_of {
    my ($setup) = @_;

    return $setup =~ s/.*-(\d+)/$1 == 1 ? '1 worker' : "$1 workers"/er;
}

sub ratio_table {
    my @parts = @_;

    my @rows;

    for my $line (['Redis CPU, minimal client', 'redis', 'minimal'],
                  ['Redis CPU, one receive loop', 'redis', 'loop'],
                  ['All CPU, minimal client', 'all', 'minimal'],
                  ['All CPU, one receive loop', 'all', 'loop'])
    {
        my ($title, $figure, $client) = @$line;

        for my $setup (selected("$client-1", "$client-8")) {
            my @ratios = map {
                Compare::paired_ratio(sub { $_[0]{$figure} }, @$_{ $setup, 'bullmq' })
            } @rounds{@parts};
            my $mean = geometric_mean(@ratios);
            my $label = "$title, " . workers_of($setup);

            push @rows, [$label, map { sprintf '%.2f', $_ } @ratios, @parts > 1 ? $mean : ()];
            row("$label ÷ BullMQ, geometric mean",
                values => [[sprintf('%.2f', $mean), $mean <= 0.9, '<= 0.9']])
                if $figure eq 'redis' && @parts == keys %WORKLOADS;
        }
    }

    return summary_table('CPU per job ÷ BullMQ ' . JobSetup::bullmq_version()
                         . ', median of ' . round_count() . ' rounds',
        ['', (map { $WORKLOADS{$_}{title} } @parts), @parts > 1 ? 'Geometric mean' : ()], @rows);
}

sub cost_table {
    my @parts = @_;

    my @rows;

    for my $line (['Redis µs', 'redis', '%.0f'], ['All µs', 'all', '%.0f'],
                  ['Redis calls', 'calls', '%.1f'])
    {
        my ($title, $figure, $format) = @$line;

        push @rows, map {
            my $setup = $_;

            ["$title, " . ($setup eq 'bullmq' ? 'BullMQ' : workers_of($setup)),
             map { sprintf $format, $_->{$setup}{$figure} } @results{@parts}];
        } selected(qw/bullmq minimal-1 minimal-8/);
    }

    return summary_table('Per job, with the minimal client',
                         ['', map { $WORKLOADS{$_}{title} } @parts], @rows);
}

sub memory_and_delay_table {
    my @rows;

    for my $line (
        ['Redis bytes per waiting job, over plain HTTP', qw/jobsmemory minimal-1 bytes %.0f/],
        map { ['Median ms from send to handler, ' . workers_of($_),
               'jobssteady', $_, 'delay', '%.2f'] } qw/minimal-1 minimal-8/)
    {
        my ($title, $part, $setup, $figure, $format) = @$line;
        my ($ours, $theirs) = map { $results{$part} && $results{$part}{$_} }
                                  $setup, 'bullmq';

        next if !$ours || !$theirs;

        push @rows, [$title, (map { sprintf $format, $_->{$figure} } $ours, $theirs),
                     sprintf '%.2f', $ours->{$figure} / $theirs->{$figure}];
    }

    return summary_table('Memory, and the delay at 100 jobs per second',
                         ['', 'ngx_queues', 'BullMQ', 'Ratio'], @rows);
}

sub waiting_table {
    my @rows;

    for my $line (['jobssizing', '1,000 bytes', $SIZING_RATE, 8],
                  ['jobscalls', '200 bytes', 100, 16])
    {
        my ($part, $size, $rate, $workers) = @$line;

        for my $setup ('minimal-1', "minimal-$workers") {
            my $result = $results{$part} && $results{$part}{$setup} or next;

            push @rows, ["$rate per second, $size, " . workers_of($setup),
                         (map { sprintf '%.0f', $_ } @$result{qw/nginx redis/}),
                         sprintf('%.1f', $result->{calls}),
                         sprintf('%.1f%%', $result->{redis} * $rate / 1e4)];
        }
    }

    return summary_table('Per job, with 40 waiting consumers',
        ['Jobs', 'nginx µs', 'Redis µs', 'Redis calls', 'Share of a Redis core'],
        @rows);
}

1;
