#!/usr/bin/perl

# Coalesced pushes, pops and acks have the results of separate calls.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::LogCalls;
use NgxQueues::LogCoalesced qw/pack_requests split_replies/;
use NgxQueues::Logs;
use NgxQueues::Seed;

NgxQueues::Functions::start();

my $leases = 0;

sub many {
    my ($function, @requests) = @_;

    return split_replies(f("${function}_many", pack_requests(@requests)));
}

sub push_many { many('log_push', map { [pushes($_)] } @_) }

sub pop_request {
    my ($log, $group) = @_;

    return [$log, '', '', '', $group, 1, 1, 0, '', 'a', '', 0,
            'shared-' . ++$leases];
}

sub outcomes {
    return join ' ', map {
        ref eq 'ARRAY' ? 'ok' : !defined ? 'deferred'
        : /(WRONGTYPE|SEAL|ARGUMENT)/ ? $1 : $_
    } @_;
}

sub hash_commands {
    my ($code) = @_;
    my $calls = 0;

    $r->call('CONFIG', 'RESETSTAT');
    $code->();
    $calls += $_
        for $r->call('INFO', 'commandstats') =~ /^cmdstat_h\w+:calls=(\d+)/mg;

    return $calls;
}

log_push($_, 'p', 'first') for qw/good broken encrypted/;
log_set('encrypted', enc => 1);
$r->call('SET', lkey('lm', log_q('broken')), 'text');

is(outcomes(push_many([qw/broken p a/], [qw/good p a/])), 'WRONGTYPE ok',
   'a damaged log fails only its own push');
is(outcomes(push_many([qw/good p b/], [qw/encrypted p a/], [qw/good p c/])),
   'ok SEAL ok', 'a rejected push leaves the others intact');
is(outcomes(many('log_push', ['x'], [pushes([qw/good p d/])])), 'ARGUMENT ok',
   'so does a malformed one');
like((push_many([qw/good p e/], [qw/good p e/]))[1][0], qr/ 0:6:\d+$/,
     'a duplicate within the call gets the first offset');

my %got = map { $_ => log_pop('good', group => $_) } qw/intact damaged/;

is(ids($got{intact}), 'first a b c d e', 'each message is stored once');

$r->call('SET', lkey('lr', log_q('good'), 2), 'text');

is(outcomes(many('log_ack', map { [$_, 1, log_items($got{$_}, '')] }
                                qw/damaged intact/)),
   'WRONGTYPE ok', 'a damaged group fails only its own ack');
is(outcomes(many('log_pop', pop_request('good', 'damaged'), ['good'],
                 pop_request('good', 'intact'))),
   'WRONGTYPE ARGUMENT ok', 'and only its own pop');

my @pops = map { pop_request('wide', 'g') } 1 .. 50;
my @replies;

cmp_ok(hash_commands(sub { push_many(map { ['wide', $_, 'id'] } 1 .. 50) }),
       '<', 50, '50 pushes share their commands');
cmp_ok(hash_commands(sub { @replies = many('log_pop', @pops) }),
       '<', 50, 'so do 50 pops');
is(f('log_undo', $pops[7][-1]), 1, 'each pop has its own lease');
is(log_pop('wide')->{lanes}[0]{name}, $replies[7][4], 'on its own partition');
cmp_ok(hash_commands(sub {
    many('log_ack', map { ['g', 1, $replies[0][0], $_, '', 1, 'c', 0, 'id'] }
                        1 .. 50);
}), '<', 50, '50 acks share their commands');

sub batch { ['batches', 'p', map { "long-prefix-$_" } $_[0] .. $_[0] + 9] }

cmp_ok(hash_commands(sub { push_many(map { batch($_ * 10) } 10 .. 39) }),
       '<', 30, 'so do batches with increasing ids on one partition');

push_many(map { batch($_) } @$_)
    for [400, 410, 419], [425, 435], [445, 445], [455, 100], [205, 395];

is(ids(log_pop('batches', batch => 1000)),
   join(' ', map { "long-prefix-$_" } 100 .. 464),
   'batches that overlap each other or stored ones are deduplicated');

log_configure('large');
f('log_push', 1, 'large', '', '', 1,
  log_group(1, $_, 0, [['id'], '', '1' x 2_200_000])) for 1 .. 3;

is(outcomes(many('log_pop', map { pop_request('large', 'g') } 1 .. 3)),
   'ok ok deferred', 'the reply of coalesced pops is bounded');
is(ids(log_pop('large')), 'id', 'a deferred pop takes nothing');

my $history = NgxQueues::LogCoalesced->new(
    NgxQueues::LogCalls->new($r, "$FindBin::Bin/../../../redis"));

is($history->check($_), undef, "random history $_ matches the model")
    for seed() .. seed() + 24;

done_testing();
