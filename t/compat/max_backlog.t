#!/usr/bin/perl

# A node of the release does not enforce maxBacklog, but preserves it.

use strict;
use warnings;

use Test::More;

use NgxQueues::Queue;
use NgxQueues::Release;

my $site = NgxQueues::Release->new;
my $node = $site->current(workers => 1);
my $current = $node->client;

for my $kind (qw/standard fifo/) {
    my $old = NgxQueues::Queue->new($site->server, kind => $kind);
    my $serial = 0;
    my $send = sub {
        return join ' ', map {
            $old->post('/messages', { body => 'x', $kind eq 'fifo'
                ? (groupId => 'g', deduplicationId => 'd' . ++$serial) : () },
                at => $_)->{status}
        } @_;
    };

    is($current->get($old->path)->{json}{maxBacklog}, 0, "$kind: no limit at first");
    $current->request(PATCH => $old->path, { maxBacklog => 2 });
    is($send->(($old->client) x 3, $current), '201 201 201 429',
       "the release's messages count");

    is($old->client->request(PATCH => $old->path, { delaySeconds => 1 })->{status},
       200, 'the release updates the queue');
    is($old->post('/purge')->{status}, 202, 'and purges it');
    is($current->get($old->path)->{json}{maxBacklog}, 2, 'the limit is preserved');
    is($send->(($current) x 3), '201 201 429', 'and applies');
}

$site->finish;

done_testing;
