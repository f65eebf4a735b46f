package Enqueue;

# CPU of queues_enqueue, compared with API sends of the same JSON document,
# and the cost of verify=.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';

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
    verified();

    return;
}

# The same signed request of 2 KB, to a location with and without verify=.

sub verified {
    my $queue = queue('verified');
    my $secret = 'whsec_' . 's' x 32;
    my $body = Bench::varied_json(2048);
    my $enqueue = "queues_enqueue o/p/$queue request";
    my $time = time;
    my %signatures = (
        GitHub => 'X-Hub-Signature-256: sha256='
                  . hmac_sha256_hex($body, $secret),
        Stripe => "Stripe-Signature: t=$time,v1="
                  . hmac_sha256_hex("$time.$body", $secret),
    );

    for my $provider (sort keys %signatures) {
        Bench::configure(
            http => "queues_push off; queues_signature provider \L$provider\E"
                    . ' secret_file=' . Bench::file("$secret\n") . ';',
            locations => Bench::locations()
                . "location = /open { queues_auth off; $enqueue; }"
                . "location = /safe { $enqueue verify=provider; }");

        my (%runs, @ratios);

        for my $round (1 .. 4 * rounds) {
            for my $name ($round % 2 ? qw/open safe/ : qw/safe open/) {
                push @{ $runs{$name} }, blast(0.3, r => Bench::file(
                    Bench::head("/$name") . "$signatures{$provider}\r\n"
                    . 'Content-Length: ' . length($body) . "\r\n\r\n$body"));
                purge($queue);
                used_memory();
            }

            push @ratios, ratio('', $runs{safe}[-1], $runs{open}[-1]);
        }

        row("2 KB from $provider, unverified", numbers(1, '', @{ $runs{open} }));
        row("2 KB from $provider, verified", numbers(1, '', @{ $runs{safe} }),
            values => [share(median(@ratios), 'row above', 1.3)]);
    }

    Bench::configure(http => 'queues_push off;', locations => Bench::locations());

    return;
}

1;
