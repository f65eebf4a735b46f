#!/usr/bin/perl

# An application that is down, and a deploy with pause, drain and resume.

use strict;
use warnings;

use IO::Socket::INET;
use Socket qw/SOL_SOCKET SO_LINGER/;
use Test::More;

use NgxQueues::Gates;
use NgxQueues::Process qw/free_port slurp spawn reap spurt/;
use NgxQueues::SteppedApp;
use NgxQueues::Wait;

my $unix = NgxQueues::SteppedApp->new(unix => 1);
my ($socket, $closed) = ($unix->address, free_port());

# With its backlog full, a listener lets connections time out.

my $stuck = IO::Socket::INET->new(LocalAddr => '127.0.0.1:' . free_port(), Listen => 1);
my $stuck_address = '127.0.0.1:' . $stuck->sockport;
my @backlog = map { IO::Socket::INET->new(PeerAddr => $stuck_address, Blocking => 0) } 1 .. 4;

my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', nodes => 2, http2 => 1,
    http => <<"END", locations => <<"END");
upstream kept { server APP; keepalive 4; }
upstream pair { server APP fail_timeout=1s; server 127.0.0.1:$closed fail_timeout=1s; }
upstream again { server APP max_fails=0; server 127.0.0.1:$closed backup max_fails=0; }
proxy_cache_path %%DIR%%/cache keys_zone=cache:1m;
proxy_http_version 1.1;
gzip on; gzip_min_length 1; gzip_types *;
error_page 502 /sorry;
END
queues_wait o/p/app timeout=5m;
location = /sorry { return 502 sorry; }
location /short { queues_wait o/p/app timeout=300ms; proxy_pass http://APP; }
location /resolved { queues_wait o/p/app timeout=300ms; proxy_pass http://\$arg_host;
                     resolver 127.0.0.1:$closed; resolver_timeout 50ms; }
location /stuck { queues_wait o/p/app timeout=300ms; proxy_pass http://$stuck_address;
                  proxy_connect_timeout 20ms; }
location /unix { proxy_pass http://$socket:; }
location /pair { proxy_pass http://pair; }
location /kept { proxy_pass http://kept; proxy_set_header Connection ""; }
location /again { proxy_pass http://again; proxy_next_upstream error non_idempotent; }
location /cached { proxy_pass http://APP; proxy_cache cache; proxy_cache_valid any 1h; }
location /stream { proxy_pass http://APP; proxy_request_buffering off; client_max_body_size 0; }
END
my $app = $site->app;

sub tries {
    my ($uri) = @_;

    return scalar(() = join('', map { $site->node($_)->error_log } 0, 1)
                       =~ /\[(?:error|crit)\].*request: "\w+ \Q$uri\E /g);
}

sub await_tries { my ($uri, $count) = @_; return wait_for { tries($uri) >= $count } }

sub reset_connection {
    my ($request) = @_;

    setsockopt $request->{socket}, SOL_SOCKET, SO_LINGER, pack 'ii', 1, 0;

    return close $request->{socket};
}

subtest 'the slot holder reconnects, and the others wait' => sub {
    my $body = join '', 1 .. 30_000;

    $app->down;

    my $first = $site->start('/first', method => 'POST', body => $body);

    await_tries('/first', 3);

    my $second = $site->start('/second', node => 1);

    $site->await_counts(1, 1);
    is(tries('/second'), 0, 'the waiter has not tried');
    $app->up;
    ok($app->serve(status => 201)->{body} eq $body, 'a body in a file arrives whole');
    $app->serve;

    my ($response, $plain) = responses($first, $second);

    is("$response->{status} $response->{body}", '201 /first', 'the response');
    is_deeply([ sort keys %{ $response->{headers} } ], [ sort keys %{ $plain->{headers} } ],
              'nothing of the swallowed errors remains');
    $site->passed_ok('/first', qr/^201 \S+ \S+ \S+ 201\z/, 'nor in $upstream_status');
};

for my $case ([ HEAD => '/head', $app ], [ GET => '/unix', $unix ], [ GET => '/cached', $app ],
              [ GET => '/pair', $app ])
{
    my ($method, $uri, $target) = @$case;

    $target->down;

    my $pending = $site->start($uri, method => $method);

    await_tries($uri, 3);
    $target->up->serve;

    my $response = response($pending);

    is("$response->{status} $response->{body}", $method eq 'HEAD' ? '200 ' : "200 $uri",
       "reconnects: $method $uri");
}

like($site->node->error_log, qr/no live upstreams/, 'also after "no live upstreams"');

subtest 'an unbuffered upload continues after a reconnect' => sub {
    my $connection = $site->node->client->connect;

    $app->down;
    $connection->write("POST /stream HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\n12345");
    await_tries('/stream', 2);
    $connection->write('67890');
    is($app->up->serve->{body}, '1234567890', 'HTTP/1.1');
    is($connection->response->{status}, 200, 'its response');

    my $file = $site->node->dir . '/upload';

    spurt($file, join '', 1 .. 100_000);
    $app->down;

    my $curl = spawn({ out => "$file.out" }, qw/curl -sS --http2-prior-knowledge --data-binary/,
                     "\@$file", 'http://127.0.0.1:' . $site->node->h2_port . '/stream2');

    await_tries('/stream2', 2);
    ok($app->up->serve->{body} eq slurp($file), 'HTTP/2');
    reap($curl, 20);
    is(slurp("$file.out"), '/stream2', 'its response');
};

subtest "nginx's error at the timeout" => sub {
    $app->down;

    for my $uri ('/short', '/resolved?host=app.test') {
        my $response = response($site->start($uri));

        is("$response->{status} $response->{body}", '502 sorry', "$uri: through error_page");
        like($site->logged($uri), qr/^502 unreachable /, 'is logged');
    }

    is(statuses($site->start('/stuck')), 504, 'connections that time out');
    like($site->logged('/stuck'), qr/^504 unreachable /, 'are retried too');

    my $leaving = $site->start('/leaving');

    await_tries('/leaving', 2);
    $leaving->close;
    like($site->logged('/leaving'), qr/^499 /, 'a client can leave between two tries');
    $app->up;
    $site->await_counts(0, 0);
};

subtest 'a request that was sent' => sub {
    for my $uri (qw{/post /again}) {
        my $pending = $site->start($uri, method => 'POST', body => 'pay');

        reset_connection($app->take);
        is(statuses($pending), 502, "POST $uri gets 502");
        ok(!$app->has_connection, 'and is not repeated');
    }

    my $pending = $site->start('/own');

    $app->serve(status => 502);
    is(response($pending)->{body}, '/own', "the application's own 502 is passed on");

    $pending = $site->start('/again?crash');
    reset_connection($app->take) for 1, 2;
    is(statuses($pending), 502, 'a GET that ends at a closed port is repeated only once');
    ok(!$app->has_connection, 'and no more');
};

subtest 'a GET on a stale keep-alive connection' => sub {
    my $client = $site->node->client;
    my $pending = $client->start(GET => '/kept');
    my $kept = $app->serve(keep => 1);

    response($pending);
    $pending->write("GET /kept2 HTTP/1.1\r\nHost: a\r\n\r\n");
    $app->take(on => $kept);
    $app->down;
    reset_connection($kept);
    await_tries('/kept2', 3);
    is($app->up->serve->{uri}, '/kept2', 'reconnects');
    $site->passed_ok('/kept2', qr/^200 /, 'and succeeds');
};

subtest 'a pause drains the gate' => sub {
    my $running = $site->start('/running');
    my $request = $app->take;

    is($site->api(POST => '/pause')->{json}{state}, 'paused', 'paused');

    my $waiting = $site->start('/waiting', node => 1);

    $site->await_counts(1, 1);
    $app->respond($request);
    $site->await_counts(0, 1);
    wait_for { $site->metric('paused', 1) };

    my $late = response($site->start('/short?late'));

    is("$late->{status} $late->{headers}{'retry-after'}", '503 5', 'a waiter can time out');
    like($site->logged('/short?late'), qr/^503 timeout \S+ (?!0\.[012])/, 'after timeout=');
    ok(!$app->has_connection, 'nothing has started');
    $site->api(POST => '/resume');
    $app->serve;
    is(statuses($running, $waiting), '200 200', 'no request fails');
};

subtest 'a reconnecting request returns its slot in a pause, and keeps its place' => sub {
    $app->down;

    my $older = $site->start('/older', method => 'POST', body => 'a');

    await_tries('/older', 2);

    my $newer = $site->start('/newer', node => 1);

    $site->await_counts(1, 1);
    $site->api(POST => '/pause');
    $site->await_counts(0, 2);
    $app->up;
    $site->api(POST => '/resume');
    is(join(' ', map { $app->serve->{uri} } 1, 2), '/older /newer', 'the order');
    is(statuses($older, $newer), '200 200', 'no request fails');
    $site->await_counts(0, 0);
};

$site->finish(allow => [ qr/connect\(\) to unix:.*failed/ ]);

done_testing;
