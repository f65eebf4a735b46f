#!/usr/bin/perl

# queues-restore is killed on a machine that has its Redis.

use strict;
use warnings;

use Test::More;

use NgxQueues::RestoreKills 'check_kills';

check_kills('redis mset version old accepted no; rm -r /var/lib/nginx/queues/*', 'old');

done_testing;
