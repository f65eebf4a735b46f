#!/usr/bin/perl

# log_volume: exact counts from calls of bounded work, also if logs change between two calls.

use strict;
use warnings;

use FindBin;
use List::Util qw/max sum0/;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::Logs;

NgxQueues::Functions::start();

my $MINUTE = 60_000;
my $WORK = 2**21;
my ($id, $calls, $most_segments) = (0, 0, 0);

sub segments_read { return $r->call(qw/INFO commandstats/) =~ /^cmdstat_hget:calls=(\d+)/m ? $1 : 0 }

# Returns the counts by interval. "between" runs after the first call.

sub volume {
    my (%query) = @_;

    my @position = ('', '', 0, 0);
    my %counts;

    ($calls, $most_segments) = (0, 0);

    while (++$calls < 1000) {
        my $before = segments_read();
        my $page = named('log_volume', (map { $_ // '' } @query{qw/name namespace task/}),
                         $query{from} // 0, $query{to} // now_ms(), $query{step} // $MINUTE, @position);

        # One HGET reads the log's version.
        $most_segments = max($most_segments, segments_read() - $before - 1);
        $counts{ $_->{start} } += $_->{messages} for @{ $page->{intervals} };
        return \%counts if !$page->{more};

        @position = @$page{qw/after log_id partition offset/};
        $query{between}->() if $query{between} && $calls == 1;
    }

    die "the calls do not end\n";
}

sub total { return sum0 values %{ volume(@_) } }

sub popped_times {
    my ($name) = @_;

    my $group = 'group' . ++$id;
    my @times;

    while (my @messages = @{ log_pop($name, group => $group, batch => 1000, auto => 1)->{messages} }) {
        push @times, map { $_->{ms} } @messages;
    }

    return @times;
}

sub by_interval {
    my ($step, @times) = @_;

    my %counts;

    $counts{ $_ - $_ % $step }++ for @times;

    return \%counts;
}

sub fill_partitions {
    my ($name, $first, $last) = @_;

    return f('log_push', pushes(map { [ $name, "p$_", 'id' ] } $first .. $last));
}

sub push_large {
    my ($name, $bytes) = @_;

    return f('log_push', 1, $name, sprintf('b%011d', ++$id), uuid($id), 1,
             log_group(1, 'large', 0, [ [$id], undef, 'x' x $bytes ]));
}

subtest 'the counts are those of the popped timestamps' => sub {
    log_configure('orders', ret => 86_400);

    # Bursts fill the time index, and pauses leave intervals empty.

    for my $round (1 .. 700) {
        f('log_push', pushes(map { [ 'orders', $_, map { ++$id } 0 .. $round % 3 ] } 'a', 'b' . $round % 2));
        advance($round % 350 < 100 ? 0.25 : $round % 50 ? 13 : 1900);
    }

    my @times = sort { $a <=> $b } popped_times('orders');

    is(scalar @times, 2800, 'all messages are consumed');
    is_deeply(volume(step => $_), by_interval($_, @times), "per $_ ms") for 86_400_000, 3_600_000, $MINUTE;
    cmp_ok($calls, '>', 2, 'from several calls');

    for my $period ([ @times[150, 2000] ], [ $times[150] + 1, $times[2000] - 1 ], [ @times[90, 90] ],
                    [ @times[50, 300] ], [ 0, $times[0] - 1 ], [ $times[-1] + 1, 2**47 ])
    {
        my ($from, $to) = @$period;

        is_deeply(volume(from => $from, to => $to), by_interval($MINUTE, grep { $from <= $_ && $_ <= $to } @times),
                  "from $from to $to");
    }

    my $all = volume();
    my $during = volume(between => sub { advance(($times[2600] - now_ms()) / 1000 + 86_400); tend() });
    my @left = popped_times('orders');
    my $left = by_interval($MINUTE, @left);

    is(scalar @left, scalar(grep { $_ > $times[2600] } @times), 'retention trims the partitions');
    is_deeply(volume(), $left, 'deleted messages do not count');
    is(join(' ', grep { ($during->{$_} // 0) > $all->{$_} || ($during->{$_} // 0) < ($left->{$_} // 0) } keys %$all),
       '', 'retention between two calls doubles no message, and hides no stored one');
};

subtest 'logs change between two calls' => sub {
    $r->call('FLUSHALL');
    fill_partitions($_, 1, 600) for qw/m z/;

    is(total(between => sub { fill_partitions('a', 1, 1000) }), 1200, 'a new log with an earlier name');

    my $without = total(between => sub { f('log_delete', 'a') });

    ok($without > 1200 && $without < 2200, 'the current log is deleted');
    fill_partitions('a', 1, 1000);
    is(total(between => sub { f('log_delete', 'a'); fill_partitions('a', 1, 1000) }), $without,
       'its position does not apply to a new log of that name');

    fill_partitions('', 1, 1000);
    is(total(), 3200, 'the log with the empty name counts once');
};

subtest 'lost segments' => sub {
    $r->call('FLUSHALL');

    for (1 .. 5) {
        log_push('damaged', 'p', map { ++$id } 1 .. $_);
        advance(60);
    }

    $r->call('HDEL', lkey('lm', log_q('damaged')), qw/1:1 1:4 1:11/);
    is(total(), 2 + 4, 'the other segments count');
};

subtest 'large messages' => sub {
    for (1 .. 6) {
        push_large('large', 2**20);
        advance(60);
    }

    is_deeply([ values %{ volume(name => 'large') } ], [ (1) x 6 ], 'each has its interval');
    cmp_ok($most_segments * 2**20, '<', $WORK, 'no call exceeds the work limit');

    push_large('mixed', 3 * 2**20);
    fill_partitions('mixed', 1, 500);
    is(total(name => 'mixed'), 501, 'a message above the limit');
    cmp_ok($calls, '<', 10, 'does not cost the small ones a call each');
};

subtest 'many partitions' => sub {
    my $thousands = 100;

    fill_partitions('wide', $_ * 1000 - 999, $_ * 1000) for 1 .. $thousands;
    is(total(name => 'wide'), $thousands * 1000, 'all count');
    cmp_ok($most_segments * 4096, '<', $WORK, 'no call exceeds the work limit');

    advance(60);
    log_push('wide', 'p1', 'recent');
    is(total(name => 'wide', from => now_ms()), 1, 'one has a recent message');
    cmp_ok($calls, '>=', $thousands / 2.1, 'a call skips a limited number of the others');
};

done_testing();
