#!/usr/bin/perl

# The examples of the release's package pages work with the current packages.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages ();
use NgxQueues::Release qw/release_at_least release_version run_file/;

plan skip_all => 'the release has no packages' if !release_at_least('0.6.0');

local $NgxQueues::Packages::PAGES = 'build/release-' . release_version() . '/docs/jobs';

subtest $_, \&run_file, $_ for qw{t/docs/node.t t/docs/python.t}, release_at_least('0.7.0') ? 't/docs/django.t' : ();

done_testing;
