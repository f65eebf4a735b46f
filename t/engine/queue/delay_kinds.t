#!/usr/bin/perl

# The kinds of a send's delay argument: see redis/queue/delay.lua.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;

NgxQueues::Functions::start();

my $queue = create('main', delay => 7, ret => 3600);

sub send_after { return send_standard("q$queue", 1, $_[0], '"x"', '') }

# Returns the due time of a new message and the time of its send, in ms.

sub times_of {
    my ($id) = put($queue, $_[0], 'x');

    return ($r->call('ZSCORE', key('y', $queue, 1), $id), $id =~ /(\d+)-/);
}

for ([5, 5], [1000, 1000], [3540, 3540], ['', 7]) {
    my ($argument, $seconds) = @$_;
    my ($due, $sent) = times_of($argument);

    is(sprintf('%.0f', ($due - $sent) / 1000), $seconds, "$argument: $seconds s");
}

my $time = ($r->call('TIME')->[0] + 600) * 1000;

is((times_of("\@$time"))[0], $time, 'a due time is kept exactly');
is((times_of($_))[0], undef, "$_ has passed") for qw/@0 @5 @1000000000000/;

like(send_after($time), qr/^QUEUES LIMIT The delay is/,
     'a large number is still seconds');
like(send_after('@' . ($time + 3_600_000)), qr/^QUEUES LIMIT deliverAt is/,
     'a due time must fit the retention');
like(send_after($_), qr/^QUEUES ARGUMENT /, "$_ is malformed")
    for qw/@ @x @-1 ?5 !5/;

sound('the invariants hold');

done_testing;
