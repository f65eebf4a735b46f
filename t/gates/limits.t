#!/usr/bin/perl

# Limits, order and fairness on two nodes with two workers each.

use strict;
use warnings;

use Test::More;

use NgxQueues::Gates;
use NgxQueues::Wait;

my $site = NgxQueues::Gates->new(gate => 'max_concurrency=2', nodes => 2);
my $app = $site->app;

# Starts requests on alternating nodes, each after the previous one has its place.

sub line_up {
    my (@uris) = @_;
    my @pending;

    for my $uri (@uris) {
        my $before = $site->counts;

        push @pending, $site->start($uri, node => @pending % 2);
        wait_for { $site->counts ne $before };
    }

    return @pending;
}

# If Redis stalls for a second, each node admits requests alone, unless the gate is
# paused. So long preparations run in a pause.

sub while_paused {
    my ($code) = @_;

    $site->api(POST => '/pause', {});
    $site->await_settings;
    $code->();
    $site->await_open;

    return $site->api(POST => '/resume', {});
}

subtest 'one limit for all nodes, and the oldest first' => sub {
    my @pending = line_up(map { "/$_" } 1 .. 3);

    # A worker takes arrival times from its last reply from Redis, so they can lag by that
    # reply's delay. After a newer reply, they are later than those of the earlier requests.

    while_paused(sub {
        for my $number (4 .. 8) {
            $site->await_settings;
            push @pending, $site->start("/$number", node => @pending % 2);
            wait_for { $site->counts eq '2 ' . ($number - 2) };
        }
    });

    my @running = map { $app->take } 1, 2;

    $site->await_counts(2, 6);
    ok(!$app->has_connection, 'no third request has connected');
    is($site->metric('running_requests', 0) + $site->metric('running_requests', 1), 2,
       'the nodes report two running requests');
    is($site->metric('waiting_requests', 1), 3, 'and each its own waiters');

    for my $next (3 .. 8) {
        $app->respond(shift @running);
        push @running, $app->take;
        is($running[-1]{uri}, "/$next", "request $next is next");
    }

    $app->respond($_) for @running;
    is(join('', map { $_->{body} } responses(@pending)), '/1/2/3/4/5/6/7/8', 'the responses');
    like($site->logged('/8'), qr{^200 passed o/p/app (?!0\.000)\d+\.\d{3} 200\z}, 'the variables');
    $site->await_counts(0, 0);
    is($site->metric('requests_total', 1, ',outcome="passed"'), 4, 'the outcomes');
    is($site->metric('wait_duration_seconds_count', 1), 4, 'the histogram');
};

subtest 'a tenant with 500 queued requests' => sub {
    $site->api(PATCH => '', { maxConcurrency => 1 });

    my @pending = $site->start('/0?group=big-secret');
    my $running = $app->take;

    while_paused(sub {
        push @pending, map { $site->start("/$_?group=big-secret", node => $_ % 2) } 1 .. 500;
        $site->await_counts(1, 500);
        push @pending, $site->start('/other?group=small');
    });
    $site->await_counts(1, 501);

    my $redis = $site->redis->client;

    is(scalar(grep { !/^[0-9a-f]{70}\z/ }
              @{ $redis->call('ZRANGE', "$NgxQueues::Gates::KEY:tickets", 0, -1) }),
       0, 'Redis sees neither the request nor the name of its group');

    $app->respond($running);
    like(join(' ', map { $app->serve->{uri} } 1, 2), qr/small/,
         'another tenant gets one of the next two slots');
    $app->serve for 1 .. 499;
    is(statuses(@pending), join(' ', (200) x 502), 'all are served');
    $site->await_open;
    $site->await_counts(0, 0);
};

subtest 'a limit per group, of which the empty group is one' => sub {
    $site->api(PATCH => '', { maxConcurrency => 5, maxConcurrencyPerGroup => 1 });

    my $long = 'x' x 3000;
    my @pending = line_up('/a', '/b', "/c?group=${long}1", "/d?group=${long}2");

    $site->await_counts(3, 1);
    is(join('', map { substr $app->serve->{uri}, 1, 1 } 1 .. 4), 'acdb', 'the order');
    is(statuses(@pending), '200 200 200 200', 'all are served');
    $site->await_counts(0, 0);
};

subtest 'a full gate' => sub {
    $site->api(PATCH => '', { maxConcurrency => 1, maxConcurrencyPerGroup => 0, maxWaiting => 2 });

    my @pending = line_up(map { "/$_?group=a" } 1 .. 3);
    my $rejected = response($site->start('/full?group=a'));

    is("$rejected->{status} $rejected->{headers}{'retry-after'}", '503 5', 'rejects');
    like($site->logged('/full?group=a'), qr/^503 full /, 'as full');
    push @pending, line_up('/?group=b');
    is(statuses($site->start('/?group=b')), 503, 'another group gets one place');
    push @pending, line_up('/?group=c');
    is(statuses($site->start('/?group=d')), 503, 'up to twice max_waiting');
    $app->serve for @pending;
    is(statuses(@pending), '200 200 200 200 200', 'the others are served');
    $site->await_counts(0, 0);
};

subtest 'a client that leaves while it waits' => sub {
    my ($first, $leaving, $staying) = line_up(qw{/first /leaving /staying});

    $leaving->close;
    $site->await_counts(1, 1);
    is(join(' ', map { $app->serve->{uri} } 1, 2), '/first /staying', 'never runs');
    like($site->logged('/leaving'), qr/^499 abandoned /, 'and is logged');
    is(statuses($first, $staying), '200 200', 'the others are served');
    $site->await_counts(0, 0);
};

$site->finish;

done_testing;
