#!/usr/bin/perl

# "Stream listpack bad entry count" of docs/troubleshooting.md. The redis-server in PATH writes the
# files. If REDIS_SERVER is Redis 8.8 or later, that one rejects them, and starts after each recovery.

use strict;
use warnings;

use File::Copy 'copy';
use File::Path 'remove_tree';
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Process qw/reap slurp spawn temp_dir/;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Snapshot qw/file_problems $EMPTY_NODE/;
use NgxQueues::StreamRepair qw/repair plant_empty_node/;

my $PROGRAMS = "$NgxQueues::Process::top/src/systemd";
my $newer = $ENV{REDIS_SERVER};
my ($major, $minor) = NgxQueues::RedisServer::redis_version($newer || 'redis-server');
my $REJECTS = $major && ($major <=> 8 || $minor <=> 8) >= 0;

# Returns a server with the fault, its node, and the queue.

sub faulty {
    my $redis = NgxQueues::RedisServer->new(program => 'redis-server', aof => 1, port => 1);
    my $server = NgxQueues::Server->new(redis => $redis);
    my $queue = NgxQueues::Queue->new($server);

    plant_empty_node($queue, $redis);
    $redis->rewrite_aof;
    like(join(' ', file_problems($redis->dir)), $EMPTY_NODE, 'the files have the fault');

    return ($redis, $server, $queue);
}

sub has_message {
    my ($server, $queue) = @_;

    $server->wait_for_project('o/p');
    is(join(' ', map { $_->{body} } $queue->drain), 'kept', 'the message is there');

    return $server->finish;
}

# Returns the status of the page's commands, with another first line.

sub paste {
    my ($variables) = @_;

    my $dir = temp_dir();
    my $commands = block('docs/troubleshooting.md', qr/queues-repair-streams/) =~ s/\ABACKUP=.*/$variables/r;

    return reap(spawn({ out => "$dir/out", env => { PATH => "$PROGRAMS:$ENV{PATH}", TMPDIR => $dir } }, 'bash', '-c', $commands), 60)
           // die "the commands do not end:\n", slurp("$dir/out");
}

subtest 'an earlier Redis wrote the files' => sub {
    my ($redis, $server, $queue) = faulty();

    $redis->shutdown;

    {
        local $redis->{program} = $newer;

        is(eval { $redis->start; $redis->kill; 0 } // 1, $REJECTS ? 1 : 0, 'Redis 8.8 or later does not start, and others do');
    }

    $redis->start;
    is((repair($redis))[0], 0, 'it starts again, and the repair succeeds');

    $redis->{program} = $newer;
    $redis->restart;
    is_deeply([ file_problems($redis->dir) ], [], 'the upgraded server starts');
    has_message($server, $queue);
};

subtest 'a replica' => sub {
    my ($redis, $server, $queue) = faulty();
    my $replica = NgxQueues::RedisServer->new(program => 'redis-server', aof => 1, port => 1, replica_of => $redis);

    $replica->await_rewrite;
    $replica->shutdown;
    like(join(' ', file_problems($replica->dir)), $EMPTY_NODE, "so have the replica's");

    is((repair($redis))[0], 0, 'the repair of the primary succeeds');
    remove_tree(map { $replica->dir . "/$_" } qw/appendonlydir dump.rdb/);

    $replica->{program} = $newer;
    $replica->start;
    $replica->synced;
    $replica->await_rewrite;
    is_deeply([ file_problems($replica->dir) ], [], 'the replica starts with a sound copy');

    $server->quit;
    $replica->follow(undef);
    $server->configure(redis => $replica);
    $server->start;
    has_message($server, $queue);
};

subtest 'a backup' => sub {
    my ($redis, $server, $queue) = faulty();
    my $dir = temp_dir();

    $redis->command('SAVE');
    $redis->shutdown;
    copy($redis->dir . '/dump.rdb', "$dir/dump.rdb") or die "copy: $!\n";

    my $original = slurp("$dir/dump.rdb");

    isnt(paste("BACKUP=$dir/missing.rdb SERVER=redis-server"), 0, 'a wrong name fails');
    isnt(paste("BACKUP=$dir/dump.rdb SERVER=" . ($REJECTS ? $newer : 'false')), 0, 'so does a server that does not start');
    is(join(' ', map { slurp($_) eq $original } glob "$dir/*"), 1, 'and neither changes the backups');

    is(paste("BACKUP=$dir/dump.rdb SERVER=redis-server"), 0, 'the commands succeed');
    ok(slurp("$dir/dump.rdb~") eq $original, 'the original remains');
    is_deeply([ file_problems($dir) ], [], 'the backup loads');

    $redis->lose_disk;
    copy("$dir/dump.rdb", $redis->dir . '/appendonly.aof') or die "copy: $!\n";
    $redis->{program} = $newer;
    $redis->start;
    has_message($server, $queue);
};

done_testing;
