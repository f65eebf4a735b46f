#!/usr/bin/perl

# A send is charged to its project's memory limit for its job keys.

use strict;
use warnings;

use List::Util 'sum';
use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups 'send_keyed';

NgxQueues::Functions::start();
create('jobs');

# Nothing fits a limit of one byte, and the error has the charge.

sub charge {
    my ($key_line) = @_;

    my $error = $r->call('FCALL', "${lib}_send_standard", 2, $root, "$root:limit:1:0",
                         'njobs', 1, 1, job_keys => "$key_line\n", 0, 0, '"a"', '');

    return ("$error" =~ /the request needs (\d+) more/)[0] // die "$error\n";
}

cmp_ok(charge('rk') - charge(''), '>=', 356, "a key's entry is charged");
is(charge('rk' . 'x' x 100) - charge('rk'), 125, "so is its length, plus the allocator's rounding");

my $first = charge('rk');

send_by('send_standard', 'njobs', 1, { job_keys => "rk\n" }, '"a"', '');
is(charge('rk') - $first, 250, 'and the place of a replacement');

# Hash tables are emptiest just above a power of two.

my $fair = create('fair', fg => 1);

for (1, 2) {
    for my $send (1 .. 11) {
        send_keyed($fair, 0, map { ['a1', "r$send-$_"] } 1 .. 100);
    }

    advance(60);
}

cmp_ok(sum(map { $r->call(qw/MEMORY USAGE/, key($_, $fair, 1), SAMPLES => 0) } qw/g jp/) / 1100,
       '<=', charge('rk') - $first, 'which covers a place in a group');

done_testing;
