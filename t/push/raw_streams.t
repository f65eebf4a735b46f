#!/usr/bin/perl

# An endpoint that has sent its 200 headers is working until its body ends.

use strict;
use warnings;

use Test::More;

use NgxQueues::Push;

my $p = NgxQueues::Push->new(workers => 2);

sub streaming {
    my ($framing, %options) = @_;

    my $hook = $p->subscribe(format => 'raw', timeoutSeconds => 60, %options);

    $hook->on({ body => 'ok', hold_body => $hook->path, %$framing });

    return $hook;
}

sub end_bodies {
    my ($hook) = @_;

    $p->endpoint->release($hook->path, always => 1);

    return $hook->done(60);
}

my %hooks = (
    'chunked' => streaming({ chunked => [] }, maxConcurrency => 1),
    'with a length' => streaming({}, maxConcurrency => 1),
    'longer than nginx reads' => streaming({ pad => 70_000 }, maxConcurrency => 1),
    'until the connection closes' => streaming({ http10 => 1 }, maxConcurrency => 1),
);

$_->send(qw{1 2 3}) for values %hooks;

$hooks{'a FIFO group'} = streaming({ chunked => [] }, maxConcurrency => 10,
                                   queue => { kind => 'fifo' });
$hooks{'a FIFO group'}->send(map { { body => "$_", groupId => 'g', deduplicationId => "$_" } } 1 .. 3);

# More than the 64 connections that a worker keeps idle.

my $busy = streaming({ chunked => [] }, maxConcurrency => 70);

$busy->send(map { "$_" } 1 .. 200);
$busy->wait(70, seconds => 30);
$_->wait(1) for values %hooks;
$p->server->reload;

ok($p->endpoint->quiet(2), 'no further delivery starts, even after a reload');
is($busy->open, 70, 'the open ones stay connected');
is($busy->counts, '130 70 0', '... and unacknowledged');

for my $name (sort keys %hooks) {
    my $hook = $hooks{$name};

    is($hook->requests . ' ' . $hook->open, '1 1', "$name: only the first has started");
    ok(end_bodies($hook), "$name: all are acknowledged when their bodies end");
    is(join(' ', map { $_->{body} } $hook->requests), '1 2 3', "$name: once each, in order");
}

ok(end_bodies($busy), '200 events are acknowledged');
is_deeply([ sort { $a <=> $b } map { $_->{body} } grep { $_->{answered} } $busy->requests ],
          [ 1 .. 200 ], 'the endpoint has finished each once');
is($busy->most, 70, 'maxConcurrency has held');

$p->finish;

done_testing;
