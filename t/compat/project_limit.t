#!/usr/bin/perl

# A release ignores project limits, but its messages count on the other nodes.

use strict;
use warnings;

use Test::More;

use NgxQueues::Queue;
use NgxQueues::Release;
use NgxQueues::Wait;

my $site = NgxQueues::Release->new;
my $current = $site->current(http => 'queues_project_limit * memory=1m;');
my $queue = NgxQueues::Queue->new($current);
my $old = $site->server->client;

sub status {
    return $queue->post('/messages', { messages => [{ body => 'x' x 50_000 }] },
                        @_)->{status};
}

is(status(), 201, 'the project has room');
is(scalar(grep { status(at => $old) == 201 } 1 .. 30), 30,
   'the release exceeds the limit');
ok((wait_for { status() == 429 }), 'the current node rejects');
is($queue->post('/purge', {}, at => $old)->{status}, 202, 'the release purges');
ok((wait_for { status() == 201 }), 'sends resume');

$current->finish;
$site->finish;

done_testing;
