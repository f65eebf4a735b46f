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

    # an attribute as long as the one that holds Content-Type

    my %type = ('http.header.content-type' => 'application/json');
    my %requests = (
        bare => request('p', "$queue/messages", { body => $DOCUMENT }),
        same => request('p', "$queue/messages",
                        { body => $DOCUMENT, attributes => \%type }),
        enqueue => Bench::file(Bench::post_text('/in', $DOCUMENT)),
    );
    my (%runs, %ratios);

    for my $round (1 .. 3 * rounds) {
        push @{ $runs{$_} }, blast(0.3, r => $requests{$_})
            for sort keys %requests;
        push @{ $ratios{$_} }, ratio('', $runs{enqueue}[-1], $runs{$_}[-1])
            for qw/bare same/;

        purge($queue);
        used_memory();
    }

    row('API send, body only', numbers(1, '', @{ $runs{bare} }));
    row('API send, body and content type', numbers(1, '', @{ $runs{same} }));
    row('Enqueue', numbers(1, '', @{ $runs{enqueue} }), values => [
        share(median(@{ $ratios{same} }), 'row above', 1),
        share(median(@{ $ratios{bare} }), 'body only')]);

    Bench::configure(locations => Bench::locations());

    return;
}

1;
