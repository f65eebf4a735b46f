#!/usr/bin/perl

# What failures of Pub/Sub's pushes do: the pause of the subscription, how much is
# open at once, retry policies, dead letters and the number of attempts.

use strict;
use warnings;

use Test::More;
use Time::HiRes 'time';

use NgxQueues::Calls;
use NgxQueues::Idle;
use NgxQueues::PubsubPush;
use NgxQueues::Wait;

my $p = NgxQueues::PubsubPush->new;
my $calls = NgxQueues::Calls->new($p->server->redis);

# The retry delays that Redis was given for a subscription, in seconds.

sub delays {
    my ($s) = @_;

    return map { $_->{seconds} } $calls->retries($p->api->queue($s->name));
}

sub gap_at_least {
    my ($what, $one, $next, $seconds) = @_;

    cmp_ok($next->{time} - $one->{time}, '>', $seconds - 0.02, $what);
}

sub delays_are {
    my ($what, $s, @expected) = @_;

    my @r = $s->wait(1 + @expected, answered => 1);

    is(join(' ', delays($s)), "@expected", $what);
    gap_at_least("not before $expected[$_] s", @r[$_, $_ + 1], $expected[$_])
        for 0 .. $#expected;
}

# a subscription whose message fails with these statuses

sub failing {
    my ($options, @statuses) = @_;

    my $s = $p->subscribe(%$options);

    $s->on((map { { status => $_, headers => ['Retry-After' => 30] } } @statuses),
           {});
    $s->publish('a');

    return $s;
}

# Slow cases start here and are checked further down.

my $with_policy = failing({ retryPolicy =>
    { minimumBackoff => '1s', maximumBackoff => '2s' } }, (500) x 4);
my $zero_policy = failing({ retryPolicy =>
    { minimumBackoff => '0s', maximumBackoff => '600s' } }, (500) x 3);
my $hanging = $p->subscribe(ackDeadlineSeconds => 10);
my $begin = time;

$hanging->on({ end => 'hang', cut => 0 }, {});
$hanging->publish('x');

# the pause doubles, and a success ends it

my $s = failing({}, 503, 500, 404, 429, 400);

delays_are('100 ms, doubled, whatever the status and Retry-After', $s,
           0.1, 0.2, 0.4, 0.8, 1.6);
is((grep { exists $_->{json}{deliveryAttempt} } $s->requests), 0,
   'no attempts are told without a dead-letter policy');

my $other = $p->subscribe;

$s->on({ status => 503 }, {});
ok($s->done, 'it is acknowledged');
$s->publish('b');

my @r = $s->wait(8, answered => 1);

is((delays($s))[-1], 0.1, 'a success has ended it');
ok($s->done, 'and so on');

# the whole subscription pauses, and no other one

$s->on((map { { status => 503 } } 1 .. 5), {});
$s->publish('first');
@r = $s->wait(13, answered => 1);
wait_for { (delays($s))[-1] == 1.6 } or die "no pause of 1.6 s\n";
$s->publish('second');
$other->publish('other');

ok((within_idle { scalar $other->requests } 0.5),
   'another subscription does not wait');

my @later = ($s->wait(15))[13, 14];

gap_at_least('a second message waits as well', $r[12], $later[0], 1.6);
is(join(' ', sort map { $s->data($_) } @later), 'first second',
   'and both come then');
ok($s->done, 'both are acknowledged');

# a new configuration begins anew

$s->on({ status => 503 });
$s->publish('first');
$s->wait(15 + 6, answered => 1);
wait_for { (delays($s))[-1] == 3.2 } or die "no pause of 3.2 s\n";
$s->publish('second');
$p->plain->on('/elsewhere', {});
$s->configure({ pushEndpoint => $s->url =~ s{/[^/]*\z}{/elsewhere}r });
ok((within_idle { scalar $p->plain->requests('/elsewhere') } 0.5),
   'the pause is over');

my ($moved) = $p->plain->wait(1, path => '/elsewhere');

is($s->data($moved), 'second', 'what has not failed is sent elsewhere');
ok($s->done, 'and the other one when its time has come');

# no answer within the deadline; the pauses above add up to more than that

ok((within_idle { $hanging->requests == 2 } 1), 'a delivery times out');
cmp_ok(($hanging->wait(2))[1]{time} - $begin, '>=', 10,
       'it has the whole deadline');
ok($hanging->done, 'then it comes again');

# at first one is open, one more after each success, and all of it again after a
# failure of all

my $w = $p->subscribe(ackDeadlineSeconds => 600);

$w->on({ hold => 'w' });
$w->publish(1 .. 40);

for my $n (1, 2, 4, 8) {
    ok(wait_for(sub { $w->open == $n }), "$n are open") or diag($w->open);
    ok(!wait_for(sub { $w->open > $n }, 0.2), "and no more than $n");
    is($w->most, $n, 'nor were');
    $w->on(({ hold => 'w', status => 503 }) x 8, { hold => 'w' }) if $n == 4;
    $p->plain->release('w');
}

# eight have failed: of these one pause, and the window is 1 again

@r = sort { $a->{answered} <=> $b->{answered} } $w->wait(15, answered => 1);

my ($next) = ($w->wait(16))[15];

gap_at_least('it pauses', $r[14], $next, 0.1);
is(join(' ', (delays($w))[0 .. 7]), join(' ', (0.1) x 8),
   'failures of the same time are one');
ok(!wait_for(sub { $w->open > 1 }, 0.3), 'one is open again');
$p->plain->release('w');
ok(wait_for(sub { $w->open == 2 }), 'and then two');
$p->plain->release('w', always => 1);
ok($w->done, 'all are acknowledged');
is(scalar(keys %{{ map { $w->data($_) => 1 } $w->requests }}), 40, 'all of them');

# a failure halves it

my $h = $p->subscribe(ackDeadlineSeconds => 600);

$h->on({});
$h->publish(1 .. 15);
ok($h->done, '15 successes');
$h->on({ status => 500 }, { hold => 'h' });
$h->publish(1 .. 30);
ok(wait_for(sub { $h->open >= 8 }), 'after a failure: a half of 16');
ok(!wait_for(sub { $h->open > 16 }, 0.3), 'and no more than before');
$p->plain->release('h', always => 1);
ok($h->done, 'all are acknowledged');

# endpoints that are not there, and come back

my $gone = $p->subscribe(tls => 1);

$p->tls->down;
$gone->publish('x');
ok(wait_for(sub { $p->server->error_log =~ /sub\d+" of .* failed: connection 0/ }),
   'no connection: a failure');
$p->tls->up;
$gone->wait(1, answered => 1);
ok($gone->done, 'which is over when the endpoint is back');

# a retry policy: the longer one of both counts

delays_are('1 s, and 2 s at most', $with_policy, 1, 2, 2, 2);
delays_are('none: the pause remains', $zero_policy, 0.1, 0.2, 0.4);

# dead letters

my $dead = $p->subscribe(name => 'dead-sub', topic => 'dead', push => 0);
my $d = $p->subscribe(deadLetterPolicy => { deadLetterTopic => 'dead',
                                            maxDeliveryAttempts => 5 });

$d->on({ status => 500 });

my ($id) = $d->publish({ data => 'YQ==', attributes => { k => 'v' } });

@r = $d->wait(5, answered => 1);
is(join(' ', map { $_->{json}{deliveryAttempt} } @r), '1 2 3 4 5',
   'deliveryAttempt');
like($r[0]{body}, qr/^\{"deliveryAttempt":1,"message":\{"attributes"/,
     'a number, at the top');
ok($d->done, 'after five it is gone');
ok($d->quiet(1), 'and comes no more');

my ($m) = @{ wait_for(sub { my @m = $dead->pull(10); @m ? \@m : undef }, 10) };

is($m->{message}{data}, 'YQ==', 'it is in the dead-letter topic');
is($m->{message}{attributes}{k}, 'v', 'with its attributes');
is($m->{message}{attributes}{CloudPubSubDeadLetterSourceDeliveryCount}, 5,
   'and the count');
is($m->{message}{attributes}{CloudPubSubDeadLetterSourceSubscription}, $d->name,
   'and where it is from');

# others go on after it

$d->on({});
$d->publish('next');
@r = $d->wait(6, answered => 1);
is($r[5]{json}{deliveryAttempt}, 1, 'the next one is at its first attempt');
ok($d->done, 'and is acknowledged');

$p->finish;

done_testing;
