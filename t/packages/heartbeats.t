#!/usr/bin/perl

# Both packages keep each running job hidden, and stop only those that they have lost.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Packages qw/relay_locations scenario/;
use NgxQueues::Server;
use NgxQueues::Wait;

# No lease expires by itself, however slow the machine is.
my $server = NgxQueues::Server->new(redis => { clock => NgxQueues::Clock->new(stopped_at => time) },
                                    server => relay_locations('/v1/receipts/visibility'));

scenario $server, 'more jobs than fit into a heartbeat', sub {
    my ($app) = @_;

    my @ids = map { $app->queue->job($app->blocked(1, progress => $_)) } 1 .. 12;
    my $progress = sub { join ' ', map { $app->api(get => "/q/messages/$_")->{progress} // '-' } @ids };

    $app->work({}, concurrency => 12, visibilityTimeoutSeconds => 1)->await(start => 12);
    wait_at_most { $progress->() !~ /-/ } 20;
    is($progress->(), join(' ', 1 .. 12), 'each reports its own progress');

    $app->job('next');
    $app->call(cancel => 'q', $ids[0]);
    is($app->await(start => 13)->{data}, 'next', 'a cancel frees a slot');
    $app->unblock(1);
    ok(wait_for(sub { $app->total('acknowledged') == 12 }), 'the other jobs finish');
    is($app->events('start'), 13, 'without running again');
};

scenario $server, 'heartbeats that fail', sub {
    my ($app) = @_;
    my ($relay, @relayed) = $app->relay;

    $app->queue(@relayed)->job($app->blocked('forever'));
    $app->work({}, visibilityTimeoutSeconds => 1);

    # They are a third of the timeout apart, so these outlast it.

    $relay->reject($relay->take, 503) for 1 .. 4;
    is($app->events('error'), 0, 'are repeated, and the job keeps running');

    $server->redis->advance(2);
    $app->api(post => '/q/messages/receive', { visibilityTimeoutSeconds => 600 });
    $relay->pass($relay->take);
    like($app->await('error')->{error}{message}, qr/job was lost/, 'onError learns that another worker has it');
};

$server->finish;
done_testing;
