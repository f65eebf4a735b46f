#!/usr/bin/perl

# What tells the Python worker's own errors from those of a handler.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages qw/unittest_ok $PYTHON/;
use NgxQueues::Server;

my $server = NgxQueues::Server->new;

unittest_ok($server, $PYTHON, 'own_errors');

$server->finish;
done_testing;
