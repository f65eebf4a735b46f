#!/usr/bin/perl

# The workers of version 0.9.0 run the jobs that the current Python package sends with propagate.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages qw/scenario $PYTHON %PYTHON_ENV/;
use NgxQueues::Release 'release_dir';
use NgxQueues::Server;

NgxQueues::Release::use_release('0.9.0');

my $server = NgxQueues::Server->new;
my $trace = '00-' . 'a' x 32 . '-' . 'b' x 16 . '-01';

local $NgxQueues::Packages::TREE = release_dir();

scenario $server, 'a job with propagated attributes', sub {
    my ($app) = @_;

    local %ENV = (%ENV, %PYTHON_ENV, QUEUES_URL => $server->url, QUEUES_KEY => $server->key,
                  QUEUES_PROJECT => $app->{project});

    $app->queue(finishedRetentionSeconds => 600)->call(configure => 'q');
    is(system($PYTHON, '-c', <<'END', $trace), 0, 'is sent');
import sys
from ngx_queues import Queue
Queue("q", propagate=lambda: {"traceparent": sys.argv[1]}).send("job", {"result": 7})
END

    my $job = $app->work->await('start');

    is_deeply($job->{attributes}, { 'job.name' => 'job', traceparent => $trace }, 'reaches its handler');
    is($app->call(result => 'q', $job->{id}), 7, 'and finishes');
};

$server->finish;
done_testing;
