#!/usr/bin/perl

# After src/systemd/queues-repair-streams, the files of every server load in the newest Redis, and no
# message or count has changed. t/engine/pubsub/repair_streams.t has seeks and publishes.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Process 'gone';
use NgxQueues::Pubsub;
use NgxQueues::Queue;
use NgxQueues::RedisCluster;
use NgxQueues::RedisSentinel;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Snapshot qw/file_problems load_problems $EMPTY_NODE/;
use NgxQueues::StreamRepair qw/repair start_repair finish_repair plant_empty_node trims_leave_nodes/;
use NgxQueues::Traffic;

my $FAULT = trims_leave_nodes() ? $EMPTY_NODE : qr/\A\z/;
my $REWRITTEN = "Redis has rewritten its append-only file.\n";

sub totals { my ($queue) = @_; return expect($queue->get(''), 200)->{totals} }
sub bodies { my ($queue) = @_; return join ' ', map { $_->{body} } $queue->drain }

sub loads {
    my ($redis, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    return is_deeply([ file_problems($redis->dir) ], [], $name);
}

subtest 'a full server with two databases' => sub {
    my $redis = NgxQueues::RedisServer->new(aof => 1, password => 'sesame');
    my @servers = map { NgxQueues::Server->new(redis => $redis, http => "queues_redis_database $_;") } 0, 5;
    my @queues = map { NgxQueues::Queue->new($_) } @servers;
    my $emptied = NgxQueues::Queue->new($servers[0]);

    $queues[1]{database} = 5;
    plant_empty_node($_, $redis) for @queues;
    $emptied->send('gone');
    $emptied->ack($emptied->receive);
    $redis->rewrite_aof;
    like(join(' ', file_problems($redis->dir)), $FAULT, 'its files have the fault');

    my @totals = map { totals($_) } @queues, $emptied;

    $redis->command(qw/CONFIG SET maxmemory 1/);

    for my $run ('the repair', 'a second run') {
        is_deeply([ repair($redis) ], [ 0, "Repaired 3 of 3 streams.\n$REWRITTEN" ], "$run succeeds");
        loads($redis, 'and its files load');
    }

    $redis->command(qw/CONFIG SET maxmemory 0/);
    is_deeply([ map { totals($_) } @queues, $emptied ], \@totals, 'the totals stay');

    $_->send('new') for @queues, $emptied;
    is_deeply([ map { bodies($_) } @queues, $emptied ], [ 'kept new', 'kept new', 'new' ], 'and so do the messages');
    $_->finish for @servers;
    is_deeply([ $redis->check ], [], 'the data is consistent');
};

subtest 'a server without an append-only file' => sub {
    my $redis = NgxQueues::RedisServer->new;
    my $server = NgxQueues::Server->new(redis => $redis);

    plant_empty_node(NgxQueues::Queue->new($server), $redis);
    $redis->command(qw/CONFIG SET requirepass sesame/);
    is_deeply([ repair($redis, qw/-a sesame --no-raw/) ], [ 0, "Repaired 1 of 1 streams.\nRedis has rewritten its snapshot.\n" ],
              "the repair succeeds, also with options that change redis-cli's output");
    loads($redis, 'and its snapshot loads');
    $server->finish;
};

for my $class (qw/NgxQueues::RedisSentinel NgxQueues::RedisCluster/) {
    subtest "$class under load" => sub {
        my $redis = $class->new(replicas => 1, shards => 2, aof => 1, password => 'sesame');
        my $server = NgxQueues::Server->new(redis => $redis, workers => 2,
            locations => 'location / { queues_api; } location /v1/projects/ { queues_pubsub_api o; }');
        my @primaries = $redis->primaries;
        my @replicas = map { $redis->replicas_of($_) } @primaries;
        my @planted;

        # A trim that deletes nothing removes the second queue's node on the primary alone.

        for my $primary (@primaries) {
            my $project = 'o/' . ($redis->can('project_on') ? $redis->project_on($primary) : 'p');

            push @planted, map { NgxQueues::Queue->new($server, project => $project) } 1, 2;
            plant_empty_node($_, $primary) for @planted[ -2, -1 ];

            my $stream = $planted[-1]->key =~ s/:h:/:m:/r . ':1';

            $primary->command(XTRIM => $stream, MINID => $primary->command(XRANGE => $stream, qw/- +/)->[0][0]);
        }

        $redis->synced;
        like(join(' ', load_problems($_)), $FAULT, 'a server has the fault') for @primaries, @replicas;

        my $traffic = NgxQueues::Traffic->new(NgxQueues::Queue->new($server, visibilityTimeoutSeconds => 2));
        my $pubsub = NgxQueues::Pubsub->new($server);
        my (@published, @received);

        $pubsub->topic('events');
        $pubsub->sub('events', 'events', ackDeadlineSeconds => 600);

        for my $node (@primaries, @replicas) {
            my $run = start_repair($node);

            $traffic->run(120, sub { push @published, $pubsub->publish('events', 'event'); gone($run->{pid}) });

            my ($status, $output) = finish_repair($run);

            like("$status $output", qr/\A0 (?:Repaired (\d+) of \1 streams|This is a replica.*)\.\n\Q$REWRITTEN\E\z/, 'the repair succeeds');
            loads($node, 'and the files load');
        }

        $traffic->finish;
        is($traffic->problems, '', 'no message is lost or delivered after its ack');
        is($traffic->count(503), 0, 'no request fails');

        while (my @messages = $pubsub->pull('events', 1000)) { push @received, @messages }

        is_deeply([ map { $_->{message}{messageId} } @received ], \@published, 'every published message arrives');
        is(bodies($_), 'kept', 'a repaired queue has its message') for @planted;
        $server->finish;
        is_deeply([ $redis->check ], [], 'the data is consistent');
    };
}

subtest 'errors' => sub {
    my $redis = NgxQueues::RedisServer->new(aof => 1, port => 1);
    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $redis);
    my $fails = sub {
        my ($expected, $name, @arguments) = @_;

        return like(join(' ', repair(@arguments)), qr/\A1 .*$expected/s, $name);
    };

    $fails->(qr/neither queues nor the functions/, "another application's Redis", $redis);
    is($redis->calls('bgrewriteaof'), 0, 'keeps its files');

    $redis->command('XADD', $_, qw/* b a/) for 'ngxq:{o/p}:m:q:1', qq{ngxq:{o/p}:m:"\nFLUSHALL\n"};
    $redis->command(qw/SET ngxq:{o\/p}:m:string a/);
    is((repair($redis))[0], 0, 'foreign keys are no error');
    is($redis->command('DBSIZE'), 3, 'and their names are no commands');

    $redis->command(qw/ACL SETUSER/, @$_, qw/on >sesame ~* +@all/) for ['scripts'], ['files'], ['wait'];
    $redis->command(qw/ACL SETUSER/, @$_) for [qw/scripts -evalsha/], [qw/files -bgrewriteaof/], [qw/wait -wait/];

    my @login = qw/--pass sesame --user/;

    $fails->(qr/Repaired 0 of 2 .*NOPERM.*evalsha/is, 'a denied script', $redis, @login, 'scripts');
    $fails->(qr/could not start to rewrite.*NOPERM/, 'a denied rewrite', $redis, @login, 'files');
    $fails->(qr/replicas have confirmed.*NOPERM/, 'an unconfirmed repair', $redis, @login, 'wait');

    $redis->command(qw/CONFIG SET requirepass other/);
    $fails->(qr/NOAUTH.*REDISCLI_AUTH/s, 'a missing password', $redis);

    $redis->kill;
    $fails->(qr/Could not connect/, 'no server', $redis);

    $replica->command(qw/CLIENT KILL TYPE master/);
    $fails->(qr/not connected to its primary/, 'a replica without its primary', $replica);

    $replica->follow(undef);
    unlink $replica->dir . '/dump.rdb';
    mkdir $replica->dir . '/dump.rdb';
    $fails->(qr/could not rewrite its snapshot/, 'a file that cannot be written', $replica);
};

done_testing;
