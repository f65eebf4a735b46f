#!/usr/bin/perl

# Version 0.3.0 manages a raw subscription, but leaves its deliveries to
# current nodes: the endpoint never gets an envelope.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process ();
use NgxQueues::Push;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new(module =>
    "$NgxQueues::Process::top/build/release-0.3.0/build/ngx_queues_module.so");
my $release = $site->server;
my $api = $site->node(module => undef, http => 'queues_push off;' . $site->directives);
my $hook = $site->subscribe;
my @declined = (qr/cannot decrypt a signing secret/, qr/cannot deliver subscription/);

sub route_to {
    my ($node) = @_;

    %{ $hook->client } = %{ $node->client };

    return;
}

$hook->send('before');
ok($hook->done(30), 'the release owns the subscription');

route_to($api);
$hook->update(target => { format => 'raw' });
$hook->send('a');
ok((wait_for { $release->error_log =~ $declined[1] } 30), 'it declines the raw format');

route_to($release);
$hook->update(batchSize => 5, target => { url => $hook->url, headers => {} },
              retryPolicy => { delaysSeconds => [5] });
$hook->send('b');

route_to($api);
ok((wait_for { ($hook->status->{lastError}{message} // '') =~ /Upgrade that node/ } 30),
   '... also after its own update, and the status gives the reason');
is($hook->counts, '2 0 0', 'the messages wait');

my $current = $site->node(module => undef);

ok($hook->done(30), 'a current node with the same configuration adopts it');
is($hook->get->{batchSize}, 1, '... and resets batchSize');

route_to($release);
$hook->rotate;
$hook->send('c');
ok($hook->done(30), 'delivered after a rotation through the release');

my (undef, @raw) = $hook->requests;

is(join(' ', sort map { $_->{body} } @raw), 'a b c', 'all bodies were raw');
is($hook->verify($raw[-1]), '', '... and the last has both signatures');

my ($key) = @{ $hook->queue->redis->call('KEYS', '*:s:*') };

like($hook->queue->redis->call('HGET', $key, 'sec'), qr/^0 !\S+ \d+ !\S+\z/,
     'the new secret is hidden from the release too');

route_to($api);
$hook->update(target => { format => 'batch' });
$current->finish;
$hook->send('after');
ok($hook->done(30), 'the release delivers batches again');
is($hook->verify(($hook->requests)[-1]), '', '... with both secrets');

$api->finish;
$site->finish(allow => \@declined);
done_testing;
