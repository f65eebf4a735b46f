#!/usr/bin/perl

# A node without a resolver takes no subscription away from the release, which
# could not take it back.

use strict;
use warnings;

use Test::More;

use NgxQueues::Location qw/targets/;
use NgxQueues::Queue;
use NgxQueues::Release;
use NgxQueues::Wait;

my $site = NgxQueues::Release->new(workers => 1);
my $release = $site->server;
my $current = $site->current(
    workers => 3, server => targets(jobs => 'return 204;'),
    http => 'queues_push_allow_address 127.0.0.0/8;');

sub subscribe {
    my (%options) = @_;

    return $site->subscribe(%options,
        queue => NgxQueues::Queue->new($release, client => $site->client));
}

$site->route_to($current);

my $jobs = subscribe(target => { name => 'jobs' });

$site->route_to($release);

my @hooks = map { subscribe() } 1 .. 4;

sub all_delivered {
    $_->send('message') for @hooks, $jobs;

    return wait_for { !grep { $_->counts ne '0 0 0' } @hooks, $jobs } 30;
}

ok(all_delivered(), 'each node delivers what it can');

$release->quit;
$site->route_to($current);
ok(wait_for(sub { !grep { $_->status->{health} ne 'failing' } @hooks }, 30),
   'alone, the node reports that it cannot deliver to DNS names');

$release->start;
ok(all_delivered(), 'it returns those subscriptions to the release');

# The release exits first. Otherwise it could take the location's subscription,
# which it would leave unowned until the next current node starts.

$release->quit;
$current->quit;
$current->finish;
$site->finish;

done_testing;
