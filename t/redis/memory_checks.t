#!/usr/bin/perl

# The functions' own memory checks: when a replica lags, and without INFO.

use strict;
use warnings;

use Test::More;

use NgxQueues::Messages qw/queue_pair peek_all reason/;
use NgxQueues::Pubsub;
use NgxQueues::Queen;
use NgxQueues::RedisServer;
use NgxQueues::Server;

my $MAXMEMORY = 32 << 20;
my $redis = NgxQueues::RedisServer->new(port => 1, config => [
    '--maxmemory', $MAXMEMORY, qw/--repl-timeout 3600/]);
my $server = NgxQueues::Server->new(
    redis => $redis, http => 'queues_queue o/p/inbox;',
    accept => 'no_info no_aof appendfsync memory_high slow_disk few_replicas replica_lag missing_replica',
    server => <<'END');
location /v1/projects/ { queues_pubsub_api o; }
location /api/ { queues_queen_api o/p; }
location = /hook { queues_enqueue o/p/inbox; }
END
my $client = $server->client;
my $pubsub = NgxQueues::Pubsub->new($server);
my $queen = NgxQueues::Queen->new($server);
my $serial = 0;

$pubsub->topic('topic');
$pubsub->sub("sub$_", 'topic') for 1 .. 4;

sub memory { return ($redis->command('INFO', 'memory') =~ /^$_[0]:(\d+)/m)[0] }

sub checked_writes_succeed {
    my ($queue, $dead) = queue_pair($server, 'standard');
    my $large = 'x' x 300_000;

    is($client->post('/hook', 'x')->{status}, 202, 'queues_enqueue');
    is($pubsub->publish_answer('topic', $large)->{status}, 200, 'a large publish');
    is($queen->post('push', { items => [{ queue => 'log', payload => $large }] })
       ->{status}, 201, 'a large push');
    is($queen->post('configure', { queue => 'log' . ++$serial })->{status}, 200,
       'a new log');

    $queue->send('x');
    $queue->dead_letter('why', $queue->receive);
    is(reason(peek_all($dead)), 'worker: why', 'a failure reason');

    return;
}

subtest 'the buffer of a stopped replica does not fill Redis' => sub {
    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $redis);
    my $filler = 'x' x (1 << 20);

    $replica->stop;

    for (1 .. 100) {
        $redis->command('SET', 'filler', $filler);
        last if memory('mem_not_counted_for_evict') > 1.2 * $MAXMEMORY;
    }

    $redis->command('DEL', 'filler');
    cmp_ok(memory('used_memory'), '>', 1.2 * $MAXMEMORY, 'it exceeds maxmemory');
    checked_writes_succeed();
    $replica->kill;
};

subtest 'without INFO, only Redis rejects writes' => sub {
    $redis->command(qw/ACL SETUSER default -info/);
    checked_writes_succeed();

    my ($queue, $dead) = queue_pair($server, 'standard');

    $queue->send('x');
    $redis->command(qw/CONFIG SET maxmemory 1/);
    like($client->post('/hook', 'x')->{body}, qr/Redis is full/, 'a full Redis');
    is($queue->dead_letter('why', $queue->receive), 'ok', 'still dead-letters');
    is($dead->counts, '1 0 0', 'the message');
    $redis->command(qw/CONFIG SET maxmemory 0/);
    $redis->command(qw/ACL SETUSER default +info/);
};

$server->finish;

done_testing;
