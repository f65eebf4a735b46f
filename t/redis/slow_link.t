#!/usr/bin/perl

# With the default timeouts, workers connect to a Redis behind a slow link. They
# upload the function library only if Redis lacks it.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::Process qw/free_port spurt temp_dir/;
use NgxQueues::RedisConfig qw/connects list_status/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::SlowLink;
use NgxQueues::Wait;

my $rate = 300_000;         # 2.4 Mbit/s: the library takes over 2 s
my $small = 50_000;         # bytes; far less than the library

# The module's default, which NgxQueues::Server would otherwise raise.
my $timeout = 'queues_redis_connect_timeout 1s;';

sub serves { my ($server) = @_; return wait_for { list_status($server) == 200 } 60 }

sub node {
    my (%options) = @_;

    return NgxQueues::Server->new(redis => 0, start => 0, %options);
}

my $redis = NgxQueues::RedisServer->new(port => 1);
my $link = NgxQueues::SlowLink->new(to => $redis->port, rate => $rate);
my $direct = "$timeout queues_redis 127.0.0.1:" . $link->port . ';';

subtest standalone => sub {
    my $server = node(workers => 2);

    connects($server, $direct, 'the first start');
    cmp_ok($link->call('uploaded'), '>', $rate, '... uploads the library');
    ok(wait_for(sub { 2 == uniq $server->error_log =~ / (\d+)#.*commands is ready/g }, 60),
       'both workers connect');
    $link->call('uploaded');

    $server->reload(drained => 20);
    ok(serves($server), 'a reload');
    $redis->command(qw/CLIENT KILL TYPE normal/);
    ok(serves($server), 'a reconnect');
    connects($server, $direct, 'a restart');
    cmp_ok($link->call('uploaded'), '<', $small, 'none of them uploads it');

    $redis->command(qw/FUNCTION FLUSH/);
    ok(serves($server), 'FUNCTION FLUSH');
    $server->finish;
};

subtest 'a failover to a replica that has the library' => sub {
    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $redis);
    my $server = node();

    $replica->synced;
    connects($server, $direct, 'connected');
    $link->call('uploaded');
    $link->call(set => to => $replica->port);
    $redis->command(qw/CLIENT KILL TYPE normal/);
    ok(wait_for(sub { $server->error_log =~ /no connection.*read-only replica/ }),
       'a replica is rejected');
    $replica->follow(undef);
    ok(serves($server), 'the new primary is used');
    cmp_ok($link->call('uploaded'), '<', $small, 'without an upload');
    $server->finish;
    $link->call(set => to => $redis->port);
};

subtest 'round trips that add up to more than the timeout' => sub {
    my $server = node(http => "$direct queues_redis_database 1;");

    $link->call(set => delay => 0.3);
    $server->start;
    ok(serves($server), 'connected');
    $link->call(set => delay => 0);
    $server->finish;
};

subtest 'an upload that stalls' => sub {
    my $server = node(http => $direct, wait_for_redis => 0);

    $redis->command(qw/FUNCTION FLUSH/);
    $link->call(set => limit => $small);
    $server->start;
    ok(wait_for(sub {
        $server->error_log =~ /\[error\].*upload of function library ngxq_\w+ (?#
                              )\(\d{6,} bytes\) took more than 10000 ms/
    }, 60), 'the log names the upload and its size');
    $link->call(set => limit => 0);
    $redis->command(qw/CLIENT KILL TYPE normal/);
    ok(serves($server), 'a later attempt succeeds');
    $server->finish;
};

subtest 'a new shard' => sub {
    my $port = free_port();
    my $shard = NgxQueues::RedisServer->new(port => 1, config => [
        qw/--cluster-enabled yes --cluster-announce-ip 127.0.0.1/,
        '--cluster-announce-port', $port, '--cluster-port', free_port() ]);
    my $slow = NgxQueues::SlowLink->new(port => $port, to => $shard->port,
                                        rate => $rate);
    my $server = node();

    $shard->command(qw/CLUSTER ADDSLOTSRANGE 0 16383/);
    connects($server, "$timeout queues_redis_mode cluster; "
                      . "queues_redis 127.0.0.1:$port;", 'connected');
    $server->finish;
};

subtest 'a primary that a sentinel names' => sub {
    my $file = temp_dir() . '/sentinel.conf';

    spurt($file, "sentinel monitor queues 127.0.0.1 ${\ $link->port} 1\n");
    $redis->command(qw/FUNCTION FLUSH/);

    my $sentinel = NgxQueues::RedisServer->new(port => 1, file => $file,
                                               config => ['--sentinel']);
    my $server = node();

    connects($server, "$timeout queues_redis_mode sentinel=queues; "
                      . 'queues_redis 127.0.0.1:' . $sentinel->port . ';',
             'connected');
    $server->finish;
    $sentinel->kill;
};

done_testing;
