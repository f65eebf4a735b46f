#!/usr/bin/perl

# Version 0.3.0 preserves a queue's retry policy and pause, but ignores them.

use strict;
use warnings;

use JSON::PP ();
use List::Util 'pairs';
use Test::More;

use NgxQueues::Process ();
use NgxQueues::Queue;
use NgxQueues::Server;

my $release = NgxQueues::Server->new(module =>
    "$NgxQueues::Process::top/build/release-0.3.0/build/ngx_queues_module.so");
my $node = NgxQueues::Server->new(node_of => $release);
my ($old, $current) = map { $_->client } $release, $node;
my $queue = NgxQueues::Queue->new($release);
my %policy = (retryPolicy => { delaysSeconds => [500, 600] });

# The state and delays in GetQueue, and their copy after it.
sub stored {
    my $stored = $current->get($queue->path)->{json};

    return join ' ', $stored->{state},
                     @{ ($stored->{retryPolicy} // {})->{delaysSeconds} // [] },
                     $queue->redis->call('HGET', $queue->key, 'op') // ();
}

sub create {
    my ($client, %body) = @_;

    return $client->post('/v1/organizations/o/projects/p/queues', \%body,
                         headers => { 'Idempotency-Key' => $body{name} })->{json};
}

is(stored(), 'active', "the release's queue has neither");

$current->patch($queue->path, \%policy);
$current->post($queue->path('/pause'), {});

my @steps = (
    'an update' => sub { $old->patch($queue->path, { delaySeconds => 0 }) },
    'a purge' => sub { $queue->post('/purge', {}) },
    'a rebuilt settings hash' => sub { $queue->redis->call('DEL', $queue->key =~ s/:h:/:q:/r) },
    'a rebuilt state hash' => sub { $queue->redis->call('DEL', $queue->key) },
);

for my $step (pairs @steps) {
    $step->value->();
    $queue->counts;
    is(stored(), 'paused 500 600 1:500,600:0:0', 'they survive ' . $step->key);
}

$queue->send('a');
is(scalar(() = $queue->receive), 1, 'the release ignores the pause');

for ([first_old => $old, $current], [first_current => $current, $old]) {
    my ($name, @clients) = @$_;
    my @queues = map { create($_, name => $name, maxBacklog => 7) } @clients;
    my ($newer) = grep { $_->{state} } @queues;

    is_deeply([delete @$newer{qw/retryPolicy state fairGroups maxInFlightPerGroup
                                 deadLettersOnExpiry rateLimit priorities
                                 finishedRetentionSeconds finishedBodies/}],
              [undef, 'active', JSON::PP::false, 0, JSON::PP::false, undef,
               JSON::PP::false, 0, JSON::PP::false],
              "$name: defaults");
    is_deeply($queues[1], $queues[0], 'the other version replays the response');
}

$node->finish(allow => [qr/hash of queue "q1" was lost/]);
$release->finish(allow => [qr/hash of queue "q1" was lost/]);

done_testing;
