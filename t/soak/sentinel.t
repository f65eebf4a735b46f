#!/usr/bin/perl

# The short form of "t/soak/topology sentinel".

use strict;
use warnings;

use FindBin;

exec $^X, "$FindBin::Bin/topology", '--short', 'sentinel' or die "exec: $!\n";
