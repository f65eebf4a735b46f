#!/usr/bin/perl

# Redis reads each connection once per sync. A busy worker makes those reads large:
# with padding that widens Redis's buffer, and with few, full TLS records.

use strict;
use warnings;

use Digest::SHA 'sha512_base64';
use List::Util 'max';
use Test::More;
use Time::HiRes qw/sleep time/;

use NgxQueues::Fencing qw/node awaited/;
use NgxQueues::Process qw/free_port preload_library/;
use NgxQueues::Queue;
use NgxQueues::RedisCluster;
use NgxQueues::RedisServer;
use NgxQueues::Shards qw/queue_on send_status/;
use NgxQueues::SlowLink;
use NgxQueues::SlowSync;
use NgxQueues::Tls;
use NgxQueues::Wait;

my $WIDE = 128 * 1024;
my $LARGE = join '', map { sha512_base64($_) } 1 .. 120;
my $TIMEOUT = 'queues_redis_timeout 30s;';
my @REDIS = (aof => 1, config => [qw/--appendfsync always --enable-debug-command yes/]);

my $disks = NgxQueues::SlowSync->new;

sub redis { my @options = @_; return $disks->run(sub { NgxQueues::RedisServer->new(@REDIS, @options) }) }

# The largest buffer of the matching connections

sub buffer {
    my ($redis, $clients) = @_;

    return max 0, map { /qbuf=(\d+) qbuf-free=(\d+)/ ? $1 + $2 : () }
        grep { /$clients/ } split /\n/, $redis->command(qw/CLIENT LIST/);
}

# The upload of the library widens a buffer too. Redis's cron undoes that, and would undo ours.

sub keep_buffers {
    my (@servers) = @_;

    for my $redis (@servers) {
        wait_for { buffer($redis, qr/./) < $WIDE } 30 or die "a buffer stays wide\n";
        $redis->command(qw/DEBUG PAUSE-CRON 1/);
    }

    return;
}

sub start_send {
    my ($queue, $body) = @_;

    return $queue->client->start(POST => $queue->path('/messages'), { body => $body }, timeout => 60);
}

sub statuses { my ($queue, @requests) = @_; return map { $_->{status} } $queue->client->wait_all(\@requests, 60) }

sub burst {
    my ($queue) = @_;

    $disks->every(10);

    my @failed = grep { $_ != 201 } statuses($queue, map { start_send($queue, $LARGE) } 1 .. 30);

    $disks->every(0);

    return !@failed || die "sends got @failed\n";
}

sub widens {
    my ($queue, $redis, $clients) = @_;

    return wait_for { burst($queue); buffer($redis, $clients) >= $WIDE } 30;
}

subtest 'one Redis' => sub {
    my $redis = redis();
    my $server = node($redis, $TIMEOUT);
    my $queue = NgxQueues::Queue->new($server);

    keep_buffers($redis);
    $queue->send($LARGE x 6) for 1 .. 5;
    is($redis->calls('spublish'), 0, 'a lone sender causes no padding');

    my $start = time;

    ok(widens($queue, $redis, qr/ngx_queues-commands/), 'concurrent senders widen the buffer');
    burst($queue) for 1 .. 4;
    cmp_ok($redis->calls('spublish'), '<=', 1.1 + time - $start, 'at most once a second');
    ok(wait_for(sub { burst($queue); $redis->calls('spublish') > 1 }, 30), 'and again while they go on');
    $server->finish;
};

subtest 'a padding that meets a stall' => sub {
    my $redis = redis(port => 1);
    my $link = NgxQueues::SlowLink->new(to => $redis->port, rate => 1e9);
    my $server = do { local @$redis{qw/socket port/} = (undef, $link->port); node($redis, $TIMEOUT) };
    my $queue = NgxQueues::Queue->new($server);
    my @requests;

    $link->call(set => hold => 'ngxq:round');
    $disks->every(10);
    wait_for {
        @requests = map { start_send($queue, $LARGE) } 1 .. 30 if !grep { !$_->answered } @requests;
        $redis->calls('spublish')
    } 30 or die "there is no padding\n";

    my $stalled = time;

    sleep 4;
    $link->call(set => hold => '');
    statuses($queue, @requests);

    # Ten of its round trips would take 40 s.
    burst($queue) while $redis->calls('spublish') < 2 && time < $stalled + 35;
    cmp_ok($redis->calls('spublish'), '>', 1, 'does not delay the next one');
    $server->finish;
};

subtest 'a denied SPUBLISH' => sub {
    my $redis = redis();
    my $server = node($redis, $TIMEOUT);
    my $queue = NgxQueues::Queue->new($server);

    keep_buffers($redis);
    $redis->command(qw/ACL SETUSER default resetchannels &ngxq:{*/);
    ok(widens($queue, $redis, qr/ngx_queues-commands/), 'still widens the buffer, and fails no send');
    like($redis->command(qw/INFO errorstats/), qr/NOPERM/, 'although it was denied');
    $server->finish;
};

subtest 'a replica' => sub {
    my $primary = redis(port => 1);
    my $replica = redis(port => 1, replica_of => $primary);
    my $server = node($primary, $TIMEOUT);
    my $queue = NgxQueues::Queue->new($server);

    wait_for(sub { awaited($queue, $primary) == 1 }, 60) or die "the replica does not count\n";
    $replica->await_rewrite;
    keep_buffers($primary, $replica);
    ok(widens($queue, $primary, qr/ngx_queues-sends/), 'the connection for sends is widened');

    # A batch of sends alone widens it a little.
    ok(wait_for(sub { buffer($replica, qr/flags=M/) >= 2 * $WIDE }), "and so is the replica's");
    $server->finish;
};

subtest 'Cluster' => sub {
    my $cluster = $disks->run(sub { NgxQueues::RedisCluster->new(@REDIS, shards => 1) });
    my ($primary) = $cluster->primaries;
    my $server = node($cluster, $TIMEOUT);
    my $queue = queue_on($server, $primary);

    keep_buffers($primary);
    ok(widens($queue, $primary, qr/ngx_queues-commands/), 'the buffer is widened');
    is($primary->calls('spublish'), 0, 'without the cluster bus');
    $server->finish;
};

my $files = NgxQueues::Tls->new->files('localhost', '127.0.0.1');

# The pauses make each send a call of its own.

sub trickle {
    my ($queue) = @_;

    return map { (start_send($queue, 'x'), sleep 0.005)[0] } 1 .. 60;
}

# How many reads a busy Redis needs for those sends

sub reads_of_trickle {
    my ($redis, $queue) = @_;

    my $reads = sub { return ($redis->command(qw/INFO stats/) =~ /^total_reads_processed:(\d+)/m)[0] };

    send_status($queue) == 201 or die "a send failed\n";

    my $before = $reads->();

    $redis->stop;

    my @requests = trickle($queue);

    $redis->cont;
    is_deeply([ statuses($queue, @requests) ], [ (201) x 60 ], 'sends that waited for Redis are stored');

    return $reads->() - $before;
}

subtest 'TLS to a distant Redis' => sub {
    my $redis = redis(tls => $files);
    my $server = do { local $ENV{LD_PRELOAD} = preload_library('distant'); node($redis, $TIMEOUT) };
    my $queue = NgxQueues::Queue->new($server);

    # On a busy machine, nginx can combine some.
    ok(wait_for(sub { reads_of_trickle($redis, $queue) >= 40 }, 60), 'no call waits for a reply');
    $server->finish;
};

subtest 'TLS' => sub {
    my $redis = redis(tls => $files);
    my $server = node($redis, "$TIMEOUT queues_redis_connect_timeout 60s;");
    my $queue = NgxQueues::Queue->new($server);

    cmp_ok(reads_of_trickle($redis, $queue), '<', 30, 'they share records');
    burst($queue);
    is($redis->calls('spublish'), 0, 'there is no padding');

    # The worker reads all outstanding replies before it leaves a demoted primary.

    $redis->command(qw/CLIENT PAUSE 60000 WRITE/);

    my @requests = trickle($queue);

    $redis->command(qw/REPLICAOF 127.0.0.1/, free_port());
    $redis->command(qw/CLIENT UNPAUSE/);
    ok(wait_for(sub { $server->error_log =~ /connection for commands lost/ }), 'a failover leaves no call in the worker');
    $redis->command(qw/REPLICAOF NO ONE/);
    is_deeply([ statuses($queue, @requests) ], [ (201) x 60 ], 'so all are repeated');
    $server->finish;
};

done_testing;
