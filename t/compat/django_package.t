#!/usr/bin/perl

# Django's result ids during a rollout of the Python package, with plain and compressed tasks.

use strict;
use warnings;

use Test::More;

use NgxQueues::Packages '%PYTHON_ENV';
use NgxQueues::Release 'release_dir';
use NgxQueues::Server;
use NgxQueues::Toolchains qw/output_of python_env/;

my $top = $NgxQueues::Process::top;
my $server = NgxQueues::Server->new(http => 'queues_backlog o/packed compress after=0;');
my %tree = (release => release_dir(), current => $top);

local %ENV = (%ENV, %PYTHON_ENV, QUEUES_URL => $server->url, QUEUES_KEY => $server->key);

sub django {
    my ($version, $project, $code) = @_;

    return output_of('env', "PYTHONPATH=$tree{$version}/src/clients/python:$top/t/packages/python",
                     "QUEUES_PROJECT=o/$project", python_env(), '-c', <<"END");
import contextlib, django, django.conf, logging
django.conf.settings.configure(TASKS={"default": {"BACKEND": "ngx_queues.django.Backend", "QUEUES": ["default", "slow"]}})
django.setup()
logging.disable()
from django.tasks import default_task_backend as backend
from shop.tasks import fail, repeat
$code
END
}

# The last case has no compressed tasks, because a worker of 0.12.0 omits the token from its reply.

for my $case ([qw/release release plain packed/], [qw/release current plain packed/], [qw/current release plain/]) {
    my ($producer, $worker, @projects) = @$case;

    for my $project (@projects) {
        my $ids = django($producer, $project, 'print([task.enqueue("a" * 3000).id for task in (repeat, fail)])');

        django($worker, $project, 'with contextlib.suppress(KeyError): backend.worker().drain()');
        is(django('current', $project, "print(*(backend.get_result(id).status for id in ($ids)))"),
           "SUCCESSFUL FAILED\n", "$project: sent by the $producer package, and run by the $worker one");
    }
}

$server->finish;
done_testing;
