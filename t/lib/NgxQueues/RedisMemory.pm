package NgxQueues::RedisMemory;

# Memory readings that suit every server version. Each function takes an NgxQueues::Redis.

use strict;
use warnings;

use Exporter 'import';

our @EXPORT_OK = qw/collect_garbage used_memory has_compact_entries understates_streams/;

my $LIBRARY = "#!lua name=test_memory\n" . <<'END';
redis.register_function{ function_name = 'collect_garbage', flags = { 'no-writes' },
                         callback = function() collectgarbage() end }
END

# Newer servers count the Lua heap in used_memory, and its garbage varies by megabytes.
# The first call needs a Redis that is not full.

sub collect_garbage {
    my ($redis) = @_;

    $redis->call(qw/FUNCTION LOAD/, $LIBRARY) if ref $redis->call(qw/FCALL collect_garbage 0/);

    # Each collection shrinks Lua's string table and buffer only by half.

    for (1 .. 8) {
        my $error = $redis->call(qw/FCALL collect_garbage 0/);

        die "collect_garbage: $error\n" if $error;
    }

    return;
}

# The bytes in use, without Lua's garbage and the clients' buffers.

sub used_memory {
    my ($redis) = @_;

    collect_garbage($redis);

    my %info = $redis->call(qw/INFO memory/) =~ /^(\w+):(\d+)/mg;

    return $info{used_memory} - $info{mem_clients_normal};
}

# Whether small hash and sorted-set entries can take less than the module estimates.

sub has_compact_entries {
    my ($redis) = @_;

    return scalar grep { $_ >= 8 } $redis->call(qw/INFO server/) =~ /^(?:redis|valkey)_version:(\d+)/mg;
}

# Whether MEMORY USAGE can leave out the allocator's rounding of a stream's nodes.
# For a message of 200 kB, that rounding adds 15%.

sub understates_streams {
    my ($redis) = @_;

    my ($major, $minor) = $redis->call(qw/INFO server/) =~ /^redis_version:(\d+)\.(\d+)/m;

    return ($major <=> 8 || $minor <=> 4) >= 0;
}

1;
