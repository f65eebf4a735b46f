#!/usr/bin/perl

# When a request takes its slot and when it releases it, and what never waits.
# With reconnect.t, this tests what ngx_queues_api_gates_upstream.c assumes of nginx.

use strict;
use warnings;

use Test::More;

use NgxQueues::Gates;
use NgxQueues::Process qw/free_port slurp spawn reap spurt/;
use NgxQueues::Wait;

my $closed = free_port();
my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', nodes => 2, http2 => 1,
    http => <<'END', locations => <<"END");
queues_gate o/p/other max_concurrency=1;
proxy_http_version 1.1;
client_max_body_size 0;
root %%DIR%%;
END
queues_wait o/p/app timeout=5m;
location /off { queues_wait off; proxy_pass http://APP; }
location /off/down { queues_wait off; proxy_pass http://127.0.0.1:$closed; error_page 502 = /short; }
location /off/memcached { queues_wait off; set \$memcached_key a; memcached_pass APP;
                          error_page 404 = /short; }
location /exempt { queues_wait o/p/app bypass=\$arg_own; proxy_pass http://APP; }
location /static { try_files \$uri \@app; }
location \@app { proxy_pass http://APP; }
location /denied { deny all; proxy_pass http://APP; }
location /auth { auth_request /check; proxy_pass http://APP; }
location /mirror { mirror /check; proxy_pass http://APP; }
location /check { proxy_pass http://APP; }
location /if { if (\$arg_a) { set \$b 1; } limit_except GET { allow all; } proxy_pass http://APP; }
location /events { queues_wait o/p/app event_streams=hold; proxy_pass http://APP; proxy_buffering off; }
location /socket { proxy_pass http://APP; proxy_set_header Upgrade \$http_upgrade; }
location /stream { proxy_pass http://APP; proxy_request_buffering off; }
location /impatient { proxy_pass http://APP; proxy_request_buffering off; client_body_timeout 1s; }
location /abort { queues_wait o/p/app client_abort=cancel; proxy_pass http://APP; }
location /intercept { proxy_pass http://APP; proxy_intercept_errors on; error_page 404 = \@app; }
location /other { queues_wait o/p/other; proxy_pass http://APP; }
location /down { queues_wait o/p/app timeout=1s; proxy_pass http://127.0.0.1:$closed;
                 error_page 502 = \@app; }
location /spill { queues_wait o/p/other timeout=2s; proxy_pass http://127.0.0.1:$closed;
                  error_page 502 = \@app; }
location /short {
    queues_wait o/p/app timeout=50ms;
    proxy_request_buffering off;
    proxy_pass http://APP;
    location /short/page { proxy_pass http://APP; error_page 503 /static/file; }
    location /short/same { proxy_pass http://APP; error_page 503 = \@app; }
    location /short/overflow { proxy_pass http://APP; error_page 503 = /other; }
}
location /noted { proxy_pass http://APP; post_action /check; }
location /timer { queues_wait o/p/app timeout=1100ms; proxy_pass http://APP; }
END
my ($app, $node) = ($site->app, $site->node);
my $dir = $node->dir;

mkdir "$dir/static";
spurt("$dir/static/file", 'file');

sub summary { my ($pending) = @_; return join ' ', @{ response($pending) }{qw/status body/} }

# Runs the code while another request has the only slot. It is on the same node, so
# the limit also holds if Redis stalls.

sub while_taken {
    my ($code) = @_;

    my $pending = $site->start('/holder');
    my $request = $app->take;

    $code->();
    $app->respond($request);

    return response($pending);
}

sub raw {
    my ($text) = @_;
    my $connection = $node->client->connect;

    $connection->write($text =~ s/\n/\r\n/gr);

    return $connection;
}

sub curl {
    my ($uri, @options) = @_;

    unlink "$dir/curl.out";

    return spawn({ out => "$dir/curl.out" }, qw/curl -sS --http2-prior-knowledge/, @options,
                 'http://127.0.0.1:' . $node->h2_port . $uri);
}

subtest 'what never waits' => sub {
    while_taken(sub {
        is(summary($site->start('/static/file')), '200 file', 'a static file');
        is(statuses($site->start('/denied')), 403, 'a request that fails an access check');

        my $pending = $site->start('/off');

        $app->serve;
        is(summary($pending), '200 /off', 'queues_wait off');
        is($site->logged('/off'), '200 - - - 200', 'which has no variables');

        $pending = $site->start('/exempt?own=00');
        $app->serve;
        is($site->logged('/exempt?own=00'), '200 - - - 200', 'bypass= does the same');

        $pending = $site->start('/auth');
        is($app->serve(status => 403)->{uri}, '/check', 'the subrequest of auth_request');
        is(statuses($pending), 403, 'decides first');
    });

    $app->down;
    is(statuses($site->start('/off?down')), 502, 'without queues_wait, nothing reconnects');
    $app->up;
};

for my $case ([ GET => '/static/missing' ], [ GET => '/if?a=1' ], [ PUT => '/if' ],
              [ POST => '/mirror' ], [ GET => '/exempt' ], [ GET => '/exempt?own=0' ])
{
    my ($method, $uri) = @$case;
    my $pending;

    while_taken(sub {
        $pending = $site->start($uri, method => $method, body => 'a');
        $app->serve if $uri eq '/mirror';
        $site->await_counts(1, 1, "$method $uri waits");
    });
    $app->serve;
    is(summary($pending), "200 $uri", 'and then runs');
}

subtest 'the location decides about the body' => sub {
    my $slow = raw("POST /slow HTTP/1.1\nHost: a\nContent-Length: 4\nExpect: 100-continue\n\n");

    ok($slow->wait_interim(20), 'nginx reads a buffered body');
    while_taken(sub {
        $site->await_counts(1, 0, 'which has no place meanwhile');
        $slow->write('abcd');
        $site->await_counts(1, 1, 'and gets one at its end');
    });
    is($app->serve->{body}, 'abcd', 'it arrives');

    while_taken(sub {
        $slow = raw("POST /stream HTTP/1.1\nHost: a\nContent-Length: 4\n\nab");
        $site->await_counts(1, 1, 'an unbuffered body gets a place immediately');
        $slow->write('cd');
    });
    is($app->serve->{body}, 'abcd', 'it arrives');

    while_taken(sub {
        $slow = raw("POST /short HTTP/1.1\nHost: a\nContent-Length: 400\n\nab");

        my $response = $slow->response;

        is("$response->{status} $response->{headers}{connection}", '503 close',
           'the rejection of a half-read body ends keep-alive');
    });
};

subtest 'HTTP/2' => sub {
    my $curl;

    spurt("$dir/upload", join '', 1 .. 100_000);

    for my $uri (qw{/buffered /stream}) {
        while_taken(sub {
            $curl = curl($uri, '--data-binary', "\@$dir/upload");
            $site->await_counts(1, 1, "$uri waits");
        });
        ok($app->serve->{body} eq slurp("$dir/upload"), 'its body arrives');
        reap($curl, 20);
        is(slurp("$dir/curl.out"), $uri, 'and its response');
    }

    while_taken(sub {
        $curl = curl('/leaving');
        $site->await_counts(1, 1);
        NgxQueues::Process::stop($curl, 'TERM', 10);
        like($site->logged('/leaving'), qr/^499 abandoned /, 'a client can leave');
    });
};

subtest 'client_body_timeout does not count the wait' => sub {
    my $frame = sub {
        my ($type, $flags, $stream, $payload) = @_;

        return substr(pack('N', length $payload), 1) . pack('CCN', $type, $flags, $stream) . $payload;
    };
    my %fields = (':method' => 'POST', ':scheme' => 'http', ':path' => '/impatient',
                  ':authority' => 'a', 'content-length' => 4);
    my $headers = join '', map { pack 'x C/a C/a', $_, $fields{$_} } sort keys %fields;

    for my $case ([ 'HTTP/1.1', $node->port,
                    "POST /impatient HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nab", 'cd' ],
                  [ 'HTTP/2', $node->h2_port,
                    "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" . $frame->(4, 0, 0, '')
                    . $frame->(1, 4, 1, $headers) . $frame->(0, 0, 1, 'ab'), $frame->(0, 1, 1, 'cd') ])
    {
        my ($protocol, $port, $start, $rest) = @$case;
        my $connection = $node->client(port => $port)->connect;

        while_taken(sub {
            $connection->write($start);
            $site->await_counts(1, 1);
            is(statuses($site->start('/timer')), 503, 'the wait outlasts it');
            $connection->write($rest) if $protocol eq 'HTTP/1.1';
        });

        my $request = $app->take(body => 0);

        $connection->write($rest) if $protocol eq 'HTTP/2';
        NgxQueues::SteppedApp::read_more($request->{socket}, \$request->{body})
            while length $request->{body} < 4;
        is($app->respond($request)->{body}, 'abcd', $protocol);
        $site->await_counts(0, 0);
    }
};

subtest 'the end of a slot' => sub {
    my $reader = $node->client(rcvbuf => 4096)->start(GET => '/large');

    $app->serve(body => 'x' x 20_000_000);
    $site->await_counts(0, 0, 'a slow reader of a buffered response holds none');
    unlike(slurp("$dir/gate.log"), qr{^/large}m, 'although its request has not ended');
    $reader->close;

    for my $case ([ '/events', "200 OK\r\nContent-Type: text/event-stream", 1 ],
                  [ '/socket', "101 Switching\r\nUpgrade: websocket", 0 ])
    {
        my ($uri, $head, $running) = @$case;
        my $stream = raw("GET $uri HTTP/1.1\nHost: a\nUpgrade: websocket\n\n");
        my $request = $app->take;
        my $input = '';

        print { $request->{socket} } "HTTP/1.1 $head\r\n\r\nfirst";
        NgxQueues::SteppedApp::read_more($stream->{fh}, \$input) until $input =~ /first/;
        $site->await_counts($running, 0, "$uri holds $running");
        is($site->metric('running_requests'), $running, 'as its node knows');
        close $request->{socket};
        $site->await_counts(0, 0);
    }

    for my $case ([ '/abort', 0 ], [ '/ignore', 1 ]) {
        my ($uri, $running) = @$case;

        my $pending = $site->start($uri);
        my $request = $app->take;

        $pending->close;
        $site->await_counts($running, 0, "$uri holds $running after its client has left");
        $app->respond($request);
        $site->passed_ok($uri, qr/^\d+/, 'it has passed');
    }
};

subtest 'a request keeps its slot across redirects within its gate' => sub {
    for my $case ([ '/accel', headers => "X-Accel-Redirect: /second\r\n" ],
                  [ '/indirect', headers => "X-Accel-Redirect: /static/missing\r\n" ],
                  [ '/intercept', status => 404 ], [ '/down' ])
    {
        my ($uri, @response) = @$case;
        my $pending = $site->start($uri);
        my $request = $app->take;
        my $next = $site->start('/next', node => 1);

        $site->await_counts(1, 1, $uri);
        $site->api(POST => '/pause');

        if (@response) {
            $app->respond($request, @response);
            $request = $app->take;
        }

        $site->await_counts(1, 1, 'runs on despite a waiter and a pause');
        $app->respond($request);
        $site->await_counts(0, 1);
        $site->api(POST => '/resume');
        $app->serve;
        is(statuses($pending, $next), '200 200', 'both succeed');
    }

    my $pending = $site->start('/download');

    $app->serve(headers => "X-Accel-Redirect: /static/file\r\n");
    is(summary($pending), '200 file', 'a redirect to a file');
    $site->await_counts(0, 0);
};

subtest 'a redirect out of the gate ends the slot' => sub {
    for my $target (qw{/off /other /exempt?own=1}) {
        my $pending = $site->start('/out');

        $app->serve(headers => "X-Accel-Redirect: $target\r\n");

        my $request = $app->take;

        $site->await_counts(0, 0, $target);
        while_taken(sub {
            $app->respond($request, headers => "X-Accel-Redirect: /back\r\n");
            $site->await_counts(1, 1, 'a redirect back waits again');
        });
        $app->serve;
        is(summary($pending), '200 /back', 'and then runs');
    }
};

subtest 'a gate rejects a request after a redirect' => sub {
    while_taken(sub {
        for my $uri (qw{/other?seen /off?seen /exempt?own=seen}) {
            my $pending = $site->start($uri, method => 'POST', body => 'pay');

            $app->serve(headers => "X-Accel-Redirect: /short\r\n");

            my $response = response($pending);

            is($response->{status}, 502, "with 502 if an application has seen it: $uri");
            ok(!$response->{headers}{'retry-after'}, 'without Retry-After');
            like($site->logged($uri), qr{^502 timeout o/p/app }, 'the log has the cause');
        }

        is(statuses($site->start('/off/down')), 503, 'with 503 after a failed connect');

        my $pending = $site->start('/off/memcached');
        my $memcached = $app->{listener}->accept;

        readline $memcached;
        print {$memcached} "END\r\n";
        is(statuses($pending), 503, 'or a miss in memcached');
    });
};

subtest "a request that reached no application waits at its fallback's gate" => sub {
    my $pending;

    while_taken(sub {
        $pending = $site->start('/spill');
        $site->await_counts(1, 1);
        ok(wait_for(sub { !$node->client->get("$NgxQueues::Gates::GATES/other")
                               ->{json}{counts}{running} }), 'without its first slot');
    });
    $app->serve;
    is(summary($pending), '200 /spill', 'and then runs');
};

subtest 'a half-closed client' => sub {
    $site->await_counts(0, 0);

    my $pending = $site->start('/ignore?free', method => 'POST', body => 'a');

    $pending->half_close;
    $app->serve;
    is(summary($pending), '200 /ignore?free', 'is served if a slot is free');

    while_taken(sub {
        $site->start('/ignore?taken', method => 'POST', body => 'a')->half_close;
        like($site->logged('/ignore?taken'), qr/^499 abandoned /, 'but does not wait');
    });
};

subtest 'a waiter that leaves is not started by its post_action' => sub {
    my $action;

    while_taken(sub {
        my $leaving = $site->start('/noted');

        $site->await_counts(1, 1);
        $leaving->close;
        $action = $app->take;
        $site->await_counts(1, 0, 'it gives up its place');
    });
    $site->await_counts(0, 0);
    ok(!$app->has_connection, 'nothing is sent twice');
    $app->respond($action);
    like($site->logged('/noted'), qr/^\d+ abandoned /, 'it is logged');
};

subtest 'a rejection goes through error_page' => sub {
    while_taken(sub {
        my $response = response($site->start('/short/page'));

        is("@$response{qw/status body/} $response->{headers}{'retry-after'}", '503 file 5',
           'a file');
        like($site->logged('/short/page'), qr/^503 timeout /, 'the variables survive');
        is(statuses($site->start('/short/same')), 503, 'the same gate does not let it in');
        like($node->error_log, qr/error page is behind gate "o\/p\/app".*queues_wait off/,
             'and names the fix');

        my $pending = $site->start('/short/overflow');

        $app->serve;
        $response = response($pending);
        is("@$response{qw/status body/}", '200 /other', 'another gate does');
        ok(!$response->{headers}{'retry-after'}, 'without Retry-After');
    });
    $site->await_counts(0, 0);
};

$site->finish;

done_testing;
