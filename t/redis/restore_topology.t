#!/usr/bin/perl

# Restores a primary of a cluster and of Sentinel, as docs/operate/backup.md says.

use strict;
use warnings;

use File::Copy 'copy';
use Test::More;

use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::RedisCluster;
use NgxQueues::RedisSentinel;
use NgxQueues::Server;
use NgxQueues::Shards qw/queue_on send_status bodies/;
use NgxQueues::Wait;

sub back_up {
    my ($primary) = @_;

    my $backup = temp_dir() . '/dump.rdb';

    $primary->command('SAVE');
    copy($primary->dir . '/dump.rdb', $backup) or die "copy: $!\n";

    return $backup;
}

# Of the primary's directory, only nodes.conf is kept.

sub restore {
    my ($primary, $backup) = @_;

    my $dir = $primary->dir;

    unlink grep { !m{/nodes\.conf\z} } glob "$dir/*";
    copy($backup, "$dir/dump.rdb") or die "copy: $!\n";
    $primary->start;

    return;
}

sub serves {
    my ($queue) = @_;

    return wait_for { $queue->get('')->{status} == 200 } 30;
}

for my $class (qw/NgxQueues::RedisCluster NgxQueues::RedisSentinel/) {
    my $redis = $class->new(replicas => 1);

    subtest $redis->mode => sub {
        my $server = NgxQueues::Server->new(redis => $redis);
        my ($primary, $other) = $redis->primaries;
        my ($replica) = $redis->replicas_of($primary);
        my $queue = $other ? queue_on($server, $primary)
                           : NgxQueues::Queue->new($server);
        my $elsewhere = $other && queue_on($server, $other);

        $queue->send('saved');

        my $backup = back_up($primary);

        $queue->send('later');
        $redis->synced;
        $_->shutdown for $replica, $primary;

        is(send_status($queue), 503, 'the project is unavailable');
        is(send_status($elsewhere), 201, 'another shard is not') if $elsewhere;

        restore($primary, $backup);
        $redis->start;

        ok(serves($queue), 'nginx recovers without a reload');
        is($queue->counts, '1 0 0', 'the data is that of the backup');

        $queue->send('after');
        $redis->synced;
        is($redis->fail_over($primary), $replica, 'the replica can take over');
        ok(serves($queue), 'and serves the project');
        is(bodies($queue->drain), 'saved after', 'with the restored data');

        $server->finish;
        is_deeply([ $redis->check ], [], 'the stored data is consistent');
    };

    $redis->kill;
}

done_testing;
