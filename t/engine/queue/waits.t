#!/usr/bin/perl

# Waiting retries in cases that the API cannot show: notifications, merged
# receives, undone receives, and passes of run-now.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;

NgxQueues::Functions::start();

# Returns "DUE+REMAINING" of one step.
sub run_now {
    my ($queue, $limit) = @_;

    return join '+', @{ f('run_now', "q$queue", '', $limit, 0) }[ 1, 2 ];
}

for my $kind (qw/standard fifo/) {
    my $take = $kind eq 'fifo' ? \&take_fifo : \&take;
    my $queue = create($kind, kind => $kind, rp => 1000);

    if ($kind eq 'fifo') {
        put_fifo($queue, $_, $_) for qw/a b c/;
    } else {
        put($queue, '', qw/a b c/);
    }

    my (undef, @held) = $take->($queue, 3, 30, 0);

    f('undo', $queue, 1, token(), map { $kind eq 'fifo' ? $_->{id} : $_->[0] } @held);
    is(counts($queue), '3 0 0', "$kind: an undone receive has no delay");

    $take->($queue, 3, 0, 0);
    $take->($queue, 1, 0, 20);
    hints();
    is(run_now($queue, 2), '2+1', 'two of three');
    is(hints(), $queue, 'a waiting poll is woken');

    advance(1);
    $take->($queue, 3, 0, 0);
    is(run_now($queue, 0), '0+1', 'the pass omits the new waits');
    advance(61);
    is(run_now($queue, 0), '0+3', 'until it is abandoned');
    sound('the store is consistent');
}

my $last = create('last', kind => 'fifo', rp => 1000, mrc => 1,
                  dlq => create('dead', kind => 'fifo'));

put_fifo($last, 'a', 'a');

my (undef, $held) = take_fifo($last, 1, 0, 0);

is(hot($last, 'dl'), undef, 'a receive does not dead-letter its own message');
is("@{ ack($last, 1, $held->{id}, token()) }", '1', 'which can be acknowledged');

my $many = create('many', rp => 1000);

put($many, '', 1 .. 500);
take($many, 500, 0, 0);
is_deeply(f('run_now', "q$many", '', 0, 9900), [ '', 0, 10_000 ],
          'a request stops counting at 10,000');

my $merged = create('merged', rp => 1000);

put($merged, '', 1 .. 5);
f('receive_many', "\5\0\0\5", "q$merged", 1, 0, 0, '901 902 903',
  "q$merged", 2, 0, 0, 904);
is(counts($merged), '0 5 0', 'merged receives all get the delay');
is(run_now($merged, 10), '5+0', 'and wait');

done_testing;
