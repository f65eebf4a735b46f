#!/usr/bin/perl

# A gate shared with a node of the last release, through failovers, a slot migration and restarts.

use strict;
use warnings;

use NgxQueues::Release qw/release_module run_file/;

local $ENV{GATE_MODULE} = release_module();

run_file('t/gates/failover.t');
