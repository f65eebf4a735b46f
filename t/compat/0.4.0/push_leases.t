#!/usr/bin/perl

# Version 0.4.0 respects a current node's leases, and takes over when they expire.
# Its Redis ACL allows push_renew, which that node uses once it is alone.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::Calls;
use NgxQueues::Idle;
use NgxQueues::Release;
use NgxQueues::Wait;

NgxQueues::Release::use_release('0.4.0');

my $site = NgxQueues::Release->new(acl => 1, clock => 1);
my @hooks = map { $site->subscribe } 1, 2;
my $current = $site->current;
my $redis = $site->server->redis->client;
my $calls = NgxQueues::Calls->new($site->server->redis);

sub fields {
    my ($name) = @_;

    return map {
        $redis->call('HGET', $_->queue->root . ':s:'
                             . $_->is('subscription') =~ s/^qsb_//r, $name)
    } @hooks;
}

sub owners { return scalar uniq grep { length } fields('o') }

ok(wait_for { owners() == 2 }, 'each version owns a subscription');

my @tokens = fields('fn');
my ($worker) = $current->worker_pids;

$calls->forget;
ok(wait_for { (grep { $_->{args}[0] =~ /^$worker-/ } $calls->seen('push_sync')) >= 4 },
   'a whole lease passes');
is_deeply([fields('fn')], \@tokens, 'the owners stay');
is($_->status->{health}, 'healthy', 'the release reports no failure') for @hooks;

$current->kill;
sleep_idle(0.05);               # Redis has now read the worker's last renewal
$site->advance(6);
ok((within_idle { !grep { !length || /^$worker-/ } fields('o') } 3),
   'the release takes over');

$_->send('message') for @hooks;
ok($_->done, 'and delivers') for @hooks;

$site->server->quit;
$current->start;
ok(wait_for { $calls->seen('push_renew') }, 'the current node renews its leases');

$calls->forget;
ok(wait_for { $calls->seen('push_renew') >= 2 }, '... repeatedly');
is_deeply($redis->call('ACL', 'LOG'), [], '... and no command is denied');

$site->finish;

done_testing;
