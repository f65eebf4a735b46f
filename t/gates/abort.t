#!/usr/bin/perl

# What happens to a running request when its client leaves. This also tests what
# ngx_queues_api_gates_abort.c assumes of nginx. t/interop/http3.t has HTTP/3.

use strict;
use warnings;

use IO::Select;
use IO::Socket::INET;
use Test::More;

use NgxQueues::Gates;
use NgxQueues::Http2 'frame';
use NgxQueues::SteppedApp;
use NgxQueues::Wait;

local $SIG{PIPE} = 'IGNORE';

my $STREAM = "Content-Type: text/event-stream\r\n";
my ($minor, $patch) = qx{$ENV{TEST_NGINX_BINARY} -v 2>&1} =~ m{/1\.(\d+)\.(\d+)};
my $local = $minor * 100 + $patch >= 2907 ? 'local' : '';

sub locations {
    my ($module) = @_;

    my $pass = $module eq 'proxy' ? 'proxy_pass http://APP;' : "${module}_pass APP;";

    return <<"END";
location /$module {
    ${module}_read_timeout 5m;
    ${module}_buffering off;
    $pass
    location /$module/buffered { $pass ${module}_buffering on; }
    location /$module/buffered/ignoring { $pass ${module}_buffering on; ${module}_ignore_client_abort on; }
    location /$module/upload   { $pass ${module}_request_buffering off; }
    location /$module/ignoring { $pass ${module}_ignore_client_abort on; }
    location /$module/cancel   {
        queues_wait o/p/app client_abort=cancel;
        $pass
        location /$module/cancel/ignoring { $pass ${module}_ignore_client_abort on; }
    }
}
END
}

# With one worker, a later request's response shows that nginx has seen a disconnect.

my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', workers => 1, http2 => 1,
    http => "upstream kept { server APP; keepalive 1 $local; } proxy_cache_path %%DIR%%/cache keys_zone=cache:1m;",
    locations => join('', map { locations($_) } qw/proxy fastcgi uwsgi scgi/) . <<'END');
queues_wait o/p/app timeout=5m bypass=$arg_own;
proxy_http_version 1.1;
location /grpc   { grpc_pass APP; }
location /if     { if ($arg_a) { set $b 1; } proxy_pass http://APP; }
location /off    { queues_wait off; proxy_pass http://APP; }
location /files  { try_files $uri /proxy/fallback; }
location /noted  { proxy_pass http://APP; proxy_buffering off; post_action /note; }
location /cached { proxy_pass http://APP; proxy_buffering off; proxy_cache cache; }
location /note   { return 204; }
location /socket { proxy_pass http://APP; proxy_set_header Upgrade websocket; }
location /kept   { proxy_pass http://kept; proxy_set_header Connection ""; proxy_request_buffering off; }
END
my ($app, $node) = ($site->app, $site->node);
my $count = 0;

sub read_until {
    my ($socket, $pattern) = @_;

    my $input = '';

    NgxQueues::SteppedApp::read_more($socket, \$input) until $input =~ $pattern;

    return $input;
}

# Sends a request and, unless it "waits", accepts its upstream connection. A POST's body
# is "begin" and "final", and with "partial" the latter is left for finish_upload().

sub start {
    my ($client, $line, %options) = @_;

    my ($method, $uri) = split ' ', $line;
    my $is_http2 = $client =~ m{HTTP/2};
    my $is_post = $method eq 'POST';
    my $body = !$is_post ? '' : $options{partial} ? 'begin' : 'beginfinal';
    my $socket = IO::Socket::INET->new('127.0.0.1:' . ($is_http2 ? $node->h2_port : $node->port));

    $uri .= ($uri =~ /\?/ ? '&' : '?') . ++$count;

    if ($is_http2) {
        my @fields = (':method' => $method, ':scheme' => 'http', ':path' => $uri, ':authority' => 'a',
                      $is_post ? ('content-length' => 10) : ());

        print {$socket} "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" . frame(4, 0, 0, '')
            . frame(1, $is_post ? 4 : 5, 1, pack '(x C/a C/a)*', @fields)
            . ($is_post ? frame(0, $options{partial} ? 0 : 1, 1, $body) : '');

    } else {
        print {$socket} "$method $uri HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\n"
                        . ($is_post ? "Content-Length: 10\r\n" : '') . "\r\n$body";
    }

    my $request = { client => $client, socket => $socket, uri => $uri };

    return $options{waits} ? $request : accept_upstream($request, $body && substr $body, -5);
}

sub accept_upstream {
    my ($request, $body_end) = @_;

    $app->has_connection(scaled(20)) or die "no request arrives\n";
    $request->{upstream} = $app->{listener}->accept;
    read_until($request->{upstream}, $body_end ? qr/$body_end/ : qr/./s);

    return $request;
}

sub finish_upload {
    my ($request) = @_;

    print { $request->{socket} } $request->{client} =~ m{HTTP/2} ? frame(0, 1, 1, 'final') : 'final';

    return read_until($request->{upstream}, qr/final/);
}

sub leave {
    my ($request) = @_;

    if ($request->{client} =~ /reset/) {
        print { $request->{socket} } frame(3, 0, 1, pack 'N', 8);

    } else {
        close $request->{socket};
    }

    return $site->gate;
}

sub send_text {
    my ($request, $text) = @_;

    return print { $request->{upstream} }
        $request->{uri} =~ m{^/fastcgi} ? pack('CCnnxx', 1, 6, 1, length $text) . $text : $text;
}

sub send_header {
    my ($request, $headers, $status) = @_;

    my $start = $request->{uri} =~ m{^/(?:fastcgi|uwsgi|scgi)} ? 'Status:' : 'HTTP/1.1';

    return send_text($request, "$start " . ($status // 200) . " X\r\n$headers\r\nfirst");
}

sub begin_response {
    my ($request, @header) = @_;

    send_header($request, @header);
    read_until($request->{socket}, qr/first/);

    return $request;
}

sub is_closed {
    my ($request) = @_;

    my $input;

    while (IO::Select->new($request->{upstream})->can_read(0)) {
        return 1 if !sysread $request->{upstream}, $input, 65536;
    }

    return 0;
}

sub slots { return $site->metric('running_requests') }

# One test each. Both leave the slot free.

sub ends_ok {
    my ($request, $name, $meanwhile) = @_;

    my $has_ended = wait_at_most { $meanwhile->() if $meanwhile; is_closed($request) && !slots() } 20;

    close $request->{upstream};
    $site->logged($request->{uri});

    return ok($has_ended, "$name ends");
}

sub continues_ok {
    my ($request, $name) = @_;

    my $state = (is_closed($request) ? 'closed' : 'open') . ', slots: ' . slots();

    send_header($request, "Content-Length: 5\r\n");
    close $request->{upstream};
    $site->logged($request->{uri});

    return is("$state, then " . slots(), 'open, slots: 1, then 0', "$name continues");
}

sub abandoned {
    my @arguments = @_;

    my $request = start(@arguments);

    leave($request);

    return $request;
}

sub check_requests {
    my ($client, $path) = @_;

    continues_ok(abandoned($client, "GET $path"), 'a long poll');
    continues_ok(abandoned($client, "POST $path"), 'a buffered upload');
    continues_ok(abandoned($client, "POST $path/upload"), 'an unbuffered upload');

    my $request = start($client, "POST $path/upload", partial => 1);

    finish_upload($request);
    leave($request);
    continues_ok($request, 'a slow upload');
    ends_ok(abandoned($client, "POST $path/upload", partial => 1), 'an incomplete upload');

    for my $uri ($path, "$path/buffered") {
        my $write = sub { send_text($request, 'x' x 20_000) };

        $request = start($client, "GET $uri");
        send_header($request, '');
        $write->();
        read_until($request->{socket}, qr/first/);
        leave($request);
        ends_ok($request, "at a later write, a download from $uri", $write);
    }

    # These writes fill no buffer. In HTTP/2, the header itself fails if the client has left.

    for my $leaves_first (0, $client =~ m{HTTP/2} ? () : 1) {
        $request = start($client, "GET $path/buffered");
        leave($request) if $leaves_first;
        send_header($request, '');
        $site->gate;
        leave($request) if !$leaves_first;
        $site->gate;
        ok(!is_closed($request) && slots(), 'a slow buffered stream continues');
        send_text($request, 'x');
        ends_ok($request, 'at its next write, it');
    }

    for my $line ($client =~ m{HTTP/2} ? ("GET $path", "POST $path/upload") : ()) {
        $request = start($client, $line);
        send_header($request, '');
        send_text($request, 'x' x 20_000) for 1 .. 4;
        read_until($request->{socket}, qr/(?:.{32768}){2}/s);
        leave($request);
        ends_ok($request, "a download that waits for flow control after $line");
    }

    ends_ok(abandoned($client, "GET $path/cancel"), 'with client_abort=cancel, a request');
    continues_ok(abandoned($client, "GET $path/cancel/ignoring"), "with nginx's directive too, it");

    return ends_ok(abandoned($client, "GET $path?own=1"), 'a bypassed request');
}

sub check_event_streams {
    my ($client, $path) = @_;

    my $request;

    for my $line ("GET $path", "POST $path", "POST $path/upload", "POST $path/ignoring") {
        $request = begin_response(start($client, $line), $STREAM);
        leave($request);
        ends_ok($request, "the idle event stream of $line");
    }

    $request = abandoned($client, "POST $path/buffered");
    send_header($request, $STREAM);
    ends_ok($request, 'one whose client left before the header');

    for my $finishes (0, 1) {
        $request = begin_response(start($client, "POST $path/upload", partial => 1), $STREAM);
        finish_upload($request) if $finishes;
        leave($request);
        ends_ok($request, 'one that began during ' . ($finishes ? 'a finished' : 'an unfinished') . ' upload');
    }

    return;
}

subtest 'a half-closed client gets a body that follows its header' => sub {
    for my $case ([ '/proxy/buffered', "Content-Length: 10\r\n" ], [ '/proxy/buffered/ignoring', '' ]) {
        my $request = start('HTTP/1.1', "GET $case->[0]");

        shutdown $request->{socket}, 1;
        send_header($request, $case->[1]);
        $site->gate for 1, 2;
        send_text($request, 'final');
        close $request->{upstream};
        like(read_until($request->{socket}, qr/final/), qr/first.*final/s, $case->[0]);
        $site->logged($request->{uri});
    }
};

sub redirect {
    my ($request, $target) = @_;

    send_header($request, "X-Accel-Redirect: $target\r\n");

    return accept_upstream($request);
}

for my $client ('HTTP/1.1', 'HTTP/2 with a reset', 'HTTP/2 with a closed connection') {
    for my $path (qw{/proxy /fastcgi}) {
        subtest "$client, $path" => sub {
            check_requests($client, $path);
            check_event_streams($client, $path);
        };
    }

    subtest "$client, other locations" => sub {
        continues_ok(abandoned($client, "GET $_"), $_) for qw{/uwsgi /scgi /if?a=1 /files};
        ends_ok(abandoned($client, 'POST /grpc'), 'grpc_pass');

        for my $case ([ '/noted', 'a post_action' ], [ '/cached', 'proxy_cache' ]) {
            my $request = begin_response(start($client, "GET $case->[0]"), $STREAM);

            leave($request);
            ends_ok($request, "an event stream with $case->[1]");
        }
    };

    subtest "$client, X-Accel-Redirect" => sub {
        continues_ok(redirect(abandoned($client, 'GET /proxy'), '/proxy/next'), 'after the client has left, it');

        for my $case ([ '/proxy/next', \&continues_ok ], [ '/proxy/cancel', \&ends_ok ],
                      [ '/proxy?own=1', \&ends_ok ], [ '/off', \&ends_ok ])
        {
            my ($target, $check) = @$case;
            my $request = redirect(start($client, 'GET /proxy'), $target);

            leave($request);
            $check->($request, "a request at $target");
        }

        for my $method (qw/GET POST/) {
            my $request = begin_response(redirect(start($client, "$method /proxy"), '/proxy/next'), $STREAM);

            is(slots(), $method eq 'GET' ? 0 : 1, "the client's $method decides about an event stream's slot");
            leave($request);
            ends_ok($request, 'it');
        }
    };

    subtest "$client, behind another request" => sub {
        my $holder = abandoned($client, 'GET /proxy');
        my ($dropped, $next) = map { start($client, "POST /proxy$_", waits => 1) } '', '/upload';

        $site->await_counts(1, 2, 'abandoned work lets no other request start');
        leave($dropped);
        like($site->logged($dropped->{uri}), qr/^499 abandoned /, 'a waiting request is dropped');
        close $holder->{upstream};
        leave(accept_upstream($next, 'final'));
        continues_ok($next, 'one that has waited');
    };
}

subtest 'a WebSocket' => sub {
    my @upgrade = ("Upgrade: websocket\r\n", 101);
    my $request = begin_response(start('HTTP/1.1', 'GET /socket'), @upgrade);

    leave($request);
    ends_ok($request, 'an established one');

    $request = abandoned('HTTP/1.1', 'GET /socket');
    is(slots(), 1, 'its handshake keeps the slot');
    send_header($request, @upgrade);
    ends_ok($request, 'then it');
};

subtest 'an upload that ends as soon as nginx connects' => sub {
    my $first = $site->start('/kept');
    my $holder = $app->take;
    my $request = start('HTTP/1.1', 'POST /kept', partial => 1, waits => 1);

    $site->await_counts(1, 1);
    print { $request->{socket} } 'final';
    $app->respond($holder, keep => 1);
    response($first);
    $request->{upstream} = $holder->{socket};
    read_until($request->{upstream}, qr/final/);
    leave($request);
    continues_ok($request, 'on a keepalive connection, it');
};

subtest 'a keepalive connection is reused' => sub {
    my $previous;

    for my $case ([ '/kept' ], [ '/kept', 'slow' ], [ '/kept', 'slow', $STREAM ], [ '/kept?own=1' ], [ '/kept' ]) {
        my ($uri, $is_slow, $type) = @$case;
        my $connection = $node->client->connect;

        $connection->write("POST $uri HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\n" . ($is_slow ? '' : 'final'));
        $previous = $app->take(body => 0, on => $previous);

        if ($is_slow) {
            $connection->write('final');
            read_until($previous->{socket}, qr/final/);
        }

        $app->respond($previous, keep => 1, headers => $type);
        is($connection->response->{status}, 200, join(' ', @$case) =~ s/\r\n//r);
    }

    close $previous->{socket};
};

subtest 'a reload' => sub {
    for my $client ('HTTP/1.1', 'HTTP/2 with a closed connection') {
        my $stream = begin_response(start($client, 'GET /proxy'), $STREAM);
        my $request = start($client, 'GET /proxy');
        my ($old) = $node->worker_pids;

        $node->reload;
        leave($_) for $request, $stream;
        ok(wait_at_most(sub { is_closed($stream) }, 20), "$client: the old worker's event stream ends");

        my $next = $site->start('/next');

        $site->await_counts(1, 1, 'its abandoned request keeps the slot');
        ok(!is_closed($request), 'and the connection');
        send_header($request, "Content-Length: 5\r\n");
        $app->serve;
        is(statuses($next), 200, 'until the application responds');
        ok(wait_for(sub { !kill 0, $old }), 'then that worker exits');
    }
};

subtest 'worker_shutdown_timeout' => sub {
    $site->configure(0, gate => 'max_concurrency=4');
    $node->configure(main => 'worker_shutdown_timeout 100ms;');
    $node->reload(drained => 20);

    my @requests = (start('HTTP/2', 'GET /proxy'), map { abandoned($_, 'GET /proxy') }
                    'HTTP/1.1', 'HTTP/2 with a reset', 'HTTP/2 with a closed connection');
    my ($old) = $node->worker_pids;

    $node->reload;
    ok(wait_at_most(sub { !kill 0, $old }, 20), 'the old worker exits');
    is(scalar(grep { is_closed($_) } @requests), 4, 'and ends its running requests, abandoned or not');
};

$site->await_counts(0, 0);
$site->finish;

done_testing;
