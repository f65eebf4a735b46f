#!/usr/bin/perl

# In a Cluster, a shard that is down holds up only its own projects.

use strict;
use warnings;

use Test::More;

use NgxQueues::Queue;
use NgxQueues::RedisCluster;
use NgxQueues::Spool;
use NgxQueues::SpoolRequests qw/post_each consume/;
use NgxQueues::Wait;

my @FOLDERS = ('inbox', 'fifo', '');

my $cluster = NgxQueues::RedisCluster->new(aof => 1, down_after => 86_400_000);
my $shard = $cluster->owner('ngxq:{acme/shop}');
my ($other_shard) = grep { $_ != $shard } $cluster->primaries;
my $other = $cluster->project_on($other_shard);
my $spool = NgxQueues::Spool->new(
    redis => $cluster, workers => 1, http => "queues_queue o/$other/events fifo;",
    server => "location = /other { queues_enqueue o/$other/events group_id=g; }");

sub other_files { return scalar(() = glob $spool->path . "/o.$other.events/*") }

$spool->wait_for_project($_) for 'acme/shop', "o/$other";
is(post_each($spool, [@FOLDERS, 'other'], 1), 'stored', 'all shards are up');

$other_shard->shutdown;
is(post_each($spool, ['other'], 2 .. 5), 'spooled', "one shard's project spools");
is(post_each($spool, \@FOLDERS, 2 .. 5), 'stored', "another's does not");

$shard->shutdown;
is(post_each($spool, \@FOLDERS, 6 .. 20), 'spooled', 'until its shard is down too');

$spool->quit;
$spool->start;
$shard->start;
$spool->emptied($_) for @FOLDERS;
is(post_each($spool, \@FOLDERS, 21), 'stored', 'it is replayed when its shard returns');
is(consume($spool, $_), "@{[1 .. 21]}", "'$_': once and in order") for @FOLDERS;

is(post_each($spool, ['other'], 6), 'spooled', 'the first project still spools');
is(other_files(), 5, 'and keeps its files');

$other_shard->start;
wait_for { !other_files() } 60;

my @messages = NgxQueues::Queue->existing($spool, "o/$other", 'events')->receive(maxMessages => 10);

is_deeply([map { $_->{body} } @messages], [1 .. 6], 'until its shard returns');

$spool->finish;
is_deeply([$cluster->check], [], 'the invariants hold');

done_testing;
