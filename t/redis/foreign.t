#!/usr/bin/perl

# A Redis that holds another program's cache: one error, which leads to another Redis,
# and the manual's recipe for sharing it. t/systemd/cache.t follows the error.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Docs 'block';
use NgxQueues::Findings qw/findings problems/;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Unsafe qw/stock_redis safe_redis site login refusal failing fill_cache/;
use NgxQueues::Wait;

my @EVICTS = qw/--maxmemory 1gb --maxmemory-policy allkeys-lru/;
my $CHANGES_REDIS = qr/CONFIG (?:SET|REWRITE|RESETSTAT)|maxmemory|queues_redis_(?:accept|database)|move that program/;

sub error {
    my ($checks, $others) = @_;

    return "This Redis belongs to another program, and could lose messages ($checks), so nothing was stored. "
           . 'Give the queues their own Redis: remove `queues_redis`' . ($others ? ' and every `queues_redis_*`' : '')
           . ' from nginx.conf, run `queues-setup`, reload nginx, and create your queues again. '
           . 'For other systems, or to share this Redis, see docs/operate/redis.md.';
}

sub cache_of {
    my ($redis) = @_;

    my @keys = sort grep { !/^ngxq:/ } @{ $redis->command(qw/KEYS */) };

    return { config => { @{ $redis->command(qw/CONFIG GET */) } }, keys => \@keys, values => $redis->command(MGET => @keys) };
}

sub reconfigure {
    my ($site, %options) = @_;

    $site->configure(%options);

    return $site->reload(drained => 30);
}

subtest 'a stock Redis' => sub {
    my $redis = stock_redis();

    fill_cache($redis, 3);

    my $before = cache_of($redis);
    my $site = site($redis);
    my $doctor = NgxQueues::Cli->new(server => $site)->run('doctor');
    my $fix = error('') =~ s/.* Give (.*)\./give $1/r =~ tr/`/"/r;

    is(refusal($site), error('no_aof, shared_database'), 'the error of a send');
    is("$doctor->{status} $doctor->{out}" =~ s/ \(unix:.*//r, <<"EOF", 'doctor has only that fix');
1 error: no_aof
  this Redis belongs to another program, and could lose messages (no_aof, shared_database), so sends get 503
  Fix: $fix

1 problem found.
EOF
    is(scalar(() = $site->error_log =~ /\[error\].*\Q$fix\E \(check "no_aof"/g), 1, 'the log has it once');
    unlike($site->error_log, $CHANGES_REDIS, 'and no other');
    is_deeply(cache_of($redis), $before, "the cache's settings and keys are unchanged");

    $redis->command(qw/DEL cache:1/);
    is(problems($site), 'no_aof no_maxmemory', 'without the keys of another program, doctor has the usual findings');
    like($site->error_log, qr/CONFIG SET appendonly.*CONFIG SET maxmemory/s, 'and the log gets them');
    is(failing(refusal($site)), 'no_aof', 'and so does a send');

    fill_cache($redis, 3);
    reconfigure($site, accept => 'no_aof');
    is(refusal($site), error('shared_database', 1), 'an accepted check is not named, and its directive must go');
    is(join(' ', map { "$_->{level} $_->{check}" } findings($site)), 'error shared_database', 'doctor agrees');

    reconfigure($site, accept => 'no_aof shared_database');
    is(refusal($site), '', 'with both accepted, a send is stored');

    reconfigure($site, accept => '');
    like(refusal($site), qr/\[no_aof\].* run `CONFIG SET appendonly yes .*#beside-a-cache/,
         'a Redis with a message keeps its own fixes');

    reconfigure($site, http => "$site->{http} queues_redis_database 1;");
    $redis->command(MOVE => "cache:$_", 1) for 1 .. 3;
    wait_for { findings($site, 'shared_database') };
    like(refusal($site), qr/\[shared_database\].* Set `queues_redis_database` to the database that has your queues/,
         'also if the message is in another database');
    $site->finish;
};

subtest 'a cache that evicts, in another database' => sub {
    my $redis = stock_redis(@EVICTS);

    fill_cache($redis, 3);
    $redis->command(qw/CONFIG SET maxmemory 1/);
    wait_for { $redis->command('DBSIZE') == 0 };
    $redis->command(qw/CONFIG SET maxmemory 1gb/);
    fill_cache($redis, 3);

    my $before = cache_of($redis);
    my $site = site($redis, http => 'queues_redis_database 5;');

    is(refusal($site), error('no_aof, eviction', 1), 'the same error');
    is(scalar findings($site), 1, 'doctor omits evicted_keys');
    unlike($site->error_log, $CHANGES_REDIS, 'and so does the log');
    is_deeply(cache_of($redis), $before, "the cache's settings and keys are unchanged");
    $site->finish;
};

subtest 'more than 16 databases' => sub {
    my $redis = stock_redis(qw/--databases 64/);
    my $client = $redis->client;

    $client->call(SELECT => 40);
    $client->call(MSET => map { ("cache:$_", 'x') } 1 .. 3);

    my $site = site($redis);
    my $is_foreign = sub { scalar grep { $_->{message} =~ /belongs to another program/ } findings($site) };

    ok($is_foreign->(), 'a cache in a late one is found');

    fill_cache($redis, 3);
    $client->call(SELECT => 63);
    $client->call(ZADD => 'ngxq:node:{0}:ex', 0, 'mark');
    ok(!$is_foreign->(), 'and so are messages');

    $client->call('FLUSHDB');
    $redis->command(qw/ACL SETUSER default -info/);
    ok($is_foreign->(), 'without INFO, a cache in an early one is found');

    $redis->command(qw/ACL SETUSER default +info/);

    for my $number (1 .. 32) {
        $client->call(SELECT => $number);
        $client->call(qw/SET cache:1 x/);
    }

    ok(!$is_foreign->(), 'too many to search may hold messages');
    $site->finish;
};

subtest 'the address and the login' => sub {
    my $redis = safe_redis();

    fill_cache($redis, 3);

    my $address = 'queues_redis 127.0.0.1:' . $redis->port . ';';
    my $site = site(0, http => $address);
    my $http = $site->{http};

    is(refusal($site), error('shared_database'), 'loopback');

    for (login($redis, 'queues', '~* &* +@all'), 'queues_redis_replicas 1 1s;') {
        reconfigure($site, http => "$http $_");
        is(refusal($site), error('shared_database', 1), /(\w+)/ && "$1 must go too");
    }

    # Linux takes this address for the machine itself.

    reconfigure($site, http => $http =~ s/queues_redis \K127\.0\.0\.1/0.0.0.0/r);
    like(refusal($site), qr/their own Redis: name it in `queues_redis` on every node, (?!.*queues-setup)/,
         'any other address may serve several nodes');
    $site->finish;
};

for my $policy (qw/noeviction allkeys-lru/) {
    subtest "the recipe, with $policy" => sub {
        my $dir = temp_dir();

        spurt("$dir/redis.conf", $policy eq 'noeviction' ? '' : "maxmemory 1gb\nmaxmemory-policy $policy\n");

        my $redis = NgxQueues::RedisServer->new(own_persistence => 1, port => 1, file => "$dir/redis.conf");
        my $port = $redis->port;
        my $queues = '/v1/organizations/acme/projects/shop/queues';

        fill_cache($redis, 3);
        is(system('sh', '-ec', block('docs/operate/redis.md', qr/CONFIG REWRITE/) =~ s/redis-cli/redis-cli -e -p $port/gr
                               =~ s/\A/exec >$dir\/out\n/r), 0, 'its commands succeed');

        my $site = NgxQueues::Server->new(redis => 0, accept => '',
            http => block('docs/operate/redis.md', qr/queues_redis_database/) =~ s/6379/$port/r);

        wait_for { $site->client->post($queues, { name => 'jobs' })->{status} == 201 };
        is($site->client->post("$queues/jobs/messages", { body => 'kept' })->{status}, 201, 'the first send is stored');
        is(problems($site), $policy eq 'noeviction' ? 'no_maxmemory' : '', 'doctor finds no more than the page says');
        unlike($site->error_log, qr/could lose|get 503/, 'nothing was rejected');

        $site->quit;
        $redis->kill;
        $redis->start;
        is($redis->command(qw/GET cache:1/), 'x', 'the cache survives a crash');
        is($redis->command(qw/CONFIG GET maxmemory-policy/)->[1], $policy eq 'noeviction' ? $policy : 'volatile-lru',
           'with its policy');
        $redis->command('FLUSHDB');
        $site->start;
        is(wait_for(sub { $site->client->get("$queues/jobs/messages")->{json}{messages} })->[0]{body}, 'kept',
           'the message survives that, and FLUSHDB');
        $site->finish;
    };
}

done_testing;
