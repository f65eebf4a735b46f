#!/usr/bin/perl

# Location targets in front of upstream blocks, TLS servers and Unix sockets.

use strict;
use warnings;

use Test::More;

use List::Util 'uniq';

use NgxQueues::Endpoint;
use NgxQueues::Location qw/targets subscribe outcome/;
use NgxQueues::Push;
use NgxQueues::Tls;

my @apps = map { NgxQueues::Endpoint->new(plain => 1) } 1 .. 2;
my ($one, $two) = map { '127.0.0.1:' . $_->port } @apps;
my $tls = NgxQueues::Tls->new;
my $files = $tls->files('localhost');

my $p = NgxQueues::Push->new(http => <<"EOF" . targets(
    upstream balanced { server $one; server $two; keepalive 4; }
    proxy_ssl_session_reuse off;
    proxy_http_version 1.1;
    proxy_set_header Connection "";

    server {
        listen unix:%%DIR%%/app.sock;
        client_max_body_size 0;
        location / { proxy_pass http://$one; }
    }
    server {
        listen unix:%%DIR%%/tls.sock ssl;
        ssl_certificate $files->{certificate};
        ssl_certificate_key $files->{key};
        ssl_verify_client optional_no_ca;
        if (\$ssl_client_verify = NONE) { return 403; }
        location / { proxy_pass http://$one; }
    }
    server {
        listen unix:%%DIR%%/targets.sock;
        client_max_body_size 1;
        return 301 /elsewhere;
        location \@named { queues_push_target named *; proxy_pass http://$one; }
EOF
    balanced => 'proxy_pass http://balanced;',
    socket => 'proxy_pass http://unix:%%DIR%%/app.sock;',
    anonymous => 'proxy_pass https://unix:%%DIR%%/tls.sock;',
    certified => "proxy_pass https://unix:%%DIR%%/tls.sock;
                  proxy_ssl_certificate $files->{certificate};
                  proxy_ssl_certificate_key $files->{key};",
    buffered => "proxy_pass http://$one;",
    streamed => "proxy_pass http://$one; proxy_buffering off;
                 proxy_request_buffering off;",
    gzipped => "proxy_pass http://$one;",
    busy => "proxy_pass http://$one;",
) . '}');

my $balanced = subscribe($p, 'balanced', batchSize => 1, maxConcurrency => 1);

$balanced->send(map { "m$_" } 1 .. 10);
ok($balanced->done(30), 'upstream block: all acknowledged');

for my $app (@apps) {
    my @requests = $app->requests('/balanced');

    is(scalar @requests, 5, 'each server gets half');
    is(scalar(uniq map { $_->{connection} } @requests), 1, 'on one connection');
    is($balanced->verify(@requests), '', 'signed');
}

for my $name (qw/socket certified named/) {
    my $s = subscribe($p, $name, endpoint => $apps[0],
                      $name eq 'named' ? (path => '/') : ());

    $s->send('x' x 200_000);
    is(outcome($s), 'ok', "$name: delivered");

    my ($request) = $s->wait(1);

    is("$request->{method} $request->{headers}{'content-type'}",
       'POST application/json', "$name: method and type");
    is($s->verify($request), '', "$name: signed");
}

my $anonymous = subscribe($p, 'anonymous');

$anonymous->send('x');
is(outcome($anonymous), 'http 403', 'the server requires the certificate');

# A retry during nginx's shutdown would find the socket removed.

$anonymous->pause;

for my $name (qw/buffered streamed gzipped/) {
    my $s = subscribe($p, $name, endpoint => $apps[0]);

    $s->on({ failed => { index => [1] }, pad => 65536, chunked => [1, 30_000],
             $name eq 'gzipped' ? (encoding => 'gzip', chunked => []) : () }, {});
    $s->send(qw/a b c/);
    ok($s->done(30), "$name: all acknowledged");
    is($s->bodies, 'a b c b', "$name: the failure list is applied");
}

my $busy = subscribe($p, 'busy', endpoint => $apps[0]);

$busy->on({ status => 503, body => 'later', headers => ['Retry-After' => 3] }, {});
$busy->send('x');
ok($busy->done(30), 'a failed delivery is retried');

my @tries = $busy->requests;

cmp_ok($tries[1]{time} - $tries[0]{time}, '>', 2.5, 'after Retry-After');
like($busy->status->{lastError}{message}, qr/503\. later/, 'the body is reported');

$p->finish;

done_testing;
