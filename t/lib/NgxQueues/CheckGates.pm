package NgxQueues::CheckGates;

# The invariants of redis/gates/record.lua, for NgxQueues::Check.

use strict;
use warnings;

my @PARTS = qw/leases tickets waiting turns/;

# Workers may be calling, so one script reads everything.
my $READ = <<'END';
local reply = { redis.call('HGETALL', KEYS[1]) }
for i = 2, #KEYS do reply[i] = redis.call('ZRANGE', KEYS[i], 0, -1, 'WITHSCORES') end
return reply
END

sub difference {
    my ($what, $stored, $expected) = @_;

    my ($is, $should) = map { my $h = $_; join ' ', map { "$_=$h->{$_}" } sort keys %$h }
                        $stored, $expected;

    return $is eq $should ? () : "$what are {$is}, and should be {$should}";
}

sub gate {
    my ($redis, $root, $name) = @_;

    my $key = "$root:gate:$name";
    my @keys = ($key, map({ "$key:$_" } @PARTS), "$root:gates");
    my ($fields, $leases, $tickets, $waiting, $turns, $index, $deadlines) =
        map { +{ @$_ } } @{ $redis->call('EVAL', $READ, @keys + 1, @keys, "$root:ex") };

    return 'has no settings' if !$fields->{s};

    my @problems = map { "$_ is never deleted" } grep { !$deadlines->{$_} } @keys;
    my ($running, $waiters, %counts, %stored, %ranks) = (0, 0);

    push @problems, 'is not listed' if !$index->{$name};

    # Only the Redis process that the gate names has its tickets and counters.

    return @problems if $fields->{r} && $redis->call('INFO', 'server') !~ /^run_id:$fields->{r}\b/m;
    return @problems, 'has no counters' if !$fields->{c};

    for my $entry (sort keys %$tickets) {
        my ($registration, $ticket) = unpack 'a26 a*', $entry;
        my $waits = defined delete $waiting->{"$ticket$registration"};

        push @problems, "$entry has no lease" if !defined $leases->{$registration};
        ($counts{ substr $ticket, 0, 16 } //= [ 0, 0 ])->[ $waits ? 1 : 0 ]++;
        $waits ? $waiters++ : $running++;
    }

    for my $field (sort keys %$fields) {
        my @words = split ' ', $fields->{$field};

        push @problems, "$field has no lease" if $field =~ /^w:/ && !$leases->{ $words[0] };

        my ($group) = $field =~ /^g:(.*)/ or next;

        $stored{$group} = "$words[0],$words[1]";
        $ranks{$group} = sprintf '%.0f', $words[0] * 2**38 + $words[2] if $words[1];
    }

    push @problems, "counts $fields->{c}, but has $running $waiters"
        if $fields->{c} !~ /^$running $waiters /;

    return @problems, map({ "$_ waits without a ticket" } sort keys %$waiting),
        difference('groups', \%stored, { map { $_ => join ',', @{ $counts{$_} } } keys %counts }),
        difference('turns', { map { $_ => sprintf '%.0f', $turns->{$_} } keys %$turns }, \%ranks);
}

# Returns a project's problems, and marks the keys of its gates in %$known.

sub project {
    my ($redis, $root, $keys, $known) = @_;

    my @names = map { /^\Q$root\E:gate:([^:]+)\z/ } sort @$keys;
    my @problems;

    for my $name (@names) {
        $known->{$_} = 1 for "$root:gates", "$root:gate:$name",
                             map { "$root:gate:$name:$_" } @PARTS;
        push @problems, map { "$root: gate $name: $_" } gate($redis, $root, $name);
    }

    return @problems;
}

1;
