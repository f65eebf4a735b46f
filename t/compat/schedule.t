#!/usr/bin/perl

# The release holds, lists and delivers scheduled and imported messages.

use strict;
use warnings;

use POSIX 'strftime';
use Test::More;

use NgxQueues::Queue;
use NgxQueues::Release;

my $site = NgxQueues::Release->new(redis => { clock => 1 });
my $redis = $site->server->redis;
my $node = $site->current(workers => 1);
my $current = $node->client;
my $queue = NgxQueues::Queue->new($site->server);
my %attributes = ('ezgh.bodyEncoding' => 'base64', 'ezgh.header.x' => 'y');

my ($cancelled) = $queue->send({ at => $current },
                               map { { body => $_, delaySeconds => 86400 } } qw/a b/);

$queue->post('/messages/import', { messages => [{ body => 'AA==', attributes => \%attributes,
    deliverAt => strftime('%FT%TZ', gmtime(time + 600)) }] }, at => $current);

is(scalar $queue->drain, 0, 'none is received early');
$redis->advance(600);

my @received = $queue->receive(maxMessages => 10);

is_deeply([map { $_->{attributes} } @received], [\%attributes], 'only the due one is received');
is($queue->ack(@received), 'ok', 'and acknowledged');
is($current->delete($queue->path("/messages/$cancelled"))->{status}, 204, 'one is cancelled');
is(join(' ', map { $_->{body} } @{ $queue->get('/messages?state=delayed')->{json}{messages} }),
   'b', 'the release lists the other');

is($current->patch($queue->path, { retentionSeconds => 3600 })->{status}, 400,
   'it still needs the retention');
$queue->post('/purge');
$queue->send({ body => 'c', delaySeconds => 900 });
is($current->patch($queue->path, { retentionSeconds => 600 })->{status}, 200,
   "but not after the release's purge");

$site->finish;

done_testing;
