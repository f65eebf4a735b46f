#!/usr/bin/perl

# What was not acknowledged comes again: at once, or, with a retry policy, after
# a backoff that doubles up to its maximum; a nack and the end of a deadline count
# alike.

use strict;
use warnings;

use Test::More;

use NgxQueues::Pubsub;

my $s = NgxQueues::Pubsub::server(workers => 2, redis => { clock => 1 });
my $p = NgxQueues::Pubsub->new($s);

sub data { NgxQueues::Pubsub::data(@_) }

$p->topic('topic');

# Sets a message's deadline and expects its redelivery after $seconds.

sub again {
    my ($sub, $deadline, $m, $seconds, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my $begin = $s->redis->clock->now;

    $p->modify($sub, $deadline, $m);

    my $left = $p->due_in($sub);

    cmp_ok($left, '<=', $seconds + 0.002, "$name: due in time");

    if ($seconds) {
        cmp_ok($left + $s->redis->clock->now - $begin, '>', $seconds - 0.01,
               "$name: not due earlier");
        $s->redis->advance($seconds - 30);
        is(scalar $p->pull($sub, 1), 0, "$name: not before");
        $s->redis->advance(30.002);
    }

    ($m) = $p->pull($sub, 1);
    ok($m, "$name: it comes");

    return $m;
}

# no policy

$p->sub('plain', 'topic', ackDeadlineSeconds => 10);
$p->publish('topic', 'a');

my ($m) = $p->pull('plain', 1);

$m = again('plain', 0, $m, 0, "nack $_") for 1 .. 5;
$m = again('plain', 60, $m, 60, 'the end of a deadline');
$p->ack('plain', $m);
is(scalar $p->pull('plain', 1), 0, 'acknowledged');

# backoffs that double up to the maximum

$p->sub('slow', 'topic', retryPolicy => { minimumBackoff => '60.25s',
                                          maximumBackoff => '200s' });
is_deeply($p->get('subscriptions', 'slow')->{json}{retryPolicy},
          { minimumBackoff => '60.250s', maximumBackoff => '200s' }, 'the policy');
$p->publish('topic', 'b');
($m) = $p->pull('slow', 1);

$m = again('slow', 0, $m, $_, "a backoff of $_ s") for 60.25, 120.5, 200, 200;

# a deadline and the backoff after it, which is the next one

$m = again('slow', 60, $m, 60 + 200, 'after a deadline');
$p->ack('slow', $m);

# others do not wait for one that does

$p->topic('others');
$p->sub('others', 'others', retryPolicy => { minimumBackoff => '600s' });
$p->publish('others', 'c');
($m) = $p->pull('others', 1);
$p->modify('others', 0, $m);
$p->publish('others', 'd');
is(data($p->pull('others', 10)), 'd', 'another one comes meanwhile');

# the next message begins anew

$p->publish('topic', 'c');
($m) = $p->pull('slow', 1);
$m = again('slow', 0, $m, 60.25, 'the first backoff');
$p->ack('slow', $m);

# an ack during the backoff of its deadline: in time

$p->publish('topic', 'e');
($m) = $p->pull('slow', 1);
$p->modify('slow', 60, $m);
$s->redis->advance(61);
$p->ack('slow', $m);
$s->redis->advance(200);
is(scalar $p->pull('slow', 1), 0, 'acknowledged before it came again');

# of a key the later ones wait for it

$p->topic('keys');
$p->sub('keys', 'keys', enableMessageOrdering => \1,
        retryPolicy => { minimumBackoff => '60s', maximumBackoff => '60s' });
$p->sub('held', 'keys', enableMessageOrdering => \1,
        retryPolicy => { minimumBackoff => '600s' });
$p->publish('keys', map { NgxQueues::Pubsub::keyed('k', $_) } 1 .. 3);
$p->publish('keys', 'free');

my @m = $p->pull('held', 1);

is(data(@m), '1', 'the first one of a key');
$p->modify('held', 0, @m);
is(data($p->pull('held', 10)), 'free', 'those without a key do not wait');
($m) = $p->pull('keys', 1);
$p->ack('keys', $p->pull('keys', 10));
$p->modify('keys', 0, $m);
$s->redis->advance(30);
is(scalar $p->pull('keys', 10), 0, 'those of the key do');
$s->redis->advance(30.002);
@m = $p->pull('keys', 10);
is((split ' ', data(@m))[0], '1', 'in order');

# a policy that is taken away, and one that is set

$p->patch('subscriptions', 'slow', { subscription => {},
                                     updateMask => 'retryPolicy' });
$p->publish('topic', 'f');
($m) = $p->pull('slow', 1);
$m = again('slow', 0, $m, 0, 'without the policy');
$p->patch('subscriptions', 'slow', { subscription =>
    { retryPolicy => { minimumBackoff => '90s', maximumBackoff => '90s' } },
    updateMask => 'retryPolicy' });
$m = again('slow', 0, $m, 90, 'with another one');

# {}: 10 s and 600 s

$p->sub('default', 'topic', retryPolicy => {});
is_deeply($p->get('subscriptions', 'default')->{json}{retryPolicy},
          { minimumBackoff => '10s', maximumBackoff => '600s' },
          'the policy that has nothing said');

$s->finish;

done_testing;
