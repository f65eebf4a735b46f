#!/usr/bin/perl

# Redis switches to another history, which has more sends but lacks confirmed
# ones.

use strict;
use warnings;

use File::Copy 'copy';
use Test::More;

use NgxQueues::Dns;
use NgxQueues::Dns::System qw/system_dns/;
use NgxQueues::Loss qw/counted cut_off pause send_singly/;
use NgxQueues::Queue;
use NgxQueues::RedisCluster;
use NgxQueues::RedisSentinel;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Shards qw/documented_acl queue_on send_status/;
use NgxQueues::Wait;

my $system = system_dns();    # knows no name

my ($server, $loss);

sub start_node {
    my (@options) = @_;

    $server = NgxQueues::Server->new(NgxQueues::Loss::server_options(),
                                     @options);
    $loss = NgxQueues::Loss->new($server);

    return;
}

# Each of these sends gets an increment.

sub reject {
    my ($queue, $count) = @_;

    my @request = ($queue->path('-none/messages'), { body => 'x' });

    for (1 .. $count) {
        pause();
        wait_for { $server->client->post(@request)->{status} == 404 }
            or die "a send was not rejected\n";
    }

    return;
}

sub back_up {
    my ($redis, $name) = @_;

    $redis->command('SAVE');
    copy($redis->dir . '/dump.rdb', $redis->dir . "/$name") or die "copy: $!\n";

    return;
}

sub restore {
    my ($redis, $name) = @_;

    $redis->kill;
    copy($redis->dir . "/$name", $redis->dir . '/dump.rdb') or die "copy: $!\n";
    $redis->start;

    return;
}

subtest 'backups' => sub {
    my $redis = NgxQueues::RedisServer->new;

    start_node(redis => $redis, workers => 2);

    my $queue = NgxQueues::Queue->new($server);

    my $restore = sub {
        restore($redis, @_);
        wait_for { 2 == (() = $redis->command(qw/CLIENT LIST/)
                              =~ /ngx_queues-commands/g) };
        reject($queue, 1);
    };

    $queue->send('first');
    back_up($redis, 'base');
    reject($queue, 25);
    back_up($redis, 'rejected');

    $restore->('base');
    send_singly($queue, 5);
    $loss->silent($queue, 'the loss of 25 rejected sends');
    $restore->('rejected');
    $loss->reported(8, 9, 'their return in place of 8 confirmed ones');

    # From here on, an estimate can include earlier rejected and lost sends.

    send_singly($queue, 30);
    back_up($redis, 'long');
    $restore->('base');
    $loss->reported(30, 39, 'an older backup');

    send_singly($queue, 4);
    $server->reload(drained => 20);
    send_singly($queue, 4);
    $restore->('long');
    $loss->reported(8, 16, 'a newer backup, after sends and a reload');

    $loss->silent($queue, 'the same loss, again,');
    $redis->command('FLUSHALL');
    reject($queue, 1);
    $loss->reported(34, 50, 'the loss of messages that had come back');

    $queue = NgxQueues::Queue->new($server);
    $queue->send('first');
    back_up($redis, 'before reloads');

    for (1 .. 9) {
        $server->reload(drained => 20);
        $queue->send(('x') x 10);
    }

    $loss->silent($queue, 'the reuse of every field');
    back_up($redis, 'after reloads');
    $restore->('before reloads');
    $loss->reported(93, 97, 'a backup from before that');

    # This send is usually the first to see the loss, before the periodic check.

    $loss->silent($queue, 'the same loss, again,');
    $redis->command('FLUSHALL');
    $queue = NgxQueues::Queue->new($server);
    send_singly($queue, 1);
    $loss->reported(4, 8, 'FLUSHALL');
    send_singly($queue, 7);
    $restore->('after reloads');
    $loss->reported(8, 8, 'a backup from before it, in place of 8 sends');

    $server->finish;
};

subtest 'two workers confirm sends on different primaries' => sub {
    my $dns = NgxQueues::Dns->new('redis.test' => { A => ['127.0.0.1'] });
    my $old = NgxQueues::RedisServer->new(port => 1);
    my $new = NgxQueues::RedisServer->new(port => $old->port,
        replica_of => $old, config => [qw/--bind 127.0.0.2/]);

    start_node(redis => 0, http => sprintf
               'queues_redis redis.test:%d; resolver %s;',
               $old->port, $dns->address);
    $loss->connected;

    my $queue = NgxQueues::Queue->new($server);

    $queue->send('first');
    wait_for { $new->offset >= $old->offset };
    $new->follow(undef);

    my ($rejected, $confirmed) = map { $loss->unfinished_send($queue->path($_)) }
        '-none/messages', '/messages';

    $dns->set('redis.test' => { A => ['127.0.0.2'] });
    $server->reload;
    $loss->silent($queue, 'a switch to the promoted replica');
    is($rejected->(), 404, 'the old worker rejects a send');
    $loss->silent($queue, 'that');
    is($confirmed->(), 201, 'and confirms one on the former primary');
    $loss->reported(1, 2, 'that send');

    $server->finish;
};

for my $class (qw/NgxQueues::RedisSentinel NgxQueues::RedisCluster/) {
    subtest "$class: a second failover returns to the first primary" => sub {
        my $redis = $class->new(replicas => 1, password => 'sesame',
                                acl => documented_acl());
        my ($first) = $redis->primaries;

        start_node(redis => $redis, workers => 2);

        my $queue = $redis->mode eq 'cluster' ? queue_on($server, $first)
                                              : NgxQueues::Queue->new($server);

        $queue->send('replicated');
        $redis->synced;
        cut_off($redis->replicas_of($first));
        $server->configure(http => 'queues_redis_replicas 1 10ms;');
        $server->reload(drained => 20);

        my $before = counted($first);

        wait_for {
            send_status($queue) == 503 or die "a send was confirmed\n";
            counted($first) >= $before + 25
        } or die "the rejected sends were not stored\n";

        $first->command('SAVE');
        $first->kill;

        my $second = $redis->fail_over($first);

        $server->configure(http => '');
        $server->reload(drained => 20);
        $loss->silent($queue, 'the loss of 25 rejected sends');
        send_singly($queue, 5);

        # it becomes a replica, but gets no copy

        $first->{config} = [ @{ $first->{config} }, qw/--masterauth wrong/ ];
        $first->start;
        $first->follow($second) if $redis->mode ne 'cluster';
        wait_for { $redis->replicas_of($second) };
        $second->kill;
        $redis->fail_over($second);
        $loss->reported(8, 8, 'their return in place of 8 confirmed ones');
        $loss->silent($queue, 'the same loss, again,');

        $server->finish;
    };
}

done_testing;
