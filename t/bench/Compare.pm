package Compare;

# Side-by-side workloads: against a standard queue, and against the released
# module or BENCH_BASELINE_MODULE. Servers share one core, the client has
# another.

use strict;
use warnings;

use List::Util 'min';

use Bench;
use Brokers;
use Figures;
use Queen;

our $MESSAGES = $ENV{BENCH_MESSAGES} || 20_000;
my $GROUPS = 1000;
our $QUEUES = 5000;

my @MODES = qw/produce consume/;
my %LABEL = (produce => 'Send', consume => 'Receive + ack');

my $queues = 0;

sub current { Brokers::build_of('MODULE') }

sub baseline {
    return Brokers::build_of($ENV{BENCH_BASELINE_MODULE}
                             ? 'BENCH_BASELINE_MODULE' : 'RELEASE_MODULE');
}

sub new_queue {
    my ($instance, %settings) = @_;

    return Bench::on($instance, sub { queue('q' . ++$queues, %settings) });
}

sub standard {
    my ($name, $instance) = @_;

    return Brokers::ngx_queues($name, $instance, new_queue($instance));
}

sub fifo {
    my ($name, $instance) = @_;

    return Brokers::ngx_queues(
        $name, $instance, new_queue($instance, kind => 'fifo'),
        spread => $GROUPS,
        message => { groupId => 'g-%%%%', deduplicationId => 'd-########' });
}

sub queen {
    my ($name, $instance, $partitions) = @_;

    my $queue = 'q' . ++$queues;

    $partitions //= $GROUPS;

    return {
        name => $name,
        label => { produce => 'Queen push', consume => 'Queen pop + ack' },
        produce => sub {
            my (undef, %load) = @_;

            Bench::on($instance, sub {
                Queen::put($queue, $load{n}, Queen::items($queue, 1),
                           $partitions, 1, c => $load{c});
            });
        },
        consume => sub {
            my (undef, %load) = @_;

            Bench::on($instance, sub {
                Queen::pops($queue, $load{n}, 1, $partitions, 1, c => $load{c});
            });
        },
    };
}

sub label { ($_[0]{label} || \%LABEL)->{ $_[1] } }

# Each broker in turn is filled and drained, after one warm-up round. Returns
# { mode => [the runs of each broker] }. Those that share no syncs get fewer
# messages, so that their rounds take about as long.

sub alternate {
    my ($brokers, %options) = @_;

    my $batch = $options{batch} // 1;
    my %runs;

    local $Bench::pin_client = 1;

    for my $round (0 .. $options{rounds} // rounds) {
        my @order = 0 .. $#$brokers;

        for my $index ($round % 2 ? @order : reverse @order) {
            my $messages = min($options{messages} // $MESSAGES,
                               $brokers->[$index]{syncs_each_message} ? $MESSAGES / 4 : ());
            my $requests = int($messages / $batch);

            for my $mode (@{ $options{modes} || \@MODES }) {
                my $run = $brokers->[$index]{$mode}->(
                    $batch, c => $options{connections} // connections,
                    n => $round ? $requests
                                : $options{warm_up} // int($requests / 4),
                    rate => $options{rates}{$mode} // 0);

                push @{ $runs{$mode}[$index] }, $run if $round;
            }
        }
    }

    return \%runs;
}

# Server CPU per message, in microseconds.

sub cost {
    my ($run) = @_;

    return 1e6 * ($run->{peer} // $run->{nginx} + $run->{redis})
           / $run->{answers};
}

sub median_of {
    my ($field, $runs) = @_;

    return median(map { $_->{$field} } @$runs);
}

sub paired_ratio {
    my ($figure, $runs, $base) = @_;

    return median(map { $figure->($runs->[$_]) / $figure->($base->[$_]) }
                      0 .. $#$runs);
}

# Compares the last broker with the others. Targets refer to the first.

sub cpu_rows {
    my ($brokers, $targets, %options) = @_;

    my $runs = alternate($brokers, rounds => 3 * rounds, %options);

    for my $mode (grep { $runs->{$_} } @MODES) {
        my $title = label($brokers->[0], $mode) . ' ' . ($options{batch} // 1);

        for my $index (0 .. $#$brokers) {
            my $own = $runs->{$mode}[$index];
            my $name = $brokers->[$index]{name};
            my $cost = median(map { cost($_) } @$own);
            my @ratios = map {
                share(paired_ratio(\&cost, $own, $runs->{$mode}[$_]),
                      $brokers->[$_]{name}, $_ ? undef : $targets->{$mode})
            } $index == $#$brokers ? 0 .. $index - 1 : ();

            row("$title, $name", numbers(1, '', @$own),
                values => [micro($cost), @ratios]);
        }
    }
}

sub fifo_unbatched {
    cpu_rows([standard('standard queue', current()),
              fifo("FIFO with $GROUPS groups", current())],
             { produce => 2, consume => 2 });
}

sub spread {
    Bench::on(current(), sub {
        my $before = used_memory();

        queues($QUEUES);
        row('Redis memory per empty queue', values => [
            [sprintf '%.0f bytes', (used_memory() - $before) / $QUEUES]]);
    });

    cpu_rows([standard('1 queue', current()),
              Brokers::ngx_queues("$QUEUES queues", current(), 'w%%%%',
                                  spread => $QUEUES)],
             { produce => 1.6, consume => 2 }, warm_up => $QUEUES);
    Brokers::stop();
}

sub scheduled {
    my $queue = new_queue(current());

    Bench::on(current(), sub {
        fill($queue, backlog() / 10, message => ten(delaySeconds => 86_400));
    });

    cpu_rows([standard('no scheduled messages', current()),
              Brokers::ngx_queues(backlog() . ' scheduled', current(), $queue)],
             { produce => 1.1, consume => 1.1 });
}

sub against_baseline {
    cpu_rows([standard('baseline', baseline()),
              standard('this build', current())],
             { produce => 1.02, consume => 1.02 });
}

sub queen_unbatched {
    cpu_rows([queen('baseline', baseline()), queen('this build', current())],
             { produce => 1.03, consume => 1.03 }, messages => $MESSAGES / 2,
             warm_up => $GROUPS);
    cpu_rows([queen('baseline (1 partition)', baseline(), 1),
              queen('this build (1 partition)', current(), 1)],
             { produce => 1.03 }, messages => $MESSAGES / 2,
             modes => ['produce']);
}

# Many short rounds, because the target is within the noise of a long one.

sub one_connection {
    my $latency = sub { 1e6 / $_[0]{rate} };

    for my $kind (['', \&standard], [', FIFO', \&fifo], ['', \&queen]) {
        my ($suffix, $create) = @$kind;
        my @builds = map { $create->('', $_) } baseline(), current();
        my $runs = alternate(\@builds, connections => 1, rounds => 15 * rounds,
                             messages => $MESSAGES / 50, warm_up => $GROUPS);

        for my $mode (@MODES) {
            my ($old, $new) = @{ $runs->{$mode} };
            my $ratio = paired_ratio($latency, $new, $old);

            row(label($builds[0], $mode) . " 1$suffix, one connection",
                values => [
                    [sprintf 'mean latency %.0f µs',
                             median(map { $latency->($_) } @$new)],
                    [sprintf('%.2fx baseline', $ratio), $ratio <= 1.03,
                     '<= 1.03']]);
        }
    }
}

sub stored {
    for my $kind (['standard', \&standard], ['FIFO', \&fifo],
                  ['Queen', \&queen])
    {
        my ($name, $create) = @$kind;
        my ($old, $new) = map { stored_bytes($create, $_) }
                              baseline(), current();
        my $ratio = sprintf '%.2f', $new / $old;

        row("Key memory per $name message, unbatched", values => [
            [sprintf '%.0f bytes', $new],
            ["${ratio}x baseline", $ratio <= 1.03, '<= 1.03']]);
    }
}

# Sums the new keys, because used_memory includes buffers and Lua garbage.

sub stored_bytes {
    my ($create, $instance) = @_;

    my $redis = $instance->redis->client;
    my %existing = map { $_ => 1 } @{ $redis->call('KEYS', '*') };
    my $bytes = 0;

    $create->('', $instance)->{produce}->(1, c => connections, n => $MESSAGES);

    $bytes += $redis->call('MEMORY', 'USAGE', $_, 'SAMPLES', 0) // 0
        for grep { !$existing{$_} } @{ $redis->call('KEYS', '*') };

    return $bytes / $MESSAGES;
}

1;
