#!/usr/bin/perl

# Delayed messages that have lost their index are delivered again, whatever else
# is scheduled in their queue.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;

NgxQueues::Functions::start();

my $LONG_DELAY = 300_000;

sub received {
    my ($queue, $count) = @_;
    my (undef, @messages) = take($queue, $count // 10, 600);

    return bodies(@messages);
}

# A queue with the delayed message "A" in flight, behind scheduled messages.

sub fixture {
    my ($scheduled) = @_;

    $r->call('FLUSHALL');

    my $queue = create('main');

    put($queue, $LONG_DELAY, ('B') x $scheduled);
    put($queue, 60, 'A');
    advance(61);
    is(received($queue), 'A', 'the delayed message is in flight');
    $r->damage;

    return $queue;
}

my $queue = fixture(1);

$r->call('DEL', key('h', $queue));
is(received($queue), 'A', 'it is delivered again without the state hash');
is(counts($queue), '0 1 1', 'the scheduled message still waits');
sound('the invariants hold');

$queue = fixture(1);
$r->call('DEL', key('f', $queue, 1));
advance(601);
is(received($queue), 'A', 'it is delivered again without the deadlines');
like($r->damage, qr/"main": a message index was lost/, 'the loss is reported');
sound('the invariants hold');

$queue = create('delays');
put($queue, 60, 'A');
$r->call('DEL', key('y', $queue, 1));
put($queue, $LONG_DELAY, 'B');
advance(61);
is(received($queue), 'A', 'without the delays, a later send strands nothing');
sound('the invariants hold');

# A busy queue always has something in flight, so maintenance must do the scan.

$queue = fixture(1200);
put($queue, '', 'C');
$r->call('DEL', key('h', $queue));
is(received($queue), 'C', 'another message is received first');

f('maintain', 'tender', 10);
is(received($queue), '', 'one step does not scan the whole backlog');
take($queue, 1, 600, 20);
hints();
tend();
is(hints(), $queue, 'further steps notify a waiting receiver');
is(received($queue), 'A', 'who gets the message');
is(counts($queue), '0 2 1200', 'no scheduled message became visible');
is(hot($queue, 'repair'), undef, 'the scan has ended');
sound('the invariants hold');

# A message that was received again during the scan must stay in flight.

$queue = fixture(1200);
put($queue, 60, 'D');
$r->call('DEL', key('h', $queue));
advance(61);
is(received($queue), 'D', 'a due message is received before the scan');
tend();
is(received($queue), 'A', 'the scan does not release it');
sound('the invariants hold');

done_testing;
