package NgxQueues::CheckSchedules;

# The invariants of redis/schedules/list.lua, for NgxQueues::Check.

use strict;
use warnings;

sub project {
    my ($redis, $root, $queue_ids, $known) = @_;
    my @planned = @{ $redis->call('ZRANGE', "$root:sd", 0, -1) };
    my @problems;

    $known->{"$root:sd"} = grep { $_ ne 'clock' } @planned;

    for my $id (@$queue_ids) {
        my %fields = @{ $redis->call('HGETALL', "$root:q:$id") };
        my $names = join ' ', sort split / /, $fields{sl} // '';

        $known->{"$root:wk:$id"} = 1;

        for my $prefix ('e', 'r', $id) {
            my $found = join ' ', sort map { /^$prefix:(.*)/ } @planned, keys %fields;

            push @problems, "$root: $id has the schedules '$names', but '$found' in $prefix:"
                if $found ne $names;
        }
    }

    return @problems;
}

1;
