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

# Eight requests each: the string of argument counts, and the arguments.

my %calls = (
    single => sub { chr(5) x 8, map { ($_[0], 1, 600, 0, $_) } 1 .. 8 },
    pairs => sub { chr(5) x 8, map { ($_[0], 2, 600, 0, $_) } 1 .. 8 },
    merged => sub { chr(5) . chr(0) x 7, $_[0], 1, 600, 0, join ' ', 1 .. 8 },
);

for my $kind (qw/standard fifo/) {
    for my $name (sort keys %calls) {
        my $queue = create("$kind-$name", kind => $kind, max => $SIZE);

        for my $number (1 .. 8) {
            $kind eq 'fifo'
                ? send_fifo("q$queue", $SIZE, $number, "d$number", $body, '')
                : f('send', "q$queue", $SIZE, $body);
        }

        f('queue_update', "q$queue", 'max', 1024);

        my $reply = f('receive_many', $calls{$name}->("q$queue"));

        is(scalar(grep { length >= $SIZE } @$reply), 4,
           "$kind, $name: the reply ends after 2 MiB");
        is((grep { $_ ne '-3' } @$reply)[-1], -1, 'later requests are deferred');
        like(counts($queue), qr/^4 4 /, 'and lease nothing');
    }
}

sound('the invariants hold');

done_testing;
