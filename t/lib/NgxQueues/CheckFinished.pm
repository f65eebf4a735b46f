package NgxQueues::CheckFinished;

# The invariants of redis/queue/finished_store.lua, for NgxQueues::Check.

use strict;
use warnings;

use List::Util qw/sum0 uniq/;

# Maintenance may be running, so one script reads all keys.
my $READ = <<'END';
return { redis.call('HGETALL', KEYS[1]), redis.call('ZRANGE', KEYS[2], 0, -1),
         redis.call('HGETALL', KEYS[3]), redis.call('ZSCORE', KEYS[4], ARGV[1]) }
END

sub problems_of {
    my ($redis, $root, $name) = @_;

    my ($fields, $members, $sizes, $oldest) = @{
        $redis->call('EVAL', $READ, 4, (map { "$root:$_" } "fh:$name", "fx:$name", qw/fb fo/), $name) };
    my %records = @$fields;
    my %bytes = @$sizes;
    my $total = delete $bytes{total} // 0;
    my @expected = map { "$_ " . $records{$_} =~ s/ .*//sr } grep { !/r\z/ } sort keys %records;

    return "@expected" ne join(' ', sort @$members) ? 'the index differs' : (),
           (grep { /(.*)r\z/ && !$records{$1} } keys %records) ? 'a reply has no record' : (),
           sum0(map { / (\d+)/ } @expected) != ($bytes{$name} // 0) ? 'wrong bytes' : (),
           sum0(values %bytes) != $total ? 'wrong total' : (),
           @expected && !$oldest ? 'they cannot be evicted' : ();
}

sub project {
    my ($redis, $root, $keys, $known) = @_;

    my @problems;

    $known->{$_} = 1 for grep { /^\Q$root\E:(?:f[bo]\z|f[hx]:|pg:)/ } @$keys;

    for my $name (uniq map { /^\Q$root\E:f[hx]:(.+)/ } @$keys) {
        push @problems, map { "$root: $name: records: $_" } problems_of($redis, $root, $name);
    }

    return @problems;
}

1;
