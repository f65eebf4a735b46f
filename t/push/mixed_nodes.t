#!/usr/bin/perl

# A node that lacks a location or a resolver leaves the messages to other nodes.

use strict;
use warnings;

use Test::More;

use NgxQueues::Push;
use NgxQueues::Wait;

my $plain = NgxQueues::Endpoint->new(plain => 1);
my $port = $plain->port;
my $site = NgxQueues::Push->new(push => 'queues_push_allow_localhost on;',
                                server => <<"END");
location = /jobs {
    internal;
    queues_push_target jobs *;
    proxy_pass http://127.0.0.1:$port;
}
END
my $capable = $site->server;
my %hooks = (
    resolver => $site->subscribe,
    queues_push_target => $site->subscribe(
        target => { name => 'jobs' }, endpoint => $plain, path => '/jobs'),
    queues_push_allow_localhost => $site->subscribe(
        url => "http://localhost:$port/a", endpoint => $plain, path => '/a'),
);
my @lacking = sort keys %hooks;

sub reports {
    my ($directive) = @_;

    return wait_for {
        my $status = $hooks{$directive}->status;

        $status->{health} eq 'failing'
            && $status->{lastError}{message} =~ /Add "$directive/;
    } 30;
}

$capable->quit;

my $api = $site->node(http => '', server => '');

%{ $_->client } = %{ $api->client } for values %hooks;
$_->send('waiting') for values %hooks;
ok(reports('resolver'), 'the status explains why push is off');

my $limited = $site->node(
    workers => 4, server => '',
    http => 'queues_push on; queues_push_trusted_certificate '
            . $site->tls->ca . ';');

ok(reports($_), "the status names the missing $_") for @lacking;

$capable->start;

for my $directive (@lacking) {
    my $hook = $hooks{$directive};

    is(($hook->wait(1))[0]{json}{messages}[0]{receiveCount}, 1,
       "a node with $directive takes over; no receive was counted");
    ok($hook->done(30), 'acknowledged');

    # While workers join, rebalancing can move the subscription to a worker that
    # declines it again.

    ok(wait_for(sub { $hook->last_error eq '' }), 'the status is cleared');
}

$limited->finish;
$api->finish;
$site->finish;

done_testing;
