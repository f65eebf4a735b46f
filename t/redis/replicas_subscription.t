#!/usr/bin/perl

# Creating a Pub/Sub subscription waits for the replicas, and so does the
# response that it already exists. Other management requests do not wait.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Loss qw/cut_off marks/;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Pubsub;
use NgxQueues::RedisCluster;
use NgxQueues::RedisSentinel;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

$NgxQueues::Pubsub::org = 'o';

my $PATIENT = 'queues_redis_timeout 60s;';
my $UNCONFIRMED = qr/^503 Too few replicas confirmed the subscription in time/;

my $endpoint = NgxQueues::Endpoint->new(plain => 1);

sub node {
    my ($redis, $project, $http, %options) = @_;

    my $server = NgxQueues::Server->new(redis => $redis, %options,
        http => "queues_push_allow_localhost on; $http",
        server => 'location /v1/projects/ { queues_pubsub_api o; queues_auth off; }');

    $server->wait_for_project("o/$project") if $options{wait_for_redis} // 1;

    return NgxQueues::Pubsub->new($server, project => $project);
}

sub start_create {
    my ($api, $name, %members) = @_;

    return $api->{client}->start(PUT => $api->path(subscriptions => $name),
        { topic => $api->name(topics => 'orders'), %members }, timeout => 90, fresh => 1);
}

sub outcome {
    my ($api, $request) = @_;

    my ($response) = $api->{client}->wait_all([$request], 90);

    return join ' ', $response->{status}, $response->{json}{error}{message} // ();
}

sub create { return outcome($_[0], start_create(@_)) }

sub is_waiting { return $_[0]->command(qw/INFO clients/) =~ /^blocked_clients:[1-9]/m }

# Returns the request once it has a response or waits for the replica.

sub start_behind_replica {
    my ($api, $name, $primary) = @_;

    my $request = start_create($api, $name);

    wait_for { $api->{client}->wait_any([$request], 0.01); $request->{done} || is_waiting($primary) } 60
        or die "Redis did not get the request\n";

    return $request;
}

sub pause  { return $_[0]->command(qw/CLIENT PAUSE 120000 WRITE/) }
sub resume { return $_[0]->command(qw/CLIENT UNPAUSE/) }

# In these races, the connection of $hasty has no unconfirmed write of its own.
# From Redis 7.2 on, its WAIT would return immediately without the mark.

sub races {
    my ($patient, $hasty, $primary, $replica) = @_;

    for my $case ([ raced => 0 ], [ full => 1 ]) {
        my ($name, $maxmemory) = @$case;

        pause($replica);

        my $first = start_behind_replica($patient, $name, $primary);

        $primary->command(qw/CONFIG SET maxmemory/, $maxmemory);
        like(create($hasty, $name), $UNCONFIRMED, "$name: another node does not report that it exists");
        resume($replica);
        is(outcome($patient, $first), 200, "$name: the first request succeeds with the replica");
        like(create($patient, $name), qr/^409 /, "$name: then it exists");
    }

    like(create($patient, 'other'), qr/^503 .*full/, 'a full Redis rejects a new name');
    $primary->command(qw/CONFIG SET maxmemory 0/);

    return;
}

sub outage {
    my ($patient, $hasty) = @_;

    like(create($hasty, 'retried'), $UNCONFIRMED, 'a creation fails without the replica');
    like(create($hasty, 'retried'), $UNCONFIRMED, 'and so does its retry');

    my %update = (subscription => { ackDeadlineSeconds => 20 }, updateMask => 'ackDeadlineSeconds');

    is($_->{status}, 200, 'other management requests work')
        for $patient->put(topics => 'spare', {}), $patient->get(subscriptions => 'retried'),
            $patient->patch(subscriptions => 'raced', \%update), $patient->call(raced => 'detach'),
            $patient->delete(subscriptions => 'raced'), $patient->delete(topics => 'spare');

    return;
}

sub survives_failover {
    my ($api, $primary, $replica, $promote) = @_;

    pause($replica);

    my $request = start_behind_replica($api, 'last', $primary);

    resume($replica) if !$request->{done};
    is(outcome($api, $request), 200, 'a subscription is created just before a failover');

    $primary->kill;
    cut_off($replica);
    resume($replica);
    $promote->();

    ok(wait_for(sub { $api->publish_answer(orders => 'after')->{status} == 200 }, 60), 'publishes resume');

    my $pulled = $api->call(last => pull => { maxMessages => 1, returnImmediately => \1 });

    is(NgxQueues::Pubsub::data(@{ $pulled->{json}{receivedMessages} // [] }), 'after', 'and reach it');

    return;
}

sub check_topology {
    my ($redis, $project, $primary, $replica, $promote) = @_;

    my $patient = node($redis, $project, $PATIENT);
    my $hasty = node($redis, $project, 'queues_redis_replicas 1 300ms; queues_redis_timeout 20s;',
                     node_of => $patient->{server});

    $patient->topic('orders');

    wait_for {
        my $before = $primary->calls('wait');

        create($patient, 'first');
        $primary->calls('wait') > $before;
    } 60;

    ok($primary->calls('wait'), 'a creation waits by default');
    races($patient, $hasty, $primary, $replica);

    pause($replica);
    outage($patient, $hasty);
    resume($replica);
    like(create($patient, 'retried'), qr/^409 /, 'the retry finds it once the replica has it');
    is(scalar marks($primary), 0, 'no creation is counted as a message');
    $hasty->{server}->finish;

    survives_failover($patient, $primary, $replica, $promote);
    unlike($patient->{server}->error_log, qr/data loss/i, 'no loss is reported');
    $patient->{server}->finish;

    return;
}

subtest 'standalone' => sub {
    my $primary = NgxQueues::RedisServer->new(port => 1);
    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $primary);
    my $link = temp_dir() . '/redis.sock';

    chmod 0755, $link =~ s{/[^/]*$}{}r;
    symlink $primary->socket, $link or die "symlink: $!\n";
    local $primary->{socket} = $link;

    check_topology($primary, 'shop', $primary, $replica, sub {
        $replica->follow(undef);
        unlink $link;
        symlink $replica->socket, $link or die "symlink: $!\n";
    });
};

subtest 'Sentinel' => sub {
    my $redis = NgxQueues::RedisSentinel->new;
    my $primary = $redis->primary;

    check_topology($redis, 'shop', $primary, $redis->replicas_of($primary), sub { $redis->fail_over });
};

subtest 'Cluster' => sub {
    my $redis = NgxQueues::RedisCluster->new(replicas => 1);
    my ($primary) = $redis->primaries;

    check_topology($redis, $redis->project_on($primary), $primary, $redis->replicas_of($primary),
                   sub { $redis->fail_over($primary) });
};

subtest 'a push subscription, and a stopped replica' => sub {
    my $primary = NgxQueues::RedisServer->new(port => 1);
    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $primary);
    my $api = node($primary, 'shop', 'queues_redis_replicas 1 300ms; queues_redis_timeout 20s;');
    my @push = (pushed => pushConfig => { pushEndpoint => 'http://127.0.0.1:' . $endpoint->port . '/orders' });

    $api->topic('orders');
    $replica->stop;
    like(create($api, @push), $UNCONFIRMED, "attempt $_ fails") for 1, 2;
    $replica->cont;
    ok(wait_for(sub { create($api, @push) =~ /^409 / }, 60), 'a later one finds the subscription');

    $api->publish_answer(orders => 'pushed');
    ok(wait_for(sub { $endpoint->requests('/orders') }, 60), 'it delivers, although no attempt got 200');
    $api->{server}->finish;
};

subtest 'a Redis that fails the check appendfsync' => sub {
    my $primary = NgxQueues::RedisServer->new(port => 1, aof => 1);
    my $api = node($primary, 'shop', $PATIENT, accept => '');

    $api->topic('orders');
    like($api->publish_answer(orders => 'x')->{json}{error}{message}, qr/appendfsync/, 'rejects a publish');
    is(create($api, 'alone'), 200, 'but not a creation');
    $api->{server}->finish;

    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $primary);

    wait_for { $primary->command(qw/SET written 1/) && $primary->command(qw/WAIT 1 100/) } 60
        or die "the replica is not in sync\n";
    $primary->command(qw/DEL written/);
    $primary->command(qw/CONFIG RESETSTAT/);

    # The request arrives before the worker knows of the replica.

    $primary->stop;
    $api = node($primary, 'shop', $PATIENT, accept => '', wait_for_redis => 0);

    my $request = start_create($api, 'early');

    $api->{client}->get('/unknown');
    $primary->cont;
    is(outcome($api, $request), 200, 'a new worker creates a subscription');
    ok($primary->calls('wait'), 'and waits for the replica');
    $api->{server}->finish;
};

for my $class (qw/RedisServer RedisCluster/) {
    subtest "$class without replicas" => sub {
        my $redis = "NgxQueues::$class"->new($class eq 'RedisCluster' ? (shards => 1) : ());
        my ($primary) = $redis->primaries;
        my $api = node($redis, 'shop', '');

        $api->topic('orders');
        $api->sub(first => 'orders');

        my $monitor = $primary->client;
        my $commands = '';

        $monitor->call('MONITOR');
        is(create($api, 'alone'), 200, 'creates a subscription');
        like(create($api, 'alone'), qr/^409 /, 'and finds it');
        $primary->command(qw/ECHO done/);
        $commands .= $monitor->get . "\n" while $commands !~ /"ECHO"/;

        is(scalar(() = $commands =~ /"FCALL" "\w+_sub_/g), 2, 'with one call each');
        unlike($commands, qr/"WAIT"|"ngxq:round"|:mark"/, 'and no WAIT or mark');
        $api->{server}->finish;
    };
}

done_testing;
