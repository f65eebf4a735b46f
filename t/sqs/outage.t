#!/usr/bin/perl

# For the first 10 seconds of an outage, a 503 asks AWS's SDKs to wait. nginx's
# timers stand still here. t/interop/sqs_outage.t runs the SDKs themselves.

use strict;
use warnings;

use IO::Socket::INET;
use JSON::PP 'decode_json';
use List::Util qw/pairmap uniq/;
use Test::More;

use NgxQueues::Clock;
use NgxQueues::Process 'gone';
use NgxQueues::RedisCluster;
use NgxQueues::RedisSentinel;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

# The status, Retry-After and x-amz-retry-after

my $WAITS = '503 5 5000';
my $FAILS = '503 1 none';
my $WORKS = '200 none none';

my @SEND = (SendMessage => QueueUrl => 'jobs', MessageBody => 'x');

my ($server, $clock, $client, @receipt);

# A connection wakes the worker, which then runs the timers that are due.

sub advance {
    my ($seconds) = @_;

    $clock->advance($seconds);
    IO::Socket::INET->new('127.0.0.1:' . $server->port);

    return;
}

sub tick_until {
    my ($step, $condition) = @_;

    return wait_for { $condition->() || advance($step) } 60;
}

sub response {
    my ($pending) = @_;

    # A rejection needs the next millisecond.

    tick_until(0.001, sub { $client->wait_any([$pending], 0.05) });

    my $response = $pending->result;

    return join ' ', $response->{status},
        map { $response->{headers}{$_} // 'none' } qw/retry-after x-amz-retry-after/;
}

sub start_json {
    my ($path, $action, %params) = @_;

    my %headers = ('X-Amz-Target' => "AmazonSQS.$action", 'amz-sdk-request' => delete $params{attempts});

    return $client->start(POST => $path, \%params, headers => \%headers);
}

sub json { return response(start_json('/', @_)) }

sub query {
    my ($action, %params) = @_;

    return response($client->start(GET => '/?' . join '&', pairmap { "$a=$b" } Action => $action, %params));
}

# The responses to a send and to a delete

sub both {
    my @options = @_;

    return [json(@SEND, @options), json(DeleteMessage => @receipt, @options)];
}

sub until_it_works {
    my ($path) = @_;

    return tick_until(0.1, sub { response(start_json($path // '/', CreateQueue => QueueName => 'jobs')) eq $WORKS });
}

sub start_server {
    my ($redis, %options) = @_;

    $clock = NgxQueues::Clock->new(stopped_at => 1000, monotonic => 1);
    $server = NgxQueues::Server->new(
        redis => $redis, timers => $clock, wait_for_redis => 0,
        locations => <<'END' . (delete $options{locations} // ''), %options);
location / { queues_sqs_api o/p; queues_auth off; }
location /limited/ { queues_sqs_api o/p; queues_auth off; queues_rate_limit queue=1/m; }
location /closed/ { queues_sqs_api o/p; queues_auth off; return 503; }
location /v1/ { queues_api; queues_auth off; }
location /metrics { queues_metrics; queues_auth off; }
END
    $client = $server->client(key => undef);

    until_it_works();
    tick_until(0.1, sub { json(@SEND) eq $WORKS });

    my $receive = start_json('/', ReceiveMessage => QueueUrl => 'jobs', VisibilityTimeout => 3600);

    response($receive);
    @receipt = (QueueUrl => 'jobs', ReceiptHandle => decode_json($receive->result->{body})->{Messages}[0]{ReceiptHandle});

    return;
}

# A worker needs its timers to exit.

sub quit {
    $server->signal('QUIT');

    return tick_until(0.1, sub { gone($server->pid) });
}

sub finish {
    quit();

    return $server->finish;
}

sub logged {
    my ($pattern, $action) = @_;

    my $offset = length $server->error_log;

    $action->();

    return wait_for { substr($server->error_log, $offset) =~ $pattern };
}

# Returns a function that sets the clock to that many seconds after the loss.

sub lose {
    my ($connection, $action) = @_;

    logged(qr/connection for $connection lost/, $action);

    my $start = $clock->now;

    return sub { advance($start + $_[0] - $clock->now) };
}

sub stop_redis {
    my ($node) = @_;

    return lose(commands => sub { $node->shutdown });
}

sub reject_writes {
    my ($node) = @_;

    return $node->command(qw/CONFIG SET min-replicas-to-write 9/);
}

subtest 'one server' => sub {
    my $redis = NgxQueues::RedisServer->new(aof => 1);

    start_server($redis);

    my @queue = (QueueUrl => 'jobs');
    my @requests = (
        \@SEND, [ReceiveMessage => @queue], [ReceiveMessage => @queue, WaitTimeSeconds => 20],
        [DeleteMessage => @receipt], [ChangeMessageVisibility => @receipt, VisibilityTimeout => 5],
        [GetQueueUrl => QueueName => 'jobs'], [GetQueueAttributes => @queue], [PurgeQueue => @queue],
        [CreateQueue => QueueName => 'other'], ['ListQueues'], [@SEND, QueueUrl => 'never-used'],
    );
    my @batches = (
        [SendMessageBatch => @queue, Entries => [{ Id => 'a', MessageBody => 'x' }]],
        [DeleteMessageBatch => @queue, Entries => [{ Id => 'a', @receipt[2, 3] }]],
    );
    my $all = sub { join ', ', uniq map({ json(@$_) } @requests, @batches), map { query(@$_) } @requests };

    my $poll = start_json('/', ReceiveMessage => @queue, WaitTimeSeconds => 3);

    tick_until(0.001, sub { $client->get('/metrics')->{body} =~ /^queues_parked_requests 1$/m });

    my $at = stop_redis($redis);

    is($all->(), $WAITS, 'every action waits, in both protocols');
    is(response($client->start(GET => '/v1/organizations/o/projects/p/queues')), $FAILS, 'the Queues API does not');
    is(response(start_json('/closed/', @SEND)), $FAILS, 'nor does a 503 of nginx itself');
    response(start_json('/limited/', @SEND));
    like(response(start_json('/limited/', @SEND)), qr/^403 \d+ none$/, 'nor a rate limit');

    $at->(4);
    is(response($poll), $WAITS, 'a long poll that ends during the outage waits');

    $at->(9.5);
    is(json(@SEND), $WAITS, 'after 9.5 seconds, a send still waits');

    $at->(10);
    is($all->(), $FAILS, 'after 10 seconds, no action does');

    $at->(16);
    $redis->start;
    until_it_works();
    stop_redis($redis);
    is($all->(), $WAITS, 'a later outage has its own 10 seconds');

    $redis->start;
    until_it_works();
    $redis->command(qw/CONFIG SET maxmemory 1/);
    is(json(@SEND), $FAILS, 'a full Redis has no part in them');
    $redis->command(qw/CONFIG SET maxmemory 0/);

    finish();
};

subtest 'the 10 seconds start with the loss' => sub {
    my $redis = NgxQueues::RedisServer->new(config => [qw/--rdbcompression no/]);

    start_server($redis);

    # At 0.1 s each, these keys keep Redis loading.

    $redis->command(EVAL => 'for i = 1, 3000 do redis.call("SET", "filler" .. i, ("x"):rep(1024)) end', 0);
    $redis->command('SAVE');

    my $at = stop_redis($redis);

    $at->(10);
    is(json(@SEND), $FAILS, 'and not with the first request');

    $redis->start(qw/--key-load-delay 100000 --loading-process-events-interval-bytes 1024/);

    my $rejections = $redis->cli(qw/INFO errorstats/);

    tick_until(0.1, sub { $redis->cli(qw/INFO errorstats/) ne $rejections });
    is(json(@SEND), $FAILS, 'or with LOADING');
    $redis->kill;
    $redis->start;
    until_it_works();

    $redis->stop;

    my $send = start_json('/', @SEND);

    tick_until(0.5, sub { $server->error_log =~ /lost: (?:a command|PING) timed out/ });
    is(response($send), $FAILS, 'a request to a Redis that hangs has waited already');
    $redis->kill;
    is(json(@SEND), $FAILS, 'and the end of that connection starts no wait');

    finish();
};

# Dramatiq deletes a failed job after it has given up sending the copy.

subtest 'a delete does not wait if a send can have given up' => sub {
    my $redis = NgxQueues::RedisServer->new(aof => 1);

    start_server($redis);

    my $at = stop_redis($redis);

    is_deeply(both(attempts => 'attempt=1; max=2'), [$WAITS, $FAILS], 'with two attempts');
    is_deeply(both(attempts => "attempt=2; max=$_"), [$WAITS, $WAITS], "but it does with $_") for 3, 20;

    $at->(14);
    $redis->start;
    until_it_works();
    $at = stop_redis($redis);
    is_deeply(both(), [$WAITS, $FAILS], 'soon after another outage');

    $at->(20);
    $redis->start;
    until_it_works();
    $redis->stop;

    my $hanging = start_json('/', 'ListQueues');

    # After two more requests, the worker has passed that one to Redis.

    $client->get('/closed/') for 1, 2;
    advance(5);
    response($hanging);
    lose(commands => sub { $redis->kill });
    is_deeply(both(), [$WAITS, $FAILS], 'after a timeout');

    finish();
};

subtest 'a worker that starts during the outage' => sub {
    my $redis = NgxQueues::RedisServer->new(aof => 1);

    start_server($redis);

    my $at = stop_redis($redis);

    $at->(5);
    $server->reload;
    $client = $server->client(key => undef);
    is_deeply(both(), [$WAITS, $WAITS], 'a reload keeps the 10 seconds');
    $at->(10);
    is_deeply(both(), [$FAILS, $FAILS], 'and their end');

    quit();
    $server->start;
    $client = $server->client(key => undef);
    is_deeply(both(), [$WAITS, $FAILS], 'after a restart, only a send waits');
    advance(10);
    is_deeply(both(), [$FAILS, $FAILS], 'for 10 seconds');

    finish();
};

subtest 'the connection for sends' => sub {
    my $redis = NgxQueues::RedisServer->new(port => 1);
    my $replica = NgxQueues::RedisServer->new(port => 1, replica_of => $redis);

    $replica->synced;
    start_server($redis, http => 'queues_redis_replicas 1 2s;');
    reject_writes($redis);
    is(json(@SEND), $FAILS, 'without a loss, a send does not wait');

    my ($id) = $redis->command(qw/CLIENT LIST/) =~ /^id=(\d+) .* name=ngx_queues-sends/m;

    lose(sends => sub { $redis->command(qw/CLIENT KILL ID/, $id) });
    is(json(@SEND), $WAITS, 'the loss of that connection alone counts');

    finish();
};

for my $class (qw/NgxQueues::RedisSentinel NgxQueues::RedisCluster/) {
    subtest $class => sub {
        my $redis = $class->new(replicas => 1, shards => 2);
        my $primary = $redis->can('owner') ? $redis->owner('ngxq:{o/p}') : $redis->primary;
        my ($other) = grep { $_ != $primary } $redis->primaries;
        my ($replica) = $redis->replicas_of($primary);

        # On a stopped clock, the sentinels never confirm the new primary for the wait.

        start_server($redis, http => 'queues_redis_replicas off;',
                     $other ? (locations => 'location /other/ { queues_sqs_api o/'
                                            . $redis->project_on($other) . '; queues_auth off; }') : ());
        until_it_works('/other/') if $other;
        reject_writes($_) for $replica, $other // ();

        my $at = stop_redis($primary);

        is_deeply(both(), [$WAITS, $WAITS], 'requests wait');
        is(response(start_json('/other/', @SEND)), $FAILS, 'but not one for another shard') if $other;

        $redis->fail_over($primary);
        tick_until(0.02, sub { json(@SEND) && $server->error_log =~ /request failed: Redis has too few.*"POST \/ / });
        is(json(@SEND), $WAITS, 'the time goes on while the new primary rejects sends');

        $at->(10);
        is(json(@SEND), $FAILS, 'and the failover does not restart it');

        finish();
    };
}

done_testing;
