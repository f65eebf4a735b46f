#!/usr/bin/perl

# Reloads, and workers and nodes that stop or die.

use strict;
use warnings;

use Test::More;

use NgxQueues::Gates;
use NgxQueues::Wait;

my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', nodes => 2,
                                 http => 'queues_zone small 1m;');
my $app = $site->app;

sub settings { return join ' ', @{ $site->gate }{qw/state maxConcurrency maxWaiting/} }

subtest 'old workers keep waiting, renewing and receiving grants' => sub {
    my @pending = $site->start('/running');
    my $request = $app->take;

    push @pending, $site->start('/old');
    $site->await_counts(1, 1);

    my $leases = sub { $site->redis->client->call('ZRANGE', "$NgxQueues::Gates::KEY:leases",
                                                  0, -1, 'WITHSCORES') };
    my $owner = substr $site->redis->client->call('ZRANGE', "$NgxQueues::Gates::KEY:waiting", 0, 0)
                       ->[0], 44;

    $site->node->reload;

    my $lease = { @{ $leases->() } }->{$owner};

    ok(wait_for(sub { +{ @{ $leases->() } }->{$owner} > $lease }), 'the lease is renewed');
    push @pending, $site->start('/new');
    $site->await_counts(1, 2);
    is($site->metric('waiting_requests'), 2, 'the metrics count both generations');
    $app->respond($request);
    is(join(' ', map { $app->serve->{uri} } 1, 2), '/old /new', 'the order');
    is(statuses(@pending), '200 200 200', 'no request fails');
    ok(wait_for(sub { $site->node->worker_pids(all => 1) == 2 }), 'the old workers exit');
    is($site->counts, '0 0', 'after they have released their slots');
};

subtest 'settings across reloads' => sub {
    $site->api(PATCH => '', { maxWaiting => 7 });
    $site->api(POST => '/pause');
    $site->node->reload(drained => 20);
    $site->node(1)->quit;
    $site->node(1)->start;
    wait_for { $site->metric('paused', 1) };
    is(settings(), 'paused 1 7', 'a pause and a PATCH survive a reload and a restart');

    $site->configure(0, gate => 'max_concurrency=3', http => 'queues_zone small 1m;'
                        . join '', map { "queues_gate o/p/more$_;" } 1 .. 20)->reload;
    wait_for { $site->gate->{maxConcurrency} == 3 };
    is(settings(), 'paused 3 1000', 'a changed directive replaces the PATCH, but not the pause');

    $site->node(1)->kill_worker;
    $site->api(POST => '/resume');
    wait_for { !$site->metric('paused', 1) };
    is(settings(), 'active 3 1000', 'a node with the old directive does not undo that');

    $site->configure(0)->reload(drained => 20);
    ok(wait_for(sub { settings() eq 'active 1 1000' }), 'a rollback does');
};

subtest 'a node dies' => sub {
    my @lost = $site->start('/lost', node => 1);
    my $request = $app->take;

    push @lost, $site->start('/lost', node => 1);
    $site->await_counts(1, 1);

    my $pending = $site->start('/next');

    $site->await_counts(1, 2);
    $site->node(1)->kill;
    is($app->serve->{uri}, '/next', 'its slot and its place are freed');
    is(statuses($pending), 200, 'the response');
    $site->node(1)->start;
    $site->await_open;
};

subtest 'a node that is terminated withdraws its waiters' => sub {
    my @lost = $site->start('/running', node => 1);
    my $request = $app->take;

    push @lost, map { $site->start('/lost', node => 1) } 1 .. 4;
    $site->await_counts(1, 4);
    $site->node(1)->terminate;
    $site->await_counts(1, 0, 'only its slot is left to the lease');
    $site->node(1)->start;
    $site->redis->client->call('DEL', $NgxQueues::Gates::KEY);     # ends that lease
    $site->await_open;
};

subtest 'a stopped worker ignores the grant whose lease has expired' => sub {
    my @pending = $site->start('/first');
    my $request = $app->take;
    my @workers = $site->node(1)->worker_pids;

    push @pending, $site->start('/stopped', node => 1);
    $site->await_counts(1, 1);
    push @pending, $site->start('/next');
    $site->await_counts(1, 2);
    kill STOP => @workers;
    $app->respond($request);
    $request = $app->take;
    kill CONT => @workers;
    is($request->{uri}, '/next', 'the slot has gone to another request');
    $site->await_counts(1, 1, 'the worker registers its request as waiting');
    ok(!$app->has_connection, 'and has not started it');
    $app->respond($request);
    $app->serve;
    is(statuses(@pending), '200 200 200', 'no request fails');
};

for my $places (8192, 8193) {
    my (undef, $output) = $site->configure(0, gate => "max_waiting=$places")->test_configuration;

    is(scalar(() = $output =~ /\[warn\].*lets $places requests wait.*only 8192 connections/g),
       $places - 8192, "warnings about max_waiting=$places with 8192 connections");
}

$site->finish;

done_testing;
