#!/usr/bin/perl

# t/compat/analytics.t against version 0.10.0.

use strict;
use warnings;

use NgxQueues::Release 'run_against';

run_against('0.10.0');
