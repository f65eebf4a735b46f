#!/usr/bin/perl

# A woken push claim that takes the last message also waits, like an empty claim.

use strict;
use warnings;

use Test::More;

use NgxQueues::Functions;

NgxQueues::Functions::start();

my ($serial, $token) = (0, 5000);
my ($queue, $subscription);

sub subscribe {
    my ($batch_size, %settings) = @_;

    $queue = create('q' . ++$serial, vt => 60, %settings);
    $subscription = sprintf 'k%011d', $serial;

    f('subscription_create', "q$queue", $subscription, uuid(1000 + $serial),
      'https://x.example/', 20, $batch_size, 10, 'a', 'S');
    f('push_sync', 'w', 1000);

    return hints();
}

# Returns the number of messages, the reply's next, and whether the claim waits.

sub claim {
    my (@selection) = @_;

    my ($next, $words) = @{ f('push_claim', $subscription, 'w', 1, 1, ++$token, @selection) }[6, 7];

    return join ' ', $words =~ tr/ //, $next, waiting($queue) ? 'waits' : ();
}

for my $size (1, 3) {
    subtest "batch size $size" => sub {
        subscribe($size);
        put($queue, '', 1 .. 2 * $size);

        is(claim('woken'), "$size -1", 'a claim that leaves a message does not wait');
        is(claim('woken'), "$size 60000 waits", 'the one that takes the last does');

        advance(10);
        put($queue, '', 'next');
        is(hints(), $queue, 'a send notifies it');
        is(claim('woken'), '1 50000 waits', 'next is the earliest deadline');

        put($queue, '', 'last');
        is(claim(), '1 -1', 'a claim in a backlog does not look ahead');
        sound('the data is consistent');
    };
}

subtest 'the timer of an acknowledged message costs one claim' => sub {
    subscribe(1);

    my ($id) = put($queue, '', 'a');
    my (undef, $next) = split / /, claim('woken');

    f('push_done', $subscription, '', -1, -1, '', '', $queue, 1, 1, $token, $id);
    advance($next / 1000);
    is(claim('woken'), '0 -1 waits', 'it sets no further timer');
};

subtest 'delayed messages' => sub {
    subscribe(1);
    put($queue, $_, "in $_") for 5, 5, 7;
    put($queue, '', 'now');

    is(claim('woken'), '1 5000 waits', 'next is the end of the first delay');

    advance(5);
    put($queue, 60, 'later');
    is(hints(), '', 'a later one is not notified');
    like(claim('woken'), qr/^1 -1\b/, 'a due message counts as left');
    is(claim('woken'), '1 2000 waits', 'the last due one has the next delay');
};

subtest 'other claims are followed by an empty one' => sub {
    subscribe(1, kind => 'fifo');
    put_fifo($queue, 'g', 'a');
    is(claim('woken'), '1 -1', 'FIFO');

    subscribe(1, fg => 1);
    f('send_standard', NgxQueues::Manifest::send_arguments(
        'send_standard', "q$queue", 1, { needs_fair => 1 },
        map { ('"a"', qq/{"ezgh.groupId":"$_"}/) } qw/a b/));
    is(claim('woken'), '1 -1', 'a fair queue with waiting groups');

    for my $selection (qw/new probe/) {
        subscribe(1);
        put($queue, '', 'a');
        is(claim($selection), '1 -1', "the selection \"$selection\"");
    }
};

done_testing;
