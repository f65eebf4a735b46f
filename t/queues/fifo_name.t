#!/usr/bin/perl

# Queue names that end in ".fifo", through queuectl and the Queues API.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Queue;
use NgxQueues::Server;

my $server = NgxQueues::Server->new;
my $client = $server->client;
my $cli = NgxQueues::Cli->new(server => $server);
my $queues = '/v1/organizations/o/projects/p/queues';

my %status = (
    (map { $_ => 201 } 'dead', 'x' x 75 . '.fifo'),
    (map { $_ => 400 } qw/.fifo a.FIFO a.fifo.fifo a.b/, 'x' x 76 . '.fifo'),
);

is($client->post($queues, { name => $_, kind => 'fifo' })->{status},
   $status{$_}, "$_: $status{$_}") for sort keys %status;

like($client->post($queues, { name => 'dead.fifo' })->{body},
     qr/only if the kind is/, 'a standard queue cannot have the suffix');
is($cli->run(qw/queues create dead.fifo/)->{status}, 0,
   'dead.fifo and dead are different queues');

my $jobs = NgxQueues::Queue->new($server, name => 'jobs.fifo', kind => 'fifo',
    redrivePolicy => { deadLetterQueueId => 'dead.fifo', maxReceiveCount => 1 });

is($client->get("$queues/jobs.fifo")->{json}{redrivePolicy}{deadLetterQueueId},
   $client->get("$queues/dead.fifo")->{json}{queueId}, 'a reference by name');

$jobs->send({ body => 'hello', groupId => 'g', deduplicationId => 'd' });
like($cli->run(qw/receive jobs.fifo/)->{out}, qr/hello/, 'queuectl receives');

$server->finish;

done_testing;
