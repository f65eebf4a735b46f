#!/usr/bin/perl

# An endpoint that handles a batch's messages in turn, too slowly for a whole batch, gets
# through its backlog within three attempts.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::Messages 'queue_pair';
use NgxQueues::Push;
use NgxQueues::Wait;

my $TIMEOUT = 4;
my $BACKLOG = 30;

my $site = NgxQueues::Push->new;

sub slow_hook {
    my ($kind, @settings) = @_;

    my ($queue, $dead) = queue_pair($site->server, $kind);
    my $hook = $site->subscribe(queue => $queue, timeoutSeconds => $TIMEOUT, state => 'paused', @settings);

    $queue->client->patch($queue->path, { redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 3 } });
    $queue->send(map { +{ body => "$_", $kind eq 'fifo' ? (groupId => 'g' . $_ % 3, deduplicationId => "$_") : () } } 1 .. $BACKLOG);
    $hook->on({ delay_each => $TIMEOUT / 7 });
    $hook->resume;

    return { hook => $hook, dead => $dead, kind => $kind };
}

sub finishes {
    my ($case, $name) = @_;

    ok(wait_for(sub { $case->{hook}->counts eq '0 0 0' }, 180), "$name: the backlog drains");
    is($case->{dead}->counts, '0 0 0', 'without a dead letter');

    my @bodies = map { $_->{body} } map { @{ $_->{json}{messages} } }
                 grep { @{ $_->{json}{messages} } < 7 } $case->{hook}->requests;

    is(scalar(uniq @bodies), $BACKLOG, 'each message was in a batch that fits');

    for my $group ($case->{kind} eq 'fifo' ? 0 .. 2 : ()) {
        my @order = grep { $_ % 3 == $group } @bodies;

        is("@order", join(' ', sort { $a <=> $b } @order), "the group $group is in order");
    }

    return;
}

my %cases = (standard => slow_hook('standard'), FIFO => slow_hook('fifo'),
             'a retry policy' => slow_hook('standard', retryPolicy => { delaysSeconds => [1] }));

finishes($cases{$_}, $_) for sort keys %cases;

# No delivery is open while the subscription is paused, so the kill costs no attempt.

my $orphan = slow_hook('standard', maxConcurrency => 1);

$orphan->{hook}->wait(1);
$orphan->{hook}->pause;
wait_for { $orphan->{hook}->last_error =~ /timeout/ } 60;
$site->server->kill_worker;
wait_for { eval { $orphan->{hook}->resume } } 60;
is(scalar @{ ($orphan->{hook}->wait(2))[1]{json}{messages} }, 1, 'a new owner inherits the size');
finishes($orphan, 'a new owner');

$site->finish;

done_testing;
