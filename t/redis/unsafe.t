#!/usr/bin/perl

# Each check that stops sends: its error, its fix as printed, and the loss that it prevents.

use strict;
use warnings;

use Test::More;

use NgxQueues::Findings qw/documented_acl findings problems/;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::RedisSentinel;
use NgxQueues::RedisServer;
use NgxQueues::Restarts 'skips_denied_writes';
use NgxQueues::Sqs;
use NgxQueues::Unsafe qw/stock_redis safe_redis site login refusal failing health apply_commands
                         apply_directives bodies crash fill_cache mark_used $JOBS/;
use NgxQueues::Wait;

my $CHECKS_DEFAULT = skips_denied_writes(stock_redis());
my @EVICTS = qw/--maxmemory 20mb --maxmemory-policy allkeys-lru/;

sub stopped {
    my ($site) = @_;

    return join ' ', $site->client->get('/metrics')->{body} =~ /^queues_redis_sends_stopped\{check="(\w+)"\} 1$/mg;
}

subtest 'no_aof: a crash' => sub {
    my $site = site(stock_redis());
    my $text = refusal($site, 'rejected');

    is(failing($text), 'no_aof', 'a stock Redis fails one check');
    cmp_ok(length $text, '<', 640, 'the error is short');
    unlike($text, qr/["\\]/, 'and needs no escapes in JSON');
    like($text, qr/If only the queues use this Redis, run .* live server and every replica, wait for the AOF rewrite, then/,
         'it gives the condition and the order');
    like($site->error_log, qr/\[error\].*\Q$text/, 'the log has it');
    is(stopped($site), 'no_aof', 'and the metrics');

    my ($finding) = findings($site, 'no_aof');
    my ($fix) = $finding->{fix} =~ /^(.*); for a cache, see \S+#beside-a-cache;/;

    is($finding->{level}, 'error', 'doctor reports an error');
    like($text =~ tr/`/"/r, qr/\Q$finding->{message}. \E(?i)\Q$fix./, 'in the same sentences');

    apply_commands($site, $text);
    is(refusal($site, 'kept'), '', 'the next send after the fix is stored');
    is(stopped($site), '', 'the gauge is 0');

    crash($site, split ' ', ($text =~ /`(--.*?)`/)[0]);
    is(bodies($site), 'kept', 'with the printed options, it survives a crash');

    $site->quit;
    $site->redis->restart;
    $site->start;
    is(failing(refusal($site)), 'no_aof', 'without them, the first send after a restart is rejected');
    $site->finish;
};

subtest 'no_aof: a promoted replica' => sub {
    my $redis = NgxQueues::RedisSentinel->new(replicas => 1, aof => 1, config => [qw/--appendfsync always/]);
    my ($replica) = $redis->replicas_of($redis->primary);
    my $site = site($redis);

    ok(wait_for(sub { refusal($site, 'kept') eq '' }), 'the primary passes');
    $replica->command(qw/CONFIG SET appendonly no/);
    $redis->fail_over($redis->primary);
    ok(wait_for(sub { failing(refusal($site)) eq 'no_aof' }, 60), 'after a failover, sends stop');

    $replica->command(qw/CONFIG SET appendonly yes/);
    ok(wait_for(sub { refusal($site) eq '' }, 60), 'until the new primary is fixed');
    $site->finish;
};

subtest "another program's Redis, with Sentinel" => sub {
    my $redis = NgxQueues::RedisSentinel->new(replicas => 1);

    fill_cache($redis->primary, 3);

    my $site = site($redis, accept => 'few_replicas replica_lag');

    ok(wait_for(sub { refusal($site) =~ /another program.* on every node/ }), 'the error does not name queues-setup');
    is(problems($site), 'no_aof', 'doctor has no fix for the replica');
    unlike($site->error_log, qr/CONFIG SET/, 'nor has the log');
    $site->finish;
};

subtest 'too few sentinels: a new node' => sub {
    my $redis = NgxQueues::RedisSentinel->new(replicas => 1, aof => 1, config => [qw/--appendfsync always/]);
    my @missing = ($redis->sentinels)[ 1, 2 ];

    $_->kill for @missing;

    my $site = site($redis);

    isnt(refusal($site), '', 'rejects sends');
    is(health($site), 503, 'and fails its health check, so that a rollout stops');

    $_->start for @missing;
    ok(wait_for(sub { refusal($site) eq '' }, 60), 'until the sentinels return');
    is(health($site), 200, 'then it is healthy');
    $site->finish;
};

subtest 'appendfsync: a power cut' => sub {
    my $file = temp_dir() . '/redis.conf';

    spurt($file, "appendonly yes\n");

    my $redis = NgxQueues::RedisServer->new(own_persistence => 1, file => $file);
    my $site = site($redis);
    my $text = refusal($site);

    is(failing($text), 'appendfsync', "Redis's default fails");
    apply_commands($site, $text);
    is($redis->cli(split ' ', ($text =~ /`(CONFIG REWRITE)`/)[0]), "OK\n", 'the file can be saved');
    is(refusal($site, 'kept'), '', 'the fix applies');

    crash($site);
    is($redis->command(qw/CONFIG GET appendfsync/)->[1], 'always', 'Redis still syncs before it replies');
    is(bodies($site), 'kept', 'and has the message');

    $redis->command(qw/CONFIG SET no-appendfsync-on-rewrite yes/);
    like(join('', map { $_->{message} } findings($site, 'appendfsync')), qr/^no-appendfsync-on-rewrite is "yes"/,
         'the check also fails if snapshots suspend the syncs');

    apply_commands($site, refusal($site));
    is(refusal($site), '', 'until its fix applies');

    $redis->command(qw/CONFIG SET appendfsync no/);
    ok(wait_for(sub { stopped($site) eq 'appendfsync' }), 'a later change stops sends without a reload');
    is(failing(refusal($site)), 'appendfsync', 'with its error');

    $site->configure(accept => 'no_aof');
    $site->reload(drained => 30);
    is(refusal($site), '', 'accepting no_aof lifts this check too');
    $site->finish;
};

subtest 'eviction: a cache fills Redis' => sub {
    my $redis = safe_redis(@EVICTS);
    my $site = site($redis, accept => 'no_aof');
    my $text = refusal($site);

    is(failing($text), 'eviction', 'accepting no_aof does not lift it');
    apply_commands($site, $text);
    is(refusal($site, 'kept'), '', 'the fix applies');

    my $cache = $redis->client;

    $cache->call(SELECT => 1);
    $cache->call(SET => "cache:$_", 'x' x 500_000) for 1 .. 60;
    $cache->call('FLUSHDB');
    is(bodies($site), 'kept', 'a full Redis keeps the message');

    $redis->command(qw/CONFIG SET maxmemory 0 maxmemory-policy allkeys-lru/);
    is(scalar findings($site, 'eviction'), 0, 'without maxmemory, the policy does not matter');
    $site->finish;
};

subtest 'shared_database: FLUSHDB' => sub {
    my $redis = safe_redis();

    fill_cache($redis, 3);

    my $site = site($redis, http => 'queues_queue o/p/fifo fifo; queues_schedule tick o/p/jobs every=1d;');

    $site->client->put('/v1/projects/p/topics/topic', {});
    $site->client->put('/v1/projects/p/subscriptions/sub', { topic => 'projects/p/topics/topic' });
    $site->client->post('/api/v1/configure', { queue => 'log', options => {} });
    $site->client->post("$JOBS/messages/receive", {});
    findings($site);

    like(refusal($site), qr/another program.*\(shared_database\)/, 'resources without messages do not count as use');
    $site->finish;
};

subtest 'default_user: a restart' => sub {
    plan skip_all => 'this server loads its AOF without a user' if !$CHECKS_DEFAULT;

    my $redis = safe_redis();
    my $login = login($redis, 'queues', documented_acl() . ' -acl|dryrun');

    $redis->command(qw/ACL SETUSER default -xadd/);

    my $site = site($redis, http => $login);
    my $text = refusal($site);

    like($text, qr/\[default_user\] nginx may not check/, 'the check needs the dry run');
    apply_commands($site, $text);
    like(refusal($site), qr/\[default_user\] .*\(XADD\).*#repair-the-default-user/, 'which finds the restriction');

    $redis->command(qw/ACL SETUSER default +@all/);
    ok(wait_for(sub { refusal($site, 'kept') eq '' }), 'the repair applies');

    crash($site, qw/--user queues on >secret ~* &* +@all --user default on nopass ~* &* +@all/);
    is(bodies($site), 'kept', 'the message survives');
    $site->finish;
};

subtest 'no_info' => sub {
    my $redis = safe_redis();
    my $site = site($redis, http => login($redis, 'shop(1)', '~* &* +@all -@dangerous'));
    my $text = refusal($site);

    is(failing($text), 'no_info' . ($CHECKS_DEFAULT ? ' default_user' : ''), '-@dangerous fails');
    apply_commands($site, $text);
    is(refusal($site), '', 'the fix works in a shell, with an unusual user name');
    $site->finish;
};

subtest 'WAIT is denied' => sub {
    my $redis = safe_redis();
    my $site = site($redis, http => login($redis, 'queues', documented_acl() . ' -wait'));

    is(refusal($site, 'alone'), '', 'without replicas, that does not matter');
    is(scalar findings($site, 'missing_commands'), 0, 'and is no finding');

    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $redis);

    like((findings($site, 'missing_commands'))[0]{message}, qr/denies WAIT/, 'with a replica, it is');

    my $text = refusal($site, 'rejected');

    like($text, qr/\[missing_commands\].*add `queues_redis_replicas off;`/, 'sends are rejected');
    is(bodies($site), 'alone', 'before they are stored');
    apply_commands($site, $text);
    ok(wait_for(sub { refusal($site) eq '' }), 'the fix applies');
    $site->finish;

    $redis = safe_redis();
    $replica->follow($redis);
    $replica->synced;
    $site = site($redis, accept => 'no_info', http => login($redis, 'queues', '~* &* +@all -info -wait'));
    ok(wait_for(sub { failing(refusal($site)) eq 'missing_commands' }, 30), 'also if only ROLE shows the replica');
    $site->finish;
};

subtest 'a send does not pass by uploading the library' => sub {
    my $redis = stock_redis(qw/--appendonly yes/);
    my $site = site($redis);

    $site->quit;
    $redis->command(qw/FUNCTION FLUSH/);
    $redis->command(qw/CONFIG SET maxmemory 1/);
    $site->start;
    ok(wait_for(sub { refusal($site) =~ /full/ }), 'a full Redis cannot load the library');

    my $text;

    $redis->command(qw/CONFIG SET maxmemory 0/);
    wait_for { ($text = refusal($site, 'unchecked')) !~ /full/ };
    is(failing($text), 'appendfsync', 'once it can, the checks apply');
    is(bodies($site), '', 'nothing is stored');
    $site->finish;
};

# A message in another database keeps the fixes for this Redis.

subtest "all checks at once, $_" => \&all_checks, $_ for qw/unused used/;

sub all_checks {
    my ($state) = @_;

    my $redis = stock_redis(@EVICTS);
    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $redis);

    fill_cache($redis, 10);
    mark_used($redis) if $state eq 'used';

    my $site = site($redis, http => login($redis, 'queues', '~* &* +@all -wait -acl'));
    my $client = $site->client;
    my $text = refusal($site);
    my @checks = (qw/no_aof eviction/, $CHECKS_DEFAULT ? 'default_user' : (), 'shared_database');

    if ($state eq 'used') {
        is(failing($text), "@checks missing_commands", 'one error names them all');
        like($text, qr/ to nginx\.conf and reload nginx\.\z/, 'it is complete');

    } else {
        like($text, qr/\(${\ join ', ', @checks}\).*`queues-setup`.*redis\.md\.\z/, 'one error names them, with one fix');
    }

    like($site->error_log, qr/\Q$text/, 'in the log too');
    note($text);

    for my $protocol (qw/json query/) {
        my $sqs = NgxQueues::Sqs->new($site, protocol => $protocol);

        is($sqs->call(SendMessage => QueueUrl => 'jobs', MessageBody => 'x')->{message}, $text, "SQS, $protocol");
        is($sqs->call(SendMessageBatch => QueueUrl => 'jobs', Entries => [{ Id => 'a', MessageBody => 'x' }])->{message},
           $text, 'a batch');
    }

    $client->put('/v1/projects/p/topics/topic', {});
    is($client->post('/v1/projects/p/topics/topic:publish', { messages => [{ data => 'eA==' }] })->{json}{error}{message},
       $text, 'Pub/Sub');

    my $items = [{ queue => 'log', payload => 1 }];

    is($client->post('/api/v1/push', { items => $items })->{json}{error}, $text, 'Queen');
    is($client->post('/api/v1/transaction', { operations => [{ type => 'push', items => $items }] })->{json}{error},
       $text, 'a transaction');

    my $webhook = $client->post('/inbox', 'x');

    is("$webhook->{status} $webhook->{json}{message}", '503 Redis is unavailable. Retry the request.',
       "an inbox's sender learns nothing");
    like($site->error_log, qr{\Q$text\E.*POST /inbox}, 'but the log has the cause');
    is(bodies($site), '', 'nothing is stored');

    if ($state eq 'used') {
        apply_directives($site, $text);
        is(refusal($site), '', 'one line lifts them all');
    }

    return $site->finish;
}

done_testing;
