#!/usr/bin/perl

# What workers know of each other is lost, or wrong, and workers that stand still
# or are cut off: subscriptions find somebody who delivers all the same.

use strict;
use warnings;

use List::Util 'first';
use Test::More;

use NgxQueues::Calls;
use NgxQueues::Idle;
use NgxQueues::Push;
use NgxQueues::Wait;

my $p = NgxQueues::Push->new(workers => 1);
my $redis = $p->server->redis->client;
my @s = map { $p->subscribe } 1 .. 8;
my $node = $p->node(workers => 1);
my $root = $s[0]->queue->root;
my $members = 'ngxq:{push}';

sub owners {
    my %owners;

    for my $s (@s) {
        my $key = "$root:s:" . $s->is('subscription') =~ s/^qsb_//r;

        $owners{ $redis->call('HGET', $key, 'o') }++;
    }

    my $free = delete $owners{''};

    return join ' ', (map { $owners{$_} } sort keys %owners),
                     $free ? "$free free" : ();
}

sub owned { my $should = shift; wait_for { owners() eq $should } }

# Restarts the second node as a new member. Its leases expire early, which
# saves six seconds each time.

sub replace_node {
    my ($worker) = $node->worker_pids;

    $node->kill;

    for my $leases ("$members:m", "$root:pw") {
        $redis->call('ZADD', $leases, 'XX', 1, $_)
            for grep { /^$worker-/ } @{ $redis->call('ZRANGE', $leases, 0, -1) };
    }

    $node->start;
}

sub delivered {
    my ($name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    $_->send('x') for @s;
    is((grep { !$_->done } @s), 0, "$name: all deliver");
}

ok(owned('4 4'), 'each has a half') or diag(owners());

# a node that dies is noticed at the end of its lease, which is never longer

sub now_ms {
    my ($seconds, $us) = @{ $redis->call('TIME') };

    return 1000 * $seconds + $us / 1000;
}

sub ends { @{ $redis->call('ZRANGE', $_[0], 0, -1, 'WITHSCORES') } }

my %ends = ends("$root:pw");
my $now = now_ms();

is((grep { $_ > $now + 6000 } values %ends), 0, 'leases end after 6 s');
is(scalar keys %ends, 2, 'of both nodes');

# The other one, which is told when that is, looks then, and not when its own turn comes,
# two seconds after the last one. It is woken shortly before, so that these are two
# moments.

my $calls = NgxQueues::Calls->new($p->server->redis);
my ($victim) = $node->worker_pids;

$node->kill;
$redis->call('PING');           # Redis has now read the worker's last renewal
%ends = ends("$members:m");

my ($dead) = @ends{ grep { /^$victim-/ } keys %ends };

wait_for { now_ms() > $dead - 600 };

my $woken = now_ms();

$redis->call('SPUBLISH', "$members:w", 'm');

# The worker's timer starts when it reads the reply, which load can delay.

my $join = wait_for {
    first { 1000 * $_->{at} >= $woken } $calls->seen('push_join')
} or die "the worker was not woken\n";

wait_for { asleep($p->server->redis->pid, $p->server->worker_pids) };

my $delay = now_ms() - 1000 * $join->{at};

wait_for { now_ms() > $dead + $delay };
ok((within_idle {
    grep { 1000 * $_->{at} >= $dead } $calls->seen('push_join')
} 0.4), 'a dead node is noticed when its lease expires');
ok(owned('8'), 'a dead node') or diag(owners());
$node->start;
ok(owned('4 4'), 'it comes again') or diag(owners());

# the registry, and a worker that was not there before

$redis->call('DEL', map { "$members:$_" } qw/m n p x/);
ok((wait_for { ($redis->call('HGET', "$members:n", $root) // '') eq 8 }),
   'the lost registry: what there is is noted again');
replace_node();
ok(owned('4 4'), 'a new worker knows of it') or diag(owners());
delivered('the registry');

# who owns what

for my $lost (qw/pf pw po/) {
    $redis->call('DEL', @{ $redis->call('KEYS', "$root:$lost*") },
                 "$root:none");
    replace_node();
    ok(owned('4 4'), "$lost is lost") or diag(owners());
    delivered($lost);
}

# two workers tell of a pause and a resume, and the first comes last

my $s = $p->subscribe(queue => { project => 'o/one' });
my $one = $s->queue->root;
my $told = sub { $redis->call('HGET', "$members:n", $one) // 'none' };
my ($note) = grep { /_push_note\z/ } map {
    my %library = @$_;
    map { my %function = @$_; $function{name} } @{ $library{functions} }
} @{ $redis->call('FUNCTION', 'LIST') };

$s->send('a');
ok($s->done, 'one of another project');
$s->pause;
$s->resume;
$redis->call('FCALL', $note, 1, $members, $one, 0);
ok((wait_for { $told->() eq 1 }), 'a number that is wrong is put right');
$s->send('b');
ok($s->done, 'and it goes on');

# a worker that stood still for longer than its lease: what it had not sent yet
# is for the new owner

my $e = $p->another_endpoint;
my $still = $p->subscribe(endpoint => $e, queue => { project => 'o/two' });

$e->accepting({ do => 'stall', seconds => 60 });
$still->send('c');

# Only one connection stalls, and it must not be the next owner's.

wait_for { scalar $e->connections };
is($still->counts, '0 1 0', 'a delivery that hangs');

my $key = $still->queue->root . ':s:' . $still->is('subscription') =~ s/^qsb_//r;
my $owner = $redis->call('HGET', $key, 'o');
my ($worker) = $owner =~ /^(\d+)-/;

kill STOP => $worker;
ok((wait_for { $redis->call('HGET', $key, 'o') ne $owner }),
   'another one has it');
kill CONT => $worker;
ok($still->done, 'and delivers it once the first one goes on');
is(scalar @{ [$still->requests] }, 1, 'once');

# a worker that nginx does not wait for: what it has sent has failed. With two
# nodes, the second reload could also cut off the retry.

$node->finish(name => 'the other node');

my $cut = $p->subscribe(endpoint => $e, maxConcurrency => 1, batchSize => 1,
                        queue => { project => 'o/three' });

$p->server->configure(main => 'worker_shutdown_timeout 500ms;');
$p->server->reload(drained => 30);

$cut->on({ hold => 'cut' }, {});
$cut->send('d', 'e');
$cut->wait(1);

$p->server->reload(drained => 20);
ok($cut->done, 'all is delivered') or diag($cut->counts);
is(join(' ', sort map { $_->{body} } $cut->messages), 'd d e',
   'and again what was open');
is($cut->last_error, 'connection', 'which has failed');
$e->release('cut');

$p->finish;

done_testing;
