#!/usr/bin/perl

# The tests of the image remove all containers and volumes. So outside t/tools/image,
# none of them may run "docker", which is then the machine's own.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/slurp spurt temp_dir/;

my $dir = temp_dir();
my @files = glob "$NgxQueues::Process::top/t/deb/image*.t";

spurt("$dir/docker", qq{#!/bin/sh\necho "\$*" >>$dir/calls\nexit 1\n}, oct 755);

local $ENV{PATH} = "$dir:$ENV{PATH}";
delete $ENV{NGX_QUEUES_DOCKER};

ok(@files, 'there are such tests');
like(scalar qx{$^X $_ 2>&1}, qr/use "make image-test"/, s{.*/}{}r . ' stops') for @files;
is(slurp("$dir/calls"), '', 'and none has run docker');

done_testing;
