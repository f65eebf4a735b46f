#!/usr/bin/perl

# The release's packages pass the scenarios against the current server.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages '@SCENARIO_FILES';
use NgxQueues::Release qw/release_at_least release_dir run_file/;

plan skip_all => 'the release has no packages' if !release_at_least('0.6.0');

local $NgxQueues::Packages::TREE = release_dir();

subtest $_, \&run_file, $_ for @SCENARIO_FILES,
    map { "t/packages/$_.t" } release_at_least('0.7.0') ? qw/options polls sends deploys/ : (),
                              release_at_least('0.8.0') ? qw/results bullmq/ : (),
                              release_at_least('0.10.0') ? 'shared_address' : ();

done_testing;
