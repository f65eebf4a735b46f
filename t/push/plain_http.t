#!/usr/bin/perl

# queues_push_allow_http: the addresses of each delivery, and a node without it.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Push;
use NgxQueues::Wait;

my $plain = NgxQueues::Endpoint->new(plain => 1);
my $site = NgxQueues::Push->new(http => 'queues_push_allow_http public 127.0.0.1 ::1;', dns => {
    'mixed.example.com' => { A => [ '127.0.0.1', '127.0.0.2' ] }, 'private.example.com' => { AAAA => ['::1'] } });

sub subscribe {
    my ($name) = @_;

    my $hook = $site->subscribe(endpoint => $plain, path => "/$name",
                                url => "http://$name.example.com:" . $plain->port . "/$name");

    $hook->send('event');

    return $hook;
}

my $hook = subscribe('hooks');

is($hook->verify($hook->wait(1)), '', 'a listed address gets a signed delivery');

for ([ mixed => qr/not in "queues_push_allow_http"/ ], [ private => qr/not public/ ]) {
    my ($name, $reason) = @$_;
    my $refused = subscribe($name);

    ok((wait_for { $refused->last_error eq 'refused' }), "$name: refused");
    like($refused->status->{lastError}{message}, $reason, '... with the cause');
    is(scalar($refused->requests), 0, '... and no request');
    $refused->delete;
}

$site->server->configure(http => $site->directives);
$site->server->reload;
$hook->send('waits');
ok((wait_for { $site->server->error_log =~ /cannot deliver subscription.*queues_push_allow_http/ } 30),
   'a node without the directive declines');

my $other = $site->node;

is(($hook->wait(2))[1]{json}{messages}[0]{receiveCount}, 1, 'another one takes over, with no attempt used');

$other->finish;
$site->finish;
done_testing;
