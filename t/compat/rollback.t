#!/usr/bin/perl

# After a rollback by docs/reference/upgrading-older.md and a new upgrade, keys and settings apply from
# the first request.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Docs 'blocks';
use NgxQueues::Messages 'bodies';
use NgxQueues::Queue;
use NgxQueues::Release 'release_at_least';

my ($command) = grep { /PEXPIREAT/ } map { $_->{text} } blocks('docs/reference/upgrading-older.md');
my ($script) = $command =~ /EVAL '(.*)' 1 /s;

my $site = NgxQueues::Release->new;
my ($release, $current) = ($site->server, $site->current);
my $redis = $release->redis;

sub queue {
    my (@settings) = @_;

    return NgxQueues::Queue->new($current, client => $site->client, project => 'acme/shop',
                                 @settings);
}

$release->quit;
$site->route_to($current);

# During a short rollback, Redis keeps the library and its caches.
for my $library (qw/kept removed/) {
    my ($keyed, $limited) = (queue(), queue());
    my $ordered = queue(priorities => \1);
    my ($read, $written) = map { queue(finishedRetentionSeconds => 3600) } 1, 2;
    my ($finished, $waiting) = map { $_->send('job') } $read, $written;

    $read->ack($read->drain);
    $keyed->send({ body => 'consumed', key => 'consumed' },
                 map { +{ body => $_, key => $_, delaySeconds => 86_400 } } qw/cancelled moved/);
    $ordered->send('retry');
    $ordered->fail(0, 'no', $ordered->drain);
    $ordered->send({ body => 'urgent', priority => 9 });
    $limited->send('a' .. 'e');
    expect($site->client->patch($limited->path,
               { rateLimit => { messages => 1, periodSeconds => 3600, burst => 1 } }), 200);

    $current->quit;
    $release->start;
    $site->route_to($release);
    $redis->command('EVAL', $script, 1, 'ngxq:{acme/shop}:ex') if !release_at_least('0.5.0');
    $keyed->ack($keyed->drain);
    expect($site->client->patch($_->path, { delaySeconds => 0 }), 200)
        for $keyed, $limited, $ordered, $read, $written;

    $release->quit;
    $redis->command(qw/FUNCTION FLUSH/) if $library eq 'removed';
    $current->start;
    $site->route_to($current);

    is(bodies($limited->drain), 'a', "library $library: the rate limit applies");
    is(bodies($ordered->drain), 'urgent retry', 'priorities apply');
    is($read->get("/messages/$finished")->{json}{state}, 'acknowledged', 'a record is found');
    $written->ack($written->drain);
    is($written->get("/messages/$waiting")->{json}{state}, 'acknowledged', 'a record is written');

    expect($keyed->post('/messages/delete', { keys => ['cancelled'] }), 200);
    $keyed->send(map { +{ body => "new-$_", key => $_ } } qw/moved consumed/);
    is($keyed->counts, '2 0 0', 'jobs are cancelled and moved by key');
}

$current->finish;

done_testing;
