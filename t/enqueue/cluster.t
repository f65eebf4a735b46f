#!/usr/bin/perl

# Declared queues and their archives on each shard of a Redis Cluster.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::RedisCluster;
use NgxQueues::Server;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $cluster = NgxQueues::RedisCluster->new;
my @shards = $cluster->primaries;
my @projects = map { $cluster->project_on($_) } @shards;
my $server = NgxQueues::Server->new(redis => $cluster,
    http => join('', map { "queues_queue o/$_/inbox push=app;
                            queues_queue o/$_/archive;" } @projects),
    locations => join('', 'location /v1/ { queues_api; }',
        'location = /app { internal; queues_push_target app * unwrap;',
        'proxy_pass http://127.0.0.1:', $app->port, '; }',
        map { "location = /$_ { queues_enqueue o/$_/inbox copy=archive; }" }
            @projects));

for my $round ('new', 'emptied') {
    $shards[1]->command('FLUSHALL') if $round eq 'emptied';

    is($server->client->post("/$_", "\xff$round$_")->{status}, 202,
       "$round cluster: $_ accepts") for @projects;
    is_deeply([ sort map { $_->{body} } $app->wait(3) ],
              [ sort map { "\xff$round$_" } @projects ], '... and all deliver');
    $app->forget;

    $server->client->post("/v1/organizations/o/projects/$_/queues/archive/redrive",
                          { destinationQueueId => 'inbox' }) for @projects;
    is_deeply([ sort map { $_->{body} } $app->wait(3) ],
              [ sort map { "\xff$round$_" } @projects ], '... and replay a copy');
    $app->forget;
}

$server->finish;
is_deeply([ $cluster->check ], [], 'the stored state is consistent');

done_testing;
