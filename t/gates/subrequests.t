#!/usr/bin/perl

# A subrequest that ends after its client has left frees no slot. This also tests what
# ngx_queues_api_gates_guard.c assumes of nginx. t/interop/http3.t has HTTP/3.

use strict;
use warnings;

use IO::Select;
use IO::Socket::INET;
use Test::More;

use NgxQueues::Enqueue 'queue';
use NgxQueues::Gates;
use NgxQueues::Http2 'frame';
use NgxQueues::SteppedApp;
use NgxQueues::Wait;

local $SIG{PIPE} = 'IGNORE';

my @CLIENTS = ('HTTP/1.1', 'HTTP/2 with a reset', 'HTTP/2 with a closed connection');
my $EXPIRED = "X-Accel-Expires: \@1\r\n";

my $other = NgxQueues::SteppedApp->new;
my $site = NgxQueues::Gates->new(gate => 'max_concurrency=2', workers => 1, http2 => 1,
    http => <<'END', locations => <<'END' =~ s/OTHER/$other->address/ger);
queues_redis_timeout 60s;
queues_queue acme/shop/copies;
proxy_cache_path %%DIR%%/cache keys_zone=cache:1m;
END
queues_wait o/p/app timeout=5m;
client_max_body_size 0;
proxy_read_timeout 5m;
proxy_cache_key $uri;
proxy_cache_use_stale updating;
location /other { proxy_pass http://OTHER; }
location /fatal {
    proxy_pass http://OTHER;
    proxy_set_header Content-Length "";
    proxy_pass_request_body off;
    proxy_intercept_errors on;
    error_page 404 = /close;
}
location /close { return 444; }
location /copy  { queues_enqueue acme/shop/copies; queues_auth off; }
location /note  { return 204; }
location /after { proxy_pass http://127.0.0.1:%%PORT%%/note; }
location /mirrored {
    mirror /other;
    proxy_pass http://APP;
    location /mirrored/unbuffered { proxy_pass http://APP; proxy_buffering off; }
    location /mirrored/twice      { proxy_pass http://APP; mirror /other; mirror /other; }
    location /mirrored/threads    { proxy_pass http://APP; proxy_cache cache; aio threads; }
    location /mirrored/stale {
        proxy_pass http://APP;
        proxy_cache cache;
        proxy_cache_background_update on;
        location /mirrored/stale/threads { proxy_pass http://APP; aio threads; aio_write on; }
    }
}
location /doomed {
    mirror /fatal;
    mirror_request_body off;
    proxy_buffering off;
    proxy_request_buffering off;
    post_action /after;
    proxy_pass http://APP;
    location /doomed/cancel { proxy_pass http://APP; queues_wait o/p/app client_abort=cancel; }
}
location @copied  { proxy_pass http://APP; mirror /copy; }
location /instant { proxy_pass http://APP; mirror /note; }
location /ssi {
    ssi on;
    proxy_pass http://APP;
    location /ssi/unbuffered { proxy_pass http://APP; proxy_buffering off; }
}
location /checked { proxy_pass http://APP; auth_request /other; }
END
my ($app, $node) = ($site->app, $site->node);
my $count = 0;

# With one worker, a later request's response shows that nginx has seen an event.

sub sync { return $node->client->get('/note') }

sub send_request {
    my ($client, $path, $body) = @_;

    my $uri = "$path?" . ++$count;
    my $method = $body ? 'POST' : 'GET';
    my $socket = IO::Socket::INET->new('127.0.0.1:' . ($client =~ m{HTTP/2} ? $node->h2_port : $node->port));

    if ($client =~ m{HTTP/2}) {
        my @fields = (':method' => $method, ':scheme' => 'http', ':path' => $uri, ':authority' => 'a');

        print {$socket} "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" . frame(4, 0, 0, '')
            . frame(1, $body ? 4 : 5, 1, pack '(x C/a C/a)*', @fields) . ($body ? frame(0, 1, 1, $body) : '');

    } else {
        print {$socket} "$method $uri HTTP/1.1\r\nHost: a\r\n"
                        . ($body ? 'Content-Length: ' . length($body) . "\r\n\r\n$body" : "\r\n");
    }

    return { client => $client, socket => $socket, uri => $uri };
}

sub start {
    my ($client, $path) = @_;

    return { %{ send_request($client, $path) }, upstream => $app->take };
}

sub start_mirrored {
    my ($client, $path) = @_;

    return { %{ start($client, $path // '/mirrored') }, mirror => $other->take };
}

sub leave {
    my ($request) = @_;

    if ($request->{client} =~ /reset/) {
        print { $request->{socket} } frame(3, 0, 1, pack 'N', 8);

    } else {
        close $request->{socket};
    }

    sync();

    return $request;
}

sub end_mirror {
    my ($request, %response) = @_;

    $other->respond($request->{mirror}, %response);
    sync();

    return $request;
}

sub begin_response {
    my ($request, $type, $text) = @_;

    print { $request->{upstream}{socket} } "HTTP/1.1 200 X\r\nContent-Type: $type\r\n\r\n", $text // 'first';
    sync();

    return $request;
}

sub is_closed { my ($peer) = @_; return scalar(() = IO::Select->new($peer->{socket})->can_read(0)) }
sub slots { return $site->metric('running_requests') }

# One test each. Both leave the slot free, and the request logged, which shows that it has ended.

sub ends_ok {
    my ($request, $name) = @_;

    my $has_ended = wait_at_most { is_closed($request->{upstream}) && !slots() } 20;

    close $request->{upstream}{socket};
    $site->logged($request->{uri});

    return ok($has_ended, "$name ends");
}

sub continues_ok {
    my ($request, $name, $finish) = @_;

    my $state = (is_closed($request->{upstream}) ? 'closed' : 'open') . ', slots: ' . slots();

    $finish ? $finish->() : $app->respond($request->{upstream});
    $site->logged($request->{uri});

    return is("$state, then " . slots(), 'open, slots: 1, then 0', "$name continues");
}

sub continues_until_write_ok {
    my ($request, $name) = @_;

    return continues_ok($request, "until its next write, $name", sub { print { $request->{upstream}{socket} } 'x' });
}

sub check_limit {
    my ($client) = @_;

    my (@running, @waiting);

    # Four requests wait, and each client leaves as soon as its request runs.

    push @running, start_mirrored($client) for 1, 2;
    push @waiting, { %{ send_request($client, '/mirrored') }, mirror => $other->take } for 1 .. 4;
    $site->await_counts(2, 4);

    for my $round (1 .. 3) {
        end_mirror(leave($_)) for @running;
        is(join(' ', slots(), map { is_closed($_->{upstream}) } @running), '2 0 0', "round $round keeps its slots");
        ok(!$app->has_connection, 'and no other request runs');
        $app->respond($_->{upstream}) for @running;
        $site->logged($_->{uri}) for @running;

        @running = map { $app->take } 1 .. (@waiting ? 2 : 0);

        for my $next (@running) {
            $next = { %{ (grep { $_->{uri} eq $next->{uri} } @waiting)[0] }, upstream => $next };
            @waiting = grep { $_->{uri} ne $next->{uri} } @waiting;
        }
    }

    return $site->await_counts(0, 0);
}

sub check_mirrors {
    my ($client) = @_;

    continues_ok(leave(end_mirror(start_mirrored($client))), 'if the mirror ends before the client leaves, it');
    continues_ok(leave(end_mirror(start_mirrored($client, '/doomed'), status => 404)), 'if it returns 444, it');

    my $request = leave(start_mirrored($client));

    close $request->{mirror}{socket};
    sync();
    continues_ok($request, 'if the mirror fails, it');

    $request = start_mirrored($client, '/mirrored/twice');

    my $second = $other->take;

    end_mirror(leave($request));
    continues_ok(end_mirror({ %$request, mirror => $second }), 'after two mirrors, it');

    $request = end_mirror(leave(start_mirrored($client)));
    continues_ok($request, 'until the application fails, it', sub { close $request->{upstream}{socket} });

    $request = leave(start_mirrored($client));
    $app->respond($request->{upstream});
    $site->await_counts(0, 0, 'a mirror that is still running holds no slot');
    end_mirror($request) if $client eq 'HTTP/1.1';
    ok($site->logged($request->{uri}), 'and the request ends as without a gate');

    for my $path (qw{/mirrored /mirrored/unbuffered}) {
        $request = end_mirror(leave(begin_response(start_mirrored($client, $path), 'text/csv')));

        # The first write to a closed HTTP/1.1 connection succeeds.
        continues_ok($request, "a download from $path", sub {
            wait_for { print { $request->{upstream}{socket} } 'x'; !slots() };
        });
    }

    ends_ok(end_mirror(leave(begin_response(start_mirrored($client), 'text/event-stream'))), 'an event stream');

    return ends_ok(end_mirror(start_mirrored($client, '/doomed/cancel'), status => 404),
                   'with client_abort=cancel, nginx decides, and it');
}

sub redirect {
    my ($request, $target) = @_;

    $app->respond($request->{upstream}, headers => "X-Accel-Redirect: $target\r\n");

    return $request;
}

sub check_redirects {
    my ($client) = @_;

    my $request = redirect(end_mirror(leave(start_mirrored($client))), '/next');

    $request->{upstream} = $app->take;
    sync();
    continues_ok($request, 'after a mirror and a redirect, it');

    $request = redirect(start_mirrored($client), '/next');
    $request->{upstream} = $app->take;
    continues_ok(end_mirror(leave($request)), "with an earlier location's mirror, it");

    $request = redirect(leave(start($client, '/')), '/instant');
    $request->{upstream} = $app->take;

    return continues_ok($request, 'with a mirror that starts after the client has left, it');
}

sub check_caches {
    my ($client) = @_;

    for my $path (qw{/mirrored/threads /mirrored/stale /mirrored/stale/threads}) {
        my $page = "$path/" . ++$count;
        my $first = $site->start($page);

        $other->serve;
        $app->serve(headers => $EXPIRED, body => 'x' x 100_000);
        response($first);
        $site->logged($page);

        # The stale page exceeds HTTP/2's window, so it is incomplete when the client leaves.

        my $request = end_mirror(leave(start_mirrored($client, $page)));

        continues_ok($request, "the update of $path", sub {
            $app->respond($request->{upstream}, headers => "X-Accel-Expires: 600\r\n", body => 'y' x 100_000);
        });

        next if $path !~ /stale/;

        my $next = $site->start($page);

        $other->serve;
        like(response($next)->{body}, qr/^y/, 'and is stored');
    }

    return;
}

sub check_includes {
    my ($client) = @_;

    for my $path (qw{/ssi /ssi/unbuffered}) {
        my $page = '<!--# include virtual="/other" -->' . 'x' x ($path eq '/ssi' ? 10_000 : 1);
        my $request = begin_response(start($client, $path), 'text/html', $page);
        my $include = $other->take;

        continues_until_write_ok(leave($request), "a page from $path");
    }

    return;
}

subtest "$_, six requests and two slots", \&check_limit, $_ for @CLIENTS;

for my $client (@CLIENTS) {
    subtest "$client, mirror", \&check_mirrors, $client;
    subtest "$client, X-Accel-Redirect", \&check_redirects, $client;
    subtest "$client, proxy_cache", \&check_caches, $client;
    subtest "$client, SSI", \&check_includes, $client;

    subtest "$client, auth_request" => sub {
        my $request = send_request($client, '/checked');

        $other->serve;
        continues_ok(leave({ %$request, upstream => $app->take }), 'it');
    };
}

subtest 'a mirror to queues_enqueue' => sub {
    queue($node->client, 'copies');

    my $copies = 0;

    for my $client (@CLIENTS) {
        my $request = { %{ send_request($client, '/', 'order') }, upstream => $app->take };

        # A redirect needs no new slot, so only the copy waits for Redis.

        $site->redis->stop;
        redirect($request, '@copied');
        $request->{upstream} = $app->take;
        leave($request);
        $site->redis->cont;
        $copies++;
        wait_for { queue($node->client, 'copies')->{counts}{visible} == $copies };
        continues_ok($request, "$client: after its copy is stored, it");
    }
};

sub write_until_full {
    my ($socket) = @_;

    $socket->blocking(0);

    return wait_for {
        1 while syswrite $socket, 'x' x 65_536;
        sync() for 1, 2;
        !IO::Select->new($socket)->can_write(0);
    };
}

subtest 'an upstream that needs its client ends with the request' => sub {
    my $request = begin_response(start_mirrored('HTTP/2', '/doomed'), 'text/csv');

    write_until_full($request->{upstream}{socket});
    ends_ok(end_mirror($request, status => 404), 'a download that waits for flow control');

    my $socket = IO::Socket::INET->new('127.0.0.1:' . $node->port);

    print {$socket} "POST /doomed/upload HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000000\r\n\r\nfirst";
    $request = { upstream => $app->take(body => 0), mirror => $other->take };
    write_until_full($socket);
    end_mirror($request, status => 404);
    ok($site->logged('/doomed/upload'), 'an incomplete upload ends');
    $site->await_counts(0, 0);
};

subtest 'a reload' => sub {
    my @requests = map { end_mirror(leave(start_mirrored($_))) } @CLIENTS[ 1, 2 ];
    my ($old) = $node->worker_pids;

    $site->configure(0, gate => 'max_concurrency=3');
    $node->configure(main => 'worker_shutdown_timeout 100ms;');
    $node->reload;
    $site->await_counts(2, 0, "the old worker's requests keep their slots");
    $app->respond($_->{upstream}) for @requests;
    ok(wait_at_most(sub { !kill 0, $old }, 20), 'it exits when the application has responded');
};

subtest 'worker_shutdown_timeout' => sub {
    my @requests = map { end_mirror(leave(start_mirrored($_, '/doomed')), status => 404) } @CLIENTS;
    my ($old) = $node->worker_pids;

    $node->reload;
    ok(wait_at_most(sub { !kill 0, $old }, 20), 'the old worker exits');
    ok($site->logged($_->{uri}), "$_->{client}: the request has ended") for @requests;
};

$site->finish;

done_testing;
