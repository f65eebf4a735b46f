package NgxQueues::CheckGroups;

# The invariants of message groups on a standard queue, for NgxQueues::Check.

use strict;
use warnings;

my $CROWDED_LIMIT = 10_000;

# $delays and $deadlines are the queue's y and f, as hashes.

sub generation {
    my ($redis, $context, $delays, $deadlines) = @_;

    my %key = map { $_ => join ':', $context->{root}, $_, @{$context}{qw/q gen/} }
        qw/g o/;
    my %slots = @{ $redis->call('HGETALL', $key{g}) };
    my %turns = map { $_ => 1 } @{ $redis->call('ZRANGE', $key{o}, 0, -1) };
    my (undef, undef, $is_fair, $limit) = split /:/, $context->{h}{op} // '';
    my (%held, @problems);

    for my $id (grep { /\Az/ } sort keys %slots) {
        push @problems, "$id holds a slot and is not in flight"
            if !exists $deadlines->{$id};
        $held{ $slots{$id} }++;
    }

    for my $group (grep { !/\A[ptz]/ } sort keys %{ { %slots, %held } }) {
        push @problems, "group $group has a wrong count of slots"
            if ($slots{$group} // 0) != ($held{$group} // -1);
    }

    return @problems if !$is_fair && !$limit;

    my %waiting = map { sprintf('%.0f', abs) => 1 } grep { $_ <= 0 } values %{$delays};

    return @problems, map { "group $_ waits and has no turn" }
        grep { !$turns{$_} && ($held{$_} // 0) < ($limit || $CROWDED_LIMIT) }
        sort keys %waiting;
}

1;
