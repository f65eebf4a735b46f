#!/usr/bin/perl

# During a reload, an old worker must not restore the previous declaration.

use strict;
use warnings;

use Test::More;

use NgxQueues::Enqueue qw/project queue subscription/;
use NgxQueues::Server;
use NgxQueues::Wait;

sub declaration {
    my ($value) = @_;

    return (http => "queues_queue acme/shop/inbox visibility_timeout=$value
                         push=app max_concurrency=$value;
                     queues_queue acme/shop/clock;");
}

my $server = NgxQueues::Server->new(workers => 1, declaration(10),
    server => 'location @app { queues_push_target app *; return 204; }');

# A new connection each time, because the old worker is stopped.

sub stored {
    return [subscription($server->client, 'inbox')->{maxConcurrency},
            queue($server->client, 'inbox')->{visibilityTimeoutSeconds}];
}

is_deeply(stored(), [10, 10], 'the first declaration');

my ($old) = $server->worker_pids;

kill STOP => $old;
$server->redis->command('FLUSHALL');
$server->configure(declaration(20));
$server->signal('HUP');
is_deeply(stored(), [20, 20], 'the new worker creates the queue');

# After the new worker's periodic check, the old worker's is due as well.

$server->client->delete(project . '/queues/clock');
queue($server->client, 'clock');
kill CONT => $old;

ok((wait_for { !kill 0, $old } 20), 'the old worker exits');
is_deeply(stored(), [20, 20], '... and has changed nothing');

$server->finish;

done_testing;
