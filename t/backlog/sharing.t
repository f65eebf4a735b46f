#!/usr/bin/perl

# Nodes must see each other's writes before a file counts as lost or removed.

use strict;
use warnings;

use Test::More;

use NgxQueues::Backlog qw/adopt backlog_findings directory_id tokens/;
use NgxQueues::Disk;
use NgxQueues::Messages 'consume_all';
use NgxQueues::PackedQueue qw/content labels/;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Server;
use NgxQueues::Stored 'forms';
use NgxQueues::Wait;

my $disk = NgxQueues::Disk->new;
my ($dir, $copy) = ($disk->dir, temp_dir() . '/backlog');

sub path { return "queues_backlog_path $_[0] min_free=0 keep=0;" }
sub with_disk { return path(@_) . 'queues_backlog o/p disk after=0;' }

sub copy_files {
    my ($from, $to) = @_;

    return system('cp', '-a', $from, $to) == 0 || die "cannot copy $from\n";
}

# Both nodes come from one machine image.

directory_id($dir);
copy_files($dir, $copy);

my $first = $disk->server(http => path($dir), redis => { clock => 1 }, workers => 2);
my $second = NgxQueues::Server->new(node_of => $first, http => path($copy));
my $redis = $first->redis;
my $dead = NgxQueues::PackedQueue->new($first, $dir);
my $queue = NgxQueues::PackedQueue->new($first, $dir, redrivePolicy =>
    { deadLetterQueueId => $dead->name, maxReceiveCount => 1 });

sub reload {
    my ($node, $http) = @_;

    $node->configure(http => $http);

    return $node->reload(drained => 20);
}

sub receive_at {
    my ($node) = @_;

    my $status = $queue->post('/messages/receive', { maxMessages => 10 },
                              at => $node->client)->{status};

    # nginx responds without waiting for Redis to undo the receive.

    wait_for { $queue->counts =~ /^\d+ 0 / } if $status == 503;

    return $status;
}

sub reports {
    my ($expected, $name, @nodes) = @_;

    wait_at_most { backlog_findings(@nodes) eq $expected } 30;

    return is(backlog_findings(@nodes), $expected, $name);
}

subtest 'without "disk", nodes need not share the directory' => sub {
    $disk->forget;
    $redis->advance(200);
    wait_for { 2 < grep { $_->{text} eq 'statvfs .' } $disk->calls };

    is(backlog_findings($first, $second), 'none, none', 'no finding');
    is_deeply({ tokens($dir), tokens($copy) }, {}, 'and no token');
};

subtest 'a directory that was copied while the first node ran' => sub {
    reload($first, with_disk($dir));
    $queue->add('a1');
    copy_files("$dir/.", $copy);
    $queue->add('a2');
    reload($second, with_disk($copy));

    is(receive_at($second), 503, 'the second node cannot receive');
    $queue->send({ at => $second->client }, content('b1'));
    is(receive_at($first), 503, 'nor the first, after a send to the second');
    is($queue->counts . ', ' . $dead->counts, '3 0 0, 0 0 0', 'no attempt is used');

    $redis->advance(80);
    reports('backlog_unshared, backlog_unshared', 'both report it', $first, $second);

    wait_for { $queue->send(content('c1')); forms($queue) =~ /record\z/ };
};

subtest 'the second node has stopped' => sub {
    $second->quit;
    $redis->advance(700);

    my $stamps = join ' ', tokens($dir);

    wait_for { $stamps ne join ' ', tokens($dir) };
    is(receive_at($first) . ' ' . $dead->counts, '503 0 0 0', 'its files are not lost');
    is(backlog_findings($first), 'backlog_unshared', 'and the finding stays');
};

subtest 'the advice ends the finding' => sub {
    system('cp', '-au', "$copy/.", $dir) == 0 or die "cannot merge the copy\n";
    $second->configure(http => with_disk($dir));
    $second->start;

    reports('none, none', 'one directory for both', $first, $second);
    like(join(' ', sort map { labels($_) } consume_all($queue, at => $second->client)),
         qr/^a1 a2 b1( c1)+\z/, 'every message is delivered');
};

subtest 'the directory is restored under a running node' => sub {
    $second->finish;
    $queue->add('d1');
    rename $dir, "$dir.lost" or die "rename: $!\n";
    copy_files($copy, $dir);

    is(receive_at($first) . ' ' . $dead->counts, '503 0 0 0', 'a later message waits');

    $redis->advance(20);
    ok((wait_for { adopt($first) }), 'until the directory is adopted');
    ok((wait_for { receive_at($first); $dead->counts eq '1 0 0' }), 'then it is lost');
    reports('backlog_loss', 'which is the only finding', $first);
};

subtest 'a lost mount uncovers a directory with the same id' => sub {
    $queue->add('e1');
    rename $dir, "$dir.mounted" or die "rename: $!\n";
    mkdir $dir or die "mkdir: $!\n";
    copy_files("$dir.mounted/id", $dir);

    $queue->send('e' x 600);
    is(join(' ', glob "$dir/o/p/*/*"), '', 'a send writes no file there');
};

is_deeply([ grep { $_->{thread} eq 'main' && $_->{pid} != $first->pid }
            $disk->calls(all => 1) ], [], 'no main thread of a worker did I/O');

$first->finish;

done_testing;
