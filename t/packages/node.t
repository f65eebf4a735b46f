#!/usr/bin/perl

# Runs t/packages/node, which tests the behavior that only the Node.js package has.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/reap slurp spawn/;
use NgxQueues::Seed 'seed';
use NgxQueues::Server;

my $top = $NgxQueues::Process::top;

# Debian's limit of connections

my $server = NgxQueues::Server->new(workers => 2, connections => 768, log_level => 'warn');
my $dir = $server->dir;
my %env = (QUEUES_URL => $server->url, QUEUES_KEY => $server->key, QUEUES_PROJECT => 'o/p',
           TMPDIR => $dir, NODE_PATH => $dir, NGINX_PID => $server->pid, SEED => seed());

symlink "$top/src/clients/node", "$dir/ngx-queues" or die "symlink: $!\n";

for my $name (qw/basics lifecycle copied_adapter sends/) {
    my $out = "$dir/$name.out";
    my $pid = spawn({ out => $out, env => \%env }, 'node', '--test-reporter=tap',
                    "$top/t/packages/node/$name.mjs");

    is(reap($pid, 60, $out), 0, "$name: the tests pass, and leave nothing running") or diag(slurp($out));
    like(slurp($out), qr/^# pass [1-9]/m, 'tests have run');
}

$server->finish;

done_testing;
