#!/usr/bin/perl

# Cluster and Sentinel: announced IPv6 addresses and the default sentinel port.

use strict;
use warnings;

use IO::Socket::IP;
use Test::More;

use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::RedisCluster;
use NgxQueues::RedisConfig qw/connects has_ipv6 list_status/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(redis => 0, start => 0);
my $loopback = has_ipv6() ? '::1' : '127.0.0.1';

subtest 'a cluster that announces IPv6 addresses' => sub {
    plan skip_all => 'no IPv6' if !has_ipv6();

    my $cluster = NgxQueues::RedisCluster->new(shards => 2,
        config => [qw/--bind 127.0.0.1 ::1 --cluster-announce-ip ::1/]);
    my $owner = $cluster->owner('ngxq:{o/p}');
    my ($other) = grep { $_ != $owner } $cluster->primaries;

    wait_for {
        !grep { $_->command(qw/CLUSTER NODES/) =~ /127\.0/ } $cluster->nodes
    } or die "the nodes do not announce ::1\n";

    connects($server, 'queues_redis_mode cluster; queues_redis [::1]:'
                      . $other->port . ';', 'in CLUSTER SLOTS');
    $cluster->move('ngxq:{o/p}', $other);

    # without this command, only MOVED can update the map

    $_->command(qw/ACL SETUSER default -cluster|slots/) for $cluster->nodes;
    is(list_status($server), 200, 'in MOVED');
    $server->quit;
};

subtest "a sentinel on the default port that announces $loopback" => sub {
    # an address of its own lets several runs share the fixed port

    my $host = join '.', 127, 128 + ($$ >> 16), unpack 'CC', pack 'n', $$ & 0xffff;

    plan skip_all => "cannot listen on $host:26379"
        if !IO::Socket::IP->new(LocalAddr => "$host:26379", Listen => 1);

    my $primary = NgxQueues::RedisServer->new(port => 1,
                                              config => [ '--bind', $loopback ]);
    my $file = temp_dir() . '/sentinel.conf';

    spurt($file, "sentinel monitor queues $loopback ${\ $primary->port} 1\n");

    my $sentinel = NgxQueues::RedisServer->new(port => 26379, file => $file,
        config => [ '--bind', $host, '--sentinel' ]);

    connects($server, "queues_redis $_; queues_redis_mode sentinel=queues;", $_)
        for $host, "redis://$host";
    $server->quit;
    $sentinel->kill;
};

$server->finish;

done_testing;
