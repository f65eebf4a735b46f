#!/usr/bin/perl

# The delivery rate limit: it survives reloads and new owners, counts retries
# and probes, and uses no attempts.  t/engine/push/done.t tests its arithmetic.

use strict;
use warnings;

use Test::More;
use Time::HiRes qw/time/;
use Time::Piece;

use NgxQueues::Push;
use NgxQueues::Wait;

my $p = NgxQueues::Push->new(workers => 2);
my $redis = $p->server->redis->client;
my %daily = (requests => 1, periodSeconds => 86400);

sub field {
    my ($s, $name) = @_;
    my ($key) = @{ $redis->call('KEYS', '*:s:' . substr $s->is('subscription'), 4) };

    return $redis->call('HGET', $key, $name);
}

my $begin = time;
my $paced = $p->subscribe(batchSize => 1, rateLimit => { requests => 10 });

$paced->send('a' .. 'j');
cmp_ok(($paced->wait(10))[-1]{time} - $begin, '>=', 0.9, 'requests are spaced');
is(join(' ', map { $_->{receiveCount} } $paced->messages), join(' ', (1) x 10),
   'waiting uses no attempts');

my $failing = $p->subscribe(batchSize => 1, rateLimit => { %daily, burst => 2 });

$failing->on({ status => 500 });
$failing->send('bad');
$failing->wait(2);

# Five failures open the circuit breaker, which leaves one token for a probe.

my $probed = $p->subscribe(batchSize => 1, maxConcurrency => 1,
                           retryPolicy => { delaysSeconds => [1] },
                           rateLimit => { %daily, burst => 6 });

$probed->on({ status => 500 });
$probed->send('a' .. 'j');
$probed->wait(6);

my $s = $p->subscribe(batchSize => 2, rateLimit => { %daily, burst => 3 },
                      state => 'paused');

$s->send('a' .. 'j');
is($s->status->{nextAttemptAt}, undef, 'no nextAttemptAt while tokens are left');
$s->resume;
wait_for { $s->counts eq '4 0 0' };
is(scalar $s->requests, 3, 'the burst counts requests; the rest stays visible');

my $next = Time::Piece->strptime($s->status->{nextAttemptAt},
                                 '%Y-%m-%dT%H:%M:%SZ')->epoch - 86400;

ok($next >= int $begin && $next <= time + 1, 'nextAttemptAt is the next token');

# Checks the limit once the subscription has a new owner.
sub still_limited {
    my ($name, $change) = @_;
    my $fence = field($s, 'fn');

    $change->();
    wait_for { field($s, 'fn') > $fence && field($s, 'o') } 30;
    $s->quiet(0.5);
    is(scalar $s->requests, 3, "no new burst after $name");

    return;
}

still_limited('a pause', sub { $s->pause; $s->resume });
still_limited('a reload', sub { $p->server->reload(drained => 20) });

my $other;

still_limited('another node took over', sub { $other = $p->node; $p->server->quit });
$p->server->start;

wait_for { $failing->counts eq '1 0 0' } 30;
is(scalar $failing->requests, 2, 'a retry takes a token');
wait_for { $probed->counts eq '10 0 0' } 30;
is(scalar $probed->requests, 6, 'so does a probe');
$probed->on({});
$probed->update(rateLimit => undef);
ok($probed->done(30), 'deliveries resume after the last probe waited');

$s->update(rateLimit => { requests => 5 });
ok($s->done(20), 'a higher limit ends the wait');
$failing->on({});
$failing->update(rateLimit => undef);
ok($failing->done(20), '... and so does its removal');
is(($failing->messages)[-1]{receiveCount}, 3, '... with the next attempt');

$other->finish;
$p->finish;
done_testing;
