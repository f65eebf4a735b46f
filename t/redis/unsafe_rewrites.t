#!/usr/bin/perl

# A restart ignores the AOF until its first rewrite has ended, also after a full sync.
# With "no-appendfsync-on-rewrite yes", Redis also does not sync during a snapshot or a later rewrite.

use strict;
use warnings;

use List::Util 'any';
use Test::More;

use NgxQueues::Clock;
use NgxQueues::Findings 'findings';
use NgxQueues::ManagedProxy;
use NgxQueues::Process 'children';
use NgxQueues::RedisSentinel;
use NgxQueues::Unsafe qw/stock_redis safe_redis site refusal apply_commands bodies crash/;
use NgxQueues::Wait;

# Redis takes SIGUSR1 for a cancellation, and reports no error.

sub cancel_child { my ($redis) = @_; return kill USR1 => children($redis->pid) }

# Lets a replica that has had an AOF copy its primary again. The rewrite after that never ends.

sub resync {
    my ($replica, $primary) = @_;

    $replica->await_rewrite;
    $replica->rewrite_aof;
    $replica->follow(undef);
    $replica->command(qw/SET diverged 1/);
    $replica->command(qw/CONFIG SET rdb-key-save-delay 60000000/);

    # Valkey needs no rewrite if it has the copy on disk, because that becomes its AOF.

    $replica->command(qw/CONFIG SET repl-diskless-load swapdb/) if $replica->cli(qw/INFO server/) =~ /^valkey_version:/m;
    $replica->follow($primary);

    return $replica->synced;
}

sub end_rewrite {
    my ($redis) = @_;

    $redis->command(qw/CONFIG SET rdb-key-save-delay 0/);
    cancel_child($redis);

    return $redis->await_rewrite;
}

subtest 'sends during the first rewrite' => sub {
    my $redis = stock_redis();
    my $site = site($redis);
    my $unfinished = qr/not finished its first AOF rewrite/;
    my $is_unfinished = sub { any { $_->{message} =~ $unfinished } findings($site, 'no_aof') };

    like(refusal($site), qr/no append-only file/, 'a send is rejected');

    # A snapshot that never ends postpones the rewrite.

    $redis->command(qw/CONFIG SET rdb-key-save-delay 60000000/);
    $redis->command('BGSAVE');
    $redis->command(qw/CONFIG SET appendonly yes appendfsync always/);
    ok($is_unfinished->(), 'doctor reports a rewrite that is scheduled');

    cancel_child($redis);
    wait_for { $redis->cli(qw/INFO persistence/) =~ /aof_rewrite_in_progress:1/ };
    ok($is_unfinished->(), 'and one that runs');
    like(refusal($site), qr/\[no_aof\] Redis has $unfinished.* wait for the AOF rewrite/, 'the error says to wait');

    $site->reload(drained => 30);
    like(refusal($site), $unfinished, 'also by a new worker');

    $redis->command(qw/CONFIG SET appendonly no rdb-key-save-delay 0/);
    $redis->command(qw/CONFIG SET appendonly yes/);
    ok(wait_for(sub { refusal($site, 'first') eq '' }), 'a send is stored after the rewrite');

    $redis->command(qw/CONFIG SET rdb-key-save-delay 60000000/);
    $redis->command('BGREWRITEAOF');
    is(scalar findings($site, 'no_aof'), 0, 'a later rewrite fails no check');
    is(refusal($site, 'second'), '', 'and stops no send');

    $site->reload(drained => 30);
    is(refusal($site, 'third'), '', 'also of a new worker');

    cancel_child($redis);
    crash($site, qw/--appendonly yes --appendfsync always/);
    is(bodies($site), 'first second third', 'a crash keeps them');
    $site->finish;
};

subtest 'a server that has always had its AOF' => sub {
    my $redis = safe_redis();
    my $site = site($redis);

    is(refusal($site, 'first'), '', 'a send is stored');

    $redis->command(qw/CONFIG SET rdb-key-save-delay 60000000/);
    $redis->command('BGREWRITEAOF');
    is(scalar findings($site, 'no_aof'), 0, 'its first rewrite fails no check');

    cancel_child($redis);
    $site->finish;
};

subtest 'a second rewrite before the next inspection' => sub {
    my $redis = stock_redis();
    my $site = site($redis, timers => NgxQueues::Clock->new(monotonic => 1));

    $redis->command(qw/CONFIG SET rdb-key-save-delay 60000000/);
    $redis->command(qw/CONFIG SET appendonly yes appendfsync always/);
    is(scalar findings($site, 'no_aof'), 1, 'the first one fails the check');

    end_rewrite($redis);
    $redis->command(qw/CONFIG SET rdb-key-save-delay 60000000/);
    $redis->command('BGREWRITEAOF');
    is(scalar findings($site, 'no_aof'), 0, 'the second one does not');

    end_rewrite($redis);
    $site->finish;
};

subtest 'a promotion after a full sync' => sub {
    my ($redis, $other) = map { safe_redis(qw/--repl-diskless-sync-delay 0/) } 1, 2;
    my $site = site($redis);

    is(refusal($site, 'first'), '', 'a send is stored');

    $other->follow($redis);
    $other->synced;
    $other->follow(undef);
    resync($redis, $other);
    $redis->follow(undef);

    ok(wait_for(sub { findings($site, 'no_aof') }), 'doctor reports the rewrite');
    like(refusal($site), qr/\[no_aof\] Redis has not finished its first AOF rewrite/, 'a send is rejected');

    $site->reload(drained => 30);
    like(refusal($site), qr/\[no_aof\]/, 'also by a new worker');

    end_rewrite($redis);
    ok(wait_for(sub { refusal($site, 'second') eq '' }), 'a send is stored after the rewrite');

    # The number of keys identifies the copy's rewrite, and a send adds no key.

    $redis->command(MSET => map { ("ngxq:padding:$_", 1) } 1 .. 50);
    $redis->command(qw/CONFIG SET rdb-key-save-delay 60000000/);
    $redis->command('BGREWRITEAOF');
    $site->reload(drained => 30);
    is(refusal($site, 'third'), '', 'a later rewrite stops no send of a new worker');

    cancel_child($redis);
    crash($site);
    is(bodies($site), 'first second third', 'a crash keeps them');
    $site->finish;
};

subtest 'the same with Sentinel' => sub {
    my $redis = NgxQueues::RedisSentinel->new(replicas => 2, aof => 1, config => [qw/--appendfsync always/]);
    my $primary = $redis->primary;
    my ($promoted, $other) = $redis->replicas_of($primary);
    my $site = site($redis);

    $other->command(qw/CONFIG SET replica-priority 0/);
    resync($promoted, $primary);

    my ($sentinel) = $redis->sentinels;

    wait_for { $sentinel->cli(qw/SENTINEL REPLICAS queues/) =~ /^slave-priority\n0$/m } 60;
    $redis->synced;
    $primary->kill;
    is($redis->fail_over, $promoted, 'the replica is promoted during its rewrite');

    ok(wait_for(sub { refusal($site) eq '' }), 'a send that a replica confirms is stored');
    is(scalar findings($site, 'no_aof'), 0, 'and no check fails');

    $site->configure(http => "$site->{http} queues_redis_replicas off;");
    $site->reload(drained => 30);
    like(refusal($site), qr/\[no_aof\]/, 'a send that waits for no replica is rejected');

    end_rewrite($promoted);
    $site->finish;
};

subtest 'sends during a snapshot' => sub {
    my $redis = safe_redis(qw/--no-appendfsync-on-rewrite yes/);
    my $site = site($redis);

    $redis->command(qw/CONFIG SET rdb-key-save-delay 60000000/);
    $redis->command('BGSAVE');

    my @texts = map { refusal($site) } 1 .. 50;
    my ($finding) = findings($site, 'appendfsync');

    is(scalar(grep { /\[appendfsync\] no-appendfsync-on-rewrite is `yes`/ } @texts), 50, 'each error names the setting');
    is(bodies($site), '', 'nothing is stored');
    like($finding->{message}, qr/^no-appendfsync-on-rewrite is "yes"/, 'doctor names it too');
    is(scalar(() = $site->error_log =~ /\(check "appendfsync"/g), 1, 'the next inspections do not log it again');

    for my $check (qw/appendfsync no_aof/) {
        $site->configure(accept => $check);
        $site->reload(drained => 30);
        is(refusal($site, $check), '', "accepting $check lifts the check");
    }

    $site->finish;

    # A killed Redis would leave its slow child behind.

    $redis->command(qw/CONFIG SET rdb-key-save-delay 0/);
    $redis->shutdown;
};

for my $options ([qw/--appendonly yes --appendfsync always/], [qw/--appendonly yes/], [qw/--appendonly no/]) {
    subtest "one fix for no-appendfsync-on-rewrite and @$options" => sub {
        my $site = site(stock_redis(@$options, qw/--no-appendfsync-on-rewrite yes/));
        my $text = refusal($site);

        isnt($text, '', 'a send is rejected');
        apply_commands($site, $text);
        is(refusal($site, 'first'), '', 'the command is enough');

        crash($site, split ' ', ($text =~ /`(--.*?)`/)[0]);
        is(refusal($site, 'second'), '', 'and after a restart, so are the options');
        is(bodies($site), 'first second', 'both are stored');
        $site->finish;
    };
}

for ([ 'rejects', show_only => 'appendfsync' ], [ 'omits', reject => 'no-appendfsync-on-rewrite' ]) {
    my ($verb, $method, $name) = @$_;

    subtest "a service that $verb other settings than appendfsync" => sub {
        my $redis = safe_redis(qw/--no-appendfsync-on-rewrite yes/);
        my $proxy = NgxQueues::ManagedProxy->new($redis);

        $proxy->$method($name);

        my $site = site(0, http => 'queues_redis ' . $proxy->address . ';');

        is(refusal($site), '', 'a send is stored');
        unlike(join('', map { $_->{message} } findings($site, 'not_checked')), qr/appendfsync/, 'the check counts as done');

        $redis->command(qw/CONFIG SET appendfsync no/);
        like(join('', map { $_->{message} } findings($site, 'appendfsync')), qr/^appendfsync is "no"/, 'and can fail');
        $site->finish;
    };
}

done_testing;
