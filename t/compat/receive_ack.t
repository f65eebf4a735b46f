#!/usr/bin/perl

# Acks in a receive, beside a node of the release that does not have them.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Messages qw/bodies send_all/;
use NgxQueues::Queue;
use NgxQueues::Release;

my $site = NgxQueues::Release->new;
my $current = $site->current;
my $queuectl = $site->queuectl($site->server, 'current');

for my $kind (qw/standard fifo/) {
    my $queue = NgxQueues::Queue->new($site->server, kind => $kind,
                                      project => 'acme/shop',
                                      visibilityTimeoutSeconds => 600);
    my @bodies = map { "m$_" } 1 .. 25;

    send_all($queue, qw/a1 a2/);

    my $body = { ack => [map { $_->{receiptHandle} } $queue->receive] };

    is($queue->post('/messages/receive', $body)->{status}, 400,
       "$kind: the release rejects the field");

    my $response = expect($queue->post('/messages/receive', $body,
                                       at => $current->client), 200);

    ok($response->{ackResults}[0]{ok}, 'its handle works on the current node');
    is(bodies(@{ $response->{messages} }), 'a2', 'which receives the next');
    is($queue->ack(@{ $response->{messages} }), 'ok', 'the release acks that');

    send_all($queue, @bodies);
    is($queuectl->ok('drain', $queue->name, '--raw')->{out},
       join('', map { "$_\n" } @bodies), 'queuectl drains through the release');
    is($queue->counts, '0 0 0', 'and acknowledges everything');
}

$site->finish;

done_testing;
