#!/usr/bin/perl

# Pushes and acks wake only the long polls of their partition, and no poll
# misses a notification while released and current nodes share a log.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::Calls;
use NgxQueues::Idle;
use NgxQueues::Queen;
use NgxQueues::Release;

my $site = NgxQueues::Release->new;
my $node = $site->current;
my $old = NgxQueues::Queen->new($site->server);
my $new = NgxQueues::Queen->new($node);

sub park {
    my ($api, %options) = @_;

    my $poll = $api->park('log', timeout => 30_000, %options,
                          at => $api->{server}->client);

    sleep_idle(0.1);

    return $poll;
}

sub woken {
    my ($poll, $payload, $name) = @_;

    my ($response) = responses_within(0.5, $poll);
    my $messages = $response->{json}{messages} || [];

    is(NgxQueues::Queen::data(@$messages), $payload, $name);

    return $messages;
}

sub push_to { $_[0]->push('log', { partition => "part-$_[1]", payload => 1 }) }

my %polls = map { $_ => park($new, partition => "part-$_") } 'a' .. 'd';
my $any = park($new, consumerGroup => 'any');
my $calls = NgxQueues::Calls->new($node->redis);

push_to($new, 'a') for 1, 2;

my $leased = woken($polls{a}, 1, 'a push wakes the poll of its partition');

woken($any, 1, 'and a poll of any partition');

$polls{a} = park($new, partition => 'part-a');
$new->ack($leased);
woken($polls{a}, 1, 'an ack wakes the next poll of its partition');

is_deeply([uniq grep { /^part-/ } map { @{ $_->{args} } } $calls->seen],
          ['part-a'], 'polls of other partitions do not call Redis');

my $released = park($old, partition => 'part-e');

push_to($new, 'b');
woken($polls{b}, 1, 'they still get their own notification');

push_to($new, 'e');
woken($released, 1, 'a current node wakes a poll on a released node');

push_to($old, 'c');
woken($polls{c}, 1, 'a released node wakes a poll on a current node');

push_to($new, 'd');
woken($polls{d}, 1, 'the remaining poll keeps waiting for its partition');

$node->finish;
$site->finish;

done_testing();
