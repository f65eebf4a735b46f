#!/usr/bin/perl

# Retention: what outlived it is never delivered and not counted, whether or
# not anything has removed it. The retention is written straight into Redis,
# so that no request makes nginx run maintenance.

use strict;
use warnings;

use Test::More;
use Time::HiRes 'time';

use NgxQueues::Filler 'random_text';
use NgxQueues::Idle;
use NgxQueues::Queue;
use NgxQueues::Server;

my $s = NgxQueues::Server->new(redis => { clock => 1 });
my $c = $s->client;
my $redis = $s->redis->client;

sub advance { $s->redis->advance($_[0]) }

# the keys that are left of a queue's messages

sub left {
    my ($q) = @_;

    my ($id) = $q->key =~ /(\w+)$/;
    my $gen = $q->generation;
    my $root = $q->root;

    return join ' ', map {
        $redis->call(@$_)
    } ['XLEN', "$root:m:$id:$gen"], ['XLEN', "$root:z:$id:$gen"],
      ['ZCARD', "$root:f:$id:$gen"], ['ZCARD', "$root:y:$id:$gen"],
      ['HLEN', "$root:d:$id:$gen"], ['HLEN', "$root:e:$id:$gen"],
      ['ZCARD', "$root:b:$id:$gen"], ['HGET', $q->key, 'nb'];
}

# of each state: visible, in flight, in flight and visible again, delayed, and
# a delay that is over

my $q = NgxQueues::Queue->new($s, visibilityTimeoutSeconds => 3600);

$q->send('flying', 'back', map { "visible$_" } 1 .. 30);

my ($flying, $back) = $q->receive(maxMessages => 2);

is($q->visibility(0, $back), 'ok', 'one was released');
$q->send({ body => 'delayed', delaySeconds => 900 },
         { body => 'due', delaySeconds => 100 });
advance(100);
is($q->counts, '32 1 1', 'messages of every state');

$q->retention(300);
advance(300);

is(scalar($q->receive(maxMessages => 10)), 0, 'none of them is delivered');
is($q->counts, '0 0 0', 'nor counted');
is(left($q), '0 0 0 0 0 0 0 0', 'nor kept');
is($q->ack($flying, $back), 'stale stale', 'their handles are stale');
is($q->visibility(5, $flying), 'stale', 'for visibility as well');

# an ack or an extension is the first call of all after the expiry

for my $call (sub { $q->ack(@_) }, sub { $q->visibility(9, @_) }) {
    $q->retention(1209600);
    $q->send('a');

    my ($m) = $q->receive;

    $q->retention(300);
    advance(300);
    is($call->($m), 'stale', 'a handle of what has expired');
    is($q->counts, '0 0 0', 'and it counts no more');
}

# old and new ones

$q->retention(1209600);
$q->send(map { "old$_" } 1 .. 5);
my @old = $q->receive(maxMessages => 3, visibilityTimeoutSeconds => 1000);
advance(600);
$q->send(map { "new$_" } 1 .. 5);
$q->retention(1000);
advance(450);
is(join(' ', map { $_->{body} } $q->receive(maxMessages => 10)),
   'new1 new2 new3 new4 new5', 'of old and new ones, the new ones');
is($q->counts, '0 5 0', 'and they count');
advance(600);
is($q->counts, '0 0 0', 'until they are old, too');

# counts and the age of the oldest are exact at every moment

$q->retention(1209600);

my $began = time;

sub age_is {
    my ($advanced, $name) = @_;

    my $age = $c->get($q->path)->{json}{counts}{oldestMessageAgeSeconds};

    ok($age >= $advanced && $age <= $advanced + time - $began, $name)
        or diag($age);
}

$q->send('first');
age_is(0, 'age');
advance(100);
$q->send({ body => 'second', delaySeconds => 900 });
age_is(100, 'of the oldest');
is($c->post($q->path('/purge'))->{status}, 202, 'purge');

# more than one call removes: 2,500 messages, some large; asked for counts at
# once, or by a receive, which skips the expired messages that it cannot remove

for my $how ('count', 'receive') {
    $q->retention(1209600);
    $q->send(map { random_text($_ == 5 ? 100_000 : 10) } 1 .. 10) for 1 .. 250;
    $q->send(map { { body => 'z', delaySeconds => 900 } } 1 .. 10) for 1 .. 10;
    my @m = $q->receive(maxMessages => 10);

    $q->retention(300);
    advance(300);

    if ($how eq 'count') {
        is($q->counts, '0 0 0', 'many: counted as none');

    } else {
        $q->send('fresh');

        my ($r) = responses_within(0.5, $q->park);
        my $m = $r->{json}{messages}[0];

        is($m->{body}, 'fresh', 'many: the fresh one behind them');
        is($q->ack($m), 'ok', 'ack');
        is($q->counts, '0 0 0', 'and nothing counts');
    }

    is(left($q), '0 0 0 0 0 0 0 0', 'all are removed');
    is($q->ack($m[0]), 'stale', 'those in flight as well');
}

# a wait over expired messages goes on, and a longer retention ends it

$q->retention(1209600);
$q->send('hidden');
$q->retention(0);

my $h = $q->park(waitSeconds => 2);

is(($c->wait_all([$h]))[0]{body}, '{"messages":[]}', 'a wait finds nothing');

# a message that becomes visible after its retention is not delivered then

$q->retention(1209600);
$q->send({ body => 'late', delaySeconds => 1 });
$q->send('v');
my ($v) = $q->receive(visibilityTimeoutSeconds => 1);
$q->retention(0.25);
$h = $q->park(waitSeconds => 2);
is(($c->wait_all([$h]))[0]{body}, '{"messages":[]}',
   'neither when a delay nor when a visibility ends');
is($q->counts, '0 0 0', 'and nothing is left');

$s->finish;

done_testing;
