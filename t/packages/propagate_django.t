#!/usr/bin/perl

# The option propagate with django.tasks, which needs a newer Django than Debian's.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages qw/conda_python unittest_ok/;
use NgxQueues::Server;

my $python = conda_python('3.14');
my $server = NgxQueues::Server->new;

unittest_ok($server, $python, 'django_propagation');

$server->finish;
done_testing;
