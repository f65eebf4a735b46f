#!/usr/bin/perl

# Maintenance samples the queues' histories, and queue_history returns them.

use strict;
use warnings;

use List::Util qw/max sum0/;
use Test::More;

use NgxQueues::Functions;

NgxQueues::Functions::start();

my @COUNTS = qw/sent acknowledged dead_lettered visible in_flight delayed/;

# Runs what is due, and returns the ms until more is.
sub maintain {
    my (%options) = @_;

    for (1 .. 1000) {
        my $next = named('maintain', $options{holder} // 'worker', 10, 1,
                         $options{used} // 0)->{next};

        return $next if $next < 0 || $next > 10;
    }

    die "maintenance does not end\n";
}

sub consume_one {
    my ($queue, $take) = @_;

    my (undef, $message) = $take->($queue, 1, 600);

    return join '', @{ ack($queue, 1, ref $message eq 'HASH' ? $message->{id} : $message->[0],
        token()) };
}

sub used { return maintain(used => 1) }

sub minutes {
    my ($count) = @_;

    advance(60 * $count - now_s() % 60);

    return maintain();
}

sub points { return @{ named('queue_history', "q$_[0]", $_[1] // 60)->{points} } }
sub counts_of { return map { "@$_{@COUNTS}" } points(@_) }
sub latest { return (counts_of(@_))[-1] }
sub history_keys { return scalar @{ $r->call('KEYS', "$root:hs:*") } }

sub failures { return map { "@$_{qw/retrying failed_attempts/}" } points(@_) }
sub fields { return join ' ', sort @{ $r->call('HKEYS', "$root:hs:$_[0]") } }

# Fails some messages, which then wait for these seconds.
sub fail_some {
    my ($queue, $take, $count, $seconds) = @_;
    my (undef, @messages) = $take->($queue, $count, 600);

    return f('report_failure', map {
        ($queue, hot($queue, 's') =~ /^\d+:[^:]+:(\d+):/, token(), $seconds, 'worker: no',
         ref eq 'HASH' ? $_->{id} : $_->[0])
    } @messages);
}

# Starts with an empty Redis, 10 seconds into an hour.
sub scenario {
    my ($name, $code) = @_;

    $r->call('FLUSHALL');
    advance(3610 - now_s() % 3600);

    return subtest $name => $code;
}

for my $kind (qw/standard fifo/) {
    my $send = sub {
        my ($queue, @bodies) = @_;

        return $kind eq 'fifo' ? map { put_fifo($queue, $_, $_) } @bodies
                               : put($queue, '', @bodies);
    };
    my $receive = $kind eq 'fifo' ? \&take_fifo : \&take;

    scenario "$kind: counts per step" => sub {
        my $dead = create('dead', kind => $kind);
        my $queue = create('jobs', kind => $kind, dlq => $dead, mrc => 1);

        create('unused', kind => $kind);
        $send->($queue, 1 .. 9);
        is(consume_one($queue, $receive), 1, 'an ack');
        $receive->($queue, 2, 600);
        $receive->($queue, 1, 70);
        is(used(), 50000, 'the first sample is due at the end of the minute');
        minutes(1);
        is_deeply([counts_of($queue)], ['9 1 0 5 3 0'], 'a new queue counts from zero');
        is((points($queue))[0]{at}, now_s(), 'at ends the step');
        is(history_keys(), 1, 'unused queues store nothing');

        maintain(holder => 'other', used => 1);
        is(scalar points($queue), 1, 'another node adds no point');

        advance(30);
        maintain();
        $send->($queue, 10, 11);
        minutes(1);
        is(latest($queue), '2 0 1 7 2 0', 'the next step has only its own counts');
        is(latest($dead), '1 0 0 1 0 0', 'the dead letter arrives');

        f('queue_purge', "q$queue");
        $send->($queue, 12);
        minutes(1);
        is(latest($queue), '1 0 0 1 0 0', 'a purge gives no negative count');
        is(scalar points($queue, 3600), 0, 'the hour has not ended');

        minutes(57);
        is_deeply([counts_of($queue, 3600)], ['12 1 1 1 0 0'], 'the hour has the sums');
        is_deeply([map { $_->{at} % 3600 / 60 } points($queue)], [1, 2, 3, 0],
                  'steps without a sample are omitted');

        f('queue_delete', "q$queue");
        is(history_keys(), 1, 'deleting a queue deletes its history');
        f('queue_delete', $_) for "q$dead", 'nunused';
        is_deeply($r->call('KEYS', "$root:hs*"), [], 'the last queue leaves no key');
    };

    scenario "$kind: failures" => sub {
        my $queue = create('jobs', kind => $kind);

        $send->($queue, 1 .. 9);
        used();
        minutes(1);
        is(fields($queue), 'r s', 'a queue without failures stores none');

        fail_some($queue, $receive, 3, 150);
        minutes(1);
        fail_some($queue, $receive, 2, 7200);
        minutes(1) for 1 .. 2;
        is_deeply([failures($queue)], ['0 0', '3 3', '5 2', '2 0'],
                  'the retries at the end of each step, and its failed attempts');

        f('queue_purge', "q$queue");
        $send->($queue, 10 .. 17);
        fail_some($queue, $receive, 7, 7200);
        minutes(1);
        is((failures($queue))[-1], '7 7', 'a purge restarts the total');

        minutes(55);
        is_deeply([failures($queue, 3600)], ['7 12'], 'the hour has the sum');
        f('queue_purge', "q$queue");
        $send->($queue, 18);
        minutes(1) for 1 .. 300;
        is_deeply([grep { $_ ne '0 0' } failures($queue)], [],
                  'a step number that repeats brings back no failures');
        is_deeply([(failures($queue, 3600))[0, 1]], ['7 12', '0 0'], 'the hour stays');
        is(fields($queue), 'f fh h m r s', 'the minutes of the failures are gone');
    };
}

scenario 'older queues and downtime' => sub {
    my $queue = create('old');

    put($queue, '', 1 .. 50);
    put($queue, 900, 'delayed');
    f('maintain', 'worker', 10, 0, 1);
    is_deeply($r->call('KEYS', "$root:hs*"), [], 'with history off, nothing is stored');

    advance(120);
    used();
    minutes(1);
    is(scalar points($queue), 0, 'the first sample is only a baseline');
    put($queue, '', 'a');
    minutes(1);
    is_deeply([counts_of($queue)], ['1 0 0 51 0 1'], 'the second makes a point');

    put($queue, '', 'b');
    minutes(5);
    is(latest($queue), '1 0 0 52 0 1', 'counts carry over a short gap');
    put($queue, '', 1 .. 20);
    minutes(6);
    is(scalar points($queue), 2, 'but make no spike after a long one');
    minutes(45);
    is(latest($queue, 3600), '22 0 0 73 0 0', 'the hour includes them');
};

scenario 'an older queue counts from zero only if all its messages are new' => sub {
    my ($unused, $used) = map { create($_) } qw/unused used/;

    put($used, '', 'old');
    consume_one($used, \&take);
    advance(600);
    put($_, '', 1 .. 3) for $unused, $used;
    used();
    minutes(1);
    is_deeply([counts_of($unused)], ['3 0 0 3 0 0'], 'its first messages make a point');
    is_deeply([counts_of($used)], [], 'earlier traffic does not look recent');
};

scenario 'a lost state hash lowers the totals' => sub {
    my $queue = create('lost', kind => 'fifo');

    put_fifo($queue, 'g', 1 .. 3);
    consume_one($queue, \&take_fifo);
    used();
    minutes(1);
    $r->call('DEL', "$root:h:$queue");
    f('queue_count', "q$queue");
    minutes(1);
    is_deeply([counts_of($queue)], ['3 1 0 2 0 0', '0 0 0 2 0 0'], 'no negative count');
};

scenario 'an idle project stops' => sub {
    my ($drained, $stuck) = map { create($_, ret => 345600) } qw/drained stuck/;

    put($_, '', 'a') for $drained, $stuck;
    consume_one($drained, \&take);
    used();
    is(max(map { minutes(1) } 1 .. 60), 60000, 'it is sampled for an hour');
    cmp_ok(minutes(1), '>', 86400000, 'and then waits for the retention');
    advance(3);
    cmp_ok(maintain(holder => 'standby'), '>', 86400000, 'a standby resumes nothing');
    is(used(), 57000, 'a use does');
    cmp_ok(minutes(1), '>', 86400000, 'for one pass, if nothing has changed');
    is(scalar points($drained), 61, 'which skips an empty queue');
    is(scalar points($stuck), 62, 'but not one with messages');

    advance(7200);
    put($drained, '', 'b', 'c');
    used();
    minutes(1);
    is(latest($drained), '2 0 0 2 0 0', 'the first step after a rest has its counts');

    advance(8 * 86400);
    is_deeply($r->call('KEYS', "$root:hs*"), [], 'all keys expire');
};

scenario 'the clock goes back' => sub {
    my $queue = create('clock');

    put($queue, '', 'a');
    used();
    minutes(1) for 1 .. 65;
    advance(-1200);
    is(scalar points($queue), 45, 'future points are not returned');
    is(scalar points($queue, 3600), 0, 'nor future hours');
    is(used(), 60000, 'the next pass is in a minute');
    minutes(1);
    put($queue, '', 'b');
    minutes(1) for 1 .. 14;
    is_deeply([map { ($_->{at} - 1) % 3600 + 1 } points($queue)],
              [map { 60 * $_ } 1 .. 45, 47 .. 60], 'the steps continue in order');
    is(sum0(map { $_->{sent} } points($queue)), 2, 'each message counts once');
    is(scalar points($queue, 3600), 1, 'and each hour');
};

scenario 'failures when the clock goes back, and after damage' => sub {
    my $queue = create('clock');

    put($queue, '', 1 .. 9);
    used();
    minutes(1) for 1 .. 5;
    fail_some($queue, \&take, 2, 30);
    minutes(1) for 1 .. 5;
    f('queue_purge', "q$queue");
    put($queue, '', 1 .. 9);
    advance(-480);
    used();
    minutes(1) for 1 .. 8;
    is_deeply([failures($queue)], [('0 0') x 9], 'those in the future are dropped');

    fail_some($queue, \&take, 2, 7200);
    minutes(1);
    $r->call('HSET', "$root:hs:$queue", 'f', 'x', 'fm', "\xff" x 9);
    is(scalar points($queue), 10, 'damaged failures leave the other counts');
    minutes(1);
    is((failures($queue))[-1], '2 2', 'and start again');
};

scenario 'a full Redis' => sub {
    my ($old, $new) = map { create($_) } qw/old new/;

    put($old, '', 'a');
    used();
    minutes(1);
    put($_, '', 'b') for $old, $new;
    $r->call(qw/CONFIG SET maxmemory 1/);
    minutes(1);
    is(latest($old), '1 0 0 2 0 0', 'continues a history');
    is(history_keys(), 1, 'and starts none');
    $r->call(qw/CONFIG SET maxmemory 0/);
    minutes(1);
    is(history_keys(), 2, 'until there is memory');
};

scenario 'many queues, and damage' => sub {
    my @queues = map { create("many$_") } 100 .. 199;

    put($_, '', 'a') for @queues;
    used();
    $r->call('SET', "$root:hs:$queues[0]", 'wrong type');
    $r->call('HSET', "$root:hs:$queues[1]", 's', 'short', 'm', "\xff" x 9);
    $r->call('SET', "$root:m:$queues[2]:1", 'wrong type');
    is(scalar(map { points($_) } @queues[0, 1]), 0, 'a damaged history is empty');
    advance(50);
    is(named('maintain', 'worker', 10, 1, 0)->{next}, 10, 'a pass has steps');
    cmp_ok(history_keys(), '<=', 20, 'of bounded size');
    maintain();
    is_deeply([grep { (latest($queues[$_]) // '') ne '1 0 0 1 0 0' } 0 .. $#queues], [2],
              'only the damaged queue has no point');
    like(f('queue_history', 'nmissing', 60), qr/NOQUEUE/, 'a missing queue');
};

# FIFO totals are fields, so they can be raised without sending as many messages.
for my $case ([1e4, 0, 'all', 180, 168], [1e12, 0, 'the newest', 100, 100],
              [1e4, 1e4, 'all', 180, 168], [1e12, 1e4, 'the newest', 100, 100],
              [1e4, 1e12, 'the newest', 100, 100], [1e12, 1e12, 'the newest', 100, 100])
{
    my ($per_minute, $failed, $kept, @least) = @$case;

    scenario "the size at $per_minute messages and $failed failures a step" => sub {
        my $queue = create('large', kind => 'fifo', ret => 1209600);
        my $largest = 0;
        my $step = sub {
            $r->call('HINCRBY', "$root:h:$queue", 'in', sprintf '%.0f', 2 * $per_minute);
            $r->call('HINCRBY', "$root:h:$queue", 'dl', sprintf '%.0f', $per_minute);
            $r->call('HINCRBY', "$root:h:$queue", 'fa1', sprintf '%.0f', $failed);
            minutes($_[0]);
            $largest = max($largest, $r->call('MEMORY', 'USAGE', "$root:hs:$queue",
                                              'SAMPLES', 0));
        };

        put_fifo($queue, 'g', 'a');
        used();
        $step->(60) for 1 .. 270;
        $step->(1) for 1 .. 300;
        cmp_ok($largest, '<=', 8192, 'at most 8 KB');

        for my $range ([60, 180], [3600, 168]) {
            my ($seconds, $most) = @$range;
            my @points = points($queue, $seconds);

            ok(@points >= shift(@least) && @points <= $most, "$kept points are kept");
            is_deeply([map { (now_s() - $_->{at}) / $seconds } @points],
                      [reverse 0 .. $#points], 'without a gap');
            cmp_ok($points[-1]{sent}, '==', 2 * $per_minute * $seconds / 60, 'and exact');
            is(scalar(grep { $_->{failed_attempts} < $failed } @points), 0,
               'each with its failures');
        }
    };
}

scenario 'project limits' => sub {
    my $queue = create('limited');
    my $measure = sub { return named('metrics_queues', '', 0)->{bytes} };

    put($queue, '', 'a');
    used();

    my $before = $measure->();

    minutes(1) for 1 .. 30;
    is(scalar points($queue), 30, 'a history');
    is($measure->(), $before, 'does not count');
};

done_testing;
