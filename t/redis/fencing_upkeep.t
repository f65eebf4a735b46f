#!/usr/bin/perl

# Sentinels stop and replicas are replaced around a healthy primary: what keeps
# serving, and what "queuectl doctor" reports.

use strict;
use warnings;

use Test::More;
use Time::HiRes qw/time sleep/;

use NgxQueues::Cli;
use NgxQueues::Fencing qw/node health fenced sends keeps_sending awaited
                          receive_status is_online/;
use NgxQueues::Findings qw/findings documented_acl/;
use NgxQueues::Queue;
use NgxQueues::RedisSentinel;
use NgxQueues::Shards qw/send_status start_send connections/;
use NgxQueues::Wait;

my $ALL = 'queues_redis_replicas all 4s; queues_redis_timeout 8s;';
my @accept = (accept => 'no_aof no_maxmemory slow_disk');

my $redis = NgxQueues::RedisSentinel->new(replicas => 2, password => 'sesame',
                                          acl => documented_acl());
my @sentinels = $redis->sentinels;
my $primary = $redis->primary;
my $server = node($redis, $ALL, @accept);
my $queue = NgxQueues::Queue->new($server);

# Expects the exit code, followed by the level and check of each problem.
# Returns the output.

sub doctor_reports {
    my ($node, $expected, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my $cli = NgxQueues::Cli->new(server => $node);
    my ($result, $summary);

    wait_at_most {
        sleep 0.5 if $result;
        $result = $cli->run('doctor');
        $summary = join ' ', $result->{status},
            sort $result->{out} =~ /^((?:error|warn): \w+)/mg;
        $summary eq $expected
    } 40;

    is($summary, $expected, $name) or diag $result->{out};

    return $result->{out};
}

doctor_reports($server, 0, 'a sound setup has no finding');

subtest 'a quorum below a majority' => sub {
    $sentinels[1]->command(qw/SENTINEL SET queues quorum 1/);
    ok(wait_for(sub { findings($server, 'low_quorum') }), 'is noted');
    $sentinels[1]->command(qw/SENTINEL SET queues quorum 2/);
    ok(wait_for(sub { !findings($server, 'low_quorum') }), 'until it is raised');
};

subtest 'all sentinels are dead' => sub {
    $_->kill for @sentinels;
    doctor_reports($server, '1 warn: few_sentinels', 'doctor reports it');
    is(send_status($queue), 201, 'sends continue');
    $_->start for @sentinels;
    doctor_reports($server, 0, 'starting them ends the finding');
};

subtest 'one sentinel of three runs' => sub {
    my $plain = node($redis, 'queues_redis_replicas 1 4s;'
                             . 'queues_redis_timeout 8s;', node_of => $server);
    my $probe = NgxQueues::Queue->new($plain);

    $_->kill for @sentinels[ 1, 2 ];
    $plain->reload(drained => 30);
    keeps_sending($probe, 'without "all", a new worker serves');
    is(health($plain), 200, 'and passes the health check');
    $plain->finish;

    my $fresh = node($redis, $ALL, @accept, node_of => $server);
    my $paused = NgxQueues::Queue->new($fresh);

    is(send_status($paused), 503, 'with "all", a new node confirms no send');
    is(receive_status($paused), 200, 'but receives work');
    doctor_reports($fresh, '1 error: sends_paused warn: few_sentinels',
                   'doctor reports it');
    is(send_status($queue), 201, 'a worker that was running still sends');

    $_->start for @sentinels[ 1, 2 ];
    sends($paused, 'sends start when the sentinels are back');
    doctor_reports($fresh, 0, 'and the findings end');
    $fresh->finish;
};

is(fenced($server), 0, 'nothing was fenced');

subtest 'a replica returns while two sentinels are down' => sub {
    my $plain = node($redis, 'queues_redis_replicas off;', node_of => $server);
    my $probe = NgxQueues::Queue->new($plain);
    my $waiting = node($redis, $ALL, @accept, node_of => $server);
    my $paused = NgxQueues::Queue->new($waiting);
    my ($replica) = $redis->replicas_of($primary);

    sends($paused, 'a node with "all" has started');
    $_->kill for @sentinels[ 1, 2 ], $replica;
    wait_for { fenced($_) } 60 for $plain, $waiting;
    $plain->reload(drained => 30);

    $replica->start;
    sends($probe, 'it lifts the fence, also after a reload');
    ok(wait_for(sub { receive_status($paused) == 200 }), 'also with "all"');
    is(send_status($paused), 503, 'but "all" cannot tell it from a new one');

    $_->start for @sentinels[ 1, 2 ];
    sends($_, 'sends resume with the sentinels') for $paused, $queue;
    $_->finish for $plain, $waiting;
};

my $fences = fenced($server);

subtest 'a replica is replaced' => sub {
    my ($retired) = $redis->replicas_of($primary);
    my $spare = $redis->new_spare;
    my ($end, %statuses);

    $redis->attach($spare, $primary);

    # until the worker has had time to count the new replica

    wait_for {
        my @sends = map { start_send($queue, $_) } 1 .. 5;

        $statuses{ $_->{status} }++ for $queue->client->wait_all(\@sends, 30);
        $end //= time + 4 if is_online($spare, $primary);
        $end && time > $end
    } 60;

    is(join(' ', sort keys %statuses), 201, 'adding one fails no send');
    ok(wait_for(sub { awaited($queue, $primary) == 3 }), 'and it counts');
    ok(wait_for(sub { !grep { !connections($_) } @sentinels }),
       'the worker stays connected to every sentinel');

    $retired->kill;
    sends($queue, 'sends resume without the old one');
    is(awaited($queue, $primary), 2, 'and wait for the other two');

    my $output = doctor_reports($server, '1 warn: missing_replica',
                                'doctor reports the old one');

    like($output, qr/#replace-a-server.*SENTINEL RESET/s, 'with the fix for three servers, and for others');
    $redis->reset_sentinel($_) for @sentinels;
    doctor_reports($server, 0, 'which ends the finding');

    wait_for {
        !grep { @{ $_->command(qw/SENTINEL SENTINELS queues/) } < 2 } @sentinels
    } 60;

    $_->kill for @sentinels[ 1, 2 ];
    keeps_sending($queue, 'two sentinels can then stop');
};

is(fenced($server), $fences, 'nothing more was fenced');
$server->finish;

done_testing;
