#!/usr/bin/perl

# The backend for django.tasks, which needs a newer Django than Debian's.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages qw/conda_python unittest_ok/;
use NgxQueues::Server;

my $python = $ENV{PACKAGE_PYTHON} // conda_python('3.14');
my $server = NgxQueues::Server->new(workers => 2, http => 'queues_backlog o/packed compress after=0;');

local $ENV{TZ} = 'Asia/Tokyo';

unittest_ok($server, $python, $_) for qw/django_backend django_project/;

$server->finish;
done_testing;
