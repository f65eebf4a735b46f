#!/usr/bin/perl

# After Redis restarts empty, only a directory with message files needs adoption.

use strict;
use warnings;

use File::Basename 'dirname';
use File::Path 'make_path';
use Test::More;

use NgxQueues::Backlog qw/backlog_findings tokens/;
use NgxQueues::Cli;
use NgxQueues::PackedQueue;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Stored 'files';
use NgxQueues::Wait;

my $dir = temp_dir() . '/backlog';
my $redis = NgxQueues::RedisServer->new(clock => 1, port_only => 1);
my $server = NgxQueues::Server->new(redis => $redis, start => 0,
    http => "queues_backlog_path $dir min_free=0 keep=0; queues_backlog * disk after=0;");

# Permissions do not apply to root.

my $conf = $server->dir . '/nginx.conf';

spurt($conf, slurp($conf) =~ s/^user root;/user daemon;/mr);
chmod oct 755, dirname($dir);
$server->start;

# Returns when the node has recorded all token files, or reports that it cannot.

sub restart_empty {
    my %before = tokens($dir);

    $redis->kill;
    $redis->start;

    return wait_for {
        my ($hash) = @{ $redis->command('KEYS', '*:nodes:*') };

        backlog_findings($server) =~ /foreign/
        || $hash && !grep { !$redis->command('HEXISTS', $hash, $_) } keys %before;
    } 30;
}

# More projects than one step of a survey visits.

make_path(map { "$dir/drained/p$_" } 1 .. 60);
wait_for { grep { $_ } values %{ { tokens($dir) } } } 30;

restart_empty();
is(NgxQueues::Cli->new(server => $server)->run('doctor')->{status}, 0, 'doctor passes');
unlike($server->error_log, qr/backlog_foreign/, 'and nothing is logged');

my $queue = NgxQueues::PackedQueue->new($server, $dir)->add('a1');

$queue->client->delete($queue->path);

ok((wait_for {
    $redis->advance(16);
    NgxQueues::Queue->new($server);     # a write starts maintenance
    wait_at_most { !files($dir) } 2;
} 40), 'the files of a later backlog are removed');

NgxQueues::PackedQueue->new($server, $dir)->add('b1');
restart_empty();
like(backlog_findings($server), qr/backlog_foreign/, 'a message file keeps the finding');

my @organizations = grep { -d && !/[.]d\z/ } glob "$dir/*";

$server->quit;
chmod 0, @organizations;
$server->start;
restart_empty();
like(backlog_findings($server), qr/backlog_foreign/, 'also if the workers may not list it');
chmod oct 700, @organizations;

$server->finish(allow => [qr/data loss/]);

done_testing;
