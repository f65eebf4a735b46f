#!/usr/bin/perl

# The current packages pass the scenarios against the release's server.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages '@SCENARIO_FILES';
use NgxQueues::Release qw/release_at_least release_module release_version run_file/;

plan skip_all => 'the release has no packages' if !release_at_least('0.6.0');

local $ENV{NGX_QUEUES_MODULE} = release_module();
local $ENV{SERVER_RELEASE} = release_version();

# The release rejects these reports, and the scenarios see their repetition without the new field.

local $NgxQueues::Relay::UNSEEN = !release_at_least('0.7.0') && qr/"stack":|"attempted":false[^}]*"reason":/;

subtest $_, \&run_file, $_ for @SCENARIO_FILES, qw{t/packages/options.t t/packages/polls.t},
    release_at_least('0.7.0') ? qw{t/packages/sends.t t/packages/deploys.t t/packages/bullmq.t} : (),
    release_at_least('0.8.0') ? 't/packages/results.t' : ();

done_testing;
