#!/usr/bin/perl

# Random histories of logs against a small model of the contract: of the
# functions in Redis, and over HTTP.  Time stands still but for where a history
# lets it pass.  QUEEN_HISTORIES sets their number; their seeds are consecutive.

use strict;
use warnings;

use FindBin;
use Test::More;

use NgxQueues::LogCalls;
use NgxQueues::LogHistory;
use NgxQueues::LogHttp;
use NgxQueues::RedisServer;
use NgxQueues::Seed;
use NgxQueues::Server;

my $seed = seed();
my $n = $ENV{QUEEN_HISTORIES} // 1000;

sub histories {
    my ($name, $n, $server) = @_;
    my $history = NgxQueues::LogHistory->new($server);
    my $failed = 0;

    for ($seed .. $seed + $n - 1) {
        my $problem = $history->check($_) // next;

        fail("$name: NGX_QUEUES_SEED=$_ QUEEN_HISTORIES=1");
        diag($problem);
        last if ++$failed > 2;
    }

    ok(!$failed, "$name: $n histories from seed $seed");
}

my $redis = NgxQueues::RedisServer->new(no_check => 1);

histories('functions', $n,
          NgxQueues::LogCalls->new($redis->client, "$FindBin::Bin/../../redis"));

my $s = NgxQueues::Server->new(workers => 2, redis => { no_check => 1 },
    locations => 'location /api/v1/ { queues_queen_api o/p; '
                 . 'queues_auth off; }');

my $http = NgxQueues::LogHttp->new($s);

histories('HTTP', int($n / 4) || 1, $http);

# maintenance would delete expired id indexes while they are being checked

$s->quit;

# each world had a time of its own: the end of all is late enough for any

$http->clock(5_000_000_000_000);
is(join("\n", $http->problems), '', 'all is sound');

$s->finish;

done_testing;
