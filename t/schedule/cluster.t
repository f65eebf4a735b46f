#!/usr/bin/perl

# Two nodes send each run once on Redis Cluster, and wait for its replica.
# The queues "set" and "set.fifo" get their schedules from the API.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::Enqueue 'project';
use NgxQueues::RedisCluster;
use NgxQueues::Schedules 'tick';
use NgxQueues::Server;
use NgxQueues::Wait;

my $redis = NgxQueues::RedisCluster->new(replicas => 1);
my $http = <<'END';
queues_redis_replicas 1 2s;
queues_queue acme/shop/jobs;
queues_queue acme/shop/jobs.fifo;
queues_schedule tick acme/shop/jobs every=1s;
queues_schedule tick acme/shop/jobs.fifo every=1s;
END
my $first = NgxQueues::Server->new(redis => $redis, http => $http);
my $other = NgxQueues::Server->new(node_of => $first, http => $http);

sub runs {
    my ($name) = @_;

    return map { $_->{attributes}{'ezgh.scheduledFor'} } @{
        $other->client->get(project . "/queues/$name/messages?limit=100")
            ->{json}{messages} // [] };
}

for my $queue ({ name => 'set' }, { name => 'set.fifo', kind => 'fifo' }) {
    $first->client->post(project . '/queues', { %$queue, schedules => [ tick() ] });
}

for my $name (qw/jobs jobs.fifo set set.fifo/) {
    wait_for { runs($name) >= 2 } 60;

    my @runs = runs($name);

    is_deeply(\@runs, [ uniq sort @runs ], "$name has each run once, in order");
}

cmp_ok($redis->owner('ngxq:{acme/shop}')->calls('wait'), '>', 0, 'sends wait for the replica');

$first->quit;
$other->reload(drained => 20);

my $count = runs('set');

ok(wait_for(sub { runs('set') > $count }, 60), 'a new worker finds them in the registry');

$_->finish for $other, $first;

is_deeply([ $redis->check ], [], 'the data is consistent');

done_testing;
