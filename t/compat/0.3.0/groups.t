#!/usr/bin/perl

# Version 0.3.0 preserves the settings of fair groups, and delivers all grouped
# messages.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process ();
use NgxQueues::Queue;
use NgxQueues::Server;

my $release = NgxQueues::Server->new(redis => { clock => 1 }, module =>
    "$NgxQueues::Process::top/build/release-0.3.0/build/ngx_queues_module.so");
my $node = NgxQueues::Server->new(node_of => $release);
my $old = $release->client;
my $dead = NgxQueues::Queue->new($node);
my $queue = NgxQueues::Queue->new($node, maxInFlightPerGroup => 2, visibilityTimeoutSeconds => 600,
    redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 });

my %damage = (
    'an update' => sub { $old->patch($queue->path, { delaySeconds => 0 }) },
    'a rebuilt settings hash' => sub { $queue->redis->call('DEL', $queue->key =~ s/:h:/:q:/r) },
    'a rebuilt state hash' => sub { $queue->redis->call('DEL', $queue->key) },
);

for my $name (sort keys %damage) {
    $damage{$name}->();
    $old->get($queue->path);
    $queue->send(({ body => 'x', groupId => 'a' }) x 3);
    is(scalar(() = $queue->drain), 2, "the limit survives $name by the release");

    # This also restores the settings hash, before the other hash is lost.
    is($queue->get->{json}{maxInFlightPerGroup}, 2, 'and is returned');
    $queue->post('/purge', {});
}

my @sent = map { +{ body => "m$_", groupId => 'g' . $_ % 3, $_ > 30 ? (delaySeconds => 600) : () } }
               1 .. 36;

$queue->send(@sent, 'no group');

my ($rejected) = grep { $_->{body} ne 'no group' } $queue->drain;

$queue->dead_letter('bad', $rejected);
is($dead->post('/redrive', {})->{json}{moved}, 1, 'one message is redriven');
is($queue->counts, '25 6 6', 'the others wait, are in flight or are delayed');

$node->finish(allow => [qr/hash of queue "q2" was lost/]);
$release->redis->advance(601);

my $rolled_back = NgxQueues::Queue->existing($release, 'o/p', $queue->name);
my @received = $rolled_back->drain;

is_deeply({ map { $_->{body} => $_->{attributes}{'ezgh.groupId'} } @received },
          { 'no group' => undef, map { @$_{qw/body groupId/} } @sent },
          'the release delivers all, with their groups');
is(join(' ', map { $rolled_back->ack($_) } @received), join(' ', ('ok') x 37), 'once each');
is($rolled_back->counts, '0 0 0', 'and the queue is empty');

# The release's acks have left their slots taken.
$node = NgxQueues::Server->new(node_of => $release);
is($queue->post('/purge', {}, at => $node->client)->{status}, 202, 'an upgraded node purges it');
$node->finish;

$release->finish(allow => [qr/hash of queue "q2" was lost/]);

done_testing;
