#!/usr/bin/perl

# No function leaves a stream node without entries, which Redis 8.8 to 8.12 do not load.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;
use NgxQueues::Snapshot 'load_problems';
use NgxQueues::Topics;

my $redis = NgxQueues::Functions::start();

# Returns the arguments of ack() for each of the batches.

sub batches {
    my ($queue, @sizes) = @_;

    put($queue, '', 1 .. $_) for @sizes;

    return map {
        my (undef, @messages) = take($queue, $_);

        [ map { ($queue, 1, $_->[0], token()) } @messages ];
    } @sizes;
}

sub loads {
    my ($name) = @_;

    is_deeply([ load_problems($redis) ], [], $name);
    sound('and the data is consistent');

    return $r->call('FLUSHALL');
}

for my $case ([ 'whole batches', [] ], [ 'a queue that keeps finished jobs', [ fr => 60 ] ]) {
    my ($name, $settings) = @$case;
    my $queue = create('jobs', @$settings);

    is("@{ ack(@$_) }", '1 1', 'a batch is acknowledged') for reverse batches($queue, 2, 2);
    is(counts($queue), '0 0 0', 'no message is left');
    loads("$name, the later one first");
}

{
    my $queue = create('jobs');
    my ($batch) = batches($queue, 4);

    is("@{ ack(@$batch[@$_]) }", '1 1', 'a half is acknowledged') for [ 8 .. 15 ], [ 0 .. 7 ];
    loads('the halves of a batch');
}

{
    my $queue = create('jobs');
    my @batches = batches($queue, 2, 2, 96);

    put($queue, '', 'kept');
    ack(@{ $batches[2] });
    is("@{ ack(map { @$_ } @batches[ 1, 0 ]) }", '1 1 1 1', 'one call acknowledges two batches');
    is(bodies((take($queue, 10))[1]), 'kept', 'a message in the next node stays');
    loads('a first node before others');
}

# A step of a seek moves 100 messages. Here, it ends at the last entry that the second node has left.

{
    topic('t');
    subscribe('s', 't');
    publish('t', 1 .. 100) for 1 .. 3;

    my @messages = map { (pull('s', 100))[ 1 .. 100 ] } 1, 2;

    acks('s', @messages[ 0 .. 49 ]);
    acks('s', @messages[ 150 .. 199 ]);
    f('sub_seek', 's', 't', 1);

    is_deeply([ load_problems($redis) ], [], 'the source of a seek in progress');
    tend();
    is_deeply([ map { $_->{id} } (pull('s', 100))[ 1 .. 100 ] ], [ map { $_->{id} } @messages[ 50 .. 149 ] ],
              'which replays the unacknowledged messages');
    loads('a finished seek');
}

done_testing;
