#!/usr/bin/perl

# A gated request waits for no sync. A Redis that cannot skip them is only slower.

use strict;
use warnings;

use Test::More;

use NgxQueues::Gates;
use NgxQueues::Redis;
use NgxQueues::RedisServer;
use NgxQueues::SlowSync;
use NgxQueues::Wait;

my $REQUESTS = 100;

my $disks = NgxQueues::SlowSync->new;
my $redis = $disks->run(sub {
    NgxQueues::RedisServer->new(aof => 1, clock => 1, config => [qw/--appendfsync always/]);
});
my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', redis => $redis,
                                 http => 'queues_push off;', await_open => 0);
my $app = $site->app;
my ($name, $library) = NgxQueues::Redis::library("$NgxQueues::Process::top/redis");

sub end_hold {
    wait_for { $redis->command('HEXISTS', $NgxQueues::Gates::KEY, 'c') };
    $redis->advance(1.5);
    $site->wake_workers;

    return $site->await_open;
}

# Each pair has a request that gets the slot immediately, and one that takes it over, often in the other worker.

sub syncs_per_request {
    my @statuses;
    my $syncs = $disks->count($redis, sub {
        for (1 .. $REQUESTS / 2) {
            my @pending = $site->start('/first');
            my $request = $app->take;

            push @pending, $site->start('/second');
            wait_for { $site->counts eq '1 1' && !$app->has_connection } or die "the limit does not hold\n";
            $app->respond($request);
            $app->serve;
            push @statuses, statuses(@pending);
        }
    });

    is(join(' ', @statuses), join(' ', (200) x $REQUESTS), 'all requests pass');

    return $syncs / $REQUESTS;
}

end_hold();
cmp_ok(syncs_per_request(), '<=', 0.2, 'syncs per request');
cmp_ok($disks->count($redis, sub { $site->api(PATCH => '', { maxWaiting => 7 }) }), '>=', 1, 'a change is synced');

$REQUESTS = 10;

for my $case ([ 'set_repl is missing', 'redis.set_repl', 'redis.missing' ],
              [ 'set_repl fails', 'redis.REPL_NONE', '-1' ],
              [ 'INFO fails', "'INFO', 'server'", "'MISSING'" ])
{
    my ($title, $from, $to) = @$case;

    $redis->command(qw/FUNCTION LOAD REPLACE/, $library =~ s/\Q$from/$to/gr) eq $name or die "FUNCTION LOAD\n";
    cmp_ok(syncs_per_request(), '>=', 1, "$title: they are synced");
}

$redis->command(qw/ACL SETUSER default -info/);
$redis->command(qw/FUNCTION LOAD REPLACE/, $library);
cmp_ok(syncs_per_request(), '>=', 1, 'INFO is denied: they are synced');

$redis->command(qw/ACL SETUSER default +info/);
cmp_ok(syncs_per_request(), '<', 1, 'until it is allowed');

$site->finish;
is_deeply([ $redis->check ], [], 'the keys are consistent');

done_testing;
