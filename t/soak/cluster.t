#!/usr/bin/perl

# The short form of "t/soak/topology cluster".

use strict;
use warnings;

use FindBin;

exec $^X, "$FindBin::Bin/topology", '--short', 'cluster' or die "exec: $!\n";
