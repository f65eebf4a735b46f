#!/usr/bin/perl

# After an outage, Redis can grant a slot before it has learned of a request that another
# worker of the same node admitted alone. The node still keeps its limit.

use strict;
use warnings;

use Test::More;

use NgxQueues::Gates;
use NgxQueues::Idle;
use NgxQueues::Wait;

my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1',
                                 locations => 'location = /pid { return 200 $pid; }');
my $app = $site->app;
my %clients;

# Each client keeps its connection to one worker.

wait_for {
    my $client = $site->node->client(timeout => 120);

    $clients{ $client->get('/pid')->{body} } = $client;
    keys %clients == 2;
};

my ($alone, $other) = keys %clients;
my $earlier = $clients{$alone}->start(GET => '/earlier');
my $request = $app->take;

# The call that frees this slot stays in flight, so none reports the next request.

$site->redis->stop;
$app->respond($request);
response($earlier);
wait_for { $site->offline_workers };

my @pending = $clients{$alone}->start(GET => '/unreported');

$request = $app->take;
sleep_idle(0.02);
kill STOP => $alone;
$site->redis->cont;

push @pending, $clients{$other}->start(GET => '/granted');
sleep_idle(0.3);
ok(!$app->has_connection, 'the grant is not used');
kill CONT => $alone;

$site->await_counts(1, 1);
$app->respond($request);
$app->serve;
is(statuses(@pending), '200 200', 'its request runs afterwards');
$site->await_counts(0, 0);

$site->finish;
done_testing;
