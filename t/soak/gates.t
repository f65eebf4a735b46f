#!/usr/bin/perl

# A gate on two nodes, with caches and redirects, leaks no slot, file or memory, and
# repeats no POST, through disconnects, reloads, killed workers, application outages
# and Redis failovers.
# SOAK_GATE_ROUNDS (default: 1) repeats the faults, and lengthens the memory test.
# SOAK_GATE_MODULE is the previous release's module, for the second node.

use strict;
use warnings;

use FindBin;
use lib "$FindBin::Bin/lib", "$FindBin::Bin/../lib";

use List::Util qw/max sum/;
use Test::More;

use NgxQueues::Gates;
use NgxQueues::Process 'slurp';
use NgxQueues::RedisSentinel;
use NgxQueues::Seed;
use NgxQueues::Wait;

use GateTraffic;
use Soak::Failover 'durable_redis';

my $ROUNDS = $ENV{SOAK_GATE_ROUNDS} // 1;
my $LIMIT = 4;
my $MAX_GROWTH = 1024;  # KB per worker; its peak heap stays allocated, about 400

my $traffic = GateTraffic->new;
my $redis = NgxQueues::RedisSentinel->new(durable_redis());
my $pass = 'proxy_pass http://' . $traffic->address . ';';
my $http = <<'END';
queues_gate o/p/other max_concurrency=1;
proxy_cache_path %%DIR%%/cache keys_zone=cache:8m inactive=1d;
proxy_cache_key $uri$arg_page;
proxy_cache_methods POST;
proxy_cache_lock_timeout 20ms;
proxy_cache_background_update on;
proxy_http_version 1.1;
log_format cache $upstream_cache_status;
access_log %%DIR%%/cache.log cache;
END
my $site = NgxQueues::Gates->new(gate => "max_concurrency=$LIMIT", nodes => 2, http2 => 1,
    redis => $redis, accept => '', is_alone => $ROUNDS > 1, log_level => 'notice', http => $http,
    locations => <<"END");
queues_wait o/p/app timeout=2m group_id=\$arg_group;
location /buffered { $pass }
location /unbuffered { $pass proxy_request_buffering off; }
location /redirect { $pass }
location /outside/off { $pass queues_wait off; proxy_ignore_client_abort on; }
location /outside/other { $pass queues_wait o/p/other timeout=2m; }
location /page/locked { $pass proxy_cache cache; proxy_cache_lock on; }
location /page/stale { $pass proxy_cache cache; proxy_cache_use_stale updating; }
END
my @nodes = map { $site->node($_) } 0, 1;

if ($ENV{SOAK_GATE_MODULE}) {
    local $ENV{TEST_NGINX_BINARY} = $ENV{NGINX_BINARY};

    $nodes[1]->quit;
    $nodes[1]->configure(module => $ENV{SOAK_GATE_MODULE});
    $site->configure(1, http => "$http proxy_ignore_client_abort on;")->start;
    $site->await_open;
}

sub count { my ($name) = @_; return $traffic->count($name) }
sub logged { my ($pattern) = @_; return scalar map { $_->error_log =~ /$pattern/g } @nodes }

sub await_responses {
    my ($more) = @_;

    my $enough = count('results') + $more;

    return wait_with_progress { count('results') >= $enough } sub { count('results') }, 60;
}

sub open_files {
    return grep { (readlink($_) // '') =~ m{/(?:cache|temp)/} }
           map { glob "/proc/$_/fd/*" } map { $_->worker_pids } @nodes;
}

sub other_tickets {
    my $gate = $nodes[0]->client->get("$NgxQueues::Gates::GATES/other")->{json};

    return sum(@{ $gate->{counts} }{qw/running waiting/});
}

sub assert_no_slot_is_lost {
    $site->await_counts(0, 0, 'Redis has no ticket left');
    ok(wait_for(sub { !other_tickets() }, 20), 'nor of the second gate');

    for my $name (qw/running_requests waiting_requests/) {
        ok(wait_for(sub { !grep { $site->metric($name, $_) } 0, 1 }), "no $name on the nodes");
    }

    $site->await_open;

    my @pending = map { $site->start('/', node => $_ % 2) } 0 .. $LIMIT;
    my @running = map { $site->app->take } 1 .. $LIMIT;

    $site->await_counts($LIMIT, 1, 'all slots can be used, and no more');
    $site->app->respond($_) for @running;
    $site->app->serve;

    return responses(@pending);
}

# Runs the faults under load. Clients that stay must get one of the statuses.

sub under_load {
    my ($name, $statuses, $faults) = @_;

    return subtest $name => sub {
        my ($before, %counts) = count('results');

        $traffic->start_clients(@nodes);
        await_responses(50);
        $faults->();
        await_responses(50);
        $traffic->stop_clients;

        my @results = $traffic->lines('results');

        $counts{ s/.* //r }++ for splice @results, $before;
        is_deeply([grep { !/^(?:$statuses)\z/ } keys %counts], [],
                  join ', ', map { "$_: $counts{$_}" } sort keys %counts);
        assert_no_slot_is_lost();
        ok(wait_for(sub { !open_files() }), 'no cached page or body is still open');
    };
}

sub reload_nodes {
    for my $node ((@nodes) x 2) {
        $node->reload(drained => 60);
        await_responses(50);
    }

    return;
}

sub kill_workers {
    for my $node (@nodes) {
        $node->kill_worker(($node->worker_pids)[rand 2]);
        await_responses(20);
    }

    return;
}

sub interrupt_application {
    my $refused = logged(qr/connect\(\) failed/);

    $traffic->set(down => 1);
    wait_for { logged(qr/connect\(\) failed/) > $refused + 3 * $LIMIT };
    $traffic->set(down => 0);

    return await_responses(50);
}

sub fail_over {
    $redis->primary->kill;
    await_responses(50);
    $redis->fail_over;
    $redis->start;

    return $site->await_open;
}

sub worker_memory {
    return map { $_ => slurp("/proc/$_/smaps_rollup") =~ /^Anonymous:\s+(\d+)/m }
           map { $_->worker_pids } @nodes;
}

under_load('disconnects and reloads', '200', sub { reload_nodes() for 1 .. $ROUNDS });

SKIP: {
    skip 'a stall made a node apply the limit alone', 1 if logged(qr/cannot use Redis/);
    is(max(map { s/.* //r } $traffic->lines('orders')), $LIMIT, 'the limit held meanwhile');
}

under_load('killed workers', '200|closed', sub { kill_workers() for 1 .. $ROUNDS });

# A listener that closes resets the connections that it has not accepted.

under_load('application outages', '200|502', sub {
    interrupt_application();
    await_responses(200);
});

my %before = worker_memory();
my $requests = count('orders');

for (1 .. $ROUNDS) {
    under_load('a Redis failover', '200', \&fail_over);
    under_load('steady traffic', '200|502', sub {
        interrupt_application();
        await_responses(1000);
    });
}

my %after = worker_memory();

is_deeply([sort keys %after], [sort keys %before], 'the same workers served all of that');

SKIP: {
    skip 'ASan keeps freed memory', 1 if $ENV{NGX_QUEUES_SANITIZE};

    my @growth = map { $after{$_} - $before{$_} } sort keys %before;

    cmp_ok(max(@growth), '<=', $MAX_GROWTH,
           "they grew by @growth KB in " . (count('orders') - $requests) . ' requests');
}

my %arrivals;

$arrivals{ s/ .*//r }++ for $traffic->lines('orders');
is_deeply([grep { $arrivals{$_} > 1 } keys %arrivals], [], 'no POST arrived twice');
is_deeply([grep { !$arrivals{$_} && !/^page/ } map { /(.*) 200\z/ } $traffic->lines('results')], [],
          'each 200 came from the application or a cache');

my %lookups;

$lookups{$_}++ for split ' ', slurp($nodes[0]->dir . '/cache.log');
ok($lookups{$_}, "cache status $_: " . ($lookups{$_} // 0)) for qw/HIT MISS EXPIRED STALE UPDATING/;
cmp_ok(sum(map { $site->metric('requests_total', $_, ',outcome="abandoned"') } 0, 1), '>', 0,
       'some clients left while they waited');

$traffic->finish;
$site->finish;
is_deeply([$redis->check], [], 'the keys are consistent');

done_testing;
