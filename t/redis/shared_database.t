#!/usr/bin/perl

# FLUSHDB by an application deletes the queues, unless they have their own database.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Docs 'block';
use NgxQueues::Findings qw/problems documented_acl/;
use NgxQueues::Process 'spurt';
use NgxQueues::RedisServer;
use NgxQueues::Server;

my $example = block('docs/operate/redis.md', qr{acme/shop memory=}) =~ s/^queues_redis .*//mr;
my $database = $example =~ /queues_redis_database (\d+)/ ? $1 : 0;
my $redis = NgxQueues::RedisServer->new(
    config => [qw/--maxmemory 1gb --maxmemory-policy volatile-lru/]);
my $app = $redis->client;
my $password = $redis->dir . '/password';

spurt($password, 'secret');
$app->call(qw/ACL SETUSER queues on >secret/, split ' ', documented_acl() . ' +scan');

my $server = NgxQueues::Server->new(redis => $redis,
    http => "$example queues_redis_user queues; queues_redis_password_file $password;");
my $client = $server->client;
my $queues = '/v1/organizations/acme/projects/shop/queues';

sub fill_cache {
    $app->call(SET => "cache:$_", 'x', EX => 86_400) for 1 .. 200;

    return;
}

is(problems($server), '', 'an empty Redis has no finding');
$client->post($queues, { name => 'jobs' });
$client->post("$queues/jobs/messages", { body => 'kept' });

fill_cache();
is(problems($server), '', 'so has a cache in database 0');
$app->call('FLUSHDB');
is($client->post("$queues/jobs/messages/receive", {})->{json}{messages}[0]{body}, 'kept',
   'the documented setup survives FLUSHDB');

$app->call(SELECT => $database);
fill_cache();

my $doctor = NgxQueues::Cli->new(server => $server)->run('doctor');

isnt($doctor->{status}, 0, "a cache in the queues' database is a problem");
like($doctor->{out}, qr/^warn: shared_database.*\n.* database $database: .*FLUSHDB/m,
     'doctor names the database and the danger');
like($doctor->{out}, qr/Fix: move that program/, 'and the fix');
cmp_ok($client->post("$queues/jobs/messages", { body => 'more' })->{status}, '<', 300, 'sends continue');

$app->call(MOVE => "cache:$_", 1) for 1 .. 200;
is(problems($server), '', 'moving the cache ends the warning');

$server->finish;

done_testing;
