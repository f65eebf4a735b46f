#!/usr/bin/perl

# The hash of job keys: expiry, cleanup and memory.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups qw/send_keyed receive_from settle/;

NgxQueues::Functions::start();

sub replace {
    my ($queue, $delay, @keys) = @_;

    my @words;

    while (my @part = splice @keys, 0, 10) {
        push @words, send_keyed($queue, $delay, map { [$_, "r$_"] } @part);
    }

    return "@words";
}

sub entries { return $r->call('HLEN', key('jk', $_[0], 1)) }
sub scans { return ($r->call(qw/INFO commandstats/) =~ /hscan:calls=(\d+)/)[0] // 0 }
sub five_minutes { advance(300); return tend() }

my $queue = create('jobs', ret => 86_400);

replace($queue, 80_000, map { "later$_" } 1 .. 300);

my $bytes = count_of($queue)->{bytes};

five_minutes();
is(entries($queue) . ' ' . scans(), '300 0', 'waiting jobs cause no scan');

replace($queue, 0, map { "now$_" } 1 .. 501);

my ($running) = receive_from($queue, 1, 3000);

settle($queue, undef, receive_from($queue, 100)) for 1 .. 5;
is(entries($queue), 801, 'receives and acks leave the hash alone');
five_minutes();
is(entries($queue), 301, 'maintenance deletes the entries of finished jobs');

f('undo', $queue, 1, @{$running}{qw/token id/});
like(replace($queue, 0, $running->{body}), qr/!\z/, 'an undone receive restores the key');
sound('consistent');

my $hash = key('jk', $queue, 1);

$bytes = count_of($queue)->{bytes};
$r->call('RENAME', $hash, 'hidden');
cmp_ok(count_of($queue)->{bytes}, '<', $bytes - 301 * 20, "the hash counts toward the queue's size");
$r->call('RENAME', 'hidden', $hash);

advance(86_400);
unlike(replace($queue, 0, 'later1'), qr/!/, 'an expired message is not replaced');
is(count_of($queue)->{expired}, 301, 'and counts as expired');
settle($queue, undef, receive_from($queue, 1));
five_minutes();
is($r->call('EXISTS', $hash), 0, 'a drained queue has no hash');

for my $function (qw/queue_purge queue_delete/) {
    replace($queue, 60, 'a');
    f($function, "q$queue");
    is("@{ $r->call('KEYS', '*:jk:*') }", '', "nor after $function");
    sound('consistent');
}

$queue = create('other');
like(send_by('send_standard', "q$queue", 0, { job_keys => $_ }, 'a', ''), qr/^QUEUES ARGUMENT/,
     'a malformed option') for "ra\nrb\n", 'ra', "xa\n", "r\n";

subtest 'received jobs that have lost their key' => sub {
    $queue = create('earlier');

    my @held = map { replace($queue, 0, 'k'); receive_from($queue, 1, 3000) } 1 .. 103;
    my $earlier = sub { $r->call('HGET', key('jk', $queue, 1), "\nk") };

    is($earlier->(), join(' ', map { $_->{id} } @held[2 .. 101]), 'the newest 100 are recorded');
    settle($queue, undef, @held[0 .. 100]);
    replace($queue, 0, 'k', 1 .. 9);
    is($earlier->(), "$held[101]{id} $held[102]{id}", 'a send drops the finished ones');
    settle($queue, undef, $held[102], receive_from($queue, 10));
    five_minutes();
    is(entries($queue), 1, 'a cleanup keeps the record');
    is(length f('key_delete', "q$queue", 'k')->[1], 36, 'so a cancel names the job');
    replace($queue, 3000, 'other');
    settle($queue, undef, $held[101]);
    five_minutes();
    is($earlier->(), undef, 'until that has finished');
};

subtest 'redriven jobs' => sub {
    my $dead = create('letters');

    $queue = create('redriven', dlq => $dead, mrc => 1);

    for (1, 2) {
        send_by('send_standard', "q$queue", 0, { job_keys => "uk\n" }, 'x', '{"ezgh.key":"k"}');
        receive_from($queue, 1, 60);
        five_minutes();
    }

    replace($queue, 0, 1 .. 9);
    settle($queue, undef, receive_from($queue, 9));
    is(f('redrive', "q$dead", '', 10, 0)->[0], 2, 'two of one key');
    five_minutes();
    is(entries($queue), 1, 'a cleanup keeps their record while they wait');
    is(length f('key_delete', "q$queue", 'k')->[1], 36, 'so a cancel names one');
    sound('consistent');
    replace($queue, 3000, 'other');
    settle($queue, undef, receive_from($queue, 2));
    five_minutes();
    is("@{ $r->call('HKEYS', key('jk', $queue, 1)) }", 'other', 'until they have finished');
};

subtest 'lookups skip the jobs that were scheduled between two redrives' => sub {
    my $dead = create('between-dead');
    my $redrive = sub {
        send_by('send_standard', "q$queue", 0, { job_keys => "uk\n" }, 'x', '{"ezgh.key":"k"}');
        receive_from($queue, 1, 60);
        five_minutes();
        f('redrive', "q$dead", '', 10, 0);

        return f('key_delete', "q$queue", 'k')->[1];
    };

    # Returns the outcomes, and the number of calls.
    my $search = sub {
        my ($cursor, $outcomes, $has_more, $calls) = ('', '', 1, 0);

        while ($has_more && $outcomes !~ /v/) {
            ($cursor, $outcomes, $has_more) = @{ f('message_get', "q$queue", '', $cursor, @_) };
            $calls++;
        }

        return "$outcomes $calls";
    };

    $queue = create('between', dlq => $dead, mrc => 1, ret => 86_400);
    replace($queue, 80_000, 'first');

    my $finished = $redrive->();

    settle($queue, undef, receive_from($queue, 1));
    replace($queue, 80_000, 1 .. 1200);

    my $waiting = $redrive->();

    like($search->($finished, $waiting), qr/^\?v [2-9]\z/, 'the first lookup reads them');
    is($search->($finished, $waiting), '?v 1', 'the next does not');
    settle($queue, undef, receive_from($queue, 1));
    is($search->($finished, $waiting), '?? 1', 'nor one for finished jobs');
    is($search->($finished, $redrive->()), '?v 1', 'a later redrive is found');
};

subtest 'the place of a replacement' => sub {
    my $undo = sub { f('undo', $queue, 1, @{$_}{qw/token id/}) for receive_from($queue, 1) };

    for (['a b c', 'that of a visible job', sub { replace($queue, 0, 'b') for 1, 2 }],
         ['a b c', 'also twice in one send', sub { replace($queue, 0, qw/b b/) }],
         ['a b c', 'or after an undone receive', sub { $undo->(); replace($queue, 0, 'a') }],
         ['a b c', 'or after a short delay', sub { replace($queue, 1, 'b') for 1, 2 }],
         ['a c', 'but not during it', sub { replace($queue, 2, 'b') }],
         ['a b c', 'unless it is cut short', sub { replace($queue, $_, 'b') for 900, 0 }],
         ['a c b', 'a postponed job has none', sub { replace($queue, $_, 'b') for 901, 0 }])
    {
        my ($expected, $name, $steps) = @$_;

        $queue = create('place' . serial());
        replace($queue, 0, $_), advance(1) for qw/a b c/;
        $steps->();
        advance(1);
        sound('consistent');
        is(join(' ', map { $_->{body} } receive_from($queue, 10)), $expected, $name);
    }
};

subtest 'the keys of finished jobs leave within seconds' => sub {
    my $entries_after = sub { advance($_[0]); tend(); entries($queue) };

    $queue = create('bulk', dlq => create('dead'), mrc => 1);
    replace($queue, 3000, qw/later cancelled/);
    f('key_delete', "q$queue", 'cancelled');
    is(entries($queue), 1, 'after a cancel');

    replace($queue, 0, 1 .. 100);
    settle($queue, undef, receive_from($queue, 100));
    is($entries_after->(1), 1, 'after a send');

    replace($queue, 0, 1 .. 1000);
    is($entries_after->(1), 1001, 'a backlog keeps its keys');
    settle($queue, undef, receive_from($queue, 100)) for 1 .. 6;
    is($entries_after->(5), 401, 'until it is acknowledged');
    receive_from($queue, 100, 1) for 1 .. 4;
    $entries_after->(1);
    is($entries_after->(5), 1, 'or dead-lettered');
    is($r->call('ZSCORE', "$root:t", "k:$queue:1"), now_ms() + 240_000,
       'scheduled jobs need no frequent checks');
};

subtest 'a burst does not fill a project before maintenance comes' => sub {
    local $NgxQueues::Functions::limit = 262_144;

    $r->call('FLUSHALL');
    $queue = create('limited');

    for my $batch (1 .. 400) {
        replace($queue, 0, map { sprintf '%050d%02d', $batch, $_ } 1 .. 10);
        settle($queue, undef, receive_from($queue, 10));
        advance(0.002);
    }

    cmp_ok(entries($queue), '<', 100, 'the sends delete stale entries');
};

done_testing;
