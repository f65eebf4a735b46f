#!/usr/bin/perl

# A node of the release neither shows nor resets redrivePolicy.onExpiry.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Queue;
use NgxQueues::Release;

my $site = NgxQueues::Release->new;
my $node = $site->current(workers => 1);
my $current = $node->client;
my ($queue, $dead) = map { NgxQueues::Queue->new($site->server) } 1, 2;
my %policy = (deadLetterQueueId => $dead->name, maxReceiveCount => 3);

sub after_old_update {
    my ($policy) = @_;
    my $old = expect($queue->client->patch($queue->path, { redrivePolicy => $policy }), 200);
    my $new = expect($current->get($queue->path), 200);

    return join ' ', (map { ($_->{redrivePolicy} || {})->{onExpiry} // '-' } $old, $new),
                     $new->{deadLettersOnExpiry} ? 'moves' : 'deletes';
}

expect($current->patch($queue->path,
                       { redrivePolicy => { %policy, onExpiry => 'deadLetter' } }), 200);
is(after_old_update(\%policy), '- deadLetter moves', 'the release replaces the policy');
is(after_old_update(undef), '- - deletes', 'removes it');
is(after_old_update(\%policy), '- deadLetter moves', 'and sets it again');

$site->finish;

done_testing;
