#!/usr/bin/perl

# Keys that are often replaced behind a backlog: redis/keyed/places.lua.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups qw/send_to send_keyed receive_from settle/;

NgxQueues::Functions::start();

sub new_jobs { return create('q' . serial(), @_) }
sub replace { return send_keyed($_[0], $_[1], [$_[2], 'rkey']) }
sub places { return scalar grep { /^p/ } @{ $r->call('HKEYS', key('g', $_[0], 1)) } }

sub work {
    my ($queue, $count) = @_;

    my @messages = receive_from($queue, $count);

    settle($queue, undef, @messages) if @messages;

    return join ' ', map { $_->{count} == 1 ? $_->{body} : 'retry' } @messages;
}

# Runs 100 jobs of 5 seconds, with a backlog of 20 plain ones.  Every 50 seconds, it
# replaces so many keys.  Returns the key of each run with the latest body.

sub keyed_runs {
    my ($queue, $group, $delay, $keys) = @_;

    my @runs;

    send_to($queue, 0, ("${group}0") x 20);

    for my $round (10 .. 19) {
        advance(0.002);
        send_keyed($queue, $delay, map { ["$group$round$_", "r$_"] } 1 .. $keys);

        for (1 .. 10) {
            advance(5);

            if (work($queue, 1) =~ /^$group$round(\d+)/) { push @runs, $1 }
            else { send_to($queue, 0, "${group}0") }
        }
    }

    return @runs;
}

subtest 'a key runs about once per pass' => sub {
    for (['plain', '_'], ['priority 0', '_', pr => 1], ['priority 5', '5p', pr => 1],
         ['a group', 'a', fg => 1])
    {
        my ($name, $group, @settings) = @$_;

        like(scalar keyed_runs(new_jobs(@settings), $group, $_, 1), qr/^[2-4]\z/,
             "$name, with a delay of $_") for 0, 2;
    }

    my @runs = keyed_runs(new_jobs(), '_', 2, 12);

    is(scalar uniq(@runs), 12, 'so does each of many debounced keys');
    cmp_ok(scalar @runs, '<=', 36, 'which leave the plain jobs their share');
    sound('the invariants hold');
};

# Returns a queue in which the key has waited between the jobs 1 and 3 for so many seconds.

sub waiting_key {
    my ($group, $seconds, @settings) = @_;

    my $queue = new_jobs(@settings);

    send_to($queue, 0, "${group}1");
    advance(0.002);
    replace($queue, 0, "${group}2");
    advance(0.002);
    send_to($queue, 0, "${group}3");
    advance($seconds);

    return $queue;
}

subtest 'a debounced job' => sub {
    for my $is_fair (0, 1) {
        my $queue = waiting_key('_', 60, fg => $is_fair);

        work($queue, 1);
        replace($queue, 10, '_4');
        advance(9.998);
        is(counts($queue), '1 0 1', 'shows as delayed');
        is(work($queue, 10), '_3', 'and does not run early');
        send_to($queue, 0, '_5');
        advance(0.004);
        is(work($queue, 10), '_4 _5', 'but first when it is due');
    }

    sound('the invariants hold');
};

subtest 'a replacement in a group' => sub {
    for my $group (qw/_ 5p/) {
        my $queue = waiting_key($group, 60, pr => 1);

        replace($queue, 0, "${group}4");
        is(work($queue, 10) =~ s/$group//gr, '1 3 4', "$group: overtakes no older job");
    }

    for ([59, '_3 _4'], [60, '_4 _3']) {
        my ($seconds, $expected) = @$_;
        my $queue = waiting_key('_', $seconds, pr => 1);

        work($queue, 1);
        replace($queue, 0, '_4');
        send_to($queue, 0, '5p1');
        is(counts($queue), '3 0 0', 'is visible');
        is(work($queue, 10), "5p1 $expected", "after $seconds seconds, and obeys priorities");
    }

    my $queue = waiting_key('a', 60, fg => 1, gl => 1);

    receive_from($queue, 1);
    send_keyed($queue, 0, [qw/a4 rkey/], [qw/a5 rkey/]);
    is(work($queue, 10), '', "obeys the group's limit");
    sound('the invariants hold');
};

subtest 'places are deleted' => sub {
    for my $is_fair (0, 1) {
        my $queue = waiting_key('_', 1, fg => $is_fair, ret => 3600);
        my $stored = sub { places($queue) . ' ' . $r->call('ZCARD', key('jp', $queue, 1)) };

        replace($queue, 10, '_4') for 1 .. 3;
        is($stored->(), '1 1', 'by the next replacement');
        f('key_delete', "q$queue", 'key');
        advance(3000);
        send_to($queue, 900, '_5');
        advance(600);
        tend();
        is($stored->(), '0 0', 'by maintenance');
        replace($queue, $_, '_6') for 0, 10;
        f('queue_purge', "q$queue");
        is($stored->(), '0 0', 'by a purge');
    }

    sound('the invariants hold');
};

done_testing;
