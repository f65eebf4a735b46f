package Enqueue;

# CPU of queues_enqueue, compared with API sends of the same JSON document.

use strict;
use warnings;

use Bench;
use Figures;

# 200 bytes
my $DOCUMENT = '{' . join(',', map { qq("field$_":"value-0123456") } 1 .. 8)
               . ',"id":1}';


sub lines {
    my $queue = queue('enqueue');

    Bench::configure(locations => Bench::locations()
                     . "location = /in { queues_enqueue o/p/$queue; }");

    my %requests = (
        send => request('p', "$queue/messages", { body => $DOCUMENT }),
        enqueue => Bench::file(Bench::post_text('/in', $DOCUMENT)),
    );
    my (%runs, @ratios);

    for my $round (1 .. 4 * rounds) {
        for my $name ($round % 2 ? qw/send enqueue/ : qw/enqueue send/) {
            push @{ $runs{$name} }, blast(0.3, r => $requests{$name});
            purge($queue);
            used_memory();
        }

        push @ratios, ratio('', $runs{enqueue}[-1], $runs{send}[-1]);
    }

    row('API send', numbers(1, '', @{ $runs{send} }));
    row('Enqueue', numbers(1, '', @{ $runs{enqueue} }),
        values => [share(median(@ratios), 'row above', 1)]);

    Bench::configure(locations => Bench::locations());

    return;
}

1;
