#!/usr/bin/perl

# Python 3.14 evaluates annotations only on demand. Debian's Python is older.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages qw/conda_python unittest_ok/;
use NgxQueues::Server;

my $python = $ENV{PACKAGE_PYTHON} // conda_python('3.14');
my $server = NgxQueues::Server->new;

unittest_ok($server, $python, 'lazy_annotations');

$server->finish;
done_testing;
