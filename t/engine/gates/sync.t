#!/usr/bin/perl

# redis/gates/: holds, leases, bounded work, settings, lost keys and deletion.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::GateWorker;

NgxQueues::Functions::start();

my $KEY = "$root:gate:app";
my ($one, $two);

sub adding { my ($kind, @ids) = @_; return (add => [ map { $kind . ticket('a', $_) } @ids ]) }
sub granted { my ($worker, @options) = @_; return "@{ $worker->sync(@options)->{granted} }" }
sub counts_of_gate { return "@{ f('gate_list', 'app') }[5, 6]" }

# An open gate with two slots and two workers.

sub fresh {
    $r->call('FLUSHALL');
    ($one, $two) = map { NgxQueues::GateWorker->new($_) } qw/a b/;
    $_->sync for $one, $two;
    advance(1.5);

    return;
}

subtest 'a new gate holds its grants for 1.5 seconds' => sub {
    $one = NgxQueues::GateWorker->new('a');
    is($one->sync(adding(n => 1))->{next}, 1500, 'the reply has the time');
    advance(1.499);
    is(granted($one), '', 'not before');
    ok(named('gate_list', 'app')->{gates}[0]{is_holding}, 'and its counts are incomplete');
    advance(0.001);
    is(granted($one), 1, 'then');
    ok(!named('gate_list', 'app')->{gates}[0]{is_holding}, 'they are complete');
};

subtest 'a lease lasts 6 seconds' => sub {
    fresh();
    is(granted($one, adding(n => 1, 2, 3)), '1 2', 'two slots');
    $two->sync(adding(n => 4));
    advance($_), is(granted($two), '', 'they are held') for 2, 2, 1.5;
    advance(0.5);
    is(granted($two), 4, 'and then freed');
    is(counts_of_gate(), '1 0', 'with the place');
    ok(!$one->sync->{accepted}, 'the worker must register again');
    sound('consistent');
};

subtest 'after a silence, nothing expires before workers have returned' => sub {
    fresh();
    $one->sync(adding(n => 1, 2));
    $two->sync(adding(n => 3));
    advance(60);
    is(granted($two), '', 'no grant');
    advance(1.4);
    ok($one->sync->{accepted}, 'the lease is renewed');
    advance(0.1);
    is(granted($two), '', 'and its slots are kept');

    fresh();
    advance(3);
    $two->sync;
    is(granted($one, replaces => 1, adding(n => 1)), '',
       'also if Redis knows of no slot, and an idle worker has returned first');
    fresh();
    advance(3);
    is(granted(NgxQueues::GateWorker->new('c'), adding(n => 1)), 1, 'but not after a restart of nginx');
};

subtest 'a pause that reaches Redis before the workers return' => sub {
    for my $case ([ 1.499, 0 ], [ 1.5, 1 ]) {
        fresh();
        $one->sync(adding(n => 1));
        advance($case->[0]);
        is(f('gate_update', 'app', '', '', '', 60_000)->[7], $case->[1],
           "incomplete counts after $case->[0] seconds of silence");
    }

    advance(1.499);
    ok(named('gate_list', 'app')->{gates}[0]{is_holding}, 'a drain waits for their requests');
    advance(0.001);
    ok(!named('gate_list', 'app')->{gates}[0]{is_holding}, 'but not for ever');
};

subtest 'a worker whose lease has ended holds the others only for running requests' => sub {
    for my $kind (qw/w r/) {
        fresh();
        $two->sync(adding(n => 1));
        advance(2), $two->sync for 1 .. 3;
        ok(!$one->sync->{accepted}, 'it must register again');
        is($one->sync(replaces => 1, adding($kind => 2))->{hold_until},
           $kind eq 'r' ? now_ms() + 1500 : 0, "with a ticket of kind $kind");
    }
};

subtest 'an idle gate' => sub {
    my $lease = sub { $r->call('ZSCORE', "$KEY:leases", sprintf '%s%014d', $one->{name}, 1) - now_ms() };

    fresh();
    is($one->sync->{next}, 30_000, 'needs a call every 30 seconds');
    is($lease->(), 90_000, 'for a long lease');
    advance(30);
    $one->sync;
    is(granted($one, adding(n => 1)), 1, 'the silence delays no request');
    is($lease->(), 6000, 'a ticket shortens the lease');
    is($two->sync(replaces => 1)->{next}, -1, 'and no worker becomes idle');
};

subtest 'an application that stays unreachable' => sub {
    my $until = sub { named('gate_list', 'app')->{gates}[0]{unreachable_until} };

    fresh();
    $one->sync(adding(n => 1));
    $one->sync(connect_failed => 1), advance(1) for 1 .. 10;
    is($until->(), 0, 'is no problem after 9 seconds');
    is($one->sync(connect_failed => 1)->{unreachable_until}, now_ms() + 1500, 'but after 10');
    is($until->(), now_ms() + 1500, 'also for the API');
    advance(1.5);
    is($until->(), 0, 'until the reports end');
    is($one->sync(connect_failed => 1)->{unreachable_until}, 0, 'the next restart counts from 0');
};

subtest 'a replica that is behind' => sub {
    fresh();
    save_data();
    $one->sync(adding(n => 1, 2));
    $two->sync(adding(n => 3));
    restore_data();
    ok(!$two->sync->{accepted}, 'the gap is noticed');
    is(granted($two, replaces => 1, adding(w => 4)), '', 'no grant');
    advance(1);
    $one->sync(replaces => 1, adding(r => 5, 6));
    advance(0.5);
    is(granted($two), '', 'the lost slots count');
    $one->sync(finish => [ ticket('a', 5) ]);
    is(granted($two), 4, 'the hold has not been extended');

    $one->{number} = $one->{confirmed} = 1;
    ok(!$one->sync(replaces => 1)->{accepted}, 'a delayed call does not replace a newer one');
    is(counts_of_gate(), '2 0', 'and changes nothing');
};

subtest 'bounded work' => sub {
    fresh();
    $one->sync(adding(n => 250 * $_ + 1 .. 250 * $_ + 250)) for 0 .. 2;
    advance(2), $two->sync for 1, 2;
    advance(2);
    is($two->sync(adding(n => 1000))->{next}, 0, 'the caller is asked to continue an expiry');
    is(counts_of_gate(), '0 501', 'of 250 tickets per call');
    ok(!$one->sync->{accepted}, 'which their worker cannot interrupt');
    advance(1.5);
    is(join('', map { granted($two) } 1 .. 3), 1000, 'grants follow its end');

    $two->sync(adding(n => 2001 .. 2250));
    $two->sync(adding(n => 2251 .. 2300));
    f('gate_update', 'app', 1000, '', '', '');
    is(join(' ', map { scalar @{ $two->sync->{granted} } } 1, 2), '250 49', 'grants are bounded too');
    is(granted($one, replaces => 1, is_partial => 1, adding(n => 3000)), '',
       'none while a worker has running tickets to report');
    sound('consistent');
};

subtest 'settings' => sub {
    fresh();
    f('gate_update', 'app', 7, '', '', 60_000);
    is($one->sync(directive => directive(2, 0, 1000))->{max_concurrency}, 7, 'the same directive');
    $r->call('FLUSHALL');
    is($two->sync->{max_concurrency}, 2, 'a worker with older settings');
    is($one->sync->{paused_until}, now_ms() + 60_000, 'the newest are restored');
    is("@{ $two->sync(directive => directive(3, 10_000, 5)) }{qw/max_concurrency group_limit max_waiting/}",
       '3 10000 5', 'a changed directive');
    is($one->sync->{max_concurrency}, 3, 'is newer still');
    advance(60);
    is(f('gate_list', 'app')->[4], 0, 'the pause has ended');
};

subtest 'a lost or damaged key' => sub {
    for my $part ('', qw/:leases :tickets :waiting :turns/) {
        for my $damage ([ DEL => "$KEY$part" ], [ SET => "$KEY$part", 'x' ]) {
            local $r->{damage} = undef;

            fresh();
            $one->sync(adding(n => 1, 2, 3));
            $r->call(@$damage);
            advance(1);
            ok(!$one->sync->{accepted}, "@$damage: the worker registers again");
            $one->sync(replaces => 1, add => [ 'r' . ticket('a', 4), 'w' . ticket('a', 5) ]);
            advance(1.5);
            is(granted($one), 5, 'and gets slots');
            sound('consistent');
        }
    }
};

for my $damage ([ DEL => "$root:gates" ], [ SET => "$root:gates", 'x' ]) {
    fresh();
    $r->call(@$damage);
    $one->sync;
    is(f('gate_list', '')->[0], 'app', "@$damage: the gate is listed again");
}

subtest 'a full Redis, a newer format and wrong arguments' => sub {
    fresh();
    $r->call(qw/CONFIG SET maxmemory 1/);
    is(granted($one, adding(n => 1)), 1, 'a full Redis grants');
    is(f('gate_update', 'app', 9, '', '', '')->[1], 9, 'and takes changes');
    $r->call(qw/CONFIG SET maxmemory 0/);

    for my $arguments ([ add => ['nshort'] ], [ add => [ 'x' . ticket('a', 2) ] ], [ finish => ['1'] ],
                       [ adding(n => 1 .. 251) ], [ directive => 'x' ])
    {
        like(eval { $one->sync(@$arguments) } // $@, qr/ARGUMENT/, "wrong $arguments->[0]");
    }

    $r->call('HSET', $KEY, 'v', 9);
    like(eval { $two->sync } // $@, qr/VERSION/, 'a newer format');
};

subtest 'maintenance deletes a gate that no node declares' => sub {
    fresh();

    my $other = NgxQueues::GateWorker->new('a', gate => 'other');

    $one->sync(adding(n => 1, 2, 3));
    ok($other->sync->{extended}, 'the reply asks for maintenance');
    ok(!$other->sync->{extended}, 'not every time');
    is(join(' ', grep { !lifetime($_) } "$root:gates", map { "$KEY$_" } '', qw/:leases :tickets :waiting :turns/),
       '', 'each key has a deadline and no expiry');
    advance(86_400);
    tend();
    $other->sync;
    is(counts_of_gate(), '2 1', 'it stays for a day');
    advance(3600);
    tend();
    is_deeply([ map { $_->{name} } @{ named('gate_list', '')->{gates} } ], ['other'], 'and then goes');
    sound('consistent');
    advance(86_400);
    tend();
    is("@{ $r->call('KEYS', '*') }", '', 'the last gate leaves no key');
};

done_testing;
