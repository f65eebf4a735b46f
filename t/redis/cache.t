#!/usr/bin/perl

# An inbox on a Redis that an application's cache keeps full, under each volatile-*
# policy (docs/operate/memory.md, "Share Redis with a cache").

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project app_target subscription/;
use NgxQueues::Findings qw/findings problems/;
use NgxQueues::Loss;
use NgxQueues::RedisMemory 'used_memory';
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $MB = 1024 * 1024;
my $LIMIT = 'queues_project_limit acme/shop memory=4m;';

# Without compression, a flood's size in Redis follows from its number of requests.

my $QUEUES = <<'END';
queues_backlog * off;
queues_redis_timeout 60s;
queues_queue acme/shop/inbox push=app deduplication_window=1h;
queues_queue acme/shop/archive;
queues_queue acme/shop/flooded;
END

my $app = NgxQueues::Endpoint->new(plain => 1);
my $redis = NgxQueues::RedisServer->new(
    config => [qw/--maxmemory 24mb --maxmemory-policy volatile-lru/]);
my $server = NgxQueues::Server->new(
    redis => $redis, accept => 'no_aof', http => $LIMIT . $QUEUES,
    server => app_target($app) . <<'END');
location = /webhooks {
    queues_enqueue acme/shop/inbox request reply=5m copy=archive deduplication_id=$arg_id;
}
location = /flood { queues_enqueue acme/shop/flooded request; }
location = /metrics { queues_metrics; }
END
my $client = $server->client(timeout => 60);
my $cli = NgxQueues::Cli->new(server => $server);
my $admin = $redis->client;
my $serial = 0;

$admin->call(SELECT => 1);    # the cache has its own database

sub cached { return scalar @{ $admin->call(KEYS => 'cache:*') } }

# Writes more than twice maxmemory. The expiry is long, so that volatile-ttl would
# evict any of the module's keys first.

sub fill_cache {
    $admin->call(SET => 'cache:' . ++$serial, 'x' x 30_000, EX => 30 * 86_400) for 1 .. 2000;

    return;
}

# Adds keys without an expiry, up to that share of maxmemory. The memory that Redis
# itself takes depends on its version.

sub fill_permanently {
    my ($share) = @_;

    my $count = ($share * 24 * $MB - used_memory($admin)) / 32_768;

    $admin->call(SET => "permanent:$_", 'x' x 30_000) eq 'OK' or die "Redis is full\n" for 1 .. $count;

    return;
}

sub webhook {
    return $client->post("/webhooks?id=$_[0]", $_[0], headers => { Prefer => 'respond-async' });
}

sub create_once {
    return $client->post(project . '/queues', { name => $_[0] },
                         headers => { 'Idempotency-Key' => $_[0] })->{body};
}

$app->on('*', { echo => 1 });
subscription($client, 'inbox');

subtest 'before any eviction, a flood leaves the reserve' => sub {
    fill_permanently(0.85);
    $admin->call(SET => "session:$_", 'x', EX => 3600) for 1 .. 500;
    is(scalar findings($server, 'memory_high'), 1, 'small sessions hide no warning');

    my $stored = 0;

    $stored++ while $stored < 1000 && $client->post('/flood', 'x' x 20_000)->{status} < 300;
    cmp_ok($stored, '>', 10, 'the inbox works');
    is(scalar @{ $admin->call(KEYS => 'session:*') }, 500, 'no session is evicted');

    $client->post(project . '/queues/flooded/purge', {});
    $admin->call(DEL => map { @{ $admin->call(KEYS => "$_:*") } } qw/permanent session/);
};

for my $policy (qw/volatile-lru volatile-lfu volatile-random volatile-ttl/) {
    subtest $policy => sub {
        $admin->call(qw/CONFIG SET maxmemory-policy/, $policy);
        fill_cache();

        my ($accepted, $created) = (webhook($policy), create_once($policy));
        my $reply = sub { $client->get($accepted->{headers}{location})->{body} };

        is($accepted->{status}, 202, 'the inbox accepts a request');
        is($reply->(), $policy, 'and delivers it');
        fill_cache();
        is($reply->(), $policy, 'the reply outlasts the cache');
        is(create_once($policy), $created, 'so does an idempotency key');
        is(webhook($policy)->{body}, $policy, 'a duplicate gets the same reply');
        is(problems($server), '', 'there is no finding');
    };
}

is(scalar $app->requests, 4, 'no duplicate was delivered');
is(scalar @{ $client->post(project . '/queues/archive/messages/receive',
                           { maxMessages => 10 })->{json}{messages} }, 4,
   'each request has its copy');
is($cli->run('doctor')->{status}, 0, 'queuectl doctor exits with 0');

subtest 'a flood' => sub {
    my ($before, $stored, $response) = (cached(), 0);

    $stored++ while $stored < 1000
                    && ($response = $client->post('/flood', 'x' x 20_000))->{status} < 300;

    like($response->{body}, qr/the project has reached its limit/, 'is rejected');
    cmp_ok(abs($stored * 20_000 / (4 * $MB) - 1), '<', 0.2, 'at the limit');
    cmp_ok(cached() / $before, '>', 0.7, 'and leaves most of the cache');
    $client->post(project . '/queues/flooded/purge', {});
};

subtest 'limits that are too high, or missing' => sub {
    my $finding_with = sub {
        $server->configure(http => $_[0] . $QUEUES);
        $server->reload(drained => 20);

        return join '', map { "$_->{level} $_->{message}" } findings($server, 'shared_cache');
    };

    like($finding_with->('queues_project_limit * memory=12m;'),
         qr/^warn .*limits add up to 50% of maxmemory/, 'more than a quarter');
    like($finding_with->('queues_project_limit other/* memory=1m;'),
         qr{^warn .*acme/shop has no memory limit}, 'a project without one');
    like($finding_with->(''), qr/^warn .*no project has a memory limit/, 'none at all');
    fill_cache();

    my $advice = qr/volatile-\* maxmemory-policy.* Add \\?"queues_project_limit /;

    like(webhook('unlimited')->{body}, $advice, 'the response has the cause and the fix');
    like($server->error_log, qr/rejected: .*$advice/, 'and so has the log');
    is($finding_with->($LIMIT), '', 'the fix ends the warning');
    ok(wait_for { webhook('unlimited')->{status} == 202 }, 'and the rejections');
};

subtest 'data that Redis cannot evict' => sub {
    $admin->call(DEL => @{ $admin->call(KEYS => 'cache:*') });
    fill_permanently(0.9);
    is(scalar findings($server, 'memory_high'), 1, 'is not taken for a cache');
};

my $loss = NgxQueues::Loss->new($server);

is(scalar(() = $loss->estimates), 0, 'evictions were no data loss');
$admin->call('FLUSHALL');
$loss->reported(100, 400, 'a data loss after evictions');

$server->finish;
$app->stop;

done_testing;
