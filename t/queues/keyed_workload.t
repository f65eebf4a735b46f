#!/usr/bin/perl

# Under overload, no key starves, and no job is lost or doubled.

use strict;
use warnings;

use Test::More;

use NgxQueues::KeyedWorkload;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(workers => 2, redis => { clock => 1 });

for my $settings ({ priorities => \1 }, { priorities => \1, maxInFlightPerGroup => 1 }) {
    my $workload = NgxQueues::KeyedWorkload->new($server, 'o/p', %$settings);

    is($workload->run($server), '', 'no key starves with ' . join ' and ', sort keys %$settings);
    $workload->finish($server);
}

$server->finish;

done_testing;
