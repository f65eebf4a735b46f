#!/usr/bin/perl

# The topology soak detects each kind of problem.

use strict;
use warnings;

use FindBin;
use lib "$FindBin::Bin/lib";

use Test::More;

use Soak::Ledger;

# Each line is "event time status items", after a send of "a" and "b".

sub ledger {
    my (@lines) = @_;

    return Soak::Ledger->new(map {
        my ($event, $time, $status, @items) = split;

        +{ event => $event, begin => $time, end => $time, status => $status,
           stale => $event eq 'failover' && $status eq 'stale' ? 2 : 0,
           queue => 'q', at => 'test', items => \@items };
    } 'send 1 201 a:0::g b:0::g', @lines);
}

my $both = 'recv 2 200 a:0:1 b:0:1';

for my $case (
    [ '', $both ],
    [ 'lost', 'recv 2 200 a:0:1' ],
    [ 'corrupt', 'recv 2 200 a:0:1 b:0:0' ],
    [ 'out of order', 'recv 2 200 b:0:1 a:0:1' ],
    [ 'unsigned', 'push 2 200 a:0:1 b:0:1' ],
    [ 'delivered after its ack', $both, 'ack 3 200 a', 'recv 5 200 a:0:1' ],
    [ '', $both, 'ack 3 200 a', 'failover 4 - q', 'recv 5 200 a:0:1' ],
    [ 'delivered after its ack',
      $both, 'failover 3 - q', 'ack 4 200 a', 'recv 7 200 a:0:1' ],
    [ '', $both, 'failover 3 stale q', 'ack 4 200 a', 'recv 7 200 a:0:1' ],
    [ 'delivered after its ack',
      $both, 'failover 3 stale q', 'ack 6 200 a', 'recv 7 200 a:0:1' ],
    [ '', $both, 'failover 4 - q', 'send 5 503 c' ],
    [ 'failed', $both, 'failover 4 - q', 'send 5 500 c' ],
    [ 'failed', $both, 'failover 4 - q', 'send 7 503 c' ],
    [ 'failed', $both, 'failover 4 - other', 'send 5 503 c' ],
) {
    my ($expected, @lines) = @$case;

    is(join(',', map { s/:.*//r } ledger(@lines)->problems(2)), $expected,
       join '; ', @lines);
}

is(ledger('send 5 503 c', 'send 7 201 c')
       ->resumed_after({ end => 4 }, send => 'q'),
   3, 'service resumes with the first success');

done_testing;
