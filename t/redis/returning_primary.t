#!/usr/bin/perl

# A primary that restarts immediately, with an empty or damaged disk, loses no accepted
# message if it starts through queues-await-failover.

use strict;
use warnings;

use Test::More;

use NgxQueues::GuardedSentinel;

sub halve_aof {
    my ($server) = @_;

    my ($file) = glob $server->dir . '/appendonlydir/*.incr.aof';

    truncate $file, (-s $file) / 2 or die "$file: $!\n";

    return;
}

for ([ 'an empty directory', sub { $_[0]->lose_disk } ], [ 'a shortened AOF', \&halve_aof ]) {
    my ($name, $damage) = @$_;

    subtest $name => sub {
        my $redis = NgxQueues::GuardedSentinel->new;
        my $old = $redis->primary;

        $old->kill;
        $damage->($old);

        my $run = $redis->guard($old);

        $redis->fail_over_during($run) if ok($run->waits, 'the server waits');
        $redis->start_after($run, $old);
        $redis->has_every_message;
    };
}

done_testing;
