#!/usr/bin/perl

# A node of the release acknowledges, extends, releases and redelivers messages
# that coalesced calls stored and leased.

use strict;
use warnings;

use Test::More;

use NgxQueues::Burst;
use NgxQueues::Queue;
use NgxQueues::Release;

my $site = NgxQueues::Release->new(redis => { clock => 1 });
my $current = $site->current(workers => 1);
my $burst = NgxQueues::Burst->new($current);

for my $kind (qw/standard fifo/) {
    my $old = NgxQueues::Queue->new($site->server, kind => $kind);
    my @messages = map {
        { body => "m$_",
          $kind eq 'fifo' ? (groupId => "g$_", deduplicationId => "d$_") : () }
    } 1 .. 8;
    my $receive = sub {
        my ($count, $timeout) = @_;
        my $request = [$old->path('/messages/receive'),
                       { visibilityTimeoutSeconds => $timeout }];

        return map { @{ $_->{json}{messages} } } $burst->run(($request) x $count);
    };

    $burst->run(map { [$old->path('/messages'), $_] } @messages);
    $old->send(@messages) if $kind eq 'fifo';
    is($old->counts, '8 0 0', "$kind: stored once");

    my @held = $receive->(5, 600);

    is($old->ack($held[1]), 'ok', 'ack');
    is($old->visibility(900, $held[2]), 'ok', 'extension');
    is($old->counts, '3 4 0', 'the others stay in flight');

    my @expiring = $receive->(3, 120);

    $site->server->redis->advance(121);

    my @again = $old->receive(maxMessages => 10);

    is_deeply([sort map { "$_->{body} $_->{receiveCount}" } @again],
              [sort map { "$_->{body} 2" } @expiring], 'timeout');
    is($old->ack(@expiring), 'stale stale stale', 'the first handles are stale');
    is($old->visibility(0, $held[0]), 'ok', 'release');
    push @again, $old->drain;

    $burst->run(map {
        ['/v1/receipts/ack', { receiptHandles => [$_->{receiptHandle}] }]
    } @again, @held[2 .. 4]);
    is($old->counts, '0 0 0', 'coalesced acks remove the rest');
}

$site->finish;

done_testing;
