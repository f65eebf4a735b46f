package NgxQueues::Findings;

# Test servers have no AOF, no memory limit and few replicas, and share a busy
# machine. Accepting these risks keeps the logs of unrelated tests quiet.

use strict;
use warnings;

my $usual = 'no_aof no_maxmemory memory_high slow_disk no_replica_wait '
            . 'few_replicas replica_lag global_keys';

# The directive for the given risks (default: the usual ones; '': none).

sub accept_directive {
    my ($risks) = @_;

    $risks //= $usual;

    return length $risks ? "queues_redis_accept $risks;\n" : '';
}

1;
