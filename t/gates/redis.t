#!/usr/bin/perl

# A Redis that is flushed, restarted, silent or down, or whose clock differs.
# nginx logs in with the documented ACL.

use strict;
use warnings;

use Test::More;

use NgxQueues::Gates;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Wait;

my ($acl) = slurp("$NgxQueues::Process::top/docs/examples/several-nodes/users.acl")
            =~ /^user queues on \S+ (.*)/m;
my $redis = NgxQueues::RedisServer->new(clock => 1,
    config => [ qw/--user queues on >sesame/, split ' ', $acl ]);
my $password = temp_dir() . '/password';

spurt($password, "sesame\n", oct 600);
$redis->clock->set(-86_400);

my $site = NgxQueues::Gates->new(gate => 'max_concurrency=2', nodes => 2, redis => $redis,
    http => <<"END", locations => <<'END');
queues_gate o/p/strict without_redis=reject;
queues_redis_user queues;
queues_redis_password_file $password;
END
location /strict { queues_wait o/p/strict; proxy_pass http://APP; }
location /short { queues_wait o/p/app timeout=100ms; proxy_pass http://APP; }
END
my $app = $site->app;
my $KEY = $NgxQueues::Gates::KEY;

# The waiting tickets, the oldest first: [ arrival, id, worker ].

sub waiters {
    return map { [ unpack 'x16 a14 a14 a12', $_ ] }
           @{ $redis->command('ZRANGE', "$KEY:waiting", 0, -1) };
}

sub hold_until { return (split ' ', $redis->command('HGET', $KEY, 'c'))[4] }
sub await_offline { return map { $site->await_offline($_, '/short') } 0, 1 }

# Fills both slots, and adds a waiter on each node.

sub fill {
    my (@pending, @running);

    for my $index (0, 1) {
        push @pending, $site->start('/running', node => $index);
        push @running, $app->take;
    }

    for my $index (1, 0) {
        push @pending, $site->start("/waiting$index", node => $index);
        $site->await_counts(2, 2 - $index);
    }

    return (\@pending, \@running);
}

sub drain {
    my ($pending, $running) = @_;

    $app->respond($_) for @$running;
    $app->serve for 1 .. @$pending - @$running;
    is(statuses(@$pending), join(' ', (200) x @$pending), 'no request fails');

    return;
}

subtest "tickets use Redis's clock" => sub {
    my ($pending, $running) = fill();

    cmp_ok(abs($_->[0] / 1000 - $redis->clock->now), '<', 600, 'a day behind') for waiters();
    $redis->clock->set(-2 * 86_400);
    $site->await_counts(2, 2, 'it can go back');
    $redis->clock->set(86_400);
    $site->wake_workers;
    $site->await_open;

    # The keys expire if maintenance notices the jump before a worker does.

    wait_for { ($redis->command('ZRANGE', "$KEY:leases", 0, 0, 'WITHSCORES')->[1] // 0) / 1000
               > $redis->clock->now };
    $site->await_counts(2, 2, 'and forward');
    ok(!$app->has_connection, 'no slot has expired');
    push @$pending, $site->start('/later');
    $site->await_counts(2, 3);
    cmp_ok(abs((waiters())[-1][0] / 1000 - $redis->clock->now), '<', 600, 'a day ahead');
    drain($pending, $running);
    $site->await_open;
};

subtest 'a flush' => sub {
    $site->api(PATCH => '', { maxWaiting => 7 });

    my ($pending, $running) = fill();
    my @before = waiters();

    $redis->command('FLUSHALL');

    my $counts = wait_for { $site->gate->{counts} };

    ok($counts->{incomplete} || $counts->{running} == 2, 'the API never claims too few');
    $site->await_counts(2, 2, 'workers register again');
    $site->await_open;
    is($site->gate->{maxWaiting}, 7, 'and restore the settings');
    ok(!$app->has_connection, 'no slot is granted twice');

    my @after = waiters();

    is("$after[0][2] $after[1][2]", "$before[0][2] $before[1][2]", 'waiters keep their order');

    # The second message shows that the first has been read.

    $redis->command('SPUBLISH', "ngxq:{o/p}:w:$before[0][2]", "gate $before[0][1]");
    push @$pending, $site->start('/forged', node => 1);
    $site->await_counts(2, 3);

    my $forged = (waiters())[-1];

    $redis->command('SPUBLISH', "ngxq:{o/p}:w:$forged->[2]", "gate $forged->[1]");
    push @$running, $app->take;
    is($running->[-1]{uri}, '/forged', 'a grant from before the flush is ignored');
    ok(!$app->has_connection, 'nothing else starts');
    drain($pending, $running);
};

subtest 'more tickets than one call takes' => sub {
    $site->api(PATCH => '', { maxConcurrency => 600, maxWaiting => 1000 });

    my @pending = map { $site->start('/many') } 1 .. 1200;

    $site->await_counts(600, 600);
    $redis->command('FLUSHALL');
    $site->await_open;
    $site->await_counts(600, 600, 'all are registered again');
    $site->api(POST => '/pause');
    $app->serve for 1 .. 600;
    $site->await_counts(0, 600);
    ok(!$app->has_connection, 'no further one has started');
    $_->close for @pending;
    $site->await_counts(0, 0, 'all are released');
    $site->api(POST => '/resume');
    $site->api(PATCH => '', { maxConcurrency => 2 });
};

subtest 'lost connections, and no channel' => sub {
    my ($pending, $running) = fill();

    $redis->command(qw/ACL SETUSER queues resetchannels/);
    $redis->command(qw/CLIENT KILL USER queues/);
    $site->await_counts(2, 2);
    drain($pending, $running);
    $redis->command(qw/ACL SETUSER queues &ngxq:*/);
    $site->await_open;
};

subtest 'a silent Redis' => sub {
    my $hold_before = hold_until();

    $redis->stop;

    my @pending = map { $site->start("/local$_", node => $_ % 2) } 0 .. 11;
    my @running = map { $app->take } 1 .. 4;

    await_offline();
    is(join(' ', sort map { substr($_->{uri}, -1) % 2 } @running), '0 0 1 1',
       'each node applies the limit alone');
    is(statuses($site->start('/short')), 503, 'for all its workers');
    $app->respond(shift @running);
    push @running, $app->take;
    ok(!$app->has_connection, 'a release frees one slot');

    my $rejected = response($site->start('/strict'));

    is("$rejected->{status} $rejected->{headers}{'retry-after'}", '503 5', 'without_redis=reject');
    like($site->logged('/strict'), qr/^503 unavailable /, 'is logged');

    $redis->cont;
    wait_for { !$site->offline_workers(0) && !$site->offline_workers(1) };
    cmp_ok(hold_until(), '>', $hold_before, 'Redis holds its grants, however short the silence');
    $site->await_open;
    $site->await_counts(4, 7, 'Redis learns what has started meanwhile');
    $app->respond(shift @running) for 1, 2;
    $site->await_counts(2, 7, 'and grants nothing above the limit');
    $app->respond($_) for @running;
    $app->serve for 1 .. 7;
    is(statuses(@pending), join(' ', (200) x 12), 'no request fails');
    is($site->metric('requests_total', 0, ',outcome="local"')
       + $site->metric('requests_total', 1, ',outcome="local"'), 5, 'five were local');
};

subtest 'a Redis that is down' => sub {
    $site->api(PATCH => '', { maxWaiting => 2 });
    $site->api(POST => '/pause');
    wait_for { $site->metric('paused', 0) && $site->metric('paused', 1) };
    $redis->kill;
    $site->node->reload(drained => 20);
    await_offline();
    is(statuses($site->start('/short')), 503, 'a known pause holds, also after a reload');

    my @pending = map { $site->start("/$_") } 1, 2;

    wait_for { $site->metric('waiting_requests') == 2 };
    is(statuses($site->start('/full')), 503, 'max_waiting applies');
    like($site->logged('/full'), qr/^503 full /, 'and is logged');

    $redis->start;
    $site->await_open;
    $site->await_counts(0, 2);
    is($site->gate->{state}, 'paused', 'the nodes restore the pause in an empty Redis');

    # Redis's clock is ahead, so this ends only if nodes apply the offset.

    $site->api(POST => '/pause', { durationSeconds => 3 });
    $site->await_settings;
    $redis->kill;

    my @running = map { $app->take } 1, 2;

    pass('a pause with a duration ends by itself');
    $site->node->kill_worker($_) for $site->node->worker_pids;
    @pending = map { $site->start("/$_") } 1, 2;
    @running = map { $app->take } 1, 2;
    drain(\@pending, \@running);

    $redis->start;
    $site->await_open;
    $site->await_counts(0, 0, 'killed workers have leaked no slot');
};

$site->finish;
is_deeply([ $redis->check ], [], 'the keys are consistent');

done_testing;
