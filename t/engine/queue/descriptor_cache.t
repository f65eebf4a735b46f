#!/usr/bin/perl

# The descriptor cache holds thousands of queues, and is never stale.

use strict;
use warnings;

use FindBin;
use List::Util 'sum0';
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;

NgxQueues::Functions::start();

my @names = map { "queue$_" } 1 .. 1200;

# Returns how many commands read a hash.

sub send_to_all {
    $r->call(qw/CONFIG RESETSTAT/);
    $r->put('FCALL', "${lib}_send", 1, $root, "n$_", 1, 'x') for @names;
    $r->get for @names;

    return sum0($r->call(qw/INFO commandstats/) =~ /cmdstat_hm?get:calls=(\d+)/g);
}

create($_) for @names;
send_to_all() for 1, 2;

is(send_to_all(), 2 * @names, 'a send reads the version and the descriptor');

f('queue_update', 'nqueue1', 'max', 1024);
is(f('send', 'nqueue1', 1025, 'x') . '', 'QUEUES TOOBIG 1024', 'an update');

f('queue_delete', 'nqueue2');
like(f('send', 'nqueue2', 1, 'x'), qr/^QUEUES NOQUEUE /, 'a deletion');

my $id = create('queue2');

like(f('send', 'nqueue2', 1, 'x'), qr/^$id 1 /, 'a new queue of the same name');

done_testing;
