#!/usr/bin/perl

# DeleteMessages: deletes up to 100 messages by id.

use strict;
use warnings;

use Test::More;

use NgxQueues::Messages qw/queue_pair send_all peek_all bodies dead_letter_all/;
use NgxQueues::Server;

my $server = NgxQueues::Server->new;
my $unknown = '01900000-0000-7000-8000-000000000000';

for my $kind (qw/standard fifo/) {
    my ($queue, $dead) = queue_pair($server, $kind);
    my @ids = send_all($queue, map { "m$_" } 0 .. 5);

    dead_letter_all($queue);
    push @ids, send_all($dead, 'direct');
    $dead->receive(maxMessages => 1);

    for my $body ({}, map({ +{ messageIds => $_ } } undef, [], [$ids[0], 'x'],
                          [($ids[0]) x 101]),
                  { messageIds => \@ids, destinationQueueId => $queue->name })
    {
        is($dead->post('/messages/delete', $body)->{status}, 400, "$kind: invalid body");
    }

    is($dead->post('/messages/delete?dryRun=true', { messageIds => \@ids })->{status},
       400, 'a dry run is rejected');
    is($dead->counts, '6 1 0', 'rejected requests delete nothing');

    is_deeply($dead->post('/messages/delete',
                          { messageIds => [@ids[6, 4, 0, 2, 4], $unknown] })->{json},
              { deleted => 4, remaining => 3,
                failed => [{ messageId => $unknown, error => 'message_not_found' }] },
              'moved, direct and in-flight messages are deleted, each once');
    is(bodies(peek_all($dead)), 'm1 m3 m5', 'the others stay');
    is($queue->counts, '0 0 0', 'nothing is redriven');
}

# Requests that follow the order of a peek do not read skipped messages again.

my ($queue, $dead) = queue_pair($server, 'standard');

send_all($queue, map { "m$_" } 1 .. 1000);
dead_letter_all($queue);

my @ids = map { $_->{messageId} } peek_all($dead);

sub delete_at {
    my (@indexes) = @_;
    my $reads = sub { ($dead->redis->call(qw/INFO commandstats/) =~ /xrange:calls=(\d+)/)[0] };
    my $before = $reads->();

    is($dead->post('/messages/delete', { messageIds => [@ids[@indexes]] })->{json}{deleted},
       scalar @indexes, "deleted @indexes");

    return $reads->() - $before;
}

my $first = delete_at(900, 901);

cmp_ok(delete_at(903, 905), '<', $first / 4, 'the next search starts where the last ended');
delete_at(0, 450, 899, 902, 904, 906, 999);
is($dead->counts, '989 0 0', 'and still finds earlier messages');

$server->finish;
done_testing;
