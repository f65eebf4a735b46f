#!/usr/bin/perl

# The checks that stop sends leave healthy sites alone, and no send hangs on an inspection.

use strict;
use warnings;

use File::Copy 'copy';
use Test::More;

use NgxQueues::Findings qw/documented_acl findings/;
use NgxQueues::Process qw/spawn stop temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Restarts 'skips_denied_writes';
use NgxQueues::SlowLink;
use NgxQueues::Unsafe qw/stock_redis safe_redis site await_queue login refusal failing bodies fill_cache health $JOBS/;
use NgxQueues::Wait;

my @SAFE = qw/--appendonly yes --appendfsync always/;
my $CHECKS_DEFAULT = skips_denied_writes(stock_redis());

sub not_checked { my ($site) = @_; return join '', map { $_->{message} =~ s/: .*//r } findings($site, 'not_checked') }

sub forget_marks {
    my ($redis) = @_;

    return $redis->command('DEL', 'none', @{ $redis->command(qw/KEYS ngxq:node:*/) });
}

subtest 'the documented ACL' => sub {
    my $redis = safe_redis();
    my $site = site($redis, http => login($redis, 'queues'));

    is(refusal($site), '', 'a send is stored');
    is(not_checked($site), 'appendfsync, shared_database', 'doctor lists the hidden settings') for 1, 2;
    is_deeply($redis->command(qw/ACL LOG/), [], 'the ACL denied nothing');
    $site->finish;
};

subtest 'managed services' => sub {
    my @renamed = map { ('--rename-command', $_, '') } qw/CONFIG SCAN/;
    my $redis = stock_redis(qw/--appendonly yes/, @renamed);

    fill_cache($redis, 10);

    my $site = site($redis);

    is(refusal($site), '', 'without CONFIG and SCAN, sends are stored');
    is(not_checked($site), 'appendfsync, shared_database', 'and doctor says what it cannot see');
    $site->finish;

    $redis = stock_redis(qw/--maxmemory 1gb --maxmemory-policy volatile-lru/, @renamed);
    fill_cache($redis, 2);
    $site = site($redis, accept => 'no_aof', http => login($redis, 'queues', '~* &* +@all -acl'));
    is(refusal($site), '', 'a service without an AOF needs only no_aof, even without ACL');
    $site->finish;

    $redis = safe_redis(qw/--rename-command ACL/, '');
    fill_cache($redis, 2);
    $site = site($redis);
    is(refusal($site), '', '"default" needs no ACL command, and a provider may keep two keys');
    $site->finish;

    $redis = stock_redis(qw/--rename-command INFO/, '');
    $site = site($redis);
    is(failing(refusal($site)), 'no_info', 'a service without INFO');
    $site->configure(accept => 'no_info');
    $site->reload(drained => 30);
    is(refusal($site), '', 'needs no_info');
    $site->finish;
};

subtest 'fields that INFO lacks' => sub {
    my $redis = stock_redis(qw/--maxmemory 1gb --maxmemory-policy allkeys-lru/);
    my $link = NgxQueues::SlowLink->new(to => $redis->port, rate => 1e9);

    $link->call(set => hide => 'aof_enabled|maxmemory_policy');

    my $site = site(0, http => login($redis, 'queues', '~* &* +@all -acl') . 'queues_redis 127.0.0.1:' . $link->port . ';');

    is(refusal($site), '', 'they stop nothing');
    like(not_checked($site), qr/^no_aof, appendfsync, eviction/, 'doctor lists their checks');
    $site->finish;
};

subtest 'stored data without loss marks' => sub {
    for my $dump (glob "$NgxQueues::Process::top/t/data/stored/{0.1.0,0.3.0,0.11.0}/dump.rdb") {
        my $redis = NgxQueues::RedisServer->new(start => 0);

        copy($dump, $redis->dir) or die "$dump: $!\n";
        $redis->start;
        forget_marks($redis);
        fill_cache($redis, 100_000);

        my $site = site($redis, accept => 'no_aof');
        my ($finding) = findings($site, 'shared_database');

        like("$finding->{level}: $finding->{fix}", qr/^warn: move that program/, $dump =~ s{.*/stored/}{}r);
        is(refusal($site), '', 'sends are stored');
        $site->finish;
    }
};

subtest 'each kind of message counts as use' => sub {
    my $queues = $JOBS =~ s{/jobs}{}r;
    my @publish = ('/v1/projects/p/topics/topic:publish', { messages => [{ data => 'eA==' }] });
    my %stores = (
        delayed => sub { $_[0]->post("$JOBS/messages", { body => 'x', delaySeconds => 900 }) },
        purged => sub { $_[0]->post("$JOBS/messages", { body => 'x' }); $_[0]->post("$JOBS/purge", {}) },
        fifo => sub { $_[0]->post("$queues/fifo/messages", { body => 'x', groupId => 'g', deduplicationId => 'd' }) },
        log => sub { $_[0]->post('/api/v1/push', { items => [{ queue => 'log', payload => 1 }] }) },
        topic => sub {
            $_[0]->put('/v1/projects/p/topics/topic', { messageRetentionDuration => '600s' });
            $_[0]->post(@publish);
        },
        subscription => sub {
            $_[0]->put('/v1/projects/p/topics/topic', {});
            $_[0]->put('/v1/projects/p/subscriptions/sub', { topic => 'projects/p/topics/topic' });
            $_[0]->post(@publish);
        },
    );

    for my $kind (sort keys %stores) {
        my $redis = safe_redis();
        my $site = site($redis, http => 'queues_queue o/p/fifo fifo;');

        cmp_ok($stores{$kind}->($site->client)->{status}, '<', 300, "$kind: stored");
        wait_for { $redis->command(qw/ZCARD ngxq:known/) };
        $site->quit;
        forget_marks($redis);
        fill_cache($redis, 20_000);
        $site->start;
        is(refusal($site), '', "$kind: sends continue");
        $site->finish;
    }
};

subtest 'loading' => sub {
    my $redis = safe_redis(qw/--enable-debug-command yes --loading-process-events-interval-bytes 1024/);
    my $site = site($redis);

    is(refusal($site, 'kept'), '', 'a send is stored');
    $redis->command(SET => "ngxq:filler:$_", join '', map { rand } 1 .. 100) for 1 .. 200;
    $redis->rewrite_aof;

    my $offset = length $site->error_log;
    my $debug = $redis->client;

    $redis->command(qw/CONFIG SET key-load-delay 100000/);
    $debug->put(qw/DEBUG LOADAOF/);
    wait_for { $redis->cli(qw/INFO persistence/) =~ /^loading:1/m };
    is(scalar findings($site, 'no_aof'), 0, 'a Redis that loads its AOF has one');
    like(refusal($site), qr/^Redis is unavailable/, 'it is only unavailable');

    $redis->cli(qw/CONFIG SET key-load-delay 0/);
    ok(wait_for(sub { refusal($site) eq '' }, 60), 'until it has finished');
    unlike(substr($site->error_log, $offset), qr/no_aof/, 'the log has no false finding');
    $site->finish;
};

subtest 'a promoted replica, and a second deployment' => sub {
    my $primary = safe_redis();
    my $replica = NgxQueues::RedisServer->new(own_persistence => 1, port => 1, replica_of => $primary, config => \@SAFE);
    my $site = site($primary);

    ok(wait_for(sub { refusal($site, 'kept') eq '' }), 'the primary stores a message');
    fill_cache($primary, 10);
    wait_for { $replica->command(qw/EXISTS cache:1/) };
    $replica->follow(undef);

    my $promoted = site($replica);

    is(refusal($promoted), '', 'so does its replica, in a database that is now shared');

    my $second = site($replica, http => 'queues_redis_database 1;');

    is(refusal($second), '', "another database's keys do not count");
    $_->finish for $site, $promoted, $second;
};

subtest 'a backup without WAIT' => sub {
    my $redis = safe_redis(qw/--rdb-key-save-delay 60000000 --repl-diskless-sync-delay 0/);
    my $site = site($redis, http => login($redis, 'queues', documented_acl() . ' -wait'));
    my $dir = temp_dir();
    my $backup = spawn({ out => "$dir/out" }, 'redis-cli', $redis->where, '--rdb', "$dir/dump.rdb");

    ok(wait_for(sub { $redis->command(qw/INFO replication/) =~ /port=0/ }), 'Redis lists it as a replica');
    is(scalar findings($site, 'missing_commands'), 0, 'nginx does not');
    is(refusal($site), '', 'sends are stored');
    stop($backup, 'KILL', 10);
    $site->finish;
};

subtest 'sends keep their order while the first inspection finds a replica' => sub {
    my $redis = safe_redis();
    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $redis);
    my $link = NgxQueues::SlowLink->new(to => $redis->port, rate => 1e9);
    my $site = site(0, http => 'queues_redis_timeout 60s; queues_redis 127.0.0.1:' . $link->port . ';');
    my @requests;

    # The worker has read a request once it has responded to a later one.

    my $send = sub {
        push @requests, $site->client->start(POST => "$JOBS/messages", { body => $_[0] }, fresh => 1, timeout => 60);
        $site->client->get('/v1/none', fresh => 1);
    };
    my $advance = sub {
        my ($text, $command, $action) = @_;
        my $calls = $redis->calls($command);

        $link->call(set => hold => $text);
        $action->();
        wait_for { $redis->calls($command) > $calls } or die "nginx does not send $command\n";
    };

    $replica->synced;
    await_queue($site);
    $site->quit;
    $advance->('check_settings', 'scan', sub { $site->start });
    $send->('first');

    # INFO gets through. The verdict and the new connection for sends are held.

    $advance->("\r\n", 'config|get', sub { });
    $send->('second');
    $link->call(set => hold => undef);

    is(join(' ', map { $_->{status} } $site->client->wait_all(\@requests, 60)), '201 201', 'both are confirmed');
    is(bodies($site), 'first second', 'in order');
    $site->finish;
};

subtest 'an inspection that stalls or fails' => sub {
    my $redis = safe_redis();
    my $link = NgxQueues::SlowLink->new(to => $redis->port, rate => 1e9);
    my $site = site(0, http => 'queues_redis_timeout 1s; queues_redis 127.0.0.1:' . $link->port . ';');
    my $inspections = $redis->calls('config|get');

    $link->call(set => hold => 'appendfsync');
    $redis->command(qw/CLIENT KILL TYPE normal/);
    wait_for { $redis->calls('config|get') > $inspections };
    like(refusal($site, 'early'), qr/^Redis is unavailable/, 'a send waits for the inspection, up to its timeout');

    $link->call(set => hold => undef);
    ok(wait_for(sub { $site->client->get($JOBS)->{status} == 200 }), 'Redis responds again');
    is(bodies($site), '', 'the send did not reach it');

    $redis->command(qw/FUNCTION FLUSH/);
    is(scalar findings($site, 'default_user|no_aof|appendfsync'), 0, 'a flushed library fails no check');
    ok(wait_for(sub { refusal($site) eq '' }), 'and sends continue');
    $site->finish;
};

subtest 'a Redis that is busy at the inspection' => sub {
    my $redis = stock_redis(qw/--busy-reply-threshold 10/);
    my $site = site($redis);
    my $script = $redis->client;

    $script->put(EVAL => 'while true do end', 0);
    wait_for { $redis->cli('PING') =~ /^BUSY/ };
    ok(wait_for(sub { refusal($site) =~ /^Redis is unavailable/ }), 'a send fails');
    like($site->error_log, qr/request failed: Redis is busy/, 'for that reason, and not at its timeout');

    $redis->cli(qw/SCRIPT KILL/);
    ok(wait_for(sub { failing(refusal($site)) eq 'no_aof' }), 'the check applies again');
    is(bodies($site), '', 'and no send has passed meanwhile');
    $site->finish;
};

subtest 'the cost of a send' => sub {
    my $redis = safe_redis();
    my $site = site($redis);

    refusal($site);

    my %before = map { $_ => $redis->calls($_) } qw/scan config|get acl|dryrun/;
    my $start = time;

    refusal($site) for 1 .. 50;

    my $inspections = 2 + (time - $start) / 5;

    cmp_ok($redis->calls('scan') - $before{scan}, '<=', $inspections, 'only inspections run SCAN');
    cmp_ok($redis->calls('config|get') - $before{'config|get'}, '<=', 2 * $inspections, 'and read their two settings');
    is($redis->calls('wait'), 0, 'there is no WAIT');
    is($before{'acl|dryrun'}, $CHECKS_DEFAULT ? 20 : 0, 'the first inspection has tried each stored command');
    $site->finish;
};

done_testing;
