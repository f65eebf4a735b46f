#!/usr/bin/perl

# The short form of "t/soak/topology cluster".

use strict;
use warnings;

use FindBin;

exec $^X, "$FindBin::Bin/topology", qw/--short cluster lagging partition/
    or die "exec: $!\n";
