#!/usr/bin/perl

# A single Redis that goes back to a state before confirmed sends is reported.

use strict;
use warnings;

use Test::More;

use NgxQueues::Loss qw/marks pause send_singly/;
use NgxQueues::Pubsub;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $redis = NgxQueues::RedisServer->new;
my $server = NgxQueues::Server->new(NgxQueues::Loss::server_options(),
                                    redis => $redis, workers => 2);
my $loss = NgxQueues::Loss->new($server);

sub crash {
    $redis->kill;
    $redis->start;

    return;
}

# Both workers are connected, so no request fails.

sub reconnected {
    return wait_for {
        2 == (() = $redis->command(qw/CLIENT LIST/) =~ /ngx_queues-commands/g)
    };
}

my $queue = NgxQueues::Queue->new($server);

send_singly($queue, 200);
crash();
$loss->reported(200, 200, 'a restart without files');

reconnected();
$queue = NgxQueues::Queue->new($server);
$queue->send('first');
$redis->command('FLUSHALL');
$loss->reported(1, 1, 'FLUSHALL after one send');

$queue = NgxQueues::Queue->new($server, name => 'hooks');
send_singly($queue, 100);
$redis->command('SAVE');
send_singly($queue, 100);
crash();
$loss->reported(100, 132, 'an old snapshot');
reconnected();
$loss->silent($queue, 'the same loss, again,');

my $fifo = NgxQueues::Queue->new($server, name => 'ordered', kind => 'fifo');
my $pubsub = NgxQueues::Pubsub->new($server);
my $queen = NgxQueues::Queen->new($server);
my $client = $server->client;

$pubsub->topic('orders');
$pubsub->sub('mine', 'orders');

my @sends = (
    [ Queues => 1, sub { $queue->send('x') } ],
    [ batch => 10, sub { $queue->send(('x') x 10) } ],
    [ FIFO => 1, sub {
        $fifo->send({ body => 'x', groupId => 'g', deduplicationId => 'd' })
    } ],
    [ SQS => 1, sub {
        $client->post('/', { QueueUrl => 'hooks', MessageBody => 'x' },
            headers => { 'X-Amz-Target' => 'AmazonSQS.SendMessage',
                         'Content-Type' => 'application/x-amz-json-1.0' })
    } ],
    [ 'Pub/Sub' => 2, sub { $pubsub->publish('orders', 'a', 'b') } ],
    [ Queen => 3, sub { $queen->push('log', 1, 2, 3) } ],
    [ transaction => 2, sub {
        $client->post('/api/v1/transaction', { operations => [ { type => 'push',
            items => [ map { { queue => 'log', payload => $_ } } 1, 2 ] } ] })
    } ],
    [ queues_enqueue => 1, sub { $client->post('/enqueue', { id => 1 }) } ],
);

for (@sends) {
    my ($name, $count, $send) = @$_;

    $redis->command('SAVE');
    pause();
    $send->();
    crash();
    reconnected();

    # a rejected send compares too, which saves waiting for the periodic check

    $client->post($queue->path('-none/messages'), { body => 'x' });
    $loss->reported($count, $count, "the last send before a crash ($name)");
}

$redis->command('SAVE');
send_singly($queue, 20);
$redis->kill;
$server->configure(workers => 1);
$server->reload(drained => 20);
$redis->start;
$loss->reported(20, 20, 'a loss across a reload with fewer workers');

send_singly($queue, 20);
$redis->kill;
$server->kill_worker;
$redis->start;
$loss->reported(20, 20, 'a loss across a killed worker');

$redis->command(qw/CONFIG SET appendonly yes/);
wait_for {
    $redis->command(qw/INFO persistence/)
        =~ /aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0/
};
$redis->{aof} = 1;
$queue->send('kept');
$redis->written;

my ($file) = reverse glob $redis->dir . '/appendonlydir/*.incr.aof';
my $size = -s $file;

send_singly($queue, 50);
$redis->kill;
truncate $file, $size + 10 or die "truncate: $!\n";
$redis->start;
$loss->reported(50, 50, 'a truncated AOF');
$loss->silent($queue, 'the same loss, again,');

is(scalar marks($redis), 1, 'all generations of workers have shared one mark');

$server->finish;
is_deeply([ $redis->check ], [], 'Redis is consistent');

done_testing;
