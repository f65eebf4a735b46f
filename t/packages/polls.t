#!/usr/bin/perl

# How long the polls of both packages wait, how they end, and which responses they outlast.

use strict;
use warnings;

use IO::Select;
use Test::More;
use Time::HiRes 'time';

use NgxQueues::Packages qw/relay_locations scenario/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(tls => 1, server => relay_locations('/.*/receive'));
my $EMPTY = '{"messages":[],"ackResults":[]}';

# Ends so many polls without a job, and returns their waits.

sub empty_polls {
    my ($relay, $count) = @_;

    return join ' ', map {
        my $poll = $relay->take;

        NgxQueues::Relay::respond($poll, 200, $EMPTY);
        $poll->{json}{waitSeconds};
    } 1 .. $count;
}

sub warnings { return $_[0]->logged =~ s/^INFO.*\n//mgr }

scenario $server, 'an idle queue', sub {
    my ($app) = @_;
    my ($relay, @relayed) = $app->relay;

    $app->queue(@relayed)->work;
    is(empty_polls($relay, 5), '2 2 2 10 10', 'takes 9 polls in its first minute, and then 6');

    $app->job({ postpone => 600 });
    $relay->pass($relay->take);
    is(empty_polls($relay, 4), '2 2 2 10', 'a job resets the count');

    $relay->reject($relay->take, 504);
    is(empty_polls($relay, 5), '2 2 2 2 2', "after a proxy's timeout, polls stay short");
    is(warnings($app), '', 'without a warning');
};

scenario $server, 'a stop behind a proxy that ignores the half-close', sub {
    my ($app) = @_;
    my ($relay, @relayed) = $app->relay;

    $app->queue(@relayed)->work;
    empty_polls($relay, 3);

    my $poll = $relay->take;

    $app->call('stop');
    ok(wait_for(sub { $app->events('stopped') }, 15), "does not wait for the poll's timeout");
    is(warnings($app), '', 'and logs nothing');
};

scenario $server, 'a stop during a poll', sub {
    my ($app) = @_;

    my $relay = NgxQueues::Relay->new($server);

    $app->queue->job;
    $app->queue(connection => { url => $relay->url })->work;
    $relay->reject($relay->take('GET'), 403);

    my $skip_check_ins = sub {
        while (my $request = $relay->take) {
            return $request if $request->{path} !~ m{/workers\z};
            $relay->pass($request);
        }
    };
    my $poll = $skip_check_ins->();
    my $stopped_at = time;

    $app->call('stop');
    ok(IO::Select->new($poll->{socket})->can_read(scaled(30)), 'half-closes it');
    cmp_ok(time - $stopped_at, '>', 0.15, 'but not immediately');
    $relay->pass($poll);
    $relay->pass($skip_check_ins->());
    $app->await('stopped');
    is(($app->messages('visible'))[0]{receiveCount}, 0, 'and returns a job that still arrives');
};

scenario $server, 'a stop over TLS', sub {
    my ($app) = @_;

    my $tls = $app->another(QUEUES_URL => 'https://localhost:' . $server->tls_port, QUEUES_CACERT => $server->ca);

    $tls->queue->work->job;
    wait_for { $app->total('acknowledged') };
    $tls->call('stop');
    is($tls->await('stopped')->{error}, undef, 'succeeds');
    is(warnings($tls) . $tls->events('error'), 0, 'silently, although its poll carried an ack');
    ok($tls->job, 'and leaves the connections usable');
    $tls->crash;
};

scenario $server, 'maintenance pages', sub {
    my ($app) = @_;
    my ($relay, @relayed) = $app->relay;

    $app->queue(@relayed)->work;

    for my $page ([405, '<html>'], [302, ''], [200, '<html>'], [200, '{"status":"maintenance"}'], [204, '']) {
        $app->job;
        $relay->pass($relay->take);
        NgxQueues::Relay::respond($relay->take, @$page);
    }

    $relay->reject($relay->take, 400);
    is($app->await('stopped')->{error}{status}, 400, 'do not end the worker, but a 400 does');
    is($app->total('acknowledged'), 5, 'all jobs finish');
};

$server->finish;
done_testing;
