#!/usr/bin/perl

# Which messages of a backlog the probes of an open circuit breaker take.

use strict;
use warnings;

use FindBin;
use List::Util 'uniq';
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::Seed;

NgxQueues::Functions::start();

my $BACKLOG = 1000;
my $serial = 0;

# Returns the positions of the probed messages.

sub probe {
    my ($kind, $count) = @_;

    my $queue = create('backlog' . ++$serial, kind => $kind);
    my $id = sprintf 'k%011d', $serial;
    my $parse = NgxQueues::Functions->can("_$kind");
    my @positions;

    f('subscription_create', "q$queue", $id, uuid(1000 + $serial),
      'https://x.example/', 20, 1, 1000, 'a', 'S');
    f('push_sync', 'w', 1000);

    if ($kind eq 'fifo') {
        put_fifo($queue, sprintf('%04d', $_), $_) for 1 .. $BACKLOG;

    } else {
        put($queue, '', 10 * $_ - 9 .. 10 * $_) for 1 .. $BACKLOG / 10;
    }

    for (1 .. $count) {
        my $reply = f('push_claim', $id, 'w', 1, 1, 1 + int rand 2**40, 'new');
        my ($message) = $parse->([ @$reply[ 3 .. $#$reply ] ]);

        push @positions, ref $message eq 'HASH' ? $message->{body}
                                                : bodies($message);
    }

    return @positions;
}

for my $kind (qw/standard fifo/) {
    my @positions = probe($kind, 60);

    is(scalar(uniq @positions), 60, "$kind: each probe takes another message");

    # A standard queue's first 10 probes skip through its new messages.

    for my $period (2, 4, 5, 10) {
        cmp_ok(scalar(uniq map { $_ % $period } @positions[ 0 .. 9 ]), '>', 1,
               "$kind: probes do not all meet one message in $period");
    }

    cmp_ok(scalar(grep { $_ > 200 && $_ < $BACKLOG - 200 } @positions[ 10 .. 59 ]),
           '>', 4, "$kind: later probes reach the middle of the backlog");
}

sound('the data is consistent');

done_testing;
