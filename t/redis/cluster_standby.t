#!/usr/bin/perl

# Redis Cluster: new workers serve the other shards without the global keys.

use strict;
use warnings;

use Test::More;

use NgxQueues::Metrics;
use NgxQueues::Push;
use NgxQueues::RedisCluster;
use NgxQueues::Shards qw/admin_locations documented_acl queue_on send_status
                         metric_is/;
use NgxQueues::Wait;

my $cluster = NgxQueues::RedisCluster->new(shards => 2, aof => 1,
    password => 'sesame', acl => documented_acl());
my ($push_shard, $list_shard) = map { $cluster->owner($_) } 297, 9570;
my $push = NgxQueues::Push->new(redis => $cluster, workers => 2,
                                server => admin_locations());
my $server = $push->server;
my $standby_list = 'ngxq:known:23829';

is(join(' ', map { $cluster->slot($_) } 'ngxq:{push}', $standby_list,
             'ngxq:known', 'ngxq:{push:27479}'),
   '297 297 9570 9570', 'the documented slots');

sub metrics { return NgxQueues::Metrics->new($server->client, '/metrics') }

sub listed {
    my ($shard, $list, $queue) = @_;

    return wait_for { defined $shard->command('ZSCORE', $list, $queue->root) };
}

subtest 'the shard of the push membership and the schedule dies' => sub {
    my $queue = queue_on($server, $list_shard);
    my $idle = $push->subscribe(queue => $queue);

    # they sort before the real projects, which are then on the second page

    my @padding = map { "ngxq:{a/$_}" } 1 .. 100;

    listed($list_shard, 'ngxq:known', $queue);
    $list_shard->command(qw/ZADD ngxq:known/, map { (0, $_) } @padding);
    $server->configure(http => $push->directives . 'queues_push off;');
    $server->reload(drained => 30);
    $idle->send('stored');
    $push_shard->written;
    $push_shard->kill;
    $server->configure(http => $push->directives);
    $server->reload(drained => 30);
    is(scalar(() = $idle->wait(1)), 1, 'new workers push without any request');

    my $new_queue = queue_on($server, $list_shard);
    my $new = $push->subscribe(queue => $new_queue);

    $new->send('during');
    ok($new->done, 'a new subscription is delivered');
    $list_shard->command(qw/ZREM ngxq:known/, @padding);
    $cluster->start;
    ok(listed($push_shard, 'ngxq:{push}:p', $new_queue),
       'and is registered when the shard returns');
    $new->send('after');
    ok($new->done, 'its deliveries continue');
};

subtest 'the shard of the project list dies' => sub {
    my $imported = queue_on($server, $push_shard);

    ok(listed($push_shard, $standby_list, $imported), 'a project is copied');
    $server->quit;
    $push_shard->command('DEL', $_) for $standby_list, 'ngxq:projects';
    $server->start;
    metric_is(metrics(), 'queues_projects_complete', 1);
    ok(listed($push_shard, $standby_list, $imported), 'also by a scrape');
    $list_shard->written;
    $list_shard->kill;
    $server->reload(drained => 30);

    for my $queue ($imported, queue_on($server, $push_shard)) {
        my ($project) = $queue->root =~ m{/(\w+)};

        ok(wait_for(sub { metrics()->scrape =~ /project="$project"/ }),
           "metrics have $project");
        like($server->client->get('/v1/organizations/-/projects')->{body},
             qr/"$project"/, 'so has the project list');
    }

    metric_is(metrics(), 'queues_projects_complete', 0);
    $cluster->start;
};

subtest 'an empty project leaves the standby list too' => sub {
    my $root = 'ngxq:{o/empty}';

    $list_shard->command(qw/ZADD ngxq:known 0/, $root);
    $push_shard->command('ZADD', $_, 0, $root)
        for $standby_list, "ngxq:{$standby_list}:x";
    ok(wait_for(sub {
        metrics()->scrape;
        !defined $push_shard->command('ZSCORE', $standby_list, $root)
    }), 'after a scrape');
};

subtest 'the first seed hangs at startup' => sub {
    my $queue = queue_on($server, $list_shard);
    my $subscription = $push->subscribe(queue => $queue);

    $server->configure(wait_for_redis => 0, http => $push->directives
        . 'queues_redis_connect_timeout 300s; queues_redis_timeout 2s;');
    $server->quit;
    $push_shard->stop;
    $server->start;
    ok(wait_for(sub { send_status($queue) == 201 }), 'the next seed is used');
    ok($subscription->done, 'push continues');
    $push_shard->cont;
};

$push->finish;
is_deeply([ $cluster->check ], [], 'the stored data is consistent');

done_testing;
