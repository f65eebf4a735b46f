#!/usr/bin/perl

# Crashes of a Redis whose AOF has a gate's settings, but no tickets or old ones.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Clock;
use NgxQueues::Gates;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

# A hold lasts until the test ends it.

my $redis = NgxQueues::RedisServer->new(aof => 1, config => [qw/--appendfsync always/],
                                        clock => NgxQueues::Clock->new(stopped_at => time));
my $site = NgxQueues::Gates->new(gate => 'max_concurrency=5 without_redis=reject', nodes => 2, workers => 1,
                                 redis => $redis, await_open => 0);
my $app = $site->app;

# It declares no gate, so it shows what Redis has before any worker's call.

my $observer = NgxQueues::Server->new(node_of => $site->node);

sub observe {
    my ($method, $path, $body) = @_;

    my $response;

    wait_for { ($response = $observer->client->request($method, "$NgxQueues::Gates::GATES$path", $body))->{status} != 503 };

    my ($gate) = @{ $response->{json}{gates} // [ $response->{json} ] };

    return join ' ', map { $_ // '-' } @$gate{qw/state maxConcurrency/}, @{ $gate->{counts} }{qw/running waiting/},
                                       $gate->{counts}{incomplete} ? 'incomplete' : ();
}

sub end_hold {
    my ($workers) = @_;

    my $run_id = $redis->command(qw/INFO server/) =~ s/.*^run_id:(\w+).*/$1/msr;

    wait_for {
        my %fields = @{ $redis->command('HGETALL', $NgxQueues::Gates::KEY) };

        ($fields{r} // '') eq $run_id && grep({ /^w:/ } keys %fields) >= $workers;
    } or die "the workers do not register\n";

    $redis->advance(1.5);
    $site->wake_workers;

    return $site->await_open;
}

end_hold(2);

subtest 'Redis and all nodes crash' => sub {
    $site->api(PATCH => '', { maxConcurrency => 2 });
    $site->api(POST => '/pause');
    $_->kill for $site->node(0), $site->node(1), $redis;
    $redis->start;

    is(observe(GET => '/app'), 'paused 2 0 0 incomplete', 'the pause and the limit are kept');
    is(observe(GET => ''), 'paused 2 0 0 incomplete', 'the gate is listed');
    is(observe(PATCH => '/app', { maxConcurrency => 1 }), 'paused 1 0 0 incomplete', 'it can be changed');
    is(observe(POST => '/app/pause'), 'paused 1 0 0 incomplete', 'and paused, but has not drained');
    like(NgxQueues::Cli->new(server => $observer, project => 'o/p')->run(qw/gates list/)->{out},
         qr/^app +paused /m, 'queuectl shows it');

    $site->node($_)->start for 0, 1;
    end_hold(2);

    my @pending = map { $site->start('/', node => $_) } 0, 1;

    $site->await_counts(0, 2, 'the new workers apply the pause');
    $site->api(POST => '/resume');
    $site->await_counts(1, 1, 'and the limit');
    $app->serve for @pending;
    is(statuses(@pending), '200 200', 'no request fails');
    $site->await_counts(0, 0);
};

subtest 'a snapshot that is older than the workers' => sub {
    $redis->rewrite_aof;
    $site->node($_)->quit for 0, 1;
    $site->node->start;

    my @pending = $site->start('/running');
    my $request = $app->take;
    my @busy = $site->node->worker_pids;

    # The worker that has the slot is the last to return.

    kill STOP => @busy;
    $redis->kill;
    $redis->start;
    is(observe(GET => '/app'), 'active 1 0 0 incomplete', "the snapshot's counts are not taken for complete");
    $site->node(1)->start;
    push @pending, $site->start('/waiting', node => 1);
    wait_for { observe(GET => '/app') !~ / 0 0/ };
    is(observe(GET => '/app'), 'active 1 0 1 incomplete', 'a new request waits');
    kill CONT => @busy;

    end_hold(2);
    $site->await_counts(1, 1, 'the running request counts again');
    ok(!$app->has_connection, 'the limit holds');
    $app->respond($request);
    $app->serve;
    is(statuses(@pending), '200 200', 'no request fails');
};

subtest 'an idle gate' => sub {
    $site->await_counts(0, 0);
    $redis->advance(1);
    $site->await_idle;
    $redis->kill;
    $redis->start;
    end_hold(2);
    is(observe(GET => '/app'), 'active 1 0 0', 'gets complete counts without a request');
};

$observer->finish;
$site->finish;
is_deeply([ $redis->check ], [], 'the keys are consistent');

done_testing;
