#!/usr/bin/perl

# Free slots stay usable when a Redis outage begins and when it ends.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Gates;
use NgxQueues::Wait;

# A hold lasts until the test ends it.

my $clock = NgxQueues::Clock->new(stopped_at => time);
my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', workers => 1, await_open => 0,
                                 http => 'queues_gate o/p/strict without_redis=reject;',
                                 redis => { clock => $clock }, locations => <<'END');
location /busy  { queues_wait o/p/app timeout=5m busy_timeout=1ms; proxy_pass http://APP; }
location /short { queues_wait o/p/app timeout=150ms; proxy_pass http://APP; }
location /timer { queues_wait o/p/strict timeout=150ms; proxy_pass http://APP; }
END
my ($app, $redis) = ($site->app, $site->redis);

sub end_outage {
    $redis->cont;

    return wait_for { !$site->offline_workers };
}

wait_for { $site->gate->{counts} };
$redis->advance(1.5);
$site->await_open;

subtest 'an outage begins' => sub {
    $redis->stop;

    my @pending = $site->start('/short/first');
    my $request = $app->take;

    push @pending, $site->start('/busy');
    is(statuses($site->start('/short')), 503, 'timeout= applies once the node decides');
    $app->respond($request);
    $app->serve;
    is(statuses(@pending), '200 200', 'but not before, and busy_timeout= does not');
    like($site->logged('/short/first'), qr/^200 local /, 'the slot was local');
    $site->logged('/busy');
    end_outage();
    ok(!$site->gate->{counts}{incomplete}, 'without running requests, the node asks for no hold');
};

subtest 'an outage ends' => sub {
    $redis->stop;

    my @pending = $site->start('/running');
    my $request = $app->take;

    end_outage();
    ok($site->gate->{counts}{incomplete}, 'with one, it does');
    push @pending, $site->start('/during');
    $site->await_counts(1, 1, 'the local limit still applies');
    $app->respond($request);
    $request = $app->take;
    $site->await_counts(1, 0, 'a request starts in the hold, and Redis learns of it');

    $redis->advance(1.3);
    $site->await_settings;
    $app->respond($request);
    push @pending, $site->start('/after');
    $site->await_counts(0, 1, 'none starts in its last 200 ms');
    $redis->advance(0.2);
    $app->serve;
    is(statuses(@pending), '200 200 200', 'no request fails');
    like($site->logged('/after'), qr/^200 passed /, 'Redis grants the slots again');
};

subtest 'a slow Redis' => sub {
    my $pending = $site->start('/running');
    my $request = $app->take;

    # A renewal can take the delay instead of the request's own call.

    my $is_logged = wait_for {
        $redis->stop;

        my $rejected = $site->start('/short');

        response($site->start('/timer'));
        $redis->cont;
        response($rejected);
        $site->node->error_log =~ /"timeout=", and the last call to Redis took \d{3,} ms.*GET \/short/;
    };

    ok($is_logged, 'is named in the rejection');
    $app->respond($request);
    response($pending);
};

$site->finish;

done_testing;
