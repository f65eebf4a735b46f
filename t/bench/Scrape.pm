package Scrape;

# What a Prometheus scrape costs if 5,000 queues have their own series. Each holds a message.

use strict;
use warnings;

use Bench;
use Figures;

my $QUEUES = 5000;

sub measure {
    my $metrics;

    Bench::configure(locations => "location /metrics { queues_metrics queues=$QUEUES; }" . Bench::locations());
    queues($QUEUES);
    load('blast', c => connections, n => $QUEUES, g => $QUEUES, r => request('p', 'w%%%%/messages', one()));

    my @rounds = map { spent(sub { $metrics = client()->get('/metrics')->{body} }) } 1 .. 3 * rounds;
    my $reported = () = $metrics =~ /^queues_queue_messages\{.*"visible"\} 1$/mg;

    die "the scrape has $reported of $QUEUES queues\n" if $reported != $QUEUES;

    return row("Scrape $QUEUES queues", values => [
        [sprintf '%.0f ms of Redis CPU', 1000 * median(map { $_->{redis} } @rounds)],
        [sprintf '%.0f bytes per queue', length($metrics) / $QUEUES]]);
}

sub lines { return alone(1, \&measure) }

1;
