package Packed;

# queues_backlog with GitHub's example webhooks: capacity, bytes and CPU per
# message, and a long outage of the application.

use strict;
use warnings;

use List::Util 'max';
use Time::HiRes qw/sleep time/;

use NgxQueues::Wait;

use Bench qw/rounds/;
use Figures;
use GitHub;
use Inbox;

my @MODES = qw/off default compress disk/;
my $KEEP_SECONDS = 5;

sub at_most {
    my ($format, $value, $target) = @_;

    return [sprintf($format, $value),
            $target ? ($value <= $target, "<= $target") : ()];
}

sub capacity {
    my %target = (default => 600, compress => 650, disk => 10_000);

    for my $mode (@MODES) {
        my $inbox = Inbox->new(memory => '2m',
            policy => $mode =~ /off|default/ ? $mode : "$mode after=64k");
        my $accepted = $inbox->fill;
        my $target = $target{$mode};

        $inbox->verify;
        $inbox->stop;

        row("Webhooks in a project with `memory=2m`, `$mode`", values => [[
            "$accepted accepted and delivered intact",
            $target ? ($accepted >= $target, ">= $target") : ()]]);
    }

    return;
}

sub sizes {
    my $examples = @{ GitHub::examples() };
    my $count = 30 * $examples;
    my %target = (standard => { default => 3200, compress => 3200, disk => 100 },
                  FIFO => { default => 3200, compress => 3200, disk => 300 });

    row("Mean body of $examples examples",
        values => [at_most('%.0f bytes', GitHub::mean_size())]);

    for my $kind (qw/standard FIFO/) {
        for my $mode (@MODES) {
            my $inbox = Inbox->new(policy => $mode, fifo => $kind eq 'FIFO');

            # The first pass takes the queue beyond "after".

            $inbox->control('pause');
            $inbox->add_webhooks($examples);

            my $before = $inbox->used_memory;

            $inbox->add_webhooks($count);

            my $bytes = ($inbox->used_memory - $before) / $count;
            my $disk = $inbox->disk_use;

            $inbox->verify;
            $inbox->stop;

            row("Bytes per webhook, $kind, `$mode`", values => [
                at_most('%.0f in Redis', $bytes, $target{$kind}{$mode}),
                $disk->{files} ? [sprintf '%.0f on disk, in a file of %.0f',
                    map { $_ / $disk->{files} } @$disk{qw/allocated length/}] : ()]);
        }
    }

    return;
}

# Runs a method on each inbox in turn, so that all see the same machine load.
# Returns a list of runs for each inbox.

sub alternate {
    my ($method, $count, @inboxes) = @_;

    my @runs;

    for my $round (1 .. 4 * rounds) {
        push @{ $runs[$_] }, $inboxes[$_]->$method($count)
            for $round % 2 ? 0 .. $#inboxes : reverse 0 .. $#inboxes;
    }

    return @runs;
}

sub cost_row {
    my ($workload, $runs, $base, $base_name, $target) = @_;

    return row($workload, cpu => [cpu(1, '', @$runs)], values => [$base
        ? share(median(map { ratio('', $runs->[$_], $base->[$_]) } 0 .. $#$runs),
                $base_name, $target) : ()]);
}

sub costs {
    my $count = 3 * @{ GitHub::examples() };
    my @inboxes = map { Inbox->new(policy => $_) } @MODES;

    # A round of deliveries overshoots, so it needs spare messages.

    for my $inbox (@inboxes) {
        $inbox->control('pause');
        $inbox->add_webhooks(4 * rounds() * $count);
    }

    for my $step (['Send', 'add_webhooks', 1.3, 1.3, 3], ['Deliver', 'deliver']) {
        my ($name, $method, @targets) = @$step;
        my ($plain, @packed) = alternate($method, $count, @inboxes);

        cost_row("$name a webhook, `off`", $plain);
        cost_row("$name a webhook, `$MODES[$_ + 1]`", $packed[$_], $plain, '`off`',
                 $targets[$_]) for 0 .. $#packed;
    }

    for my $inbox (@inboxes) {
        $inbox->verify;
        $inbox->stop;
    }

    return;
}

# CPU time drifts on a shared machine. So the full backlog is compared with a
# second broker that holds a tenth of it, not with its own earlier state.

sub outage {
    my $total = $ENV{BENCH_WEBHOOKS} || 400_000;

    die "BENCH_WEBHOOKS is $total; use at least 20000\n" if $total < 20_000;

    my $tenth = int($total / 10);
    my $count = max(1, int($tenth / (12 * rounds)));
    my ($short, $long) = map {
        Inbox->new(policy => 'disk', maxmemory => '256mb', keep => $KEEP_SECONDS)
    } 1, 2;

    $long->add_webhooks($total - 4 * rounds() * $count);
    $short->add_webhooks($tenth - 4 * rounds() * $count);

    my %runs = (Send => [alternate(add_webhooks => $count, $short, $long)]);

    row("Backlog of ${\ $long->accepted} webhooks, `maxmemory 256mb`", values => [
        at_most('%.1f MB in Redis', $long->used_memory / 1e6),
        at_most('%.0f MB on disk', $long->disk_use->{allocated} / 1e6)]);

    $runs{Deliver} = [alternate(deliver => $count, $short, $long)];

    for my $name (qw/Send Deliver/) {
        my ($base, $runs) = @{ $runs{$name} };

        cost_row("$name a webhook, backlog $tenth", $base);
        cost_row("$name a webhook, backlog $total", $runs, $base, 'row above', 1.2);
    }

    $short->verify;
    $short->stop;

    row('Deliver the rest, with cleanup', cpu => [cpu(1, '', $long->verify)],
        values => [["all ${\ $long->delivered} intact"]]);

    my $drained = time;

    wait_for { sleep 0.2; !$long->folders } 600
        or die $long->folders . " folders were not removed\n";

    row("Last folder removed, `keep=${KEEP_SECONDS}s`", values => [
        at_most('%.0f s after the last ack', time - $drained, $KEEP_SECONDS + 30)]);
    row('Peak worker RSS',
        values => [at_most('%.1f MB', $long->peak_rss / 1e6, 100)]);

    return $long->stop;
}

1;
