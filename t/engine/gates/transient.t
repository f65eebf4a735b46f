#!/usr/bin/perl

# redis/gates/transient.lua: what the AOF has of a gate, and what a restart makes of it.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::GateWorker;

my @AOF = qw/--appendonly yes --appendfsync always/;
my $KEY = "$root:gate:app";
my $redis = NgxQueues::Functions::start();
my $worker;

sub adding { my ($kind, @ids) = @_; return (add => [ map { $kind . ticket('a', $_) } @ids ]) }
sub fields { return join ' ', sort @{ $r->call('HKEYS', $KEY) } }
sub gate_keys { return join ' ', sort map { s/^\Q$root\E://r } @{ $r->call('KEYS', "$root:gate*") } }
sub aof_size { return ($r->call(qw/INFO persistence/) =~ /^aof_current_size:(\d+)/m)[0] }

sub summary {
    my ($reply) = @_;

    return join ' ', map { @$_{qw/max_concurrency running waiting is_holding/} } @{ $reply->{gates} };
}

sub crash {
    $redis->kill;
    $redis->start(@AOF);
    $r = $redis->client;

    return;
}

# An open gate with two slots.

sub fresh {
    $r->call(qw/UNLINK/, @{ $r->call('KEYS', '*') }, $KEY);
    $worker = NgxQueues::GateWorker->new('a');
    $worker->sync;
    advance(1.5);

    return;
}

crash();
$r->load_library(folder());

subtest 'tickets write nothing to the AOF' => sub {
    fresh();

    my $other = NgxQueues::GateWorker->new('b');
    my $size = aof_size();

    $worker->sync(adding(n => 1, 2));
    $other->sync(adding(n => 3), connect_failed => 1);
    $worker->sync(finish => [ ticket('a', 1) ]);
    advance(2), $other->sync for 1 .. 3;
    ok(!$worker->sync->{accepted}, 'through a grant, an expiry and a rejected call');
    $worker->sync(replaces => 1, adding(r => 4));
    is(aof_size(), $size, 'it has not grown');

    my $queue = create('after');

    put($queue, '', 'kept');
    crash();
    is(counts($queue), '1 0 0', 'later calls are stored');
};

subtest 'the settings and deadlines are stored' => sub {
    fresh();
    advance(3600);
    $worker->sync(directive => directive(3, 0, 1000), adding(n => 1 .. 4));
    advance(1.5);
    ok(named('gate_update', 'app', '', '', 7, 60_000)->{gates}[0]{is_holding}, 'a pause starts a hold');

    my $deadlines = $r->call('ZRANGE', "$root:ex", 0, -1, 'WITHSCORES');

    crash();
    is(gate_keys() . ', ' . fields(), 'gate:app gates, r s v', 'tickets, counters and the hold are lost');
    is_deeply($r->call('ZRANGE', "$root:ex", 0, -1, 'WITHSCORES'), $deadlines, 'the deadlines are kept');
    is("@{ f('gate_list', '') }[1 .. 4]", '3 0 7 ' . (now_ms() + 60_000), 'and so are the settings');
};

for my $case ([ 'no counters', sub { } ], [ "a snapshot's counters", sub { $redis->rewrite_aof } ]) {
    my ($name, $save) = @$case;

    subtest "a restart with $name" => sub {
        fresh();
        $worker->sync;
        $save->();
        $worker->sync(adding(n => 1, 2));
        crash();
        is(summary(named('gate_list', $_)), '2 0 0 1', "gate_list '$_' has incomplete counts") for 'app', '';
        is(summary(named('gate_update', 'app', 1, '', '', 1)), '1 0 0 1', 'a change applies');
        advance(2);
        is(summary(named('gate_list', 'app')), '1 0 0 1', 'time alone does not complete them');

        my $new = NgxQueues::GateWorker->new('b');

        is_deeply($new->sync(adding(n => 3))->{granted}, [], 'a new worker gets no slot');
        ok(!$worker->sync->{accepted}, 'the other registers again');
        $worker->sync(replaces => 1, adding(r => 4, 5));
        advance(1.5);
        is(summary(named('gate_list', 'app')), '1 2 1 0', 'its requests count');
        sound('consistent');
    };
}

subtest 'a gate whose tickets were all replicated' => sub {
    fresh();
    $r->call('HDEL', $KEY, 'r');
    is_deeply($worker->sync(adding(n => 1))->{granted}, [1], 'needs no hold');
    crash();
    is(fields(), 'r s v', 'and names its Redis from then on');
};

subtest 'a reset after damage' => sub {
    fresh();
    $worker->sync(adding(n => 1));
    $r->call('DEL', "$KEY:tickets");
    advance(1);
    ok(!$worker->sync->{accepted}, 'rejects the call');
    crash();
    is(fields(), 'r s v', 'and keeps the settings and the name of its Redis');
};

subtest "a snapshot's tickets are deleted" => sub {
    for my $case ([ 'by the next call', 'gate:app gates', sub { crash(); $worker->sync } ],
                  [ 'with the gate', '', sub { advance(25 * 3600); tend() } ])
    {
        my ($name, $remaining, $event) = @$case;

        fresh();
        $worker->sync(adding(n => 1 .. 3));
        $redis->rewrite_aof;
        $worker->sync(finish => [ map { ticket('a', $_) } 1 .. 3 ]);
        $event->();
        crash();
        is(gate_keys(), $remaining, $name);
    }
};

done_testing;
