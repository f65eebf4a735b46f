#!/usr/bin/perl

# queuectl doctor names the limit that makes an inbox reject webhooks. It passes at a
# maxBacklog, which is a queue's intended backpressure.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Filler 'random_text';
use NgxQueues::Findings qw/problems risks/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $redis = NgxQueues::RedisServer->new;
my $server = NgxQueues::Server->new(redis => $redis,
    http => 'queues_project_limit o/project memory=1m; queues_queue o/project/inbox;
             queues_queue o/queue/inbox max_backlog=20; queues_queue o/redis/inbox;',
    server => join '', 'location = /metrics { queues_metrics; }',
                       map { "location = /$_ { queues_enqueue o/$_/inbox request; }" }
                       qw/project queue redis/);
my $client = $server->client;

sub is_rejected {
    my ($limit, $bytes) = @_;

    return $client->post("/$limit", { text => random_text($bytes) })->{status} == 503;
}

for my $case ([ project => ' (memory=1048576)', qr/limit\s+is\s+1048576/ ],
              [ queue => '', qr/fewer\s+than\s+20/ ],
              [ redis => '', qr/maxmemory/ ])
{
    my ($limit, $detail, $problem) = @$case;
    my $cli = NgxQueues::Cli->new(server => $server, env => { QUEUES_PROJECT => "o/$limit" });

    if ($limit eq 'redis') {
        my ($used) = $redis->cli(qw/INFO memory/) =~ /^used_memory:(\d+)/m;

        $redis->command(qw/CONFIG SET maxmemory/, 2 * $used);
    }

    wait_for { 10 == grep { is_rejected($limit, 50_000) } 1 .. 10 };

    my $doctor = $cli->run('doctor');
    my $verdict = $limit eq 'queue' ? '0 note' : '1 error';

    like("$doctor->{status} $doctor->{out}",
         qr{\A$verdict: ${limit}_full\n  "o/$limit"\Q$detail\E:},
         "$limit: doctor names the limit");
    like($cli->run(qw/queues get inbox/)->{out}, $problem, 'and so does the queue');
    is(risks($server)->{"${limit}_full"}, 1, 'the metric');

    $client->post("/v1/organizations/o/projects/$limit/queues/inbox/purge", {});
    wait_for { !is_rejected($limit, 1) };
    is_rejected($limit, 1) for 1 .. 10;
    is(problems($server), '', 'successful sends end the finding');
}

$server->finish;

done_testing;
