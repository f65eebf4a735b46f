#!/usr/bin/perl

# Responses that arrive while the request is still being sent. Small segments and
# buffers keep most of the request in nginx, as a real network does.

use strict;
use warnings;

use Test::More;

use NgxQueues::Location 'outcome';
use NgxQueues::Proxy;
use NgxQueues::PubsubPush;
use NgxQueues::Push;
use NgxQueues::Wait;

my %NETWORK = (mss => 1400, rcvbuf => 4096);
my $BODY = 'x' x 700_000;
my $OK = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
my $ERROR = "HTTP/1.1 500 Error\r\nContent-Length: 0\r\n\r\n";

my $proxy = NgxQueues::Proxy->new(%NETWORK);
my $push = NgxQueues::Push->new(endpoint => \%NETWORK,
    dns => { 'proxied.example.com' => { A => ['192.0.2.1'] } },
    push => 'queues_push_allow_localhost on; queues_push_allow_address 192.0.2.0/24;'
            . 'queues_push_proxy ' . $proxy->address . ';');
my $plain = $push->another_endpoint(%NETWORK, plain => 1);
my $serial = 0;

# Each host name has its own connections. The timeout is longer than any wait of this test.

sub subscribe {
    my ($route, %options) = @_;

    my $path = '/e' . ++$serial;
    my %routes = (
        HTTP => [endpoint => $plain, url => 'http://localhost:' . $plain->port . $path],
        TLS => [host => "h$serial.example.com"],
        tunnel => [host => 'proxied.example.com'],
    );

    return $push->subscribe(@{ $routes{$route} }, path => $path, timeoutSeconds => 60,
        queue => { maxMessageBytes => 1_048_576 }, retryPolicy => { delaysSeconds => [3600] }, %options);
}

sub respond_early {
    my ($s, %response) = @_;

    $s->on({ at => 'head', %response }, {});
    $s->send($BODY);

    return $s;
}

sub has_arrived {
    my ($s) = @_;

    my $request = wait_for { (grep { $_->{whole} } $s->requests)[-1] } 30;

    return $request && index($request->{body}, $BODY) >= 0;
}

sub release_body {
    my ($s) = @_;

    return wait_for { $s->endpoint->release('body') } 30;
}

sub reuses_connection {
    my ($s) = @_;

    $s->send('next');

    return ($s->wait(2))[1]{nth} == 2;
}

for my $route (qw/HTTP TLS tunnel/) {
    my $s = respond_early(subscribe($route), end => 'read');

    ok(has_arrived($s), "$route: the request is completed after a 200");
    is(outcome($s), 'ok', '... which counts');
    ok($s->done && $s->requests == 1, '... once');
    ok(reuses_connection($s), '... and the connection is reused') if $route eq 'TLS';
}

is(scalar $proxy->requests, 1, 'only one of them has used the proxy');

ok(has_arrived(respond_early(subscribe('TLS', format => 'raw'), status => 204, end => 'read')), 'a raw delivery');
ok(has_arrived(respond_early(subscribe('TLS'), body => 'x' x 100_000, end => 'read')),
   'a response that is too long to be kept');

subtest 'a list of failed messages' => sub {
    my $s = subscribe('TLS', state => 'paused');
    my ($id) = $s->send($BODY);

    $s->on({ at => 'head', body => qq({"failed": ["$id"]}), end => 'read' });
    $s->resume;
    is(outcome($s), 'http 200', 'counts');
};

for my $when (['with the response'], ['later', hold_body => 'body']) {
    my ($name, @hold) = @$when;
    my $s = respond_early(subscribe('TLS'), raw => $OK . $ERROR x 1000, @hold, end => 'read');

    release_body($s) if @hold;
    ok(has_arrived($s), "further bytes $name do not stop the request");
    is(outcome($s), 'ok', '... are not parsed');
    ok(!reuses_connection($s), '... and end the connection');
}

for my $route (qw/HTTP TLS/) {
    for my $end (qw/linger reset/) {
        my $s = subscribe($route);

        # On a reused connection, a request without a response would be resent.

        $s->send('first');
        $s->done;
        release_body(respond_early($s, hold_body => 'body', end => $end));
        ok($s->done(30), "$route, $end: the 200 counts if the endpoint then closes the connection");
        is(scalar $s->requests, 2, '... and the request is not resent');
    }
}

for my $case (
    ['an error', 'http 503', status => 503],
    ['a redirect', 'http 302', status => 302],
    ['Connection: close', 'ok', headers => [Connection => 'close']],
    ['HTTP/1.0', 'ok', raw => $OK =~ s/1\.1/1.0/r],
    ['an endless stream after the response', 'ok', raw => $OK . 'x' x 1_100_000],
) {
    my ($name, $expected, %response) = @$case;

    is(outcome(respond_early(subscribe('TLS'), %response, end => 'hang')), $expected, "$name ends the attempt");
}

my @unread = map { respond_early(subscribe('HTTP', timeoutSeconds => 5), @$_, end => 'hang') }
    [], [body => 'ok', headers => ['Content-Encoding' => 'br']];

is(outcome($unread[0]), 'ok', 'the 200 counts if the timeout passes first');
is(outcome($unread[1]), 'connection', '... unless its body is undecodable');

$push->finish;

subtest 'Pub/Sub' => sub {
    my $pubsub = NgxQueues::PubsubPush->new;
    my $s = $pubsub->subscribe(endpoint => $plain, push => { noWrapper => {} });

    $s->on({ at => 'head', end => 'read' });
    $s->publish($BODY);
    ok(has_arrived($s), 'the request is completed');
    $pubsub->finish;
};

done_testing;
