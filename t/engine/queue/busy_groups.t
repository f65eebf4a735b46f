#!/usr/bin/perl

# The group with the fewest running jobs goes first, and no group waits for good.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups qw/send_to send_keyed receive_from settle report_failure group_of/;

NgxQueues::Functions::start();

my $TURNS_PER_JOB = 1000;

sub groups { return join ' ', sort map { group_of($_->{body}) } @_ }
sub numbered { my ($group, $count) = @_; return map { "$group$_" } 1 .. $count }

sub shares {
    my %count;

    $count{ group_of($_->{body}) }++ for @_;

    return join ' ', map { "$_:$count{$_}" } sort keys %count;
}

# Receives and acknowledges, so that these jobs never overlap.

sub work {
    my ($queue, $receives, $size) = @_;

    return map {
        my @jobs = receive_from($queue, $size // 1);

        settle($queue, undef, @jobs) if @jobs;
        @jobs;
    } 1 .. $receives;
}

# Starts jobs of the group "busy", which has 20 more. Returns the running ones.

sub start_busy {
    my ($queue, $count) = @_;

    send_to($queue, 0, numbered('busy', $count + 20));

    return receive_from($queue, $count, 3600);
}

sub scenario {
    my ($name, $code, @settings) = @_;

    $r->call('FLUSHALL');

    return subtest $name => sub { $code->(create('q', fg => 1, @settings)); sound('the keys agree') };
}

scenario 'an odd message goes to each group in turn' => sub {
    my ($queue) = @_;

    send_to($queue, 0, map { numbered($_, 50) } qw/a b c _/);
    is(shares(work($queue, 8, 10)), '_:20 a:20 b:20 c:20', 'in batches');
    is(shares(work($queue, 8)), '_:2 a:2 b:2 c:2', 'and singly');
};

scenario 'a batch evens out the running jobs' => sub {
    my ($queue) = @_;

    start_busy($queue, 6);
    send_to($queue, 0, numbered('idle', 20));
    is(shares(receive_from($queue, 10)), 'busy:2 idle:8', 'both then run 8');
};

scenario 'a running job delays its group by a number of turns' => sub {
    my ($queue) = @_;

    start_busy($queue, 1);
    send_to($queue, 0, numbered('quick', 1200));
    is(shares(work($queue, 400)), 'quick:400', 'the other group goes first');
    is(shares(work($queue, $TURNS_PER_JOB - 400)) =~ s/ .*//r, 'busy:1', 'but not for good');
};

for my $case ([ack => sub { settle(shift, undef, @_) }],
              ['a failure' => sub { report_failure(shift, 600, 'worker: no', @_) }],
              ['a postponement' => sub { report_failure(shift, 600, '-', @_) }],
              ['a timeout' => sub { advance(3601) }])
{
    scenario "$case->[0] ends a running job" => sub {
        my ($queue) = @_;
        my @running = start_busy($queue, 3);

        send_to($queue, 0, numbered('other', 20));
        is(shares(work($queue, 4)), 'other:4', 'before');
        $case->[1]->($queue, @running);
        is(shares(work($queue, 4)), 'busy:2 other:2', 'after');
    };
}

scenario 'a late extension makes a job run again' => sub {
    my ($queue) = @_;
    my @running = start_busy($queue, 1);

    send_to($queue, 0, numbered('other', 20));
    report_failure($queue, 600, 'worker: no', @running);
    settle($queue, 600, @running);
    is(shares(work($queue, 4)), 'other:4', 'so it counts');
};

for my $size (1, 10) {
    scenario "jobs without a group, in receives of $size" => sub {
        my ($queue) = @_;

        send_to($queue, 0, map { numbered($_, 50) } qw/a _/);
        is(shares(map { receive_from($queue, $size) } 1 .. 50 / $size), '_:25 a:25',
           'get half of the workers');
    };
}

scenario 'jobs without a group, while a tenant has no backlog' => sub {
    my ($queue) = @_;

    send_to($queue, 0, 'a0');
    work($queue, 1);        # a queue's first receive takes no shortcut
    send_to($queue, 0, '_1');
    like(groups(map { send_to($queue, 0, "a$_"); work($queue, 1) } 1, 2), qr/_/, 'get a turn');
};

scenario 'priorities' => sub {
    my ($queue) = @_;

    start_busy($queue, 2);
    send_to($queue, 0, numbered('_', 20));

    my @jobs = map { send_to($queue, 0, "5p$_", "9p$_"); work($queue, 3) } 1 .. 10;

    is(shares(@jobs), '5p:10 9p:10 _:5 busy:5', 'come first, and do not change the shares');

    send_to($queue, 0, map { numbered($_, 20) } qw/5p 9p/);
    f('queue_update', "q$queue", pr => 0);
    is(shares(work($queue, 8)), '5p:2 9p:2 _:2 busy:2', 'and take turns if they are turned off');
}, pr => 1;

scenario 'a repair' => sub {
    my ($queue) = @_;

    start_busy($queue, 3);
    send_to($queue, 0, numbered('other', 20));
    advance(61);
    tend();
    is(shares(work($queue, 4)), 'other:4', 'keeps the order');

    $r->call('DEL', key('g', $queue, 1));
    advance(61);
    tend();
    is(shares(work($queue, 5)) =~ s/ .*//r, 'busy:2', 'and releases a group whose slots were lost');
};

scenario 'a missed turn' => sub {
    my ($queue) = @_;

    send_to($queue, 0, numbered('busy', 3));

    my @running = receive_from($queue, 3, 3600);

    send_to($queue, 0, numbered('other', 20));
    send_keyed($queue, 0, [qw/busy4 rkey/]);
    advance(61);
    send_keyed($queue, 5, [qw/busy5 rkey/]);
    is(scalar(grep { /^t/ } @{ $r->call('HKEYS', key('g', $queue, 1)) }), 1, 'is recorded');
    settle($queue, undef, @running[0, 1]);
    advance(6);
    is(shares(work($queue, 4)), 'other:4', 'and comes back with the jobs that still run');
    settle($queue, undef, $running[2]);
    is(shares(work($queue, 1)), 'busy:1', 'but without those that have ended');
};

scenario 'a probe that repeats a job' => sub {
    my ($queue) = @_;
    my $id = 'k00000000001';

    send_to($queue, 0, 'a1', 'a2');
    report_failure($queue, 0, 'worker: no', receive_from($queue, 2));
    f('subscription_create', "q$queue", $id, uuid(1000), 'https://x.example/', 600, 1, 1000, 'a', 'S');
    f('push_sync', 'w', 1000);
    like(f('push_claim', $id, 'w', 1, 1, 5000, 'probe')->[8], qr/^a/, 'takes a retry');
    send_to($queue, 0, numbered('other', 20));
    is(shares(work($queue, 4)), 'other:4', 'which counts as running');
};

done_testing;
