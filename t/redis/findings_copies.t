#!/usr/bin/perl

# A client that only copies the data is no replica in the findings.

use strict;
use warnings;

use Test::More;

use NgxQueues::Findings qw/findings problems/;
use NgxQueues::Process qw/spawn temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $dir = temp_dir();
my $primary = NgxQueues::RedisServer->new(port => 1);
my $server = NgxQueues::Server->new(redis => $primary, accept => 'no_aof no_maxmemory');

sub listed { my ($pattern) = @_; return wait_for { $primary->command(qw/INFO replication/) =~ $pattern } }
sub copy { my @options = @_; return spawn({ out => "$dir/out" }, 'redis-cli', $primary->where, @options) }

$primary->command(qw/CONFIG SET repl-diskless-sync-delay 600/);

subtest 'a backup that waits for its snapshot' => sub {
    my $backup = copy('--rdb', "$dir/copy.rdb");

    listed(qr/port=0,state=wait_bgsave/);
    is(problems($server), '', 'is no finding');
    unlike($server->error_log, qr/is behind/, 'and is not logged');
    NgxQueues::Process::stop($backup, 'KILL', 10);
    listed(qr/connected_slaves:0/);
};

my $replica = NgxQueues::RedisServer->new(port => 1);

subtest 'a replica in its first copy' => sub {
    my $address = $replica->tcp_address;

    $replica->follow($primary);
    listed(qr/port=${\ $replica->port},state=wait_bgsave/);
    like(join(' ', map { $_->{message} } findings($server, 'replica_lag')),
         qr/^replica \Q$address\E is behind/, 'is reported by its address');

    $primary->command(qw/CONFIG SET repl-diskless-sync-delay 0/);
    $replica->synced;
};

subtest 'a client that follows the writes' => sub {
    $server->configure(http => 'queues_redis_replicas 1 2s;');
    $server->reload(drained => 30);
    is(problems($server), 'few_replicas', 'one replica is not spare');

    my $follower = copy('--replica');

    listed(qr/port=0,state=online/);
    is(problems($server), 'few_replicas', 'and the client is no second one');
    NgxQueues::Process::stop($follower, 'KILL', 10);
};

$server->finish(allow => [ qr/"few_replicas"|\d is behind/ ]);

done_testing;
