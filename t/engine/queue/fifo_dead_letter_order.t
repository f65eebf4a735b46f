#!/usr/bin/perl

# A FIFO group keeps its order through dead-lettering and redrive, in whichever
# order its messages expire or are released.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;

NgxQueues::Functions::start();

sub three_in_flight {
    my $dead = create('dead' . serial(), kind => 'fifo');
    my $queue = create('main' . serial(), kind => 'fifo', dlq => $dead,
                       mrc => 1);

    put_fifo($queue, 'group', 1 .. 3);

    my (undef, @messages) = take_fifo($queue, 3, 3000);

    return ($queue, $dead,
            map { $_->{body} => [ $queue, 1, $_->{id}, token() ] } @messages);
}

sub visible {
    my ($queue) = @_;

    return join '', map { $_->{body} } peek($queue, 'v');
}

for my $order (qw(123 132 213 231 312 321)) {
    for my $timeout (0, 100) {
        my ($queue, $dead, %receipt) = three_in_flight();

        for my $body (split //, $order) {
            visibility(@{ $receipt{$body} }, $timeout);
            advance(300);
            tend();
        }

        is(visible($dead), '123', "order $order, timeout $timeout");
        moved($dead);
        is(visible($queue), '123', 'and after a redrive');
    }
}

my ($queue, $dead, %receipt) = three_in_flight();

visibility(@{ $receipt{$_} }, 0) for 3, 2;
is(visible($dead), '', 'dead letters wait for an earlier message');
ack(@{ $receipt{1} });
tend();
is(visible($dead), '23', 'and move when it is acknowledged');
sound('the stored data is consistent');

done_testing;
