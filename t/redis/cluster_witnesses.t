#!/usr/bin/perl

# A cluster's primaries confirm only a primary that they hear, so a node_timeout=
# below the cluster's loses no send. The cluster's is a minute.

use strict;
use warnings;

use Test::More;

use NgxQueues::Fencing qw/node fenced sends awaited released/;
use NgxQueues::RedisCluster;
use NgxQueues::Sender;
use NgxQueues::Shards qw/documented_acl queue_on/;
use NgxQueues::Wait;

# Returns the channel and the message of a probe that the node receives.

sub overhear {
    my ($listener) = @_;

    return @{ $listener->get }[ 2, 3 ];
}

for my $replicas (1, 2) {
    subtest "replicas per primary: $replicas" => sub {
        my $cluster = NgxQueues::RedisCluster->new(replicas => $replicas, relayed => 1,
            password => 'sesame', acl => documented_acl());
        my ($primary, @others) = $cluster->primaries;
        my ($far, @near) = $cluster->replicas_of($primary);
        my $server = node($cluster, 'queues_redis_replicas node_timeout=1s;');
        my $sender = NgxQueues::Sender->new(queue_on($server, $primary));
        my $listener = $primary->client;

        wait_for { awaited($sender->queue, $primary) == $replicas };
        $sender->is_accepted('a send before the partition');

        $cluster->network->cut([ $primary, @near ],
                               [ $far, map { ($_, $cluster->replicas_of($_)) } @others ]);
        $listener->call(qw/PSUBSCRIBE ngxq:bus:*/);
        $primary->command(qw/CLIENT KILL TYPE replica/);

        my ($channel, $probe) = overhear($listener);
        my ($id, $time) = split ' ', $probe;

        for my $bad ('', ' ', $id, "$id ", "$id -1", "$id 0", "0 $time", "$id $time 1", "\0" x 100_000,
                     "$id " . '9' x 30, map { "$id " . ($time + $_) } 60_000, 2**31, 2**40)
        {
            $_->command('PUBLISH', $channel, $bad) for @others;
        }

        # This one was sent as the partition began, and arrives again and again.

        my ($result) = NgxQueues::Sender::steadily([$sender],
            sub { $others[0]->command('PUBLISH', $channel, $probe); $_[0] > 9 });

        is($result->{accepted}, 0, 'no send is confirmed, although nginx reaches every node');
        is(released($server), 0, 'invalid and repeated probes release no replica');
        is(fenced($server), 1, 'the primary is fenced');
        ok($cluster->await_promotion($far, @others), 'the other side promotes');

        $cluster->network->heal;
        $sender->lost_nothing($primary);

        my $queue = queue_on($server, $others[0]);
        my ($hung) = $cluster->replicas_of($others[0]);

        wait_for { awaited($queue, $others[0]) == $replicas };

        $_->command(qw/CLIENT KILL TYPE pubsub/) for $cluster->primaries;
        $hung->stop;
        sends($queue, 'new connections for notifications get the probes too');

        $server->finish;
        $cluster->kill;
    };
}

done_testing;
