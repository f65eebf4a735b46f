#!/usr/bin/perl

# Sentinel: discovery and failover, with TLS, ACLs and host names.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::RedisConfig qw/connects fails/;
use NgxQueues::RedisSentinel;
use NgxQueues::Server;
use NgxQueues::Shards qw/documented_acl send_status bodies polled subscribed
                         connections/;
use NgxQueues::Tls;
use NgxQueues::Wait;

my $redis = NgxQueues::RedisSentinel->new(replicas => 2, password => 'sesame',
    acl => documented_acl(), sentinel_password => 'administrator',
    tls => NgxQueues::Tls->new, hostnames => 1);
my @sentinels = $redis->sentinels;
my $file = temp_dir() . '/password';
my $login = 'queues_redis_sentinel_user watcher;'
            . "queues_redis_sentinel_password_file $file;";

spurt($file, "lookout\n", 0600);
$_->command(qw/ACL SETUSER watcher on >lookout +subscribe &+switch-master +ping
               +sentinel|get-master-addr-by-name/) for @sentinels;

subtest 'discovery' => sub {
    my $node = NgxQueues::Server->new(redis => 0, start => 0);

    fails($node, $redis->directives, qr/_sentinel_password_file, .*"#"/,
          'sentinels have their own password');
    $sentinels[0]->kill;
    connects($node, $redis->directives . $login . 'queues_redis_database 3;',
             'a dead sentinel is skipped, and no sentinel gets SELECT');
    $sentinels[0]->start;
    $sentinels[0]->command(qw/ACL SETUSER watcher on >lookout +@all &*/);
    $node->finish;
};

my $server = NgxQueues::Server->new(redis => $redis,
                                    http => "$login queues_redis_replicas 1 2s;");
my $probe = NgxQueues::Queue->new($server);

ok(wait_for(sub { connections($sentinels[0]) eq 'discovery events fencing' }),
   'the worker queries one sentinel and subscribes to it');

for my $fault (qw/killed running/) {
    subtest "failover from a $fault primary" => sub {
        my ($stored, $idle, $short) = map { NgxQueues::Queue->new($server) }
            1 .. 3;
        my $poll = $idle->park;
        my $old = $redis->primary;

        $stored->send('confirmed');
        $idle->parked;
        $redis->synced;

        if ($fault eq 'killed') {
            my $ending = $short->park(waitSeconds => 1);

            $short->parked;
            $old->kill;
            is(polled($short, $ending), 200, 'a long poll ends empty');
            is(send_status($probe), 503, 'a send gets 503');
        }

        my $primary = $redis->fail_over;

        ok(subscribed($idle, $primary), 'the worker follows without a request');
        $redis->start;
        is(connections($old), '', 'and leaves the old primary');
        ok(wait_for(sub { send_status($probe) == 201 }), 'sends resume');
        is(bodies($stored->receive), 'confirmed', 'the message survives');
        $idle->send('woken');
        is(polled($idle, $poll), '200 woken', 'the long poll survives');
    };
}

my $offset = length $server->error_log;

$_->stop for @sentinels;
ok(wait_for(sub {
    substr($server->error_log, $offset) =~ /discovery lost: .*timeout expired/
}), 'a sentinel that hangs is abandoned');
is(send_status($probe), 201, 'without sentinels, the known primary is kept');
$_->kill for @sentinels;

unlike($server->error_log, qr/sesame|lookout/, 'no password is logged');
$server->finish;
is_deeply([ $redis->check ], [], 'the stored data is consistent');

done_testing;
