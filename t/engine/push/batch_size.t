#!/usr/bin/perl

# Batches shrink after a timeout, and grow again with the endpoint's speed.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;

NgxQueues::Functions::start();

my $TIMEOUT = 20;
my $TRIAL = 5 * $TIMEOUT;
my ($serial, $token, $kind, $queue, $id) = (0, 5000);

sub field { my ($name) = @_; return $r->call('HGET', "$root:s:$id", $name) }

sub add {
    my ($count) = @_;

    for (1 .. $count) {
        ++$serial;
        $kind eq 'fifo' ? put_fifo($queue, "g$serial", $serial) : put($queue, '', $serial);
    }

    return;
}

sub subscribe {
    my ($backlog, %settings) = @_;

    $queue = create('q' . ++$serial, kind => $kind, vt => 3600, %settings);
    $id = sprintf 'k%011d', $serial;
    f('subscription_create', "q$queue", $id, uuid(1000 + $serial), 'https://x.example/', $TIMEOUT, 10, 100, 'a', 'S');
    f('push_sync', 'w', 1000);

    return add($backlog);
}

sub with_dead_letters { return (dlq => create('dead' . ++$serial, kind => $kind), mrc => 3) }

sub parse_claim {
    my ($claim_token, $code, undef, undef, @reply) = @_;

    die "the claim got the code $code\n" if $code;

    my @messages = map { ref eq 'HASH' ? $_ : { id => $_->[0], count => $_->[3] } }
                   NgxQueues::Functions->can("_$kind")->(\@reply);

    return { token => $claim_token, place => [@reply[0, 1]], ids => join(' ', map { $_->{id} } @messages),
             size => scalar @messages, counts => join('', map { $_->{count} } @messages) };
}

sub owner { return ($id, field('o'), field('fn'), field('ver')) }

sub claim {
    advance(0.001);

    return parse_claim(++$token, @{ f('push_claim', owner(), $token) });
}

# The messages are due again after so many ms.

sub fail_with {
    my ($delivery, $failure, $ms) = @_;

    return f('push_settle', owner(), '', $delivery->{token}, @{ $delivery->{place} }, "-$failure text", '', '',
             $ms // 3_600_000, substr($delivery->{counts}, 0, 1), $delivery->{ids});
}

# Returns the sizes of the new claims.

sub succeed {
    my ($seconds, $claims, @deliveries) = @_;

    my @tokens = map { ++$token } 1 .. $claims;
    my ($total, @sizes) = (0);

    $total += $_->{size} for @deliveries;
    advance($seconds);

    my (undef, @reply) = @{ f('push_done', owner(), "@tokens", '', @{ $deliveries[0]{place} }, $total,
                              map { @$_{qw/token ids/} } @deliveries) };

    push @sizes, parse_claim(shift @tokens, splice @reply, 0, shift @reply)->{size} while @reply;

    return "@sizes";
}

for (qw/standard fifo/) {
    $kind = $_;

    subtest "$kind: which failures shrink the batches" => sub {
        for (['timeout 0', 10, 1], ['http 504', 10, 1], ['timeout 0', 1, 10], ['http 503', 10, 10], ['connection 0', 10, 10]) {
            my ($failure, $size, $next) = @$_;

            subscribe($size);
            fail_with(claim(), $failure);
            add(10);
            is(claim()->{size}, $next, "$failure of $size");
        }
    };

    subtest "$kind: each success sets the size" => sub {
        subscribe(70);
        fail_with(claim(), 'timeout 0');
        succeed(3, 0, claim());

        my $delivery = claim();

        is($delivery->{size}, 3, 'what fits into half of the timeout');
        is(succeed(5, 3, $delivery), '6 6 6', 'also for the claims of the same call');
        is(field('bs'), 10, 'the setting stays');
        succeed(19, 0, claim());
        is(claim()->{size}, 3, 'it shrinks too');
        fail_with(claim(), 'timeout 0');
        succeed(19, 0, claim());
        is(claim()->{size}, 1, 'but not below one');
        $delivery = claim();
        succeed(3, 0, claim());
        fail_with($delivery, 'timeout 0');
        is(claim()->{size}, 1, "a lone message's timeout now counts too");
        succeed(1, 0, claim());
        is(claim()->{size}, 10, 'a fast response ends the reduction');
        is(field('cb'), undef, 'and leaves nothing');
    };

    subtest "$kind: a partial success" => sub {
        subscribe(30);
        fail_with(claim(), 'timeout 0');
        succeed(2, 0, claim());

        my $delivery = claim();
        my ($failed, @handled) = split ' ', $delivery->{ids};

        advance(5);
        f('push_settle', owner(), '', $delivery->{token}, @{ $delivery->{place} }, '+http 200 listed', '', "@handled",
          3_600_000, 1, $failed);
        is(claim()->{size}, 8, 'counts the acknowledged messages');
    };

    subtest "$kind: trials" => sub {
        subscribe(60, with_dead_letters());

        my $first = claim();

        advance($TIMEOUT);
        fail_with($first, 'timeout 0');
        advance($TRIAL - $TIMEOUT - 1);
        is(claim()->{size}, 1, 'none before five timeouts');
        advance(1);

        my $trial = claim();

        is("$trial->{size} " . claim()->{size}, '10 1', 'then one whole batch');
        advance($TIMEOUT);
        fail_with($trial, 'timeout 0');
        advance(4 * $TRIAL - $TIMEOUT - 1);
        is(claim()->{size}, 1, 'a failed one postpones the next');
        advance(1);
        succeed($TIMEOUT - 1, 0, claim());
        is(claim()->{size}, 10, 'a successful one ends the reduction, however slow it was');
    };

    subtest "$kind: failed trials" => sub {
        subscribe(100, vt => 43_200);

        my ($failing, $concurrent) = (claim(), claim());

        advance($TIMEOUT);
        fail_with($concurrent, 'timeout 0', 43_200_000);

        for my $timeouts (5, 20, 80, 320, 320) {
            fail_with($failing, 'timeout 0', 43_200_000);
            advance(($timeouts - 1) * $TIMEOUT - 1);

            my $lone = claim();

            advance(1);
            $failing = claim();
            is("$lone->{size} $failing->{size}", '1 10', "the next is due after $timeouts timeouts");
            succeed($TIMEOUT, 0, $lone);
        }

        fail_with($failing, 'timeout 0', 43_200_000);
        fail_with(claim(), 'timeout 0', 43_200_000);
        advance($TRIAL - 1);
        is(claim()->{size}, 1, "a lone message's timeout starts no trial");
        advance(1);
        is(claim()->{size}, 10, 'but restores the first interval, because the endpoint was down');
    };

    subtest "$kind: a trial of only attempts" => sub {
        subscribe(40, with_dead_letters(), mrc => 1);
        fail_with(claim(), 'timeout 0');
        succeed(3, 0, claim());
        advance($TRIAL);

        my $delivery = claim();

        is($delivery->{size}, 3, 'there is none while the size follows the speed');
        fail_with($delivery, 'timeout 0');
        is(claim()->{size}, 1, 'nor right after a timeout');
        advance($TRIAL);
        is(claim()->{size}, 10, 'only if the size stays at one');
    };

    subtest "$kind: a trial waits for a backlog" => sub {
        subscribe(10);
        fail_with(claim(), 'timeout 0');
        advance($TRIAL);
        add(1);
        succeed($TIMEOUT - 1, 0, claim());
        add(20);
        advance(1);
        is(claim()->{size} . ' ' . claim()->{size}, '10 1', 'a lone message postpones it by only one timeout');
    };

    subtest "$kind: a trial spares retries" => sub {
        subscribe(10, with_dead_letters());
        fail_with(claim(), 'timeout 0', 1000);
        advance($TRIAL);
        is(claim()->{counts}, 2, 'without untried messages, there is none');
        add(10);
        is(join(' ', sort map { claim()->{counts} } 1 .. 10), join(' ', '1' x 10, (2) x 9), 'it takes only untried ones');

        subscribe(10);
        fail_with(claim(), 'timeout 0', 1000);
        advance($TRIAL);
        is(claim()->{counts}, '2' x 10, 'unless attempts are unlimited');
    };

    subtest "$kind: other changes during a reduction" => sub {
        subscribe(50);

        my ($hanging, $whole) = (claim(), claim());

        fail_with($hanging, 'timeout 0');
        succeed(2, 0, claim());
        f('subscription_update', "q$id", bs => 2);
        is(claim()->{size}, 2, 'a lower batchSize applies');
        f('subscription_update', "q$id", bs => 10);
        advance(-3600);
        is(claim()->{size}, 10, 'a clock that goes back does not postpone the trial');
        advance(3600);
        succeed(15, 0, $whole, claim());
        is(field('cb'), undef, 'an earlier whole batch ends it');
    };
}

subtest 'trials that a group limit keeps small' => sub {
    $kind = 'standard';
    subscribe(0, fair_groups => 1, group_limit => 2);
    send_standard("q$queue", 0, map { ('', qq{"$_"}, '{"ezgh.groupId":"a"}') } 1 .. 10);
    fail_with(claim(), 'timeout 0', 10_000);
    succeed(2, 0, claim());
    advance($TRIAL);

    my $trial = claim();

    is($trial->{counts}, '11', 'one takes untried messages');
    succeed(4, 0, $trial);
    like(claim()->{counts}, qr/2/, 'but the next claim takes retries again');
};

sound('the data is consistent');

done_testing;
