#!/usr/bin/perl

# A cluster needs PUBLISH and SUBSCRIBE only for replicas that sends wait for.
# While those are in sync, they and the connections to them cost nothing.

use strict;
use warnings;

use List::Util 'sum';
use Test::More;
use Time::HiRes 'sleep';

use NgxQueues::Fencing qw/node awaited health monitors receive_status released sends/;
use NgxQueues::Findings qw/findings problems/;
use NgxQueues::ManagedProxy;
use NgxQueues::Metrics;
use NgxQueues::RedisCluster;
use NgxQueues::Shards qw/documented_acl queue_on send_status/;
use NgxQueues::Wait;

sub cluster {
    my (%options) = @_;

    return NgxQueues::RedisCluster->new(%options, password => 'sesame',
                                        acl => documented_acl() . ' -publish -subscribe');
}

sub acl {
    my ($cluster, @rules) = @_;

    $_->command(qw/ACL SETUSER queues/, @rules) for $cluster->running;

    return;
}

sub refusal {
    my ($queue) = @_;

    return $queue->post('/messages', { messages => [ { body => 'refused' } ] })->{json}{message} // '';
}

sub missing { return join ' ', map { $_->{message} } findings($_[0], 'missing_commands') }

sub works {
    my ($name, $cluster, $http) = @_;

    my $server = node($cluster, $http);
    my ($primary) = $cluster->primaries;

    is(send_status(queue_on($server, $primary)), 201, "$name: a send");
    is(missing($server), '', 'and no finding');
    is(scalar(grep { +{@$_}->{object} =~ /publish|subscribe/ }
              map { @{ $_->command(qw/ACL LOG/) } } $cluster->running), 0, 'or attempt');

    return $server->finish;
}

my $cluster = cluster(replicas => 1);
my ($primary) = $cluster->primaries;
my ($replica) = $cluster->replicas_of($primary);

subtest 'workers that need neither command' => sub {
    works($_, $cluster, "queues_redis_replicas $_;") for 'off', '1 2s';
    works('two primaries', cluster(shards => 2, replicas => 1), '');
    works('no replicas', cluster(), '');
};

my $server = node($cluster, '');
my $queue = queue_on($server, $primary);

subtest 'a denied command' => sub {
    is(health($server), 503, 'a new node is not healthy');

    for my $rules ([qw/-publish -subscribe/], [qw/+publish -subscribe/], [qw/-publish +subscribe/]) {
        my $denied = join ', ', map { /^-(.*)/ ? uc $1 : () } reverse @$rules;

        acl($cluster, @$rules);
        like(missing($server), qr/^Redis denies $denied:/, "doctor reports $denied");
        like(refusal($queue), qr/denies PUBLISH or SUBSCRIBE.*`ACL SETUSER queues \+publish \+subscribe /,
             'a send gets the cause and the fix');
    }

    is(scalar($queue->drain), 0, 'receives work, and nothing was stored');

    acl($cluster, qw/+publish +subscribe/);
    sends($queue, 'the fix needs no reload');
    is(problems($server), '', 'and ends the finding');
};

subtest 'replicas that are in sync' => sub {
    my $metrics = NgxQueues::Metrics->new($server->client);
    my $calls = sub { sum map { $cluster->calls($_) } qw/publish subscribe/ };

    wait_for { awaited($queue, $primary) && monitors($replica) };

    my $before = $calls->();

    for (1 .. 12) {
        send_status($queue);
        sleep 0.25;
    }

    is($calls->(), $before, 'need no probe');
    like($replica->command(qw/CLIENT LIST/), qr/name=ngx_queues-replica age=\d+ idle=(?![01] )/, 'and no query');

    my ($first) = monitors($replica);
    my $log = length $server->error_log;

    $replica->command(qw/CONFIG SET timeout 1/);
    ok(wait_for(sub { grep { $_ != $first } monitors($replica) }), 'a connection that timed out is replaced');
    unlike(substr($server->error_log, $log), qr/talking to Redis/, 'without a line in the log');
    is($metrics->value('queues_redis_reconnects_total'), 0, 'or a reconnection in the metrics');
    is($metrics->value('queues_redis_links{kind="sentinel"}'), 0, 'which do not count it');
    is(problems($server), '', 'or a finding');
    is(awaited($queue, $primary), 1, 'the replica still counts');

    $replica->command(qw/CONFIG SET timeout 0/);
    ($first) = wait_for { (monitors($replica))[0] };

    $server->reload(drained => 10);
    ok(wait_for(sub { !grep { $_ == $first } monitors($replica) }), 'an old worker closes it');
};

$server->finish;

subtest 'a proxy that rejects a command' => sub {
    my $hidden = NgxQueues::RedisCluster->new;
    my @proxies = map { NgxQueues::ManagedProxy->new($_) } $hidden->nodes;

    for my $i (keys @proxies) {
        ($hidden->nodes)[$i]->command(qw/CONFIG SET cluster-announce-port/, $proxies[$i]{port});
    }

    wait_for {
        my %ports = map { $_->{port} => 1 } @proxies;

        !grep { !$ports{ $_->[2][1] } } map { @{ $_->command(qw/CLUSTER SLOTS/) } } $hidden->nodes;
    } 60;

    for my $command (qw/PUBLISH SUBSCRIBE/) {
        $_->reject($command) for @proxies;

        my $site = node($hidden, 'queues_redis_replicas all 100ms;');
        my $jobs = queue_on($site, ($hidden->primaries)[0]);

        ok(wait_for(sub { refusal($jobs) =~ /denies PUBLISH or SUBSCRIBE.*allow them in the proxy/ }),
           "a rejected $command stops sends");
        like(missing($site), qr/^Redis denies PUBLISH or SUBSCRIBE/, 'doctor reports it');

        $_->reject for @proxies;
        ok(wait_for(sub { refusal($jobs) =~ /^Too few replicas/ && !missing($site) }), 'until it is allowed');
        $site->finish;
    }
};

done_testing;
