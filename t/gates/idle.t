#!/usr/bin/perl

# Idle workers stop calling, but still learn of every change.

use strict;
use warnings;

use Test::More;

use NgxQueues::Gates;
use NgxQueues::Wait;

my $site = NgxQueues::Gates->new(nodes => 2, workers => 1,
    http => 'queues_gate o/p/other max_concurrency=1;',
    locations => 'location /other { queues_wait o/p/other; proxy_pass http://APP; }');
my ($app, $redis) = ($site->app, $site->redis->client);

# Each worker's name and the number of its last call.

sub calls {
    my ($gate) = @_;

    return { map { /^(\w{12})\d{14} (\d+)/ } @{ $redis->call('HVALS', "ngxq:{o/p}:gate:$gate") } };
}

sub blocked_clients { return ($redis->call('INFO', 'clients') =~ /^blocked_clients:(\d+)/m)[0] }

subtest 'beside a busy gate' => sub {
    $site->await_idle;

    my $before = calls('app');
    my @pending = $site->start('/other');
    my $request = $app->take;
    my $busy = calls('other');

    push @pending, $site->start('/other', node => 1);
    wait_for { !grep { calls('other')->{$_} < $busy->{$_} + 4 } keys %$busy };
    $app->respond($request);
    $app->serve;
    is(statuses(@pending), '200 200', 'which renews four times and sends a grant');
    is_deeply(calls('app'), $before, 'an idle gate makes no call');
};

subtest 'a notification that arrives together with a reply' => sub {
    my $publisher = $site->redis->client;
    my @workers = map { $site->node($_)->worker_pids } 0, 1;
    my @notify_and_block = (['MULTI'], [ 'SPUBLISH', 'ngxq:{o/p}:w', 'gate changed' ],
                            [qw/CLIENT PAUSE 60000 WRITE/], ['EXEC']);
    my $before = calls('app');
    my $have_called = sub {
        my ($count) = @_;

        return !grep { calls('app')->{$_} < $before->{$_} + $count } keys %$before;
    };

    # The first notification causes calls, which Redis blocks behind the second.

    kill STOP => @workers;
    $publisher->put(@$_) for (@notify_and_block) x 2;
    wait_for { blocked_clients() };
    kill CONT => @workers;
    wait_for { blocked_clients() > @workers };

    # The workers then find that one and their replies in the same event loop pass.

    kill STOP => @workers;
    wait_for { $redis->call('CLIENT', 'UNPAUSE') && $have_called->(1) };
    kill CONT => @workers;
    ok(wait_for(sub { $have_called->(2) }), 'causes another call');
};

subtest 'changes' => sub {
    $site->api(POST => '/pause');
    ok(wait_for(sub { $site->metric('paused', 0) && $site->metric('paused', 1) }),
       'a pause reaches every worker');
    $site->await_idle;
    $site->node(1)->quit;
    $redis->call('DEL', $NgxQueues::Gates::KEY);
    $site->node(1)->start;
    ok(wait_for(sub { $site->metric('paused', 1) }),
       'an idle worker restores it when a new node finds the gate lost');
};

$site->finish;

done_testing;
