#!/usr/bin/perl

# The reply of a coalesced receive is bounded by the sizes of the messages,
# which can exceed the queue's maxMessageBytes.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;

NgxQueues::Functions::start();

my $SIZE = 600_000;
my $body = '"' . 'x' x ($SIZE - 2) . '"';

for my $kind (qw/standard fifo/) {
    for my $batch (1, 2) {
        my $queue = create("$kind$batch", kind => $kind, max => $SIZE);

        for my $number (1 .. 8) {
            $kind eq 'fifo'
                ? f('send_fifo', "q$queue", $SIZE, $number, "d$number", $body, '')
                : f('send', "q$queue", $SIZE, $body);
        }

        f('queue_update', "q$queue", 'max', 1024);

        my $reply = f('receive_many', chr(5) x 8,
                      map { ("q$queue", $batch, 600, 0, $_) } 1 .. 8);

        is(scalar(grep { length >= $SIZE } @$reply), 4,
           "$kind, batches of $batch: the reply ends after 2 MiB");
        is($reply->[-1], -1, 'later requests are deferred');
        like(counts($queue), qr/^4 4 /, 'and lease nothing');
    }
}

sound('the invariants hold');

done_testing;
