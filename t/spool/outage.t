#!/usr/bin/perl

# The main path of queues_spool: Redis stops, nginx restarts, and Redis returns.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process 'slurp';
use NgxQueues::Spool;
use NgxQueues::Wait;

my $spool = NgxQueues::Spool->new;
my @FOLDERS = ('inbox', 'fifo', '');

sub send_all {
    my ($body) = @_;

    return join ' ', $spool->post('/inbox', $body), $spool->post('/fifo', $body),
        $spool->post('/api/v1/push', { items => [{ queue => 'log', payload => $body }] });
}

is(send_all('event0'), 'stored stored stored', 'a healthy Redis takes requests');
is_deeply([map { $spool->unsent($_) } @FOLDERS], [], 'without files');

$spool->redis->shutdown;

is_deeply([map { send_all("event$_") } 1 .. 50], [('spooled spooled spooled') x 50],
          'without Redis, they are spooled');
is(scalar $spool->unsent($_), 50, "folder '$_' has a file for each") for @FOLDERS;
unlike(join('', map { slurp($_) } map { $spool->unsent($_) } @FOLDERS), qr/event\d|acme\/shop/,
       'the files are encrypted');
like($spool->error_log, qr/requests for "acme.shop.inbox" go to the spool: .*Redis/,
     'the log gives the cause');

$spool->quit;
$spool->start;

is(send_all('event51'), 'spooled spooled spooled', 'also after a restart');
ok(wait_for(sub { $spool->requests($_) == 51 }), "folder '$_' is counted") for @FOLDERS;

$spool->redis->start;
$spool->emptied($_) for @FOLDERS;
$spool->wait_for_connections;

is(send_all('event52'), 'stored stored stored', 'after the replay, requests go to Redis');

my @expected = map { "event$_" } 0 .. 52;
my $popped = $spool->client->get('/api/v1/pop/queue/log?batch=100')->{json};

is_deeply([sort $spool->bodies('inbox')], [sort @expected], 'each request is stored once');
is_deeply([$spool->bodies('fifo')], \@expected, 'a FIFO group keeps its order');
is_deeply([map { $_->{data} } @{ $popped->{messages} }], \@expected, 'and so does a partition');

$spool->metrics->is('queues_spool_outcomes_total{outcome="replayed"}', 3 * 51);
$spool->metrics->is('queues_spool_outcomes_total{outcome="restored"}', 0);
$spool->finish;

done_testing;
