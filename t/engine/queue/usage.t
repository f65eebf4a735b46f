#!/usr/bin/perl

# The measurement of a project's memory agrees with what Redis allocated, for
# every kind of resource and for mixed message sizes, and runs in bounded steps.

use strict;
use warnings;

use FindBin;
use JSON::PP qw(decode_json);
use List::Util qw/sum uniq/;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::Logs;
use NgxQueues::Process qw/slurp/;
use NgxQueues::RedisMemory qw/used_memory has_compact_entries understates_streams/;
use NgxQueues::Topics;

NgxQueues::Functions::start();

my ($small, $large) = ('s' x 200, 'L' x 200_000);

sub fresh { $r->call('FLUSHALL', 'SYNC') }
sub field { $r->call('HGET', "$root:u", $_[0]) }
sub largest { map { "$_->[0] $_->[1]" } @{ decode_json(field('largest')) } }

# Runs a pass, and returns its number of steps.
sub pass_steps {
    my $steps = 1;

    if (!field('pass')) {
        $r->call('HDEL', "$root:u", 'took');
        f('metrics_queues', '', 0);
    }

    while (field('pass')) {
        f('maintain', 'worker', 20);
        die "the pass does not end\n" if ++$steps > 1000;
    }

    return $steps;
}

sub measured { pass_steps(); field('bytes') }

# Every element of every key, and the rounding that MEMORY USAGE omits
sub actual {
    my ($bytes, $stream_rounding) = (0, understates_streams($r) ? 1.125 : 1);

    for my $key (@{ $r->call('KEYS', "$root:*") }) {
        my $encoding = $r->call('OBJECT', 'ENCODING', $key);
        my $length = { hashtable => 'HLEN', skiplist => 'ZCARD' }->{$encoding};

        $bytes += $r->call('MEMORY', 'USAGE', $key, 'SAMPLES', 0)
                  * ($encoding eq 'stream' ? $stream_rounding : 1);
        $bytes += 8 * $r->call($length, $key) if $length;
    }

    return $bytes;
}

sub is_near {
    my ($got, $expected, $tolerance, $name) = @_;

    ok(abs($got - $expected) <= $tolerance * $expected, $name)
        or diag("got $got, expected $expected");
}

sub is_measured { is_near(measured(), actual(), $_[1] // 0.05, $_[0]) }

# Deletes all keys, and compares the measurement with the memory that this frees.
sub is_freed {
    my ($name, $min, $max) = @_;
    my ($bytes, $before) = (measured(), used_memory($r));

    fresh();

    my $ratio = $bytes / ($before - used_memory($r));

    ok($ratio >= $min && $ratio <= $max, sprintf '%s: %.3f times the memory', $name, $ratio);
}

sub put_small { put($_[0], '', ($small) x 1000) for 1 .. $_[1] / 1000 }
sub put_large { put($_[0], '', $large) for 1 .. $_[1] }

subtest 'standard queues with mixed sizes' => sub {
    fresh();

    my $queue = create('growing');

    put_small($queue, 5000);
    put_large($queue, 100);
    is_measured('small, then large');

    $queue = create('shrinking');
    put_large($queue, 50);
    put_small($queue, 5000);
    put($queue, 60, ($large) x 10);
    take($queue, 100);
    is_measured('large, then small; delayed and in flight');
    is_deeply([ largest() ], [ 'queue growing', 'queue shrinking' ], 'by size');

    f('queue_purge', $_) for qw(ngrowing nshrinking);
    cmp_ok(measured(), '<', 10_000, 'a purge frees it');
    f('queue_delete', $_) for qw(ngrowing nshrinking);
    pass_steps();
    is($r->call('EXISTS', "$root:u"), 0, 'an empty project keeps no record');
};

subtest 'FIFO queues' => sub {
    fresh();

    my $queue = create('fifo', kind => 'fifo');

    put_fifo($queue, "group-$_", ($small) x 100) for 1 .. 50;
    put_fifo($queue, 'large', $large) for 1 .. 50;
    is_measured('mixed sizes');

    f('queue_purge', 'nfifo');
    cmp_ok(actual(), '>', 300_000, 'deduplication records survive a purge');
    is_measured('and are counted', 0.1);
};

subtest 'used_memory' => sub {
    fresh();

    my $queue = create('mixed');

    put_small($queue, 5000);
    put_large($queue, 20);
    is_freed('a standard queue', 0.95, 1.05);

    $queue = create('tiny', kind => 'fifo');
    put_fifo($queue, "group-$_", ('x') x 100) for 1 .. 100;
    is_freed('tiny FIFO messages', 0.95, has_compact_entries($r) ? 1.4 : 1.05);
};

# The allocator adds almost nothing to 16,000 bytes, and a quarter to the other single sizes.
for my $permission (qw/-memory|usage +memory|usage/) {
    subtest "size classes, $permission" => sub {
        fresh();
        $r->call(qw/ACL SETUSER default/, $permission);

        for my $sizes ([2100], [16_000], [66_000], [2100, 8300, 66_000], [(1000) x 20, 66_000]) {
            my $queue = create('sized');

            put($queue, '', map { 'x' x $_ } @$sizes) for 0 .. 8_000_000 / sum(@$sizes);
            is_freed(join(' and ', uniq @$sizes) . ' bytes', 1 / 1.15, 1 / 0.86);
        }

        put_fifo(create('fifo', kind => 'fifo'), 'g', ('x' x 1000) x 95, ('x' x 66_000) x 5);

        my $bytes = measured();

        $r->call(qw/ACL SETUSER default +memory|usage/);
        $r->call(qw/ACL LOG RESET/);
        is_near($bytes, actual(), 0.13, 'a FIFO queue of mixed sizes');
    };
}

for my $denied (['-memory|usage'], ['-memory|usage', '-xinfo|stream']) {
    subtest "one burst of large messages does not stand for a long queue, @$denied" => sub {
        $r->call(qw/ACL SETUSER default/, @$denied);

        for my $case ([20, 1, 0, 0], [20, 10, 0, 0], [300, 10, 0, 0], [20, 40, 0, 1], [20, 40, 60, 0]) {
            my ($before, $burst, $pause_before, $pause_after) = @$case;

            fresh();

            my $queue = create('burst');

            put($queue, '', ($small) x $before);
            advance($pause_before);
            put_large($queue, $burst);
            advance($pause_after);
            put_small($queue, 20_000);
            is_freed("$burst after $before small ones", 0.4, 1.5);
        }

        $r->call(qw/ACL SETUSER default +memory|usage +xinfo|stream/);
        $r->call(qw/ACL LOG RESET/);
    };
}

subtest 'Pub/Sub' => sub {
    fresh();
    topic('retained', ret => 3600);
    publish('retained', $large) for 1 .. 10;
    is_measured('a topic');

    subscribe('plain', 'retained');
    subscribe('ordered', 'retained', flags => 'o');
    publish('retained', [ $large, key => "k$_" ]) for 1 .. 5;
    is_measured('subscriptions');

    f('snap_create', 'n0000000000' . length, "of-$_", $_, '') for qw(plain ordered);
    is_measured('snapshots');
    is_deeply([ sort(largest()) ],
              [ 'snapshot of-ordered', 'snapshot of-plain', 'subscription ordered',
                'subscription plain', 'topic retained' ], 'each has its kind');
};

subtest 'logs' => sub {
    fresh();

    for my $partition (1 .. 100) {
        log_push('events', "p$partition", map { "$partition-$_-id" } 1 .. 50);
    }

    is_measured('segments and the index of ids', 0.1);

    log_pop('events', group => "g$_", partitions => 100, batch => 1000, auto => 1)
        for 1 .. 60;
    is_measured('more groups than are sampled', 0.1);

    log_push('events', 'large', $_ . 'L' x 50_000) for 1 .. 20;
    log_ack(log_pop('events', lane => 'large', batch => 20), 'd' x 20);
    cmp_ok($r->call('HLEN', lkey('lk', log_q('events'))), '>', 0, 'dead letters');
    is_measured('are counted', 0.1);
};

subtest 'a stream with more nodes than Redis samples' => sub {
    fresh();
    $r->call(qw/CONFIG SET stream-node-max-entries 1/);

    my $queue = create('long');
    my $key = "$root:m:$queue:1";

    put_small($queue, 80_000);
    is_measured('small messages');

    put_large($queue, 150);
    is_measured('large ones at its end', 0.1);

    $r->call('XTRIM', $key, 'MAXLEN', 65_000);
    is_measured('after the oldest are gone', 0.1);
    $r->call(qw/CONFIG SET stream-node-max-entries 100/);
};

subtest 'steps' => sub {
    fresh();
    put(create("q$_"), '', $small) for 1 .. 20;
    is(pass_steps(), 1, 'a small project takes one step');
    put(create("q$_"), '', $small x ($_ == 777 ? 100 : 1)) for 21 .. 1000;

    $r->call('HSET', "$root:u", 'added', 5);
    is(f('metrics_queues', '', 0)->[7], 1, 'a scrape leaves a large one to maintenance');
    $r->call(qw/CONFIG RESETSTAT/);
    cmp_ok(f('maintain', 'worker', 20)->[1], '<', 100, 'the next step is soon');

    my ($calls) = $r->call(qw/INFO commandstats/) =~ /memory\|usage:calls=(\d+)/;

    cmp_ok($calls, '<', 500, 'a step measures only some queues');
    $r->call('HINCRBY', "$root:u", 'added', 7);
    is_measured('all steps together');
    is(field('base'), 5, 'sends during the pass are not written off');
    is(scalar(largest()), 10, 'ten resources are named');
    is((largest())[0], 'queue q777', 'the largest first');
    cmp_ok(f('maintain', 'worker', 20)->[1], '>', 1000, 'then maintenance rests');
    $r->call('HSET', "$root:u", 'took', 10_000);
    is(f('metrics_queues', '', 0)->[7], 0, 'and a scrape does not repeat a costly pass');
    unlike($r->call(qw/INFO commandstats/), qr/cmdstat_scan/, 'without SCAN');
};

subtest 'a full Redis, and damage' => sub {
    fresh();
    put_large(create('big'), 20);

    my $damaged = create('damaged');

    $r->call(qw/CONFIG SET maxmemory 1/);
    pass_steps();
    $r->call(qw/CONFIG SET maxmemory 0/);
    is_near(field('bytes'), actual(), 0.05, 'a full Redis is measured');

    $r->call('SET', $_, 'x') for "$root:h:$damaged", "$root:gl";
    is_measured('keys of a wrong type hide nothing else');

    $r->call('HSET', "$root:u", 'pass', '{"kind":1}');
    f('maintain', 'worker', 20);
    is_measured('a damaged pass restarts');
};

subtest 'the documented ACL' => sub {
    my ($acl) = slurp("$FindBin::Bin/../../../docs/security.md")
        =~ /^ACL (SETUSER queues .*?)^```/ms;
    my $admin = $r;
    my $user = NgxQueues::Redis->new(address());

    $admin->call('ACL', split ' ', $acl);
    is($user->call('AUTH', 'queues', $acl =~ / >(\S+)/), 'OK', 'its user');

    fresh();
    put_large(create('standard'), 20);
    put_fifo(create('fifo', kind => 'fifo'), 'g', ($large) x 20);
    log_push('events', 'p', 1 .. 100);

    for my $case ([ '+', 0.05 ], [ '-', 0.2 ]) {
        $admin->call(qw/ACL SETUSER queues/, "$case->[0]memory|usage");
        $r = $user;

        my $bytes = measured();

        $r = $admin;
        is_near($bytes, actual(), $case->[1], "$case->[0]memory|usage");
        is(scalar @{ $r->call(qw/ACL LOG/) }, 0, 'no command is denied')
            if $case->[0] eq '+';
    }
};

done_testing();
