#!/usr/bin/perl

# In a cluster, no send fails when a replica exits, restarts or moves. nginx has
# its default timeouts. UPGRADED_SERVER=PATH selects the server that the rolling
# restart starts.

use strict;
use warnings;

use Test::More;

use NgxQueues::Fencing qw/node awaited is_online monitors released sends/;
use NgxQueues::Idle;
use NgxQueues::RedisCluster;
use NgxQueues::Sender;
use NgxQueues::Shards qw/documented_acl queue_on/;
use NgxQueues::SlowSync;
use NgxQueues::Tls;
use NgxQueues::Wait;

my ($cluster, $server, $primary, $sender);

# A server that waits for this machine's disk would be one that hangs.
my $disks = NgxQueues::SlowSync->new;

# Redis's default, which the other tests turn off
my @VALIDITY = qw/--cluster-replica-validity-factor 10/;

sub await_replicas {
    my ($count) = @_;

    wait_for { $cluster->replicas_of($primary) == $count };
    $cluster->synced;
    wait_for { awaited($sender->queue, $primary) == $count };
    wait_for { !grep { !monitors($_) } $cluster->replicas_of($primary) };

    return;
}

# Sends until nginx has released the replica, or the condition holds.

sub fails_no_send {
    my ($name, $fault, $is_over) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my $before = released($server);

    $is_over //= sub { released($server) > $before };
    $disks->run($fault);

    my ($result) = NgxQueues::Sender::steadily([$sender], sub { $_[0] > 1 && $is_over->() });

    note(sprintf '%s: %d accepted, the longest in %.1f s', $name, @$result{qw/accepted longest/});

    return is($result->{failed}, 0, "no send fails if a replica $name");
}

sub restarts {
    my ($name, $replica) = @_;

    return fails_no_send($name, sub { $replica->restart }, sub { is_online($replica, $primary) });
}

for my $setup ([ 'one replica, TLS', 1, tls => NgxQueues::Tls->new ], [ 'two replicas', 2 ]) {
    my ($name, $replicas, @options) = @$setup;

    subtest $name => sub {
        $cluster = $disks->run(sub {
            NgxQueues::RedisCluster->new(replicas => $replicas, aof => 1, @options,
                password => 'sesame', acl => documented_acl(), config => [@VALIDITY]);
        });
        $server = node($cluster, '');
        ($primary, my $other) = $cluster->primaries;
        $sender = NgxQueues::Sender->new(queue_on($server, $primary));

        my ($replica) = $cluster->replicas_of($primary);

        for my $fault (qw/shutdown kill/) {
            await_replicas($replicas);
            fails_no_send("gets a $fault", sub { $replica->$fault });
            fails_no_send('returns', sub { $replica->start }, sub { is_online($replica, $primary) });
        }

        await_replicas($replicas);
        $replica->kill;
        is($sender->attempt, 201, 'a lone send outlasts the pause');
        $disks->run(sub { $replica->start });

        await_replicas($replicas);
        $primary->command(qw/CONFIG SET repl-diskless-sync-delay 6/);
        restarts('restarts, and syncs late', $replica);
        $primary->command(qw/CONFIG SET repl-diskless-sync-delay 0/);

        $_->{program} = $ENV{UPGRADED_SERVER} for $cluster->nodes;

        for my $node ($cluster->replicas_of($primary)) {
            await_replicas($replicas);
            restarts('restarts', $node);
        }

        await_replicas($replicas);

        ($primary, $replica) = ($cluster->fail_over($primary), $primary);
        $sender->is_accepted('a planned failover');

        await_replicas($replicas);
        restarts('restarts after it was the primary', $replica);

        await_replicas($replicas);
        fails_no_send('moves', sub { $replica->command(qw/CLUSTER REPLICATE/, $other->{id}) });

        $sender->has_everything;
        $server->finish;
        $cluster->kill;
    };
}

subtest 'a replica that can be elected with old data' => sub {
    $cluster = NgxQueues::RedisCluster->new(replicas => 1, config => [qw/--cluster-replica-validity-factor 0/]);
    ($primary, my $other) = $cluster->primaries;

    my ($replica, $usual) = map { $cluster->replicas_of($_) } $primary, $other;

    $usual->command(qw/CONFIG SET cluster-replica-validity-factor 10/);
    $server = node($cluster, 'queues_redis_replicas node_timeout=300s;');
    $sender = NgxQueues::Sender->new(queue_on($server, $primary));

    my $queue = queue_on($server, $other);

    await_replicas(1);
    wait_for { awaited($queue, $other) && monitors($usual) };
    $_->kill for $replica, $usual;

    sends($queue, 'with the default validity factor, an exit ends the pause');
    $sender->stays_rejected('with 0, it does not');

    $primary->command(qw/CONFIG SET repl-diskless-sync-delay 300/);
    $replica->start;
    $sender->stays_rejected('nor does a restart');
    $server->finish;
    $cluster->kill;
};

# The old primary is restarted next, and its exit is harmless only to a worker that watches it.

subtest 'idle workers' => sub {
    $cluster = NgxQueues::RedisCluster->new(replicas => 1);
    $server = node($cluster, '', workers => 3, is_alone => 1);
    ($primary) = $cluster->primaries;

    my ($replica) = $cluster->replicas_of($primary);

    wait_for { monitors($replica) == 3 } or die "the workers do not watch the replica\n";
    $cluster->fail_over($primary);

    ok((within_idle { monitors($primary) == 3 } 10), 'follow a planned failover before their slot map expires');
    $server->finish;
};

done_testing;
