#!/usr/bin/perl

# On several nginx workers, each job gets exactly its attempts, and no wake-up is lost.

use strict;
use warnings;

use Test::More;

use NgxQueues::Jobs;
use NgxQueues::MixedJobs;

my $server = job_server(workers => 4);

check_mixed_jobs($server);
$server->finish;

done_testing;
