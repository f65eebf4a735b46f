#!/usr/bin/perl

# Message groups in situations that the random histories of groups_model.t do not
# reach. GROUP_BACKLOG sets the size of the busy group.

use strict;
use warnings;

use Digest::SHA 'sha1_hex';
use List::Util qw/first uniq/;
use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups qw/send_to receive_from settle report_failure group_of/;

NgxQueues::Functions::start();

sub groups { return join ' ', sort map { group_of($_->{body}) } @_ }
sub numbered { my ($group, $count) = @_; return map { "$group$_" } 1 .. $count }

sub scenario {
    my ($name, $code) = @_;

    $r->call('FLUSHALL');

    return subtest $name => $code;
}

scenario 'a quiet group is not behind a backlog' => sub {
    my $queue = create('q', fg => 1);

    send_to($queue, 0, numbered('busy', $ENV{GROUP_BACKLOG} // 2000), 'quiet1');

    my @bodies = map { $_->{body} } map { receive_from($queue, 1) } 1 .. 25;
    my $position = first { $bodies[$_] eq 'quiet1' } 0 .. $#bodies;

    cmp_ok($position // 25, '<', 3, 'its message is among the first three');
};

scenario 'near the in-flight limit, a group without a limit gets one' => sub {
    my $queue = create('q', fg => 1);

    put($queue, '', (1) x 1000) for 1 .. 61;
    take($queue, 1000, 600) for 1 .. 61;
    send_to($queue, 0, numbered('failing', 10_010));

    is(scalar(map { receive_from($queue, 1000) } 1 .. 11), 10_000, 'of 10,000');
    send_to($queue, 0, 'other1');
    is(groups(receive_from($queue, 10)), 'other', 'and others still deliver');
};

scenario 'probes rotate through the groups, and obey their limit' => sub {
    my $queue = create('q', gl => 2);
    my $id = 'k00000000001';

    f('subscription_create', "q$queue", $id, uuid(1000), 'https://x.example/', 20, 1,
      1000, 'a', 'S');
    f('push_sync', 'w', 1000);
    send_to($queue, 0, map { numbered($_, 50) } qw/a b c/);

    my @probed = map { f('push_claim', $id, 'w', 1, 1, 5000 + $_, 'new')->[8] // () }
        1 .. 6;

    is(scalar(uniq map { group_of($_) } @probed[0 .. 2]), 3, 'each has a turn');
    is(join(' ', sort map { group_of($_) } @probed), 'a a b b c c', 'and another');

    my $next = f('push_claim', $id, 'w', 1, 1, 6000, 'new')->[8];

    is(counts($queue), '144 6 0', 'then no further message is taken');
    ok(!$next || grep({ $_ eq $next } @probed), 'and a probe can only repeat one');
};

scenario 'between probes, a sweep tries each group once per success' => sub {
    my $queue = create('q', fg => 1);
    my $id = 'k00000000001';
    my $token = 5000;
    my $sweep = sub {
        return join ' ', sort map { group_of($_) }
            map { f('push_claim', $id, 'w', 1, 1, ++$token, 'sweep')->[8] // () } 1 .. 5;
    };

    f('subscription_create', "q$queue", $id, uuid(1000), 'https://x.example/', 20, 1,
      1000, 'a', 'S');
    f('push_sync', 'w', 1000);
    send_to($queue, 0, numbered('failing', 500), numbered('_', 10));
    is($sweep->(), '_ failing', 'the plain stream and the group');
    send_to($queue, 0, numbered('healthy', 2));
    is($sweep->(), 'healthy', 'then only a new group');

    $r->call('HSET', key('s', $id), 'ls', now_s());
    is($sweep->(), '_ failing healthy', 'and all again after a success');
};

scenario 'a delayed message is not behind a delayed backlog' => sub {
    my $queue = create('q', gl => 2);

    send_to($queue, 1, numbered('busy', 400), 'quiet1');
    advance(2);
    is(groups(map { receive_from($queue, 10) } 1, 2), 'busy busy quiet',
       'no receive is empty while a group may deliver');

    $queue = create('without_limit', fg => 1);
    send_to($queue, 1, numbered('busy', 2000), 'quiet1');
    advance(2);
    tend();
    like(groups(receive_from($queue, 2)), qr/quiet/, 'maintenance admits a burst');
};

scenario 'a redelivery after a lost state hash holds one slot' => sub {
    my $queue = create('q', gl => 2);

    send_to($queue, 0, numbered('a', 5));
    receive_from($queue, 1);
    $r->call('DEL', key('h', $queue));
    f('queue_count', "q$queue");
    settle($queue, undef, receive_from($queue, 10));
    is(groups(receive_from($queue, 10)), 'a a', 'the group has both again');
    sound('the keys agree');
};

my %damage = (
    'a slot whose message was lost' => sub {
        my ($queue, $message) = @_;

        $r->call('XDEL', key('z', $queue, 1), substr $message->{id}, 1);
        $r->call('ZREM', key('f', $queue, 1), $message->{id});
        $r->call('HDEL', key('d', $queue, 1), $message->{id});
    },
    'lost turns' => sub {
        settle($_[0], undef, $_[1]);
        $r->call('DEL', key('o', $_[0], 1));
    },
    'lost slots and turns' => sub {
        $r->call('DEL', map { key($_, $_[0], 1) } qw/g o/);
    },
    'a lost index' => sub {
        settle($_[0], undef, $_[1]);
        $r->call('DEL', key('y', $_[0], 1));
    },
);

for my $name (sort keys %damage) {
    scenario "maintenance repairs $name" => sub {
        my $queue = create('q', gl => 1);

        send_to($queue, 0, numbered('a', 3));
        $damage{$name}->($queue, receive_from($queue, 10));
        advance(61);
        f('maintain', 'tender', 20) for 1, 2;
        is(groups(receive_from($queue, 10)), 'a', 'the group continues, within its limit');
        sound('the keys agree');
    };
}

for my $letter (qw/z y o g/) {
    scenario "a send stores nothing if $letter has the wrong type" => sub {
        my $queue = create('q', gl => 1);

        $r->call('SET', key($letter, $queue, 1), 'x');

        for my $request (['send_with', { attributes => '{"ezgh.groupId":"a"}' }, 'a1'],
                         ['send_standard', '_1', '', 'a1', '{"ezgh.groupId":"a"}'])
        {
            my ($function, @arguments) = @$request;

            like(send_by($function, "q$queue", 0, @arguments), qr/WRONGTYPE/,
                 $function);
        }

        $r->call('DEL', key($letter, $queue, 1));
        is(counts($queue), '0 0 0', 'the queue is empty');
    };
}

scenario 'a wait that began while the queue was not fair' => sub {
    my $queue = create('q', fg => 1, gl => 1);

    send_to($queue, 0, numbered('a', 2));

    my @held = receive_from($queue, 1);

    f('queue_update', "q$queue", gl => 0, fg => 0);
    report_failure($queue, 3600, 'worker: no', @held);
    f('queue_update', "q$queue", gl => 1, fg => 1);
    is(groups(receive_from($queue, 1)), 'a', 'holds no slot');
};

scenario 'the age of the oldest message' => sub {
    my $queue = create('q', gl => 1);

    send_to($queue, 3000, 'late1');
    advance(1000);
    send_to($queue, 0, numbered('a', 2));
    advance(50);
    is(count_of($queue)->{oldest}, 50, 'ignores a scheduled one');
    send_to($queue, 0, map { "${_}1" } 'aa' .. 'zz');
    is(count_of($queue)->{oldest}, 50, 'and is found among many groups');
};

for my $groups (['a'], ['a' .. 'z']) {
    scenario 'a due message is as old as the backlog of ' . @$groups . ' groups' => sub {
        my $queue = create('q', gl => 100);
        my @bodies = map { "${_}1" } @$groups;

        send_to($queue, 3600, 'late1');
        send_to($queue, 0, @bodies);
        advance(3420);
        send_to($queue, 0, @bodies);
        settle($queue, undef, receive_from($queue, 1)) for @bodies;
        is(ref $r->call('FCALL', "${lib}_queue_count_read", 1, $root, "q$queue"), 'ARRAY',
           'a read-only count works');
        is(count_of($queue)->{oldest}, 0, 'the backlog has moved on, and was never empty');
        advance(180);
        f('maintain', 'w', 100);
        is($r->call('ZCOUNT', key('y', $queue, 1), '(0', '+inf'), 0, 'it joins its group');
        is(count_of($queue)->{oldest}, 180, 'and neither raises nor lowers the age');
    };
}

scenario 'a sample that misses a blocked group does not hide it for good' => sub {
    my $queue = create('q', gl => 1);

    # The sample has the groups with the highest hashes, and the first messages sent.
    my ($blocked, @others) = sort { sha1_hex($a) cmp sha1_hex($b) } 'a' .. 'z';

    send_to($queue, 3600, numbered('late', 20));
    send_to($queue, 0, "${blocked}1");
    advance(100);
    send_to($queue, 0, map { "${_}1" } @others);
    is(count_of($queue)->{oldest}, 0, 'the sample misses it');
    advance(3500);
    f('maintain', 'w', 100);
    is(count_of($queue)->{oldest}, 3600, 'a later one has its whole age');
};

done_testing;
