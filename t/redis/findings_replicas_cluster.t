#!/usr/bin/perl

# A node checks a cluster's replicas at the addresses that they announce.

use strict;
use warnings;

use Test::More;

use NgxQueues::Findings qw/findings risks documented_acl/;
use NgxQueues::RedisCluster;
use NgxQueues::RedisConfig 'has_ipv6';
use NgxQueues::Tls;
use NgxQueues::Unsafe qw/site refusal/;
use NgxQueues::Wait;

# The short timeout makes the nodes exchange their offsets often. A cluster of two primaries cannot fail over.

sub cluster {
    my (%options) = @_;

    return NgxQueues::RedisCluster->new(
        shards => 2, replicas => 1, aof => 1, down_after => 4000, %options,
        config => [ qw/--appendfsync always --repl-ping-replica-period 1/, @{ $options{config} // [] } ]);
}

sub reported {
    my ($site) = @_;

    return join "\n", map { "$_->{shard}: $_->{message}" } findings($site, 'unsafe_replica|replica_persistence');
}

sub becomes {
    my ($site, $expected, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my $reported;

    wait_at_most { ($reported = reported($site)) eq $expected } 40;

    return is($reported, $expected, $name);
}

sub check {
    my ($redis, $host, %options) = @_;

    my $site = site($redis, %options);
    my $primary = $redis->owner('ngxq:{o/p}');
    my ($replica) = $redis->replicas_of($primary);

    wait_for { !grep { grep { @$_ < 4 } @{ $_->command(qw/CLUSTER SLOTS/) } } $redis->primaries } 40;
    becomes($site, '', 'safe replicas are no finding');

    $replica->command(qw/CONFIG SET appendonly no replica-priority 0/);
    is(reported($site), sprintf('%s:%d: replica %s:%d fails no_aof: a failover to it would stop sends',
                                $host, $primary->client_port, $host, $replica->client_port),
       'an unsafe one is, whatever its priority');
    is(risks($site)->{unsafe_replica}, 1, 'the gauge has it');
    ok(wait_for(sub { !refusal($site) }), 'sends pass');

    $replica->command(qw/CONFIG SET appendonly yes/);
    is(reported($site), '', 'the repair ends the finding');

    return $site, $replica;
}

subtest 'host names, TLS and the documented ACL' => sub {
    my $redis = cluster(hostnames => 1, tls => NgxQueues::Tls->new, password => 'secret', acl => documented_acl());
    my ($site) = check($redis, 'localhost');

    $site->finish;
};

subtest 'IPv6' => sub {
    plan skip_all => 'no IPv6' if !has_ipv6();

    my $redis = cluster(config => [qw/--bind 127.0.0.1 ::1 --cluster-announce-ip ::1/]);

    wait_for { !grep { $_->command(qw/CLUSTER NODES/) =~ /127\.0/ } $redis->nodes };

    my ($site, $replica) = check($redis, '[::1]');
    my $port = $replica->port;

    # Its connections to the primary and on the cluster bus stay.

    $replica->command(qw/CONFIG SET bind 127.0.0.1/);
    like(reported($site), qr/ replica \[::1\]:$port would have after a failover: cannot connect/, 'an unreachable replica is unknown');
    unlike($site->error_log, qr/\[(?:error|warn)\].*:$port$/m, 'and is not logged');
    $site->finish;
};

done_testing;
