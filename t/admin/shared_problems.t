#!/usr/bin/perl

# If all sends of a project fail, each of its resources has that problem before any send to it.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use MIME::Base64 'encode_base64';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Findings 'findings';
use NgxQueues::Pubsub;
use NgxQueues::Queue;
use NgxQueues::RedisCluster;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $REJECTED = 'sends_rejected shared';
my $redis = NgxQueues::RedisServer->new(aof => 1, clock => 1, port => 1);
my $http = <<'END';
queues_history off;
queues_project_limit o/tiny memory=1m;
queues_spool %%DIR%%/spool min_free=0;
queues_queue o/p/inbox;
queues_queue o/small/inbox;
END
my $server = NgxQueues::Server->new(redis => $redis, http => $http,
    accept => 'appendfsync no_maxmemory memory_high slow_disk few_replicas clock',
    keys => [ sha256_hex('qk_tenant') . ' tenant queues.*,pubsub.* o/p/*,o/tiny/*,o/small/*' ],
    server => <<'END');
location /v1/projects/ { queues_pubsub_api o; }
location = /inbox { queues_enqueue o/p/inbox; }
location = /small { queues_enqueue o/small/inbox; }
location = /metrics { queues_metrics; }
END
my $client = $server->client;
my $cli = NgxQueues::Cli->new(server => $server);
my $pubsub = NgxQueues::Pubsub->new($server, project => 'p');

sub path { my ($name) = @_; return '/v1/organizations/o/projects/' . $name =~ s{/}{/queues/}r }
sub read_as_tenant { return $client->get($_[0], headers => { Authorization => 'Bearer qk_tenant' })->{json} }
sub summary { return join ', ', map { $_->{code} . ($_->{shared} ? ' shared' : '') } @{ $_[0]{problems} } }
sub codes { return summary(read_as_tenant(path($_[0]))) }
sub send_to { return $client->post(path($_[0]) . '/messages', { body => $_[1] // 'x' })->{status} }

# The diagnostics run an inspection, which would otherwise take up to 5 seconds.
sub configure {
    my (@settings) = @_;

    $redis->command(qw/CONFIG SET/, @settings);
    $redis->await_rewrite;

    return findings($server);
}

# A repeated character would be compressed.
my $large_body = encode_base64(pack('N*', map { rand 2**32 } 1 .. 10_000), '');

$client->post(path("$_->[0]/") =~ s{/$}{}r, { name => $_->[1] })
    for map { [ split m{/} ] } qw{p/idle p/busy p/stopped tiny/idle tiny/large small/idle};
$client->post(path('p/stopped') . '/pause', {});
$pubsub->topic('events');
$pubsub->sub($_, 'events') for qw/audit billing/;
wait_for { $client->post('/inbox', 'x')->{json}{messageId} };
send_to('p/stopped');

subtest 'an unsafe setting' => sub {
    is(codes('p/idle'), '', 'before');
    configure(qw/appendonly no/);
    is(codes('p/idle'), $REJECTED, 'a queue without traffic');
    is(summary(read_as_tenant('/v1/projects/p/subscriptions/audit:counts')), $REJECTED, 'a subscription');
    is_deeply([ map { summary($_) } @{ read_as_tenant('/v1/projects/p/subscriptions:counts')->{subscriptions} } ],
              [ ($REJECTED) x 2 ], 'their list');

    is(send_to('p/busy'), 503, 'a send is rejected') for 1 .. 3;

    my $queues = read_as_tenant('/v1/organizations/o/projects/p/queues?view=full')->{queues};

    is_deeply({ map { $_->{name} => summary($_) } @$queues },
              { idle => $REJECTED, busy => $REJECTED, stopped => "$REJECTED, paused", inbox => 'sends_spooled shared' },
              'the list has the problem once per queue');
    unlike(join(' ', map { values %$_ } map { @{ $_->{problems} } } @$queues), qr/aof|append/i, 'without the cause');
    ok($client->post('/inbox', 'x')->{json}{spooled}, 'the inbox does spool');
    is_deeply([ $client->get('/metrics')->{body} =~ /^queues_problem\{.*queue="(\w+)",code="sends_/mg ], ['busy'],
              'the metrics name only the queue with rejected requests');

    my $list = $cli->ok(qw/queues list/);

    is_deeply([ $list->{out} =~ /^(\w+) +standard +Sends are /mg ], [qw/stopped busy idle inbox/],
              'queuectl starts with the queue that has a problem of its own');
    is_deeply([ $list->{err} =~ /^queuectl: (.*: Sends are \w+)\./mg ],
              [ 'stopped and 2 more: Sends are rejected', 'inbox: Sends are spooled' ], 'and notes each cause once');
    like($cli->ok(@$_)->{out}, qr/^Health +Sends are rejected\n.*\n.*queuectl doctor/m, "@$_")
        for [qw/queues get idle/], [qw/subs get audit/];

    configure(qw/appendonly yes/);
    is(codes('p/idle'), '', 'after the fix');
    ok(wait_for(sub { codes('p/inbox') eq '' }), 'the inbox too');
};

subtest 'Redis rejects writes' => sub {
    $redis->command(qw/CONFIG SET min-replicas-to-write 1/);
    is(codes('p/idle'), $REJECTED, 'needs no inspection');
    is(codes('p/inbox'), 'sends_spooled shared', 'an inbox');
    $redis->command(qw/CONFIG SET min-replicas-to-write 0/);
    is(codes('p/idle'), '', 'and neither does its end');
};

subtest 'a full project' => sub {
    wait_for {
        send_to('tiny/large', $large_body) for 1 .. 5;
        ($redis->command('HGET', 'ngxq:{o/tiny}:u', 'bytes') // 0) >= 2**20;
    };
    is(send_to('tiny/large'), 429, 'a send is rejected');
    is(codes("tiny/$_"), 'project_full shared', $_) for qw/idle large/;
    is(codes('p/idle'), '', 'not in another project');
    $client->post(path('tiny/large') . '/purge');
    ok(wait_for(sub { codes('tiny/idle') eq '' }), 'it ends without a send');
    is(send_to('tiny/idle'), 201, 'and sends work');
};

subtest 'a full Redis' => sub {
    send_to('p/busy', $large_body) for 1 .. 400;

    my %memory = $redis->command(qw/INFO memory/) =~ /^(\w+):(\d+)/mg;
    my $used = $memory{used_memory} - $memory{mem_not_counted_for_evict};

    configure(maxmemory => int($used / 0.92));
    $redis->advance(5);
    ok(wait_for(sub { codes('p/idle') eq $REJECTED }), 'a large project stops first');
    is(send_to('p/busy'), 503, 'and a send does fail');
    like(read_as_tenant(path('p/idle'))->{problems}[0]{advice}, qr/^Consume or delete/, 'and can help itself');
    is(codes('small/idle') . send_to('small/idle'), '201', 'a small one continues');
    ok($client->post('/small', 'x')->{json}{spooled}, 'except for its inbox');
    ok(wait_for(sub { codes('small/inbox') eq 'sends_spooled shared' }), 'whose queue reports the wait');

    configure(maxmemory => int($used / 2));
    is(codes('small/idle'), $REJECTED, 'until maxmemory');
    configure(maxmemory => 0);
    is(codes($_), '', "$_ with room") for qw{p/idle small/idle};
};

subtest 'a Redis that evicts a small cache' => sub {
    my $shared = NgxQueues::RedisServer->new(aof => 1,
        config => [qw/--maxmemory 16mb --maxmemory-policy volatile-lru --maxmemory-eviction-tenacity 0/]);
    my $node = NgxQueues::Server->new(redis => $shared, http => 'queues_project_limit o/p memory=2m;',
                                      accept => 'appendfsync memory_high slow_disk shared_database');
    my $queue = NgxQueues::Queue->new($node, name => 'jobs');
    my $fill = "for i = 1, ARGV[2] do redis.call('SET', ARGV[1] .. i, ARGV[3], unpack(ARGV, 4)) end";
    my @problems;

    $shared->command(EVAL => $fill, 0, 'permanent:', 100_000, 1);

    for my $round (1 .. 10) {
        $shared->command(EVAL => $fill, 0, "cached:$round:", 1000, 'x' x 1000, EX => 3600);
        findings($node);
        push @problems, summary($node->client->get($queue->path)->{json});
    }

    like($shared->command(qw/INFO stats/), qr/^evicted_keys:[1-9]/m, 'it is at maxmemory');
    is(join('', @problems), '', 'but rejects no send');
    $node->finish(allow => [qr/queues/]);
};

for my $count ('all', 1) {
    subtest "a missing replica, with queues_redis_replicas $count" => sub {
        $server->configure(http => "$http queues_redis_replicas $count 100ms;");
        $server->reload(drained => 20);
        ok(wait_for(sub { findings($server); codes('p/idle') eq $REJECTED }), 'is a problem');
        is(send_to('tiny/idle'), 503, 'and a send does fail');

        my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $redis);

        ok(wait_for(sub { findings($server); codes('p/idle') eq '' }), 'until there is one');
        $replica->shutdown;
    };
}

unlike($server->error_log, qr/damage/i, 'no check has raised an error');
$server->finish(allow => [qr/queues|Redis|spool/]);

subtest 'a cluster' => sub {
    my $cluster = NgxQueues::RedisCluster->new(replicas => 0);
    my $node = NgxQueues::Server->new(redis => $cluster);
    my @shards = ($cluster->primaries)[ 0, 1 ];
    my @queues = map { NgxQueues::Queue->new($node, project => 'o/' . $cluster->project_on($_)) } @shards;

    $shards[0]->command(qw/CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru/);
    findings($node);
    is_deeply([ map { summary($_->get->{json}) } @queues ], [ $REJECTED, '' ], 'only the projects of the unsafe shard');
    $node->finish(allow => [qr/eviction/]);
};

done_testing;
