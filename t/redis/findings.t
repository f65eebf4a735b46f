#!/usr/bin/perl

# Unsafe settings of a single Redis show in the log, the metrics and the
# diagnostics route, with the documented ACL.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use IO::Select;
use IO::Socket::INET;
use POSIX ();
use Test::More;

use NgxQueues::Findings qw/findings problems risks documented_acl/;
use NgxQueues::Metrics;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::RedisConfig 'rejected';
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $path = '/v1/organizations/-/diagnostics';
my $dir = temp_dir();
my $redis = NgxQueues::RedisServer->new(port => 1, config =>
    [ qw/--user queues on >secret/, split ' ', documented_acl() ]);

spurt("$dir/password", "secret\n", 0600);

my %grants = (
    all => [ 200, 'queues.diagnostics *' ],
    all_projects => [ 200, 'queues.diagnostics */*' ],
    organization => [ 403, '* acme/*' ],
    project => [ 403, '* acme/shop/*' ],
    any_shop => [ 403, '* */shop/*,*/orders' ],
    dash => [ 403, '* -/*' ],
    metrics => [ 403, 'queues.metrics.read,queues.list *' ],
);

my $login = "queues_redis_user queues;
             queues_redis_password_file $dir/password;";

$redis->load_library;

my $server = NgxQueues::Server->new(
    redis => $redis, workers => 3, accept => '', http => $login,
    wait_for_redis => 0,
    keys => [ map { sha256_hex($_) . " $_ $grants{$_}[1]" } keys %grants ],
    locations => 'location / { queues_api; }
                  location = /health { queues_health; }
                  location = /metrics { queues_metrics; queues_auth off; }');

sub logged {
    my ($level, $check) = @_;

    return scalar(() = $server->error_log =~ /\[$level\].*check "$check"/g);
}

sub set { return $redis->command(qw/CONFIG SET/, @_) }
sub message { return (findings(@_))[0]{message} }

subtest 'default settings' => sub {
    is(problems($server), 'no_aof no_maxmemory', 'the first request has them');

    my ($aof) = findings($server, 'no_aof');

    is("@$aof{qw/level shard/}", 'error ' . $redis->address, 'level and shard');
    like($aof->{fix}, qr/CONFIG SET appendonly yes.*CONFIG REWRITE/, 'the fix');
    like(message($server, 'unknown'), qr/^shared_database:/, 'the ACL hides the keys');

    ok(wait_for(sub { risks($server)->{no_aof} }), 'the gauge is 1');
    ok(wait_for(sub { (risks($server)->{clock} // 1) == 0 }),
       'and 0 for a check that passes');
    is($server->client->get('/health')->{status}, 503, 'the node is unhealthy');

    wait_for { $redis->calls('info') >= 9 && logged(error => 'no_aof') } 30;
    is(logged(error => $_), 1, "$_ is logged once") for qw/no_aof no_maxmemory/;
};

subtest 'authorization' => sub {
    is($server->client(key => $_)->get($path)->{status}, $grants{$_}[0],
       $grants{$_}[1]) for sort keys %grants;
    is($server->client(key => undef)->get($path)->{status}, 401, 'no key');
    is($server->client->get("$path?level=warn")->{status}, 400,
       'a query parameter is rejected');
};

subtest 'queues_redis_accept' => sub {
    for my $name (qw/no_aoff unavailable NO_AOF/) {
        rejected($server, "queues_redis_accept no_aof $name;",
                 qr/invalid risk "$name".*no_maxmemory.*cluster_coverage/,
                 "$name is rejected");
    }

    $server->configure(workers => 1, http => "$login
        queues_redis_accept no_aof; queues_redis_accept shared_database;");
    $server->reload(drained => 20);

    is(join(' ', map { $_->{check} } findings($server)), 'no_maxmemory',
       'accepted risks leave the route');
    ok(!exists risks($server)->{no_aof}, 'the metrics');
    is(logged(error => 'no_aof') . logged(error => 'no_maxmemory'), '12',
       'and the log');

    $server->configure(http => $login);
    $server->reload(drained => 20);
};

subtest 'the next request sees each change' => sub {
    set(qw/appendonly yes maxmemory 100mb/);
    $redis->await_rewrite;
    is(problems($server), '', 'safe settings');

    my $metrics = NgxQueues::Metrics->new($server->client);
    my $shard = '{shard="' . $redis->address . '"}';

    $redis->command(qw/SETRANGE filler 40000000 x/);
    is(problems($server), '', 'less than half full');
    is($metrics->value("queues_redis_memory_max_bytes$shard"), 100 * 2**20,
       'the gauge of maxmemory');

    my $used = $metrics->value("queues_redis_memory_used_bytes$shard");

    cmp_ok($used, '>', 40e6, 'and of used_memory');

    set(maxmemory => int($used * 1.1));
    is(problems($server), 'memory_high', 'nearly full');

    set(qw/maxmemory-policy allkeys-lru maxmemory 20mb/);
    wait_for { !$redis->command(qw/EXISTS filler/) };
    set(qw/maxmemory 1gb/);
    is(problems($server), 'eviction evicted_keys', 'eviction');

    set(qw/maxmemory-policy noeviction/);
    is(problems($server), 'evicted_keys', 'its harm outlasts the policy');
    $redis->command(qw/CONFIG RESETSTAT/);

    set(qw/min-replicas-to-write 1/);
    is(problems($server), 'writes_rejected min_replicas',
       'min-replicas-to-write without a replica');
    is(logged(notice => 'min_replicas'), 1, 'a note is logged as a notice');
    set(qw/min-replicas-to-write 0/);

    mkdir $redis->dir . '/dump.rdb' or die $!;
    $redis->command('BGSAVE');
    ok(wait_for(sub { problems($server) eq 'disk_error' }), 'a failed save');
    is(logged(error => 'disk_error'), 1, 'is logged as an error');

    rmdir $redis->dir . '/dump.rdb' or die $!;
    $redis->command('SAVE');
    is(problems($server), '', 'all is fixed');
    is(join('', grep { $_ } values %{ risks($server) }), '', 'no gauge is 1');
    is_deeply($redis->command(qw/ACL LOG/), [], 'the ACL denied nothing');
};

subtest 'what cannot be seen is unknown' => sub {
    $redis->command(qw/ACL SETUSER queues -info/);
    is(problems($server), 'no_info', 'INFO is denied');
    like(message($server, 'not_checked'), qr/^(?!.*clock).*no_aof/,
         'only the clock is still checked');
    ok(!exists risks($server)->{no_aof}, 'the gauge is absent, not 0');

    $redis->command(qw/ACL SETUSER queues +info/);
    is(problems($server), '', 'INFO is allowed again');

    for my $outage (qw/stop kill/) {
        $redis->$outage;
        is(problems($server), 'unavailable', "$outage: Redis is unavailable");
        like(message($server, 'not_checked'), qr/no_aof.*clock/,
             'and nothing is checked');
        $redis->cont;
    }

    ok(!exists risks($server)->{no_aof}, 'the gauge is absent');

    $redis->start;
    ok(wait_for(sub { problems($server) eq 'no_aof no_maxmemory' }),
       'the restart has undone the fixes');
};

# Relays connections to a Redis, and replaces text in both directions as the two
# lines of the file "edit" say: a pattern and a replacement of the same length.

sub relay {
    my ($listener, $port) = @_;

    my $select = IO::Select->new($listener);
    my %peer;

    while (my ($socket) = $select->can_read) {
        if ($socket == $listener) {
            my @pair = (scalar $listener->accept,
                        IO::Socket::INET->new("127.0.0.1:$port"));

            @peer{@pair} = reverse @pair;
            $select->add(@pair);

        } elsif (sysread $socket, my $bytes, 1 << 20) {
            my ($pattern, $replacement) = split /\n/, slurp("$dir/edit");

            $bytes =~ s/$pattern/$replacement/g if $pattern;
            print { $peer{$socket} } $bytes;

        } else {
            last;
        }
    }

    return;
}

# Returns a node that reaches the Redis through a relay, and the relay's pid.

sub relayed_node {
    my ($target) = @_;

    my $listener = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 8);
    my $pid = fork // die "fork: $!";

    if (!$pid) {
        relay($listener, $target->port);
        POSIX::_exit(0);
    }

    my $node = NgxQueues::Server->new(node_of => $server, redis => 0, accept => '', http =>
        'queues_redis 127.0.0.1:' . $listener->sockport . ';');

    return ($node, $pid);
}

subtest 'functions cannot call INFO' => sub {
    my $managed = NgxQueues::RedisServer->new(port => 1, aof => 1,
        config => [qw/--maxmemory 100mb --rename-command INFO OFNI
                      --appendfsync always/]);

    spurt("$dir/edit", 'INFO(?=\r\n\$6\r\nmemory)' . "\nOFNI");

    my ($node, $pid) = relayed_node($managed);

    is(problems($node), 'no_function_info', 'is a finding');
    like(message($node, 'warn'), qr/^Redis denies INFO: functions/,
         'that names the command');

    $node->finish;
    NgxQueues::Process::stop($pid, 'KILL', 10);
    spurt("$dir/edit", '');
};

subtest 'replies that a healthy server does not give' => sub {
    set(qw/appendonly yes appendfsync always maxmemory 100mb/);

    my ($node, $pid) = relayed_node($redis);

    wait_for { problems($node) eq '' };

    for my $skew (900, -900, 20) {
        spurt("$dir/edit", '\*2\r\n\$10\r\n\K\d{10}' . "\n" . (time + $skew));

        if (abs $skew < 60) {
            is(problems($node), '', "a skew of $skew s passes");
            next;
        }

        my $direction = $skew > 0 ? 'ahead' : 'behind';

        like(message($node, 'clock'), qr/clock is \d{3} s $direction/,
             "the clock is $direction");
    }

    like($node->error_log, qr/\[error\].*Redis clock is/, 'which is logged');

    spurt("$dir/edit", "aof_enabled\nxxx_enabled");
    like(message($node, 'not_checked'), qr/^no_aof, appendfsync, (?:default_user, )?slow_disk:/,
         'a missing field makes its checks unknown');

    spurt("$dir/edit", "role:master\nrole:slave\r");
    like(message($node, 'not_checked'), qr/few_replicas/,
         'the replicas of a demoted primary are not counted');

    spurt("$dir/edit", "aof_delayed_fsync:\\d\naof_delayed_fsync:9");
    is(problems($node), 'slow_disk', "aof_delayed_fsync rose: request $_")
        for 1, 2;

    spurt("$dir/edit", "cluster_enabled:0\ncluster_enabled:1");
    is(scalar findings($node, 'wrong_mode'), 1, 'a cluster node');

    $node->finish;
    NgxQueues::Process::stop($pid, 'KILL', 10);
};

subtest 'the alert rules agree with the table' => sub {
    my $top = $NgxQueues::Process::top;
    my %level = map { lc } slurp("$top/src/conf/ngx_queues_conf_findings.c")
        =~ /ngx_string\("(\w+)"\), NGX_QUEUES_LEVEL_(\w+)/g;

    my $rules = slurp("$top/docs/examples/prometheus/alerts.yml");
    my ($excluded) = $rules =~ /queues_redis_risk\{check!~"(.*?)"/;
    my @with_own_rule = $rules =~ /^ +(?:expr: )?queues_redis_risk\{check=~"(.*?)"/mg;

    is_deeply([ sort split /\|/, $excluded ],
              [ sort qw/disk_error eviction data_loss declaration_failing
                        backlog_path backlog_unshared spool_waiting/,
                     (map { split /\|/ } @with_own_rule),
                     grep { $level{$_} eq 'note' } keys %level ],
              'notes do not alert');
};

$server->finish(allow => [qr/invalid risk|has no risk/]);

done_testing;
