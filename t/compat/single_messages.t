#!/usr/bin/perl

# Messages by id work on the release's data, and the release works with
# dead-letter reasons and gaps in FIFO groups.

use strict;
use warnings;

use Test::More;

use NgxQueues::Messages qw/queue_pair send_all peek_all bodies dead_letter_all
                           consume_all delete_message redrive_ids reason/;
use NgxQueues::Release;

my $site = NgxQueues::Release->new;
my $release = $site->server;
my %cases;

for my $kind (qw/standard fifo/) {
    my ($source, $dead) = queue_pair($release, $kind, client => $site->client);

    $cases{$kind} = [$source, $dead, send_all($source, map { "a$_" } 0 .. 5)];
    dead_letter_all($source);
}

my $current = $site->current;

for my $kind (sort keys %cases) {
    my ($source, $dead, @ids) = @{ $cases{$kind} };

    $site->route_to($current);
    is(bodies(peek_all($dead, 'limit=2')), 'a0 a1 a2 a3 a4 a5', "$kind: pages");
    is($dead->get("/messages/$ids[3]")->{json}{body}, 'a3', 'get');
    is(delete_message($dead, $ids[$_]), 204, 'delete') for 1, 5;
    is(redrive_ids($dead, $ids[2])->{moved}, 1, 'redrive');

    $site->route_to($release);
    is(bodies(consume_all($dead, waitSeconds => 1)), 'a0 a3 a4',
       'the release delivers the rest in order');
    is($dead->counts, '0 0 0', 'and its counts are right');
}

# Maintenance on the release's node must not be the one to move the messages.

$release->quit;
$site->route_to($current);
dead_letter_all($_->[0]) for values %cases;
$release->start;

for my $kind (sort keys %cases) {
    my ($source, $dead, @ids) = @{ $cases{$kind} };

    $site->route_to($release);
    like(reason(peek_all($dead)), qr/^visibility_timeout: /,
         "$kind: the release shows the reason");
    is($dead->post('/redrive', {})->{json}{moved}, 1, 'and redrives the message');

    $site->route_to($current);
    dead_letter_all($source);
    is(scalar(() = $dead->get("/messages/$ids[2]")->{body} =~ /LetterReason/g), 1,
       'after another failure, it has one reason');
}

subtest "the release's redrive stops at a gap" => sub {
    my ($source, $dead) = queue_pair($release, 'fifo', client => $site->client);
    my @ids = send_all($source, qw/a0 a1 a2 a3/);

    dead_letter_all($source);
    delete_message($dead, $ids[1]);
    $dead->post('/redrive', {}, at => $release->client);
    redrive_ids($dead, $ids[2]);
    $dead->post('/redrive', {});
    is(bodies(consume_all($source)), 'a0 a2 a3', 'a redrive by id resumes it');
};

subtest 'the release tolerates the stored end of a search' => sub {
    my ($source, $dead) = queue_pair($release, 'standard', client => $site->client);

    for my $round (qw/before after/) {
        my @ids = send_all($source, qw/a0 a1 a2/);

        dead_letter_all($source);
        is($dead->post('/messages/delete', { messageIds => [@ids[1, 2]] })->{json}{deleted},
           2, "delete $round its purge");
        is(bodies($dead->receive(at => $release->client, maxMessages => 10)), 'a0',
           'it delivers the rest');
        $dead->post('/purge', {}, at => $release->client);
    }
};

$current->finish;
$site->finish;

done_testing;
