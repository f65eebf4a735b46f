#!/usr/bin/perl

# The example producers store each line once, even if responses are lost.

use strict;
use warnings;

use Test::More;

use NgxQueues::Messages 'peek_all';
use NgxQueues::Process 'reap';
use NgxQueues::Programs;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::Relay;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(locations => 'location / { queues_api; }'
    . 'location /api/v1/ { queues_queen_api o/p; }');
my $relay = NgxQueues::Relay->new($server);
my $producers = NgxQueues::Programs->new('queues', {
    QUEUES_URL => $server->url, QUEUES_KEY => $server->key,
    QUEUES_PROJECT => 'o/p' });
my $queen_producers = NgxQueues::Programs->new('queen', {
    QUEEN_URL => $relay->url, QUEEN_KEY => $server->key });

# The input stays open until the producer has read from it, so it needs at
# least one full batch.

sub relay_batches {
    my ($programs, $run, @losses) = @_;

    for my $index (0 .. $#losses) {
        my $request = $relay->take;

        $programs->fed($run) if $index == 0;
        $relay->lose($request, $losses[$index]);
        $relay->pass($relay->take);
    }

    return $programs->ends($run);
}

for my $kind (qw/standard fifo/) {
    my $queue = NgxQueues::Queue->new($server, kind => $kind);
    my $run = $producers->start('producer', 'go', {
        QUEUES_URL => $relay->url, $kind eq 'fifo' ? (GROUP_ID => 'g') : (),
    }, $queue->name);

    $producers->feed($run, "same\n" x 22 . "\nsame\r\nlast");
    relay_batches($producers, $run, 'closed', 502, 504);

    is_deeply([map { $_->{body} } peek_all($queue)], [('same') x 23, 'last'],
              "$kind: each line is stored once");
}

my $fifo = NgxQueues::Queue->new($server, kind => 'fifo');
my $run = $producers->start('producer', 'go', {}, $fifo->name);

$producers->feed($run, "job\n" x 10);
ok(reap($run->{pid}, 20), 'a FIFO queue needs GROUP_ID');
like($producers->out($run), qr/400 .*groupId/, 'the error names the field');

for my $language (@NgxQueues::Programs::languages) {
    $run = $queen_producers->start('producer', $language, {}, $language);
    $queen_producers->feed($run,
        join '', map { qq/{"id": "e$_", "account": "a"}\n/ } 1 .. 25);
    relay_batches($queen_producers, $run, 'closed', 502, 'truncated');

    is_deeply([map { $_->{data}{id} }
                   NgxQueues::Queen->new($server)->messages($language, batch => 100)],
              [map { "e$_" } 1 .. 25], "$language, Queen: each event is stored once");
}

$server->finish;
done_testing;
