#!/usr/bin/perl

# What projects may store beside a cache before the first eviction, and what the records
# of finished jobs leave to archives.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups 'receive_from';
use NgxQueues::Wait;

NgxQueues::Functions::start();

my $MAXMEMORY = 64 * 1024 * 1024;
my $BODY = 'x' x 32_000;
my $PERCENT = $MAXMEMORY / 100 / 32_768;        # bodies
my $serial = 0;

sub info { return $r->call('INFO') =~ /^$_[0]:(\d+)/m ? $1 : undef }
sub used { return 100 * info('used_memory') / $MAXMEMORY }

# A purge or a deletion unlinks its keys, and Redis frees them in another thread.
sub wait_until_freed { return wait_for { !info('lazyfree_pending_objects') } }

sub near {
    my ($got, $expected, $tolerance, $name) = @_;

    return ok(abs($got - $expected) <= $tolerance, sprintf '%s (%.1f%%)', $name, $got);
}

# Loses what a restart or a failover does.
sub restart {
    $r->call(@$_) for [qw/FUNCTION FLUSH/], [qw/CONFIG RESETSTAT/];

    return $r->load_library(NgxQueues::Functions::folder());
}

sub scenario {
    my ($name, $policy, $code) = @_;

    local $NgxQueues::Functions::limit = $MAXMEMORY;

    $r->call('FLUSHALL');
    $r->call(qw/CONFIG SET maxmemory/, $MAXMEMORY, 'maxmemory-policy', $policy);
    restart();
    create($_) for qw/inbox archive/;

    return subtest $name => $code;
}

sub in_project {
    my ($name, $code) = @_;

    local $NgxQueues::Functions::root = "ngxq:{acme/$name}";

    return $code->();
}

sub cache { return $r->call(SET => 'cache:' . ++$serial, $BODY x 4, EX => 86_400) }
sub cache_to { cache() while used() < $_[0]; return }
sub overfill_cache { return map { cache() } 1 .. 30 * $PERCENT }

sub send_one {
    my (%options) = @_;

    advance(0.11);

    return !ref send_by('send_standard', 'ninbox', 0, \%options, $BODY, '');
}

sub store { return map { send_one() } 1 .. $_[0] * $PERCENT }
sub enqueue { return send_one(reserve => 1) }

# Returns the percentage of maxmemory that was stored until the first failure.
sub flood {
    my ($send, $count) = ($_[0] // \&enqueue, 0);

    $count++ while $count < 100 * $PERCENT && $send->();

    return $count / $PERCENT;
}

sub copy {
    my $count = sub { named('queue_count', 'narchive')->{visible} };
    my $before = $count->();

    send_one(archive => 'narchive');
    f('queue_purge', 'ninbox');
    wait_until_freed();

    return $count->() > $before;
}

sub finish_jobs {
    my ($percent) = @_;
    my $queue = create('jobs', fr => 3600);

    for (1 .. $percent * $PERCENT / 4) {
        advance(0.11);
        put($queue, '', 'x');

        my ($job) = receive_from($queue, 1);

        f('reply_ack', $queue, 1, @$job{qw/token id/}, "200\r\n\r\n" . $BODY x 4);
    }

    return;
}

scenario 'a cache that levels off', 'volatile-lru', sub {
    enqueue();
    store(6);
    cache_to(93);
    near(flood(), 2.5, 0.5, 'the projects can grow');
    advance(60);
    tend();
    near(flood(), 0, 0.5, 'only once');

    $r->call(DEL => @{ $r->call(KEYS => 'cache:*') });
    advance(60);
    tend();
    cache_to(93);
    near(flood(), 2.5, 0.5, 'and again after Redis was below 90%');
    ok(!copy(), 'archives get no part of that');
};

scenario 'a backlog that shrinks', 'volatile-lru', sub {
    store(4);
    cache_to(96);
    ok(enqueue(), 'the inbox works');
    f('queue_purge', 'ninbox');
    wait_until_freed();
    advance(60);
    tend();
    near(flood(), 2.5, 0.5, 'growth counts from the lowest total');
};

scenario 'a restart', 'volatile-lru', sub {
    in_project(other => sub { create('inbox'); store(6) });
    store(6);
    cache_to(93);
    restart();
    ok(enqueue(), 'the inbox works');
    in_project(other => \&tend);
    near(flood(), 2.5, 0.5, "another project's first size is no growth");
    near(in_project(other => \&flood), 0, 0.5, 'the projects share the allowance');
};

scenario 'CONFIG RESETSTAT', 'volatile-lru', sub {
    overfill_cache();
    enqueue() for 1 .. 24 * $PERCENT;
    $r->call(DEL => @{ $r->call(KEYS => 'cache:*') }[0 .. 30]);
    $r->call(qw/CONFIG RESETSTAT/);
    advance(60);
    near(flood(), 1, 0.6, 'the projects can grow, within their quarter');
};

scenario 'a flood beside permanent data', 'volatile-lru', sub {
    $r->call(SET => "session:$_", 'x', EX => 86_400) for 1 .. 500;
    $r->call(SET => 'permanent:' . ++$serial, $BODY x 4) while used() < 85;
    flood();
    near(used(), 92, 1.5, 'stops');
    is(info('evicted_keys'), 0, 'and evicts no session');
};

scenario 'records and half of maxmemory', 'noeviction', sub {
    finish_jobs(10);
    in_project(other => sub { finish_jobs(10) });
    cache_to(68);
    ok(copy(), 'the records of all projects are exempt');
    restart();
    advance(60);
    in_project($_ => \&tend) for qw/shop other/;
    ok(copy(), 'also after a restart');
    in_project(other => sub { f('queue_delete', 'njobs') });
    wait_until_freed();
    cache_to(68);
    ok(!copy(), 'other data in their place counts');
};

scenario 'records of many projects', 'noeviction', sub {
    in_project($_ => sub { finish_jobs(15) }) for qw/a b c/;
    cache_to(76);
    flood(\&copy);
    near(used(), 80, 1.5, 'copies leave room for requests');
};

scenario 'records alone', 'noeviction', sub {
    in_project($_ => sub { finish_jobs(20) }) for qw/a b c d/;
    near(used(), 70, 4, 'stay below the 75% of memory_high');
};

scenario 'records beside a cache', 'volatile-lru', sub {
    finish_jobs(12);
    overfill_cache();
    near(flood(\&copy), 5, 1, 'copies are stored until the projects use a fifth');
    ok(enqueue(), 'which leaves room for requests');
};

done_testing;
