#!/usr/bin/perl

# The jobs of one send that share a group or level and a due time keep their order.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups qw/send_to send_keyed receive_from settle/;

NgxQueues::Functions::start();

sub new_jobs { return create('q' . serial(), @_) }

sub drain {
    my ($queue) = @_;

    my @bodies;

    while (my @messages = receive_from($queue, 7)) {
        settle($queue, undef, @messages);
        push @bodies, map { $_->{body} } @messages;
    }

    return "@bodies";
}

# Each case: its name, group, delay, how often a job has a key, and the queue's settings.

for (['a priority', '5p', 0, 0, pr => 1], ['a group', 'a', 0, 0, gl => 5],
     ['a delay', '_', 2, 0], ['a delay and a group', 'a', 2, 0, fg => 1],
     ['keys', '_', 0, 1], ['keys in a fair queue', '_', 0, 1, fg => 1],
     ['some keys', '_', 0, 3], ['some keys in a fair queue', '_', 0, 3, pr => 1],
     ['some keys and a group', 'a', 0, 3, fg => 1])
{
    my ($name, $group, $delay, $key_period, @settings) = @$_;
    my $queue = new_jobs(@settings);
    my @jobs = map { ["$group$_", $key_period && $_ % $key_period == 0 ? "r$_" : ''] } 1 .. 100;

    send_keyed($queue, $delay, @jobs);
    advance($delay);
    is(drain($queue), join(' ', map { $_->[0] } @jobs), "100 jobs with $name");
}

# Sends four jobs after one whose id has this sequence number, as when the clock has gone
# back.  Returns their queue and ids.

sub send_after {
    my ($sequence) = @_;

    my $queue = new_jobs(pr => 1);
    my $stream = key('z', $queue, 1);

    $r->call('XDEL', $stream, $r->call('XADD', $stream, now_ms() + 5000 . "-$sequence", b => ''));

    return $queue, send_to($queue, 0, map { "5p$_" } 1 .. 4);
}

is(drain((send_after($_))[0]), '5p1 5p2 5p3 5p4', "after the sequence number $_")
    for 7, 97, 997, 9997;
like((send_after(9_999_997))[-1], qr/-10000001\z/, 'a long sequence number stays within 32 bits');

subtest 'a redrive into a level' => sub {
    my ($from, $to) = (new_jobs(), new_jobs(pr => 1));

    send_by('send_standard', "q$from", 0, {}, map { ("5p$_", '{"ezgh.priority":"5"}') } 1 .. 30);
    f('redrive', "q$from", "q$to", 100);
    is(drain($to), join(' ', map { "5p$_" } 1 .. 30), 'keeps the order too');
};

sound('the invariants hold');

done_testing;
