#!/usr/bin/perl

# Through two nodes and their reloads, each delivery has exactly one report.
# REPORTED_EVENTS sets their number.

use strict;
use warnings;

use JSON::XS 'decode_json';
use Test::More;

use NgxQueues::Push;
use NgxQueues::Queue;

my $batches = ($ENV{REPORTED_EVENTS} // 400) / 10;
my $site = NgxQueues::Push->new(workers => 2);
my $other = $site->node;
my $reports = NgxQueues::Queue->new($site->server, visibilityTimeoutSeconds => 3600);
my @hooks = map { $site->subscribe(format => 'raw', reportQueueId => $reports->name) } 1 .. 4;

$_->on(({}) x $batches, { hold => 'reload' }) for @hooks;

my @ids = map { $hooks[ $_ % 4 ]->send('a' .. 'j') } 1 .. $batches;
my @nodes = map { [ $_, [ $_->worker_pids ] ] } $site->server, $other;

$_->wait($batches + 1) for @hooks;
$_->[0]->signal('HUP') for @nodes;
$site->endpoint->release('reload', always => 1);
$_->[0]->await_reload($_->[1]) for @nodes;

ok($_->done(120), 'delivered') for @hooks;
is_deeply([ sort map { $_->{messageId} } grep { $_->{delivered} } map { decode_json($_->{body}) } $reports->drain ],
          [ sort @ids ], 'one report of success for each of ' . @ids . ' events');

$other->finish;
$site->finish;
done_testing;
