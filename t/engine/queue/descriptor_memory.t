#!/usr/bin/perl

# Redis 8 counts Lua memory towards maxmemory, so the descriptor cache must not
# fill a small Redis.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;

NgxQueues::Functions::start();

$r->call(qw/CONFIG SET maxmemory 16mb/);

my $queue = create('changing');

for my $limit (2001 .. 9000) {              # each is a new descriptor
    $r->put('FCALL', "${lib}_queue_update", 1, $root, 'nchanging', 'max', $limit);
    $r->put('FCALL', "${lib}_ack", 1, $root, $queue, 1, 1, '1-1');
    next if $limit % 500;
    $r->get for 1 .. 1000;
}

my ($lua) = $r->call(qw/INFO memory/) =~ /used_memory_vm_functions:(\d+)/;

cmp_ok($lua, '<', 10 << 20, 'Lua memory, including garbage');
unlike(f('send', 'nchanging', 1, '"x"'), qr/OOM/, 'sends still work');

done_testing;
