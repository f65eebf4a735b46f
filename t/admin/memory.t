#!/usr/bin/perl

# Memory is visible per queue and per project, and rejected sends are counted.

use strict;
use warnings;

use Test::More;

use NgxQueues::Metrics;
use NgxQueues::Server;
use NgxQueues::Wait;

# Without compression, the test knows the stored size of each body.

my $server = NgxQueues::Server->new(workers => 2,
    http => 'queues_backlog * off; queues_project_limit o/limited memory=1m;', locations => <<'END');
location / { queues_api; queues_auth off; }
location /api/v1/ { queues_queen_api o/free; queues_auth off; }
location = /in { queues_enqueue o/free/small; }
location = /metrics { queues_metrics queues=1; queues_auth off; }
location = /totals { queues_metrics queues=0; queues_auth off; }
END
my $client = $server->client;
my $metrics = NgxQueues::Metrics->new($client);
my $large = 'x' x 100_000;

sub path { "/v1/organizations/o/projects/$_[0]/queues" }
sub labels { qq(organization="o",project="$_[0]") }

sub create {
    my ($project, $name, %settings) = @_;
    my $response = $client->post(path($project), { name => $name, %settings });

    die "$response->{status} $response->{body}\n" if $response->{status} != 201;
}

sub send_to {
    my ($project, $queue, $body) = @_;

    return $client->post(path($project) . "/$queue/messages", { body => $body })->{status};
}

sub is_about {
    my ($got, $expected, $name) = @_;

    ok($got >= $expected && $got <= 1.3 * $expected, $name) or diag("got $got");
}

sub rejections {
    $metrics->scrape;

    return join ' ', map { $metrics->look(qq(queues_sends_rejected_total{reason="$_"})) }
                     qw(queue_full project_limit reserve redis_full);
}

subtest 'without a limit' => sub {
    create(free => $_) for qw(small unconsumed);
    send_to(free => 'unconsumed', 'x') for 1 .. 50;
    send_to(free => 'unconsumed', $large) for 1 .. 20;
    my $pushed = $client->post('/api/v1/push', { items => [{ queue => "caf\xe9", payload => $large }] });

    is($pushed->{status}, 201, 'a push') or diag($pushed->{body});

    my $bytes = $client->get(path('free') . '/unconsumed')->{json}{counts}{approximateBytes};

    is_about($bytes, 2_000_000, 'GetQueue');
    is_deeply([ map { $_->{counts}{approximateBytes} }
                @{ $client->get(path('free') . '?view=full')->{json}{queues} } ],
              [ 0, $bytes ], 'ListQueues');

    my $project = labels('free');

    wait_for { $metrics->value("queues_project_bytes{$project}") };
    is_about($metrics->look("queues_project_bytes{$project}"), 2_100_000, 'the project');
    is_about($metrics->look(qq(queues_resource_bytes{$project,kind="queue",name="unconsumed"})),
             2_000_000, 'the largest queue, although queues=1 omits it');
    is_about($metrics->look(qq(queues_resource_bytes{$project,kind="log",name="caf\xc3\xa9"})),
             100_000, 'a log, by its UTF-8 name');
    is($metrics->look("queues_project_limit_bytes{$project}"), undef, 'no limit');
    NgxQueues::Metrics::check_format($metrics->{text});

    my $totals = NgxQueues::Metrics->new($client, '/totals')->scrape;

    like($totals, qr/^queues_project_bytes/m, 'queues=0 keeps the project');
    unlike($totals, qr/queues_resource_bytes/, 'and names no resource');

    $client->post(path('free') . '/unconsumed/purge');
    cmp_ok($metrics->value("queues_project_bytes{$project}"), '<', 200_000, 'after a purge');
};

subtest 'maintenance finishes what a scrape begins' => sub {
    create(many => "q$_") for 1 .. 300;

    my $redis = $server->redis->client;
    my $key = 'ngxq:{o/many}:u';

    wait_for { $metrics->value('queues_project_queues{' . labels('many') . '}') };
    wait_for { !$redis->call('HEXISTS', $key, 'pass') };
    wait_for { !$redis->call('ZSCORE', 'ngxq:projects', 'ngxq:{o/many}') };
    $redis->call('UNLINK', $key);

    $metrics->scrape;
    is($metrics->look('queues_project_bytes{' . labels('many') . '}'), undef, 'no partial sum');
    ok((wait_for { $redis->call('HGET', $key, 'bytes') }), 'the pass ends without requests');
    cmp_ok($metrics->value('queues_project_bytes{' . labels('many') . '}'), '>', 300 * 500,
           'and covers all queues');
};

subtest 'rejected sends' => sub {
    is(rejections(), '0 0 0 0', 'all reasons start at 0');

    create(free => 'bounded', maxBacklog => 1);
    is(join(' ', map { send_to(free => 'bounded', 'x') } 1 .. 3), '201 429 429', 'a full queue');
    is(rejections(), '2 0 0 0', 'queue_full');

    create(limited => 'q');

    my $rejected = grep { send_to(limited => 'q', $large) == 429 } 1 .. 15;

    cmp_ok($rejected, '>', 0, 'a full project');
    is(rejections(), "2 $rejected 0 0", 'project_limit');
    is($metrics->look('queues_project_limit_bytes{' . labels('limited') . '}'), 1024 * 1024,
       'its limit');

    send_to(free => 'unconsumed', $large) for 1 .. 200;

    for my $primary ($server->redis->primaries) {
        my ($used) = $primary->cli(qw/INFO memory/) =~ /^used_memory:(\d+)/m;

        $primary->cli(qw/CONFIG SET maxmemory/, int($used / 0.95)) if $used > 2e7;
    }

    wait_for { $client->post('/in', { a => 1 })->{status} == 503 };
    is(rejections(), "2 $rejected 1 0", 'reserve');

    $_->cli(qw/CONFIG SET maxmemory 1/) for $server->redis->primaries;
    is(send_to(free => 'small', 'x'), 503, 'a full Redis');
    is(rejections(), "2 $rejected 1 1", 'redis_full');
    is_about($metrics->look('queues_project_bytes{' . labels('free') . '}'), 20_000_000,
             'which is still measured');
    $_->cli(qw/CONFIG SET maxmemory 0/) for $server->redis->primaries;
};

$server->finish(allow => [qr/queues/]);

done_testing;
