#!/usr/bin/perl

# Runs t/packages/python, which tests the behavior that only the Python package has.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Packages qw/unittest_ok $PYTHON/;
use NgxQueues::Server;

# No lease expires, however slow the machine is.
my $server = NgxQueues::Server->new(workers => 2, redis => { clock => NgxQueues::Clock->new(stopped_at => time) });

unittest_ok($server, $PYTHON, $_) for qw/internals functions interruptions groups event_loops programs/;

$server->finish;
done_testing;
