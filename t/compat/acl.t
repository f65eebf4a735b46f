#!/usr/bin/perl

# Large requests that work in the release keep working under the Redis ACL that
# it documents, which does not allow INFO.

use strict;
use warnings;

use Test::More;

use NgxQueues::Pubsub;
use NgxQueues::Release 'release_acl';
use NgxQueues::Wait;

my $site = NgxQueues::Release->new;
my $admin = NgxQueues::Pubsub->new($site->server)->redis;

$admin->call(qw(ACL SETUSER admin on nopass ~* &* +@all));
$admin->call(qw(AUTH admin any));
is($admin->call(qw(ACL SETUSER default), release_acl()), 'OK', 'the ACL');

sub reaches {
    my ($api, $name, $count) = @_;

    return wait_for { $api->counts($name)->{json}{counts}{visible} == $count } 30;
}

sub large_requests {
    my ($api) = @_;
    my $data = 'x' x 150_000;       # 100 copies take 20 MB in base64

    $api->topic($_) for qw(wide work);
    $api->sub("wide$_", 'wide') for 1 .. 100;
    $api->sub('work', 'work', deadLetterPolicy =>
              { deadLetterTopic => 'wide', maxDeliveryAttempts => 5 });
    $api->publish('work', $data);
    $api->modify('work', 0, $api->pull('work', 1)) for 1 .. 5;
    ok(reaches($api, 'wide100', 1), 'a dead letter with a large fan-out');
    is($api->publish_answer('wide', $data)->{status}, 200, 'such a publish');

    $api->topic('log', messageRetentionDuration => '3600s');
    $api->publish('log', 1 .. 750) for 1, 2;
    $api->sub('replay', 'log');
    $api->call('replay', 'seek', { time => '2020-01-01T00:00:00Z' });
    ok(reaches($api, 'replay', 1500), 'a seek completes without consumers');

    return;
}

subtest release => \&large_requests,
    NgxQueues::Pubsub->new($site->server, project => 'before');

# Otherwise its maintenance could do the work of the current node.
$site->server->quit;

my $current = $site->current;

subtest current => \&large_requests,
    NgxQueues::Pubsub->new($current, project => 'after');
like($current->error_log, qr/\[warn\].*INFO is unavailable.*large writes/,
     'the operator is warned');

$admin->call(qw(ACL SETUSER default +@all));
$current->finish;
$site->finish;

done_testing;
