#!/usr/bin/perl

# Both packages through reloads, a Redis restart, killed workers and restarts.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::Packages 'scenario';
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(workers => 2, redis => { aof => 1 });

sub finished {
    my ($app) = @_;

    return $app->total('acknowledged') + $app->total('deadLettered');
}

scenario $server, '10,000 jobs through faults', sub {
    my ($app) = @_;

    my @jobs = map { +{ name => 'job', data =>
        $_ % 100 == 0 ? { permanent => 'x' } : $_ % 20 ? 1 : { fail => 'x', failures => 1 },
    } } 1 .. 1000;
    my $start = sub {
        $app->another->queue->work({ delaysSeconds => [0] }, concurrency => 4,
                                   visibilityTimeoutSeconds => 3);
    };
    my @workers = ($start->(), $start->());
    my @ids;

    $app->queue;

    for my $round (1 .. 10) {
        my $victim = $workers[-2];
        my $started = $victim->events('start');

        $app->begin(sendMany => 'q', \@jobs);
        wait_at_most { $victim->events('start') > $started + 20 } 3;
        $victim->crash;

        if ($round == 5) {
            $server->redis->restart;
        } else {
            $server->reload;
        }

        push @workers, $start->();
        push @ids, map { $_->{messageId} } @{ $app->response->{value} };
    }

    wait_with_progress { finished($app) >= 10_000 } sub { finished($app) }, 30;
    $_->crash for @workers;

    is($app->total('acknowledged'), 9900, 'the good jobs finish');
    is($app->total(sent => 'q-dead'), 100, 'the others are dead-lettered');
    is_deeply([sort(uniq(map { $_->{id} } map { $_->events('start') } @workers))], [sort @ids],
              'each was stored once, and ran');
};

scenario $server, 'twenty graceful restarts', sub {
    my ($app) = @_;

    my @attempts;

    $app->queue(priorities => \1)->job($app->blocked(1), priority => 1) for 1, 2;

    for (1 .. 20) {
        $app->call(sendMany => 'q', [({ name => 'job' }) x 200]);

        my $worker = $app->another->queue->work({}, concurrency => 4, shutdownSeconds => 0);

        $worker->await(start => 10);
        $worker->call('stop');
        is($worker->end, 0, "restart $_");
        push @attempts, map { $_->{attempt} } $worker->events('start');
    }

    $app->unblock(1);
    $app->work({}, concurrency => 4);
    wait_with_progress { finished($app) == 4002 } sub { finished($app) }, 20;
    is_deeply([uniq @attempts, map { $_->{attempt} } $app->events('start')], [1], 'use no attempt');
};

$server->finish;
done_testing;
