#!/usr/bin/perl

# The short form of "t/soak/topology reshard".

use strict;
use warnings;

use FindBin;

exec $^X, "$FindBin::Bin/topology", '--short', 'reshard' or die "exec: $!\n";
