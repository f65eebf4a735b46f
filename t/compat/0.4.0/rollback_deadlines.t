#!/usr/bin/perl

# After a rollback to 0.4.0, the command in docs/reference/upgrading-older.md lets idempotency records expire.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Docs 'blocks';
use NgxQueues::Process ();
use NgxQueues::RedisServer;
use NgxQueues::Server;

my ($command) = grep { /PEXPIREAT/ } map { $_->{text} } blocks('docs/reference/upgrading-older.md');
my ($script, $deadlines) = $command =~ /EVAL '(.*)' 1 '(.*)'/s;

my $redis = NgxQueues::RedisServer->new(clock => 1);
my $current = NgxQueues::Server->new(redis => $redis);
my $release = NgxQueues::Server->new(node_of => $current, redis => $redis,
    module => "$NgxQueues::Process::top/build/release-0.4.0/build/ngx_queues_module.so");

sub create {
    my ($node, $name) = @_;

    return $node->client->post('/v1/organizations/acme/projects/shop/queues', { name => $name },
                               headers => { 'Idempotency-Key' => 'same' });
}

expect(create($current, 'first'), 201);
expect($current->client->post('/v1/organizations/acme/projects/shop/queues/first/messages',
                              { body => 'a', key => 'k' }), 201);
$current->finish;

is($redis->command('EVAL', $script, 1, $deadlines), 'OK', 'the command succeeds');
like("@{ $redis->command('ZRANGE', $deadlines, 0, -1) }", qr/^\S+:jk:\S+\z/,
     'other keys keep their deadline, so that a new upgrade deletes them');
is(create($release, 'second')->{status}, 409, 'the key is still honored');

$redis->advance(25 * 3600);

is(create($release, 'second')->{status}, 201, 'until its deadline');

$release->finish;

done_testing;
