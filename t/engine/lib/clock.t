#!/usr/bin/perl

# Each engine after the Redis clock was ahead and is corrected.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;
use NgxQueues::Logs;
use NgxQueues::Topics;

my $month = 30 * 86400;

NgxQueues::Functions::start();

# Starts with an empty Redis whose clock is a month ahead.

sub scenario {
    my ($name, $code) = @_;

    $r->call('FLUSHALL');
    $clock->set($month);

    return subtest $name => sub { $code->(); sound('the data is consistent') };
}

sub fifo_bodies { return join ' ', map { $_->{body} } grep { ref eq 'HASH' } @_ }

# Returns the warnings of a call.

sub notices {
    my ($name, @args) = @_;

    $r->put('FCALL', "${lib}_$name", 1, $root, @args);

    return join ' ', grep { /^NOTICE/ } @{ $r->get };
}

# Returns the subscription's id.

sub push_subscription {
    my ($queue) = @_;
    my $id = sprintf 'k%011d', serial();

    f('subscription_create', "q$queue", $id, uuid(1000 + serial()),
      'https://hooks.example.com/', 20, 1, 1, 'a', 'S');

    return $id;
}

sub health { return f('subscription_get', "q$_[0]")->[12] }

scenario 'FIFO delay' => sub {
    my $queue = create('q', kind => 'fifo', delay => 100);
    my ($ahead) = put_fifo($queue, 'a', 'ahead');

    $clock->set(0);

    my ($new) = put_fifo($queue, 'b', 'new');

    is($new->[0], $ahead->[0] =~ s/-1$/-2/r, 'ids do not go back');
    is(fifo_bodies(take_fifo($queue, 10)), '', 'a new message is delayed');
    $clock->set(100);
    is(fifo_bodies(take_fifo($queue, 10)), 'new', 'for its own delay');
};

scenario 'FIFO deduplication' => sub {
    my $queue = create('q', kind => 'fifo');
    my $send = sub { (split /:/, send_fifo("q$queue", 1, 'g', $_[0], 1, ''))[1] };

    $send->('da');
    $clock->set(0);
    is($send->('db'), 2, 'a new message');
    is($send->('db'), 2, 'a duplicate');
    $clock->set(301);
    is($send->('db'), 3, 'deduplication ends after 5 minutes');
    cmp_ok(hot($queue, 'dw') * 300_000, '<=', now_ms(), 'the window is current');
    cmp_ok(hot($queue, 'cw') * 86_400_000, '<=', now_ms(), 'and so is the day');
};

scenario 'FIFO turns' => sub {
    my $queue = create('q', kind => 'fifo');

    put_fifo($queue, 'a', 'ahead');
    tend();
    $clock->set(0);
    tend();
    $clock->set(1);
    put_fifo($queue, 'b', 'new');
    is($r->call('ZCOUNT', key('o', $queue, 1), now_ms() + 1, '+inf'), 0,
       'no group waits for a turn in the future');
    is(fifo_bodies(take_fifo($queue, 10)), 'ahead new', 'the older goes first');
};

scenario 'retention of new messages' => sub {
    my $queue = create('q', ret => 100);

    take($queue, 1);
    $clock->set(0);
    put($queue, '', 'new');
    $clock->set(101);
    tend();
    is(hot($queue, 'ex'), 1, 'ends in time');
};

scenario 'push membership' => sub {
    my $members = sub { my $reply = members('push_join', 'live+', 0, 10); $reply->[4] };

    members('push_join', 'dead+', 0, 10);
    $clock->set(0);
    is($members->(), 2, 'another worker has time to renew');
    $clock->set(6);
    is($members->(), 1, 'and is removed if it does not');
};

scenario 'push ownership' => sub {
    my $queue = create('q');
    my $id = push_subscription($queue);

    f('push_sync', 'dead+', 1);
    is(health($id), 0, 'healthy');
    $clock->set(0);
    is(health($id), 1, 'failing while nobody renews the lease');
    is(f('push_sync', 'live+', 1)->[1], 0, 'the owner has time to renew');
    $clock->set(6);
    is(f('push_sync', 'live+', 1)->[1], 1, 'then another worker takes over');
    is(health($id), 0, 'healthy again');
};

scenario 'a released push subscription' => sub {
    my $id = push_subscription(create('q'));

    f('push_sync', 'worker+', $_) for 1, 0;
    $clock->set(0);
    tend();
    $clock->set(4);
    is(health($id), 2, 'is reported as unowned');
};

scenario 'an abandoned push delivery' => sub {
    my $queue = create('q');
    my $id = push_subscription($queue);
    my $claim = sub { f('push_claim', $id, 'worker+', 1, 1, $_[0])->[0] };

    f('push_sync', 'worker+', 1);
    put($queue, '', 'a', 'b');
    $claim->(1);
    $clock->set(0);
    is($claim->(2), 3, 'counts toward the concurrency limit');
    $clock->set(30);
    is($claim->(3), 0, 'only for its timeout');
};

scenario 'first attempts of an ordered push subscription' => sub {
    topic('t');
    subscribe('s', 't', flags => 'o', url => 'https://x/', x => 'x');

    my ($id) = @{ $r->call('HVALS', "$root:p") };
    my $claim = sub { join ' ', @{ f('push_claim', $id, 'worker+', 1, 1, $_[0], 'new') } };

    f('push_sync', 'worker+', 1);
    publish('t', 'ahead');
    $claim->(1);
    $clock->set(0);
    publish('t', 'new');
    like($claim->(2), qr/"data"/, 'find new messages');
};

scenario 'the maintenance schedule' => sub {
    my $dead = create('dead');
    my $source = create('source', dlq => $dead, mrc => 1);

    put($dead, '', 1 .. 3);
    f('sqs_move_start', "q$dead", "q$source", 1, 'id');
    tend('stopped');
    $clock->set(0);
    like(tend('other'), qr/^1 /, 'another worker takes the lease');
    cmp_ok(f('sqs_move_list', "q$dead")->[5], '>=', 2, 'a move task continues');
};

scenario 'the registry' => sub {
    my $registry = sub {
        $r->call('FCALL', "${lib}_" . shift, 1, 'ngxq:{ngxq:projects}', @_);
    };
    my $due = sub { $registry->('project_due', 6000, 10, '')->[1] };

    $registry->('project_note', $root, 1000);
    $clock->set(0);
    is($due->(), $root, 'returns a project that was due soon');
    $registry->('project_note', 'ngxq:{other/project}', 3_600_000);
    is($due->(), $root, 'also after another update');
    $registry->('project_note', $root, 3_600_000);
    is($due->(), undef, 'until it is scheduled again');
};

scenario 'ready partitions' => sub {
    log_push('l', 'p', 1, 2);
    log_pop('l', batch => 1, auto => 1);
    $clock->set(0);

    # more than one page of leases, which come first in the ready set

    for my $lane (1 .. 210) {
        log_push('l', $lane, "id$lane");
        log_pop('l', lane => $lane, seconds => 3600);
    }

    log_push('l', 'p', 3);
    is(log_pop('l')->{next}, 0, 'a long check asks for another call');
    is(ids(log_pop('l')), '2 3', 'the partition is delivered');
    is(ids(log_pop('l')), '', 'leases are kept');
};

for my $setting (qw/delay window/) {
    scenario "a log's $setting" => sub {
        log_configure('l', $setting => 100);
        log_push('l', 'p', 1);
        $clock->set($month + 100);
        is(ids(log_pop('l', auto => 1)), 1, 'drained');

        $clock->set(0);
        log_push('l', 'p', 2);
        is(ids(log_pop('l')), '', 'holds a new message back');
        $clock->set(50);
        is(ids(log_pop('l')), '', 'still');
        $clock->set(100);
        is(ids(log_pop('l')), 2, 'for its own length');
    };
}

scenario 'log maintenance' => sub {
    log_configure('l', cret => 10);
    log_push('l', 'ahead', 1);
    log_pop('l');
    $clock->set($month + 10);
    tend();

    $clock->set(0);
    log_push('l', 'new', 2);
    cmp_ok(log_hot('l', 'is'), '<=', now_ms(), 'a new id window starts');
    log_pop('l', lane => 'new', auto => 1);
    $clock->set(11);
    tend();
    is(log_hot('l', 'n'), 1, 'consumed messages are removed');
};

scenario 'expiry warnings of logs' => sub {
    for my $name (qw/consumed partly unstarted skipped/) {
        log_configure($name, ret => 100);
        log_push($name, 'p', 1, 2);
    }

    log_pop('consumed', auto => 1);
    log_pop('partly', auto => 1, batch => 1);
    log_pop('unstarted', lane => 'other');
    $clock->set($month + 100);

    like(notices('log_pop', 'skipped', 'l00000000999', uuid(999), '', 'g', 10, 1,
                 1, '', 'a', '', 0, 'lease'),
         qr/"skipped" has messages that expired/, 'when a pop skips messages');
    is(join(' ', sort +notices('maintain', 'worker', 20) =~ /"(\w+)"/g),
       'partly unstarted', 'when maintenance removes unconsumed ones');
};

done_testing();
