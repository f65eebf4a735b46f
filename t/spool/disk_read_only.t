#!/usr/bin/perl

# Spooled files that are in Redis, but cannot be moved or deleted, hold up nothing.

use strict;
use warnings;

use Errno qw/EACCES EIO ENOSPC EROFS/;
use Test::More;

use NgxQueues::Disk;
use NgxQueues::Spool;
use NgxQueues::Wait;

my $disk = NgxQueues::Disk->new;
my $spool = NgxQueues::Spool->new(disk => $disk, server => 'location = /health { queues_health; }');
my @FOLDERS = ('inbox', 'fifo', '');

sub send_all {
    my ($body) = @_;

    return join ' ', $spool->post('/inbox', $body), $spool->post('/fifo', $body),
        $spool->post('/api/v1/push', { items => [{ queue => 'log', payload => $body }] });
}

sub failing {
    my ($pattern) = @_;

    return wait_for { $spool->finding('spool_failing') =~ $pattern };
}

sub fifo { return join ' ', $spool->bodies('fifo') }

# The replay has tried to move a folder's last file, so all of them are in Redis.

sub wait_for_last_move {
    my ($queue) = @_;

    my $name = ($spool->unsent($queue))[-1] =~ s{.*/}{}r;

    return wait_for { grep { $_->{text} =~ /^(?:utimens|rename) .*\/$name/ } $disk->calls };
}

subtest 'a read-only disk' => sub {
    $spool->redis->shutdown;
    send_all($_) for 1 .. 6;

    my ($removed, $damaged) = ($spool->unsent('fifo'))[2, 3];

    rename $removed, $spool->dir . '/removed';
    truncate $damaged, 50;

    $disk->fail($_ => '*', EROFS) for qw/access mkdir rename unlink utimens write/;
    $spool->redis->start;

    wait_for_last_move($_) for @FOLDERS;
    $spool->wait_for_connections;

    is(send_all(7), 'stored stored stored', 'after the replay, requests go to Redis');
    is(fifo(), '1 2 5 6 7', 'in order');
    ok(failing(qr/Read-only file system/), 'spool_failing');
    is($spool->client->get('/health')->{status}, 200, 'the node stays healthy');

    $disk->forget;
    $spool->reload;

    is(send_all(8), 'stored stored stored', 'a reload changes nothing');

    $disk->wait_for_calls('readdir acme.shop.fifo', 2);

    is(send_all(9), 'stored stored stored', 'nor does a later listing');
    is_deeply([grep { $_->{text} =~ /^read / } $disk->calls], [], 'the files are not read again');
    is($spool->requests('fifo'), 5, 'but they count');
    is(fifo(), '8 9', 'none is stored twice');

    rename $spool->dir . '/removed', $removed;
    is(wait_for(\&fifo), '3', 'a file that is moved in among them is replayed');

    $disk->release;
    $spool->emptied($_) for @FOLDERS;

    ok(failing(qr/\A\z/), 'after the repair, the files are removed and spool_failing ends');
    is(scalar $spool->rejected('fifo'), 1, 'the damaged one is rejected');
    is(fifo(), '', 'none is stored again');
    is(join('', sort $spool->bodies('inbox')), '123456789', 'nor in a standard queue');

    my $popped = $spool->client->get('/api/v1/pop/queue/log?batch=100')->{json};

    is(join('', map { $_->{data} } @{ $popped->{messages} }), '123456789', 'nor in a log');
};

subtest 'a move hangs and fails, and then the deletion fails' => sub {
    $spool->redis->shutdown;
    $spool->post('/fifo', 'a');

    $disk->forget;
    $disk->hold(rename => '*');
    $spool->redis->start;

    wait_for { $disk->held };
    $spool->wait_for_connections;

    is($spool->post('/fifo', 'b'), 'stored', 'a request does not wait for the move');

    $disk->fail(rename => '*', ENOSPC);

    ok(failing(qr{cannot remove replayed files from "\S+/acme.shop.fifo" \(No space}), 'spool_failing');
    is($spool->post('/fifo', 'c'), 'stored', 'nor for its retry');

    $disk->fail(unlink => '*', EIO);
    $disk->release('rename');
    $spool->replayed('fifo');
    utime 1, 1, $spool->kept('fifo');

    ok(failing(qr{from "\S+/\.acme.shop.fifo" \(Input/output}), 'the finding names the kept files');
    is($spool->post('/fifo', 'd'), 'stored', 'nor for the deletion');

    $disk->release;
    $spool->emptied('fifo');

    is(fifo(), 'a b c d', 'each is stored once');
};

subtest 'folders cannot be listed or written' => sub {
    $spool->quit;
    $disk->fail(readdir => 'acme.*', EIO);
    $spool->start;

    is(send_all('a'), 'stored stored stored', 'requests go to Redis');
    ok(failing(qr{cannot use "\S+/acme.shop\S*" \(Input/output}), 'spool_failing');
    is($spool->requests('fifo'), -1, 'the metrics do not claim that a folder is empty');

    $disk->fail(access => 'acme.shop.inbox', EACCES);
    $disk->release('readdir');
    ok(failing(qr/acme.shop.inbox" \(Permission denied/), 'also for a folder of another user');

    $disk->release;
    ok(failing(qr/\A\z/), 'the finding ends');
};

subtest 'the directory is missing' => sub {
    rename $disk->dir, $disk->dir . '.away';

    ok(failing(qr/No such file or directory/), 'spool_failing');
    is(send_all('a'), 'stored stored stored', 'requests go to Redis');

    $spool->redis->shutdown;
    is(send_all('a'), '503 503 503', 'and get 503 without it');

    rename $disk->dir . '.away', $disk->dir;
    is(send_all('a'), 'spooled spooled spooled', 'until the directory is back');
};

$spool->finish;

done_testing;
