#!/usr/bin/perl

# Requests to a node that is still uploading the function library, and the test
# harness, which waits for the end of that upload.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::RedisConfig 'list_status';
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::SlowLink;
use NgxQueues::Wait;

my $redis = NgxQueues::RedisServer->new(port => 1);

# At this rate, an upload takes over 3 seconds.
my $link = NgxQueues::SlowLink->new(to => $redis->port, rate => 400_000);

my $patient = 'queues_redis_connect_timeout 300s;';

sub node {
    my ($timeouts, %options) = @_;

    $redis->command(qw/FUNCTION FLUSH/);

    return NgxQueues::Server->new(%options, redis => 0,
        http => "queues_redis 127.0.0.1:${\ $link->port}; $timeouts");
}

subtest 'a start in the harness' => sub {
    my $server = node($patient, workers => 2);

    ok($redis->has_library, 'returns after the upload');
    is(scalar(uniq $server->error_log =~ / (\d+)#.*commands is ready/g), 2, 'of each worker');
    is(list_status($server), 200, 'so the first request succeeds');

    $server->quit;
    $redis->command(qw/FUNCTION FLUSH/);
    $server->configure(workers => 1);
    $server->start;
    ok($redis->has_library, 'a restart waits too');
    $server->finish;
};

subtest 'a request during the upload' => sub {
    my $server = node("$patient queues_redis_timeout 300s;", wait_for_redis => 0);

    is($server->client(timeout => 120)->get('/v1/organizations/o/projects/p/queues')->{status},
       200, 'waits for it');
    $server->finish;
};

subtest 'a start whose first upload times out' => sub {
    $link->call(set => limit => 50_000, once => 1, rate => 10_000_000);

    my $server = node('');

    like($server->error_log, qr/the library upload timed out/, 'the worker retries');
    ok($redis->has_library, 'and the harness waits for that');
    $server->finish;
};

subtest 'an upload that outlasts the request' => sub {
    $link->call(set => limit => 50_000, once => 0);
    $link->call('uploaded');

    my $server = node("$patient queues_redis_timeout 200ms;", wait_for_redis => 0);
    my $uploaded = 0;

    wait_for { ($uploaded += $link->call('uploaded')) > 50_000 };
    is(list_status($server), 503, 'the request fails');
    like($server->error_log, qr/Redis request failed: .*uploading the function library/,
         'and the log names the upload as a possible cause');
    $server->finish;
};

done_testing;
