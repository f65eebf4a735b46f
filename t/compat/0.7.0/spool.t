#!/usr/bin/perl

# 0.7.0 beside a node with queues_spool, and after a rollback. Both use the release's ACL.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Queen;
use NgxQueues::Release qw/release_acl release_module/;
use NgxQueues::Spool;
use NgxQueues::SpoolRequests qw/request_for post_each consume tickets commands_per_request/;
use NgxQueues::Wait;

NgxQueues::Release::use_release('0.7.0');

my @QUEUES = qw/ids ordered/;
my @FOLDERS = (@QUEUES, '');
my ($clock, $password) = (NgxQueues::Clock->new, temp_dir() . '/password');

spurt($password, "sesame\n", oct 600);

my @options = (workers => 1, start => 0, http => <<"END", server => <<'END');
queues_redis_user queues;
queues_redis_password_file $password;
queues_queue acme/shop/ids deduplication_window=5m;
queues_queue acme/shop/ordered fifo;
END
location = /ids { queues_enqueue acme/shop/ids deduplication_id=$arg_id; }
location = /ordered { queues_enqueue acme/shop/ordered group_id=g deduplication_id=$arg_id; }
END
my $new = NgxQueues::Spool->new(@options, redis => {
    aof => 1, clock => $clock, config => [qw/--user queues on >sesame/, release_acl()] });
my $old = NgxQueues::Spool->new(@options, node_of => $new);
my ($redis, $with_spool) = ($new->redis, $new->{http});
my $without_spool = $with_spool =~ s/^queues_spool .*//mr;

sub restart {
    my ($node, $http, $module) = @_;

    $node->quit if $node->pid;
    $node->configure(http => $http, module => $module);

    return $clock->run(sub { $node->start });
}

sub post_with_id {
    my ($node, $body) = @_;

    return join ' ', map { $node->post(request_for($_, $body, $body)) } @FOLDERS;
}

restart($old, $without_spool, release_module());
restart($new, $without_spool);

cmp_ok(commands_per_request($new, $_), '<=', commands_per_request($old, $_),
       "'$_': without the directive, a request costs no more") for 'inbox', @FOLDERS;

subtest 'side by side' => sub {
    restart($new, $with_spool);
    post_with_id($old, 'before');
    $redis->shutdown;
    is(post_with_id($new, $_), 'spooled spooled spooled', "'$_' is spooled") for qw/before a b/;
    $clock->advance(60);
    $redis->start;
    $new->emptied($_) for @FOLDERS;
    $old->wait_for_connections;

    my @fields = map { @{ $redis->command('HKEYS', $_) } } @{ $redis->command(qw/KEYS *:li:*/) };

    is(scalar(grep { /\A@\d+:\d+\z/ } @fields), 2, "the log's index has arrival times");
    post_with_id($old, $_) for qw/a after/;
    is(consume($old, $_), 'before a b after', "'$_': each finds the other's duplicates") for @QUEUES;

    my $queen = NgxQueues::Queen->new($old);
    my @messages = $queen->messages('log', batch => 10);

    is(NgxQueues::Queen::data(@messages), 'before a b after', 'also in a log');
    is(scalar(grep { $_->{success} } $queen->ack(\@messages)), 4, 'the release acknowledges them');
    $clock->advance(600);
    is(consume($new, $_), '', "'$_': nothing is redelivered") for @FOLDERS;
    is_deeply($redis->command(qw/ACL LOG/), [], 'the ACL has denied nothing');
};

$old->finish;

subtest 'a rollback' => sub {
    $redis->shutdown;
    is(post_each($new, \@FOLDERS, 'left'), 'spooled', 'files are left');
    $new->quit;
    $redis->start;
    restart($new, $without_spool, release_module());

    is(post_each($new, \@FOLDERS, 'direct'), 'stored', 'the release takes requests');
    is(consume($new, $_), 'direct', "'$_': and ignores the files") for @FOLDERS;
    ok(scalar tickets($redis), 'it keeps the tickets');

    $clock->advance(8 * 86_400);
    restart($new, $without_spool, release_module());
    ok(wait_for(sub { !tickets($redis) }, 60), 'until they expire');

    restart($new, $with_spool);
    $new->emptied($_) for @FOLDERS;
    is(consume($new, $_), 'left', "'$_': the next upgrade replays the files") for @FOLDERS;
};

unlike($old->error_log . $new->error_log, qr/damaged|repaired/i, 'no node reports damage');
$new->finish;

done_testing;
