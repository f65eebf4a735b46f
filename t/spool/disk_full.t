#!/usr/bin/perl

# The limits of queues_spool: min_free, inodes and max_size.

use strict;
use warnings;

use Errno 'EIO';
use Test::More;

use NgxQueues::Disk;
use NgxQueues::Spool;
use NgxQueues::Wait;

my $disk = NgxQueues::Disk->new;
my $spool = NgxQueues::Spool->new(disk => $disk, parameters => '',
                                  server => 'location = /health { queues_health; }');
my $client = $spool->client;

sub restart {
    my ($parameters) = @_;

    $spool->quit;
    $spool->configure(http => $spool->{http} =~ s/queues_spool \S+ \K[^;]*/$parameters/r);

    return $spool->start;
}

sub failing {
    my ($pattern) = @_;

    return wait_for { $spool->finding('spool_failing') =~ $pattern };
}

# The outcome of a request on a disk with these figures.

sub post_with {
    my (%figures) = @_;

    $disk->$_($figures{$_}) for keys %figures;

    my $outcome = $spool->post('/fifo', 'a');

    $disk->release;

    return $outcome;
}

sub has_blocks {
    my ($count) = @_;

    return $spool->metrics->is('queues_spool_bytes{folder="acme.shop.inbox"}', $count * 4096);
}

subtest 'the disk fills up while Redis is healthy' => sub {
    $disk->size(100);
    $disk->free_space(9);

    ok(failing(qr/min_free/), 'spool_failing begins without a request');
    is($spool->post($_, 'a'), 'stored', "$_ works") for qw{/inbox /fifo};
    is($client->get('/health')->{status}, 200, 'the node stays healthy');

    $disk->free_inodes(5);
    $disk->release('free');
    ok(failing(qr/too few free inodes/), 'it follows the cause');

    $disk->release;
    ok(failing(qr/\A\z/), 'and ends');
    is(scalar(() = $spool->error_log =~ /\[error\].*"spool_failing"/g), 1, 'the log has it once');

    $spool->bodies('inbox');
};

$spool->redis->shutdown;

subtest 'min_free' => sub {
    is(post_with(size => 100_000, free_space => 1023), 503, 'the default is 1 GiB');
    is(post_with(size => 100_000, free_space => 1025), 'spooled', 'and no more');
    is(post_with(size => 5000, free_space => 499), 503, 'or a tenth of a small disk');
    is(post_with(size => 5000, free_space => 501), 'spooled', 'and no more');
    is(post_with(size => 5000, free_inodes => 101), 503, 'a tenth of the inodes stays free');
    is(post_with(size => 5000, free_inodes => 103), 'spooled', 'and no more');
    is(post_with(free_space => 0), 'spooled', 'a file system may report no sizes');

    restart('min_free=2g');

    is(post_with(size => 5000, free_space => 2047), 503, 'a value applies to a small disk too');
    is(post_with(size => 5000, free_space => 2049), 'spooled', 'as it is');

    restart('min_free=0 max_size=32k');

    $disk->size(5000);
    $disk->free_space(0);

    ok(failing(qr/No space left/), 'with 0, a full disk is still a finding');
    is(post_with(free_space => 1, free_inodes => 1), 'spooled', 'and all of it is used');
    is(scalar $spool->unsent('fifo'), 6, 'only the accepted requests have files');
};

subtest 'max_size' => sub {
    is($spool->post('/inbox', 'x' x 32_768), 503, 'a request can exceed it alone');

    $disk->fail(write => '*', EIO);
    is($spool->post('/inbox', 'x' x 30_000), 503, 'a failed write takes no space');
    $disk->release;

    is($spool->post('/inbox', 'x' x 4096), 'spooled', 'a file counts in whole blocks');

    # A listing that overlaps a write counts its file twice, until the next one.

    $disk->wait_for_calls('readdir acme.shop.inbox', 1);
    has_blocks(2);

    $disk->forget;
    $disk->hold(write => '*');

    my @requests = map { $client->start(POST => '/inbox', 'a', fresh => 1) } 1 .. 16;

    wait_for { @requests == $disk->held + grep { $_->answered } @requests };
    $disk->release;

    is_deeply([sort map { $_->{status} } $client->wait_all(\@requests, 60)], [(202) x 6, (503) x 10],
              'concurrent writes share the limit');
    has_blocks(8);
    is($spool->post('/fifo', 'a'), 'spooled', 'another folder has its own');

    restart('min_free=0 max_size=32k');

    ok(failing(qr/acme.shop.inbox" has reached max_size/), 'spool_failing names the folder');
    is($spool->post('/inbox', 'a'), 503, 'the limit holds after a restart');
};

subtest 'kept and rejected files count' => sub {
    truncate(($spool->unsent('inbox'))[-1], 100);

    $disk->hold(read => '.acme.shop.inbox/*');
    $spool->redis->start;
    $spool->replayed('inbox');
    $spool->wait_for_connections;

    is($spool->kept('inbox') . ' ' . $spool->rejected('inbox'), '6 1', 'the folder has both');
    has_blocks(8);
    is($spool->post('/inbox', 'a'), 'stored', 'they do not keep a request from Redis');

    $spool->redis->shutdown;
    is($spool->post('/inbox', 'a'), 503, 'but leave no room for a file');

    unlink $spool->rejected('inbox');
    has_blocks(7);
    is($spool->post('/inbox', 'a'), 'spooled', 'until one is deleted');

    $disk->release;
    $spool->redis->start;
    $spool->emptied('inbox');

    has_blocks(0);
    is(scalar $spool->bodies('inbox'), 8, 'nothing was dropped to make room');

    $spool->redis->shutdown;
    sleep 1;

    is($spool->post('/inbox', 'a'), 'spooled', 'a write succeeds, over a second after the last failure');
    ok(failing(qr/\A\z/), 'and spool_failing ends');
};

$spool->finish;

done_testing;
