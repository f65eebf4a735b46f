#!/usr/bin/perl

# How the spool writes a file, and what a request gets if one of those calls fails.

use strict;
use warnings;

use Errno qw/EINVAL EIO/;
use File::Path 'remove_tree';
use Test::More;

use NgxQueues::Disk;
use NgxQueues::Process 'spurt';
use NgxQueues::Spool;
use NgxQueues::Wait;

my $disk = NgxQueues::Disk->new;
my $dir = $disk->dir;
my @QUEUES = qw/raced failing temporary/;
my $spool = NgxQueues::Spool->new(
    disk => $disk,
    http => join('', map { "queues_queue acme/shop/$_;\n" } @QUEUES),
    server => join('', map { "location = /$_ { queues_enqueue acme/shop/$_; }\n" } @QUEUES));
my $client = $spool->client;

sub send_all {
    my ($body) = @_;

    return join ' ', $spool->post('/inbox', $body), $spool->post('/fifo', $body),
        $spool->post('/api/v1/push', { items => [{ queue => 'log', payload => $body }] });
}

# The calls since forget() that change the disk.

sub changes {
    return map { s/acme\.shop\.\w+/FOLDER/r =~ s/[-\w]{39}\z/FILE/r }
           grep { /^(?:mkdir|write|fsync|close|rename|unlink) / } map { $_->{text} } $disk->calls;
}

sub statuses {
    my @requests = @_;

    return join ' ', map { $_->{status} } $client->wait_all(\@requests, 60);
}

subtest 'a healthy Redis needs no file I/O' => sub {
    is(send_all('direct'), 'stored stored stored', 'requests are stored');

    $disk->hold($_ => '*') for qw/open statvfs access readdir/;
    wait_for { $disk->held };

    is(send_all('direct'), 'stored stored stored', 'also while every call hangs');

    $disk->release;
    $disk->wait_for_calls('readdir .', 2);

    is_deeply([changes()], [], 'nothing is written');
    is(join(' ', $spool->bodies($_)), 'direct direct', "$_ has them") for qw/inbox fifo/;
};

$spool->redis->shutdown;

# From here, the replay cannot empty a folder.

$disk->hold(read => '*');

subtest 'a file is durable before the response' => sub {
    $disk->forget;
    $disk->hold(fsync => 'acme.shop.inbox');

    my $request = $client->start(POST => '/inbox', 'first');

    wait_for { grep { /^fsync/ } $disk->held };

    is_deeply([changes()], ['mkdir .FOLDER', 'mkdir FOLDER', 'fsync .',
                            map({ "$_ FOLDER/.FILE" } qw/write fsync close rename/),
                            'fsync FOLDER'], 'the order of the calls');
    is($spool->post('/fifo', 'first'), 'spooled', 'another folder does not wait');
    ok(!$request->answered, 'the response waits for the last sync');

    $disk->release('fsync');
    is(statuses($request), 202, 'and then comes');

    is(sprintf('%o %o', map { (stat)[2] & oct 777 } "$dir/acme.shop.inbox",
                                                    $spool->unsent('inbox')),
       '700 600', 'only the worker user has access');

    $disk->forget;
    $spool->post('/inbox', 'later') for 1 .. 4;

    is_deeply([grep { /^(?:fsync|rename) FOLDER/ } changes()],
              [('fsync FOLDER/.FILE', 'rename FOLDER/.FILE', 'fsync FOLDER') x 4],
              'later files have both syncs too');
};

subtest 'writers race with the creation of their folder' => sub {
    $disk->forget;
    $disk->hold(fsync => '.');

    my @requests;

    for my $count (1 .. 4) {
        push @requests, $client->start(POST => '/raced', 'raced', fresh => 1);
        ok(wait_for(sub { $count == grep { $_ eq 'fsync .' } $disk->held }),
           "writer $count syncs the parent");
    }

    is(scalar(grep { $_->answered } @requests), 0, 'before its response');

    $disk->release('fsync');
    is(statuses(@requests), '202 202 202 202', 'all succeed');
};

subtest 'a call fails' => sub {
    my $folder = 'acme.shop.failing';
    my @calls = ([open => '.'], [statvfs => '.'], [mkdir => $folder], [fsync => '.'],
                 [open => $folder], map({ [$_ => "$folder/.*"] } qw/open write fsync close rename/),
                 [fsync => $folder]);

    # The parent's sync is repeated until a write has succeeded.

    for my $call (@calls, ([fsync => '.']) x 3) {
        $disk->fail(@$call, EIO);

        is($spool->post('/failing', "@$call"), 503, "@$call: 503");
        is_deeply([grep { -f } glob "$dir/$folder/{.,}*"], [], 'and no file');

        $disk->release($call->[0]);
    }

    $spool->metrics->is('queues_spool_outcomes_total{outcome="failed"}', @calls + 3);
    like($spool->error_log, qr{\[error\].* cannot write to "\Q$dir/$folder\E" \(Input/output error\)},
         'the log has the folder and the cause');
    ok(wait_for(sub { $spool->finding('spool_failing') =~ m{Input/output error} }), 'spool_failing');

    $disk->fail(fsync => $_, EINVAL) for '.', $folder;
    is($spool->post('/failing', 'accepted'), 'spooled', 'a file system may be unable to sync folders');
    $disk->release('fsync');
};

$disk->release;

subtest 'the clock of a file server is behind' => sub {
    $disk->forget;
    $disk->hold(rename => 'acme.shop.raced/.*');

    my $request = $client->start(POST => '/raced', 'skewed');

    wait_for { grep { /^rename/ } $disk->held };
    utime 1, 1, glob "$dir/acme.shop.raced/.0*";

    $disk->wait_for_calls('readdir acme.shop.raced', 2);
    $disk->release;

    is(statuses($request), 202, 'a write in progress is not taken for a stale file');
};

subtest 'temporary files' => sub {
    my $folder = "$dir/acme.shop.temporary";

    is($spool->post('/temporary', 'deleted'), 'spooled', 'a folder has a file');
    remove_tree($folder);
    is($spool->post('/temporary', 'accepted'), 'spooled', 'a deleted folder is created again');

    $disk->forget;
    $disk->hold(rename => 'acme.shop.temporary/.*');

    my $request = $client->start(POST => '/temporary', 'unconfirmed');

    wait_for { $disk->held };

    is_deeply([grep { $_->{thread} eq 'main' && $_->{pid} != $spool->pid } $disk->calls(all => 1)],
              [], 'no main thread of a worker has done I/O');

    $spool->kill;
    $disk->release;

    my ($stale, $recent) = map { "$folder/.000000000000000$_-00000000-00000100-0001" } 1, 2;

    spurt($_, 'partial') for $stale, $recent;
    spurt("$folder/.notes", 'of an operator');
    utime 1, 1, $stale, "$folder/.notes";

    $disk->forget;
    $spool->start;

    ok(wait_for(sub { !-e $stale }), 'an old one is deleted');
    ok(wait_for(sub { $spool->requests('temporary') == 1 }), 'they do not count as requests');
    ok(-e $recent, 'a recent one stays: another master may be writing it');
    ok(-e "$folder/.notes", 'and so does a file with another name');
};

subtest 'a write fails while Redis is back and the folders have files' => sub {
    $disk->hold(read => $_) for map { $spool->folder($_) . '/*' } 'inbox', 'fifo', '';

    is(send_all('waiting'), 'spooled spooled spooled', 'the replay is held');

    $spool->redis->start;
    $spool->wait_for_connections;
    $disk->fail(write => '*', EIO);

    is(send_all('overtaking'), 'stored 503 503', 'only a standard queue still tries Redis');

    $disk->release;
};

$spool->emptied($_) for 'inbox', 'fifo', '', @QUEUES;

is_deeply({ map { $_ => join ' ', sort $spool->bodies($_) } 'inbox', 'fifo', @QUEUES },
          { inbox => 'first later later later later overtaking waiting', fifo => 'first waiting',
            raced => 'raced raced raced raced skewed', failing => 'accepted',
            temporary => 'accepted' },
          'exactly the accepted requests are stored');
is_deeply([grep { $_->{thread} eq 'main' && $_->{pid} != $spool->pid } $disk->calls], [],
          'the replay does no I/O in a main thread either');

subtest 'nginx has just created the directory' => sub {
    $spool->configure(http => $spool->{http} =~ s{\Q$dir\E}{$dir/new}r);
    $spool->reload;
    $spool->redis->shutdown;
    $disk->forget;

    is($spool->post('/inbox', 'a'), 'spooled', 'it takes a request');
    is_deeply([grep { /^fsync/ } changes()],
              [map { "fsync $_" } qw{. new new/FOLDER/.FILE new/FOLDER}], 'and its parent is synced');
};

$spool->finish;

done_testing;
