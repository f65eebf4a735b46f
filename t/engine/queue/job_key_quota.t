#!/usr/bin/perl

# A send is charged to its project's memory limit for its job keys.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;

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

done_testing;
