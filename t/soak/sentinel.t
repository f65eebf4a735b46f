#!/usr/bin/perl

# The short form of "t/soak/topology sentinel".

use strict;
use warnings;

use FindBin;

exec $^X, "$FindBin::Bin/topology",
    qw/--short sentinel emptied lagging partition forced/ or die "exec: $!\n";
