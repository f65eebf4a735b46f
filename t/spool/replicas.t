#!/usr/bin/perl

# With queues_redis_replicas, a file stays until a replica has its request, although the
# primary knows its ticket.

use strict;
use warnings;

use Test::More;

use NgxQueues::RedisServer;
use NgxQueues::Spool;
use NgxQueues::SpoolRequests qw/post_each consume tickets/;
use NgxQueues::Wait;

my @FOLDERS = ('inbox', 'fifo', '');

my $primary = NgxQueues::RedisServer->new(port => 1);
my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $primary);
my $spool = NgxQueues::Spool->new(redis => $primary, workers => 1,
                                  http => 'queues_redis_replicas 1 200ms;');

# A new worker's connection has no earlier write that WAIT could wait for.

sub replay_on_new_connection {
    $spool->reload(drained => 30);

    my $waits = $primary->calls('wait');

    return wait_for { $primary->calls('wait') >= $waits + 4 * @FOLDERS } 60;
}

post_each($spool, \@FOLDERS, 1);
$spool->emptied($_) for @FOLDERS;
is(consume($spool, $_), 1, "'$_' exists") for @FOLDERS;

$replica->stop;
is(post_each($spool, \@FOLDERS, 2), 'spooled', 'an unconfirmed request is spooled');
is(consume($spool, $_), 2, "'$_': the primary has it") for @FOLDERS;

replay_on_new_connection();
is(scalar $spool->unsent($_), 1, "'$_': the replay waits") for @FOLDERS;

$spool->quit;

for my $file (map { $spool->unsent($_) } @FOLDERS) {
    my $kept = $file =~ s{/(?=acme[.]shop)}{/.}r;

    mkdir $kept =~ s{/[^/]+\z}{}r;
    rename $file, $kept or die "$file: $!\n";
    utime 1, 1, $kept;
}

$spool->start;
replay_on_new_connection();
is(scalar $spool->kept($_), 1, "'$_': so does a second replay") for @FOLDERS;

$replica->cont;
$spool->emptied($_) for @FOLDERS;
is_deeply([sort { $a <=> $b } tickets($replica)], [sort { $a <=> $b } tickets($primary)],
          'until the replica has all');
is(consume($spool, $_), '', "'$_': nothing is stored again") for @FOLDERS;

$spool->finish;
is_deeply([$primary->check], [], 'the invariants hold');

done_testing;
