#!/usr/bin/perl

# The registry of projects: workers note there when each has something due, and
# whoever is left finds what others have left. Nothing is asked of a project
# where nothing is due.

use strict;
use warnings;

use IO::Socket::INET;
use Test::More;

use NgxQueues::Calls;
use NgxQueues::Idle;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

# History is off, because its sampling keeps a used project due for an hour.

my $key = 'ngxq:projects';
my $s = NgxQueues::Server->new(http => 'queues_history off;',
    workers => 2, redis => { clock => 1 });
my $redis = $s->redis->client;

sub now { return $s->redis->clock->now }

# a queue with a dead-letter queue, in a project of its own

my $serial = 0;

sub pair {
    my ($server, %settings) = @_;

    my $project = 'o/x' . ++$serial;
    my $c = $server->client;
    my $dead = NgxQueues::Queue->new($server, client => $c,
                                     project => $project);

    return (NgxQueues::Queue->new($server, client => $c, project => $project,
        %settings, redrivePolicy => {
            deadLetterQueueId => $dead->is('queueId'), maxReceiveCount => 1
        }),
        $dead);
}

sub stored {
    my ($q) = @_;

    return $redis->call('XLEN', $q->key =~ s/:h:/:m:/r . ':1');
}

# s from now at which a project is to be looked after, as noted

sub left {
    my ($q) = @_;
    my $score = $redis->call('ZSCORE', $key, $q->root) // return undef;

    return $score / 1000 - now();
}

# when its one message came, as Redis' clock has it

sub came {
    my ($q) = @_;
    my ($entry) = @{ $redis->call('XRANGE', $q->key =~ s/:h:/:m:/r . ':1', '-',
                                  '+') };

    return $entry ? ($entry->[0] =~ s/-.*//r) / 1000 : undef;
}

sub between {
    my ($n, $from, $to, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    ok(defined $n && $n >= $from && $n <= $to, $name)
        or diag($n // 'undefined');
}

# The dead letter arrives after $due, within $slack seconds of idle time.

sub moves {
    my ($dead, $due, $slack, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    wait_for { now() > $due };
    ok((within_idle { came($dead) } $slack), $name) or return;
    cmp_ok(came($dead), '>', $due - 0.01, "$name: not early");
}

sub advance_to { return $s->redis->advance($_[0] - now()) }

# Receives a message and returns when its visibility timeout ends at the earliest.

sub hide {
    my ($q, $seconds) = @_;

    my $due = now() + $seconds;

    $q->receive(visibilityTimeoutSeconds => $seconds);

    return $due;
}

# a moment is noted at once, then as it is; where nothing is to come, none

my ($q, $dead) = pair($s);

$q->send('a');
ok((within_idle { defined left($q) } 0.5), 'noted with the response');
ok(wait_for(sub { left($q) > 86000 }), 'then with the end of its retention');

my ($m) = $q->receive(visibilityTimeoutSeconds => 10);

ok(within_idle(sub { left($q) < 11 }, 2), 'a receive: noted anew');
ok(wait_for(sub { my $n = left($q); $n > 1.3 && $n < 11 }),
   'then with the end of its visibility');
$q->ack($m);
ok(wait_for(sub { !defined left($q) }), 'nothing is left to come');

# it is lost

$q->send('b');
ok(wait_for(sub { (left($q) // 0) > 86000 }), 'noted');
$redis->call('DEL', $key);
$q->receive(visibilityTimeoutSeconds => 600);
ok(wait_for(sub { defined left($q) }), 'the registry is lost: noted again');

# idle projects that have messages, two nodes

my $node = NgxQueues::Server->new(http => 'queues_history off;',
    node_of => $s, workers => 2);
my @nodes = ($s, $node);

for (1 .. 10) {
    my ($q) = pair($nodes[$_ % 2]);

    $q->send(map { "m$_" } 1 .. 3);
    $q->receive(visibilityTimeoutSeconds => 600, maxMessages => 2);
}

# and ten thousand of nobody

my $far = int(now() * 1000) + 600000;

$redis->call('ZADD', $key, map { ($far + $_, "ngxq:{far/p$_}") }
    $_ * 1000 .. $_ * 1000 + 999) for 0 .. 9;
wait_for { !$redis->call('ZCOUNT', $key, 0, 1000 * (now() + 60)) }
    or die "some projects stay due\n";
sleep_idle(4);                  # other workers' timers run out in 3 s; notes follow

my $idle_since = now();
my $calls = NgxQueues::Calls->new($s->redis);

sleep_idle(5.5);

is(scalar(() = $calls->seen('maintain')), 0, 'idle: no call for any project');
is(scalar(() = $calls->seen('project_note')), 0, 'idle: nothing to note');
between(scalar(() = $calls->seen('project_due')), 2,
        2 * (1 + int((now() - $idle_since) / 4.7)),
        'idle: two nodes look at the registry, each once in 5 s');
is($redis->call('ZCARD', $key), 10011, 'all are in the registry');
undef $calls;

# a node dies right after the receive; the other one has never seen the project

my $third = NgxQueues::Server->new(http => 'queues_history off;',
    node_of => $s, workers => 2);

($q, $dead) = pair($third);
$q->send('left alone');

my $moment = hide($q, 2);

$third->kill;
moves($dead, $moment, 8, 'a node dies: another one does its work');

# the same, when all was noted as it is

$third->start;
($q, $dead) = pair($third);
$q->send('left alone');
$moment = hide($q, 60);
ok(wait_for(sub { (left($q) // 0) > 1.3 }), 'the moment is noted');
$third->kill;
advance_to($moment - 5);
moves($dead, $moment, 3.5, 'a moment that is far when a node dies');

# a reload

$node->quit;
($q, $dead) = pair($s);
$q->send('kept');
$moment = hide($q, 60);
$s->reload(drained => 20);
advance_to($moment - 5);
moves($dead, $moment, 3.5, 'a reload');

# a worker that leaves makes something due; no other one knows of it

($q, $dead) = pair($s);

my $body = '{"messages":[{"body":"slow"}]}';
my $slow = IO::Socket::INET->new(PeerAddr => '127.0.0.1', PeerPort => $s->port);

syswrite $slow, 'POST ' . $q->path('/messages') . " HTTP/1.1\r\nHost: h\r\n"
    . 'Authorization: Bearer ' . $s->key . "\r\nContent-Length: "
    . length($body) . "\r\nContent-Type: application/json\r\n\r\n"
    . substr $body, 0, 9;
ok(wait_for(sub { !defined left($q) }), 'nothing is due yet');
$s->reload;
syswrite $slow, substr $body, 9;
sysread $slow, my $answer, 65536;
like($answer, qr/^HTTP\/1.1 201 /, 'the last call of a worker');
ok(wait_for(sub { defined left($q) }), 'is noted');
ok(wait_for(sub { left($q) > 3600 }), 'and others have looked after it');
close $slow;

# many late projects: nobody knows why. Some of them fail, before all others;
# the one with something to do is the last one

($q, $dead) = pair($s);
$q->send('hidden');
$q->receive(visibilityTimeoutSeconds => 60);
ok($s->quit, 'nginx is down');
$s->redis->advance(63);         # also ends the maintenance lease

my @failing = map { "ngxq:{fails/p$_}" } 1 .. 250;
my @many = map { "ngxq:{many/p$_}" } 1 .. 2000;

$redis->call('SET', "$_:t", 'no agenda') for @failing;
$redis->call('ZADD', $key, map { (1, $_) } @failing);
$redis->call('ZADD', $key, map { (1000, $_) } @many);
$redis->call('ZADD', $key, 2000, $q->root);
$calls = NgxQueues::Calls->new($s->redis);

my $begin = now();

$s->start;
ok(wait_for(sub { stored($dead) }, 30), 'many are late: none is hidden');
ok(wait_for(sub {
    !grep { defined } @{ $redis->call('ZMSCORE', $key, @many) }
}, 30), 'all are worked off');

my @maintained = $calls->seen('maintain');
my $took = now() - $begin;
my %n;

$n{ $_->{key} }++ for @maintained;

is((grep { !$n{$_} } @many), 0, 'each has been called for');
cmp_ok((grep { $n{$_} > 2 } @many), '<', 20, 'and hardly more than once');
cmp_ok(@maintained / $took, '<', 700, 'at a bounded rate');
cmp_ok((grep { ($n{$_} // 0) > $took / 2 + 3 } @failing), '==', 0,
       'what fails is tried less and less often');
ok(wait_for(sub {
    !grep { $_ < $begin * 1000 } @{ $redis->call('ZMSCORE', $key, @failing) }
}, 20), 'and noted with the next try');
$redis->call('ZREM', $key, map { "ngxq:{far/p$_}" }
    $_ * 1000 .. $_ * 1000 + 999) for 0 .. 9;

$redis->call('DEL', map { "$_:t" } @failing);

$node->finish;
$s->finish(allow => [qr/function failed in Redis: "WRONGTYPE/]);

done_testing;
