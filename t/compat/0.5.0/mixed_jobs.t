#!/usr/bin/perl

# Nodes of 0.5.0 select jobs in another order, and each of their workers keeps its own
# timer. Beside them, each job gets exactly its attempts, and no wake-up is lost.

use strict;
use warnings;

use Test::More;

use NgxQueues::Jobs;
use NgxQueues::MixedJobs;
use NgxQueues::Release;

NgxQueues::Release::use_release('0.5.0');

my $site = NgxQueues::Release->new(acl => 1, workers => 2, job_server_options());
my $current = $site->current(job_server_options(), http => $site->server->{http});

check_mixed_jobs($site->server, $current);
$_->finish for $current, $site;

done_testing;
