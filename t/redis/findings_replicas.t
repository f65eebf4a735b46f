#!/usr/bin/perl

# With Sentinel, a node checks the settings of each replica.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Clock;
use NgxQueues::Findings qw/findings risks documented_acl/;
use NgxQueues::Process 'slurp';
use NgxQueues::RedisSentinel;
use NgxQueues::Unsafe qw/site refusal health/;
use NgxQueues::Wait;

my @SAFE = qw/appendonly yes appendfsync always no-appendfsync-on-rewrite no maxmemory-policy noeviction/;

my $redis = NgxQueues::RedisSentinel->new(
    aof => 1, config => [qw/--maxmemory 100mb --appendfsync always/],
    password => 'secret', acl => documented_acl() . ' +config|get');
my $primary = $redis->primary;
my ($replica) = $redis->replicas_of($primary);
my $address = $replica->tcp_address;

my $timers = NgxQueues::Clock->new(monotonic => 1);
my $site = site($redis, workers => 3, timers => $timers, http => 'queues_redis_timeout 120s;',
                accept => 'slow_disk few_replicas replica_lag missing_replica sends_paused shared_database');
my $base = $site->{http};

sub set { my @settings = @_; return $replica->command(qw/CONFIG SET/, @settings) }
sub reported { my ($check) = @_; return join "\n", map { $_->{message} } findings($site, $check) }
sub unsafe { return join ', ', reported('unsafe_replica') =~ /^replica (.*): a failover to it would stop sends$/mg }
sub gauge { return risks($site)->{unsafe_replica} // 'absent' }
sub logged { return scalar(() = $site->error_log =~ /\[error\].*"unsafe_replica"/g) }

# A survey skips a replica that has been silent for 3 seconds, as one can be while it loads the library.

sub await_replicas {
    $redis->synced;
    wait_for { $primary->command(qw/INFO replication/) !~ /,offset=0,|,lag=[1-9]/ } or die "a replica stays silent\n";

    return;
}

sub reload {
    my ($http) = @_;

    $site->configure(http => "$base $http");

    return $site->reload(drained => 30);
}

# Lets that many periodic inspections run. Unlike a diagnostics request, a scrape starts no check.

sub inspections {
    my ($count) = @_;

    for (1 .. $count) {
        my $calls = $primary->calls('time');

        $timers->advance(5);
        wait_for { gauge(); $primary->calls('time') >= $calls + $site->{workers} };
    }

    return;
}

sub await_gauge {
    my ($value, $inspections) = @_;

    for (1 .. $inspections) {
        last if gauge() eq $value;
        inspections(1);
    }

    return gauge() eq $value || wait_at_most { gauge() eq $value } 2;
}

subtest 'a safe replica' => sub {
    await_replicas();
    is(reported('error|warn|replica_persistence|not_checked'), '', 'is no finding');
    is(gauge(), 0, 'and the gauge says so');
    ok(wait_for(sub { $replica->command(qw/CLIENT LIST/) !~ /ngx_queues/ }), 'no connection stays');
};

subtest 'each unsafe setting' => sub {
    for my $case (
        [ 'no_aof', qw/appendonly no appendfsync everysec/ ],
        [ 'appendfsync', qw/appendfsync everysec/ ],
        [ 'appendfsync', qw/no-appendfsync-on-rewrite yes/ ],
        [ 'eviction', qw/maxmemory-policy allkeys-lru/ ],
        [ 'no_aof and eviction', qw/appendonly no maxmemory-policy allkeys-lfu/ ])
    {
        my ($checks, @settings) = @$case;

        set(@settings);
        is(unsafe(), "$address fails $checks", "@settings");

        my ($command) = (findings($site, 'unsafe_replica'))[0]{fix} =~ /^on \Q$address\E, run "(.*?)"/;

        $replica->command(split ' ', $command);
        is(unsafe(), '', 'its fix ends the finding');
    }
};

subtest 'while a replica is unsafe' => sub {
    my $before = logged();

    set(qw/appendonly no/);

    my $doctor = NgxQueues::Cli->new(server => $site)->run('doctor');

    is($doctor->{status}, 1, 'doctor fails');
    like($doctor->{out}, qr/^warn: unsafe_replica \(\Q${\ $primary->tcp_address}\E\)\n  replica \Q$address\E fails/m,
         'and names the shard and the replica');
    is(refusal($site) . health($site), 200, 'sends and the health check pass');
    is(risks($site)->{no_aof}, 0, 'and so does the primary');

    # Each worker answers while the others are stopped.

    my @workers = $site->worker_pids;
    my @gauges;

    for my $worker (@workers) {
        for my $other (grep { $_ != $worker } @workers) {
            kill STOP => $other;
            wait_for { slurp("/proc/$other/stat") =~ /\) T / };
        }

        push @gauges, gauge();
        kill CONT => @workers;
    }

    is("@gauges", '1 1 1', 'every worker has the gauge');

    findings($site) for 1 .. 5;
    is(logged() - $before, 1, 'the log has the finding once');

    reload('');
    is(unsafe(), "$address fails no_aof", 'it outlasts a reload');
};

subtest 'queues_redis_accept' => sub {
    reload('queues_redis_accept appendfsync;');
    like((findings($site, 'unsafe_replica'))[0]{fix}, qr/"CONFIG SET appendonly yes"/, 'the fix omits an accepted check');

    reload('queues_redis_accept no_aof;');
    is(unsafe(), '', 'an accepted check does not fail');

    set(qw/maxmemory-policy allkeys-lru/);
    is(unsafe(), "$address fails eviction", 'the others still do');

    reload('queues_redis_accept unsafe_replica;');
    is(unsafe() . gauge(), 'absent', 'unless the finding is accepted');

    reload('');
    ok(wait_for(sub { gauge() eq '1' }), 'a new worker checks without a request');
};

subtest 'a replica that is never promoted' => sub {
    set(qw/replica-priority 0/);
    is(reported('unsafe_replica|replica_persistence'), '', 'is skipped');
    set(qw/replica-priority 100/, @SAFE);
};

subtest 'the period' => sub {
    inspections(2);
    is(unsafe(), '', 'the replica is safe');

    my $reads = $replica->calls('config|get');

    set(qw/appendfsync no/);
    inspections(5);
    is($replica->calls('config|get'), $reads, 'five inspections do not read it again');
    ok(await_gauge(1, 7), 'a change shows within a minute');

    inspections(3);
    is($replica->calls('config|get'), $reads + 2, 'one worker has read it');
    set(@SAFE);
};

subtest 'a replica that the node cannot read' => sub {
    my $log = length $site->error_log;
    my $unread = qr/this node cannot read the settings that replica \Q$address\E would have after a failover/;

    $replica->command(qw/ACL SETUSER queues off/);
    like(reported('replica_persistence'), qr/^$unread: Redis rejected the user name or password/, 'a rejected password');
    is(gauge(), 'absent', 'leaves the gauge unknown');

    $replica->command(qw/ACL SETUSER queues on -info/);
    like(reported('replica_persistence'), qr/^$unread: it denies INFO$/, 'a denied INFO');

    $replica->command(qw/ACL SETUSER queues +info -config|get/);
    like(reported('replica_persistence'), qr/^$unread: it denies CONFIG GET appendfsync$/, 'a denied CONFIG GET');

    $replica->command(qw/ACL SETUSER queues +config|get/);
    is(reported('replica_persistence'), '', 'the repair ends the finding');
    unlike(substr($site->error_log, $log), qr/\[(?:error|warn)\]/, 'none of this is logged');
};

subtest 'the documented ACL' => sub {
    $_->command(qw/ACL SETUSER queues -config|get/) for $redis->nodes;
    $replica->command(qw/ACL LOG RESET/);

    like(reported('not_checked'), qr/^appendfsync: /, 'appendfsync is not checked');
    is(reported('replica_persistence'), '', 'but the replica is read');
    is_deeply($replica->command(qw/ACL LOG/), [], 'without a denied command');

    set(qw/appendonly no/);
    is(unsafe(), "$address fails no_aof", 'the other checks run');
    set(@SAFE);
    is(unsafe(), '', 'and pass again');
};

subtest 'a new replica' => sub {
    my $spare = $redis->new_spare;

    # 200 keys at 0.5 s each keep it loading.

    $primary->command(MSET => map { ("ngxq:pad$_" => 'x' x 2000) } 1 .. 200);
    $primary->command(qw/CONFIG SET rdbcompression no/);
    $spare->command(qw/CONFIG SET key-load-delay 500000 loading-process-events-interval-bytes 1024/);
    $redis->attach($spare, $primary);

    wait_for { $spare->cli(qw/INFO persistence/) =~ /^loading:1/m };
    wait_for { $primary->command(qw/INFO replication/) =~ /port=${\ $spare->port},state=online/ };
    is(reported('unsafe_replica|replica_persistence'), '', 'is skipped while it loads');

    $spare->cli(qw/ACL SETUSER queues -ping/);
    is(reported('unsafe_replica|replica_persistence'), '', 'also for a user without PING');

    $spare->cli(qw/CONFIG SET maxmemory-policy allkeys-lru key-load-delay 0/);
    await_replicas();
    ok(await_gauge(1, 4), 'is checked soon after that, without a request');

    set(qw/appendonly no/);
    is_deeply([ sort split /, /, unsafe() ],
              [ sort "$address fails no_aof", $spare->tcp_address . ' fails eviction' ], 'each replica has a finding');

    # Only the loss of a replica that the first worker has seen in sync starts a survey.

    set(@SAFE);
    inspections(2);
    $spare->kill;
    ok(await_gauge(0, 4), 'the finding ends when the replica is gone');
    $primary->command(UNLINK => map { "ngxq:pad$_" } 1 .. 200);
};

subtest 'a replica that does not respond' => sub {
    $replica->command(qw/CLIENT PAUSE 600000 ALL/);
    $base =~ s/timeout 120s/timeout 2s/;
    reload('queues_redis_connect_timeout 600s;');

    like(reported('not_checked'), qr/\bunsafe_replica\b/, 'is not checked');
    ok($site->quit, 'and its connection does not delay the exit');
};

$site->finish;

done_testing;
