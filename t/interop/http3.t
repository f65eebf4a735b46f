#!/usr/bin/perl

# HTTP/3, with aioquic. It differs from the other versions in how a client cancels a
# request, names the host, and ends a body. "make current-test" has an nginx for this.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';
use JSON::XS qw/decode_json encode_json/;
use List::Util 'pairmap';
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Gates;
use NgxQueues::Metrics;
use NgxQueues::Process qw/spawn reap stop free_port temp_dir spurt slurp/;
use NgxQueues::Pubsub;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sigv4 'signed';
use NgxQueues::SteppedApp;
use NgxQueues::Tls;
use NgxQueues::Toolchains 'python_env';
use NgxQueues::Wait;

if (qx{$ENV{TEST_NGINX_BINARY} -V 2>&1} !~ /--with-http_v3_module/) {
    die "this nginx lacks HTTP/3\n" if $ENV{REQUIRE_HTTP3};
    plan(skip_all => "needs nginx's --with-http_v3_module");
}

my $top = $NgxQueues::Process::top;
my $python = python_env('t/interop/http3');
my $dir = temp_dir();
my $tls = NgxQueues::Tls->new;
my $files = $tls->files('localhost');
my $port = free_port();
my $listen = "listen 127.0.0.1:$port quic reuseport;"
             . " ssl_certificate $files->{certificate}; ssl_certificate_key $files->{key};";
my $authority = 'shop.example.com:8443';
my $requests = 0;

# A request with a body is a POST, which has no Content-Length unless "headers" does.
# With "cancel", it is cancelled from the start.

sub start {
    my ($uri, %options) = @_;

    my %headers = %{ delete $options{headers} // {} };
    my @headers = (':method' => defined $options{body} ? 'POST' : 'GET', ':scheme' => 'https',
                   ':authority' => $authority, ':path' => $uri, %headers);
    my $out = "$dir/response" . $requests++;

    return { out => $out, pid => spawn({ out => $out }, $python, "$top/t/interop/http3/client.py",
        $port, $tls->ca, encode_json({ %options, headers => [ pairmap { [ lc $a, "$b" ] } @headers ] })) };
}

sub result {
    my ($request) = @_;

    (reap($request->{pid}, 30) // 1) == 0 or die 'no response: ', slurp($request->{out}), "\n";

    return decode_json(slurp($request->{out}));
}

sub request { my @arguments = @_; return result(start(@arguments)) }

sub cancel {
    my ($request) = @_;

    kill USR1 => $request->{pid};

    return wait_for { slurp($request->{out}) =~ /^cancelled$/m };
}

sub status_in_log {
    my ($server, $uri) = @_;

    return wait_at_most { ($server->access_log =~ m{ \Q$uri\E HTTP/3\.0" (\d+)})[0] } 20;
}

subtest 'a gate' => sub {
    my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', server => $listen, locations => <<'END');
proxy_buffering off;
proxy_read_timeout 5m;
location /kept   { queues_wait o/p/app timeout=5m; proxy_pass http://APP; proxy_request_buffering off; }
location /cancel { queues_wait o/p/app client_abort=cancel; proxy_pass http://APP; }
END
    my $app = $site->app;
    my $holder = $site->start('/holder');
    my $running = $app->take;
    my @waiting = (start('/get'), start('/post', body => 'pay'), start('/kept/post', body => 'pay'));

    $site->await_counts(1, 3);
    cancel($_) for @waiting;
    push @waiting, start('/early', body => 'pay', cancel => 1);

    like($site->logged($_), qr/^499 abandoned /, "$_ ends while it waits") for qw{/get /post /kept/post /early};
    $site->await_counts(1, 0, 'they lose their places');

    my $kept = start('/kept/running', body => 'pay');

    $site->await_counts(1, 1);
    $app->respond($running);
    response($holder);
    $running = $app->take;
    is($running->{uri}, '/kept/running', 'and never run');
    cancel($kept);

    my $next = start('/next');

    $site->await_counts(1, 1, 'a running request keeps its slot');
    $app->respond($running);
    $app->serve;
    is(result($next)->{body}, '/next', 'until the application responds');

    for my $case ([ '/poll', 1 ], [ '/upload', 1, 'pay' ], [ '/cancel', 0 ]) {
        my ($uri, $slots, $body) = @$case;

        push @waiting, start($uri, body => $body);
        $running = $app->take;
        cancel($waiting[-1]);
        $site->await_counts($slots, 0, "$uri holds $slots after its client has cancelled it");
        $app->respond($running);
        $site->logged($uri);
    }

    for my $case ([ '/events', 'text/event-stream' ], [ '/events/post', 'text/event-stream', 'prompt' ],
                  [ '/kept/events', 'text/event-stream', 'prompt' ], [ '/download', 'text/csv' ])
    {
        my ($uri, $type, $body) = @$case;

        push @waiting, start($uri, body => $body, headers => { $body ? ('Content-Length' => length $body) : () },
                             report_data => 1);
        $running = $app->take;
        print { $running->{socket} } "HTTP/1.1 200 OK\r\nContent-Type: $type\r\n\r\nfirst";
        wait_for { slurp($waiting[-1]{out}) =~ /^data$/m };
        cancel($waiting[-1]);
        print { $running->{socket} } 'next' if $type eq 'text/csv';
        like($site->logged($uri), qr/^200 /, "$uri ends " . ($type eq 'text/csv' ? 'at its next write' : 'while idle'));
        $site->await_counts(0, 0);
    }

    $app->down;

    my $reconnecting = start('/reconnecting', body => 'pay');

    wait_for { $site->node->error_log =~ /connect\(\) failed/ };
    cancel($reconnecting);
    like($site->logged('/reconnecting'), qr/^499 /, 'a request also ends while it reconnects');

    stop($_->{pid}, 'TERM', 10) for @waiting, $kept, $reconnecting;
    $site->finish;
};

subtest 'a gate with a mirror' => sub {
    my $mirror = NgxQueues::SteppedApp->new;
    my $site = NgxQueues::Gates->new(gate => 'max_concurrency=1', workers => 1, server => $listen,
                                     locations => <<"END");
queues_wait o/p/app timeout=5m;
proxy_buffering off;
proxy_read_timeout 5m;
location /mirrored { mirror /mirror; proxy_pass http://APP; }
location = /mirror { proxy_pass http://${\ $mirror->address }; }
END
    my $app = $site->app;
    my %leave = (cancels => \&cancel, closes => sub { stop($_[0]{pid}, 'TERM', 10) });

    for my $way (sort keys %leave) {
        for my $ending (qw/responds hangs/) {
            my $uri = "/mirrored/$way/$ending";
            my $request = start($uri);
            my ($running, $copy) = ($app->take, $mirror->take);

            $leave{$way}->($request);
            $mirror->respond($copy) if $ending eq 'responds';
            $site->gate;
            is($site->metric('running_requests'), 1, "if the client $way and the mirror $ending, the slot is kept");
            $app->respond($running);
            ok($site->logged($uri), 'the request ends when the application responds');
            $site->await_counts(0, 0);
            stop($request->{pid}, 'TERM', 10) if $way eq 'cancels';
        }
    }

    for my $case ([ cancels => 'text/event-stream' ], [ closes => 'text/event-stream' ], [ closes => 'text/csv' ]) {
        my ($way, $type) = @$case;
        my $uri = "/mirrored/$way/$type";
        my $request = start($uri, body => 'prompt', report_data => 1);
        my ($running, $copy) = ($app->take, $mirror->take);

        print { $running->{socket} } "HTTP/1.1 200 OK\r\nContent-Type: $type\r\n\r\nfirst";
        wait_for { slurp($request->{out}) =~ /^data$/m };
        close $copy->{socket};
        $site->gate;
        $leave{$way}->($request);

        if ($type eq 'text/csv') {
            $site->gate;
            is($site->metric('running_requests'), 1, 'a download keeps its slot until its next write');
            print { $running->{socket} } 'next';
        }

        like($site->logged($uri), qr/^200 /, "$type ends if its mirror has failed and its client $way");
        $site->await_counts(0, 0);
        stop($request->{pid}, 'TERM', 10) if $way eq 'cancels';
    }

    my $request = start('/old');
    my $running = $app->take;
    my ($old) = $site->node->worker_pids;

    $leave{closes}->($request);
    $site->node->reload;
    $site->await_counts(1, 0, "an old worker's request keeps its slot after its connection has closed");
    $app->respond($running);
    ok(wait_at_most(sub { !kill 0, $old }, 20), 'and that worker exits');
    $site->finish;
};

spurt("$dir/sqs", "KEY secret-of-this-test app * *\n");
spurt("$dir/hook.secret", my $hook_secret = 'h' x 32, oct 600);

my $app = NgxQueues::SteppedApp->new;
my $server = NgxQueues::Server->new(workers => 2, server => $listen, http => <<"END", locations => <<"END");
queues_sqs_credentials $dir/sqs;
queues_signature hook hmac secret_file=$dir/hook.secret header=X-Signature "text={url}{body}";
queues_queue acme/shop/inbox push=app;
queues_queue acme/shop/render;
END
queues_auth off;
location /v1/          { queues_api; queues_auth off; }
location /v1/projects/ { queues_pubsub_api acme; queues_auth off; }
location /api/         { queues_queen_api acme/shop; queues_auth off; }
location = /           { queues_auth on; queues_sqs_api acme/shop; }
location = /metrics    { queues_metrics; queues_auth off; }
location /render       { queues_enqueue acme/shop/render request reply=60s; }
location /inbox        { queues_enqueue acme/shop/inbox request; }
location /signed       { queues_enqueue acme/shop/inbox request verify=hook; }
location /mirrored     { mirror /inbox; proxy_pass http://127.0.0.1:%%PORT%%/empty; }
location /empty        { return 204; }
location = /_app {
    internal;
    queues_push_target app acme/shop/* unwrap;
    proxy_set_header Host \$http_host;
    proxy_pass http://${\ $app->address };
}
END

$server->wait_for_project('acme/shop');

subtest 'long polls and replies' => sub {
    my $metrics = NgxQueues::Metrics->new($server->client);
    my $queue = NgxQueues::Queue->new($server, project => 'acme/shop');
    my $pubsub = NgxQueues::Pubsub->new($server, project => 'shop');
    my $queen = NgxQueues::Queen->new($server);

    $pubsub->topic('orders');
    $pubsub->sub('billing', 'orders');
    $queen->configure('events');

    my %bodies = ($queue->path('/messages/receive')               => '{"waitSeconds": 20}',
                  '/v1/projects/shop/subscriptions/billing:pull' => '{"maxMessages": 1}',
                  '/api/v1/pop/queue/events?autoAck=true&wait=true&timeout=60000' => undef,
                  '/render' => 'January');

    for my $uri (sort keys %bodies) {
        my $request = start($uri, body => $bodies{$uri}, headers => { 'Content-Type' => 'application/json' });

        wait_for { $metrics->scrape =~ /^queues_(?:parked_requests|reply_waiting_requests)\S* 1$/m };
        cancel($request);
        is(status_in_log($server, $uri), 499, $uri =~ s/\?.*//r);
        stop($request->{pid}, 'TERM', 10);
    }

    $queen->push('events', 'kept');

    my $pop = '/api/v1/pop/queue/events?batch=1';
    my $early = start($pop, cancel => 1);

    is(status_in_log($server, $pop), 499, 'a cancelled pop that finds a message');
    stop($early->{pid}, 'TERM', 10);
    like(request("$pop&wait=true")->{body}, qr/"kept"/, 'gives it back, and the earlier one has not acknowledged it');
};

subtest 'the host has its port' => sub {
    my $signature = hmac_sha256_hex("https://$authority/signed?a=1event", $hook_secret);

    for my $uri ('/inbox', '/signed?a=1', '/mirrored') {
        my $response = request($uri, body => 'event', headers => { 'X-Signature' => $signature });

        like($response->{status}, qr/^2/, "POST $uri") or next;
        like($app->serve->{head}, qr/^Host: \Q$authority\E\r$/m, 'its replay');
    }

    my $signed = signed(id => 'KEY', secret => 'secret-of-this-test', body => '{"QueueName": "inbox"}',
                        headers => { Host => $authority, 'X-Amz-Target' => 'AmazonSQS.GetQueueUrl',
                                     'Content-Type' => 'application/x-amz-json-1.0' });

    delete $signed->{headers}{Host};
    like(request('/', %$signed{qw/body headers/})->{body}, qr{"https://\Q$authority\E/\d+/inbox"},
         'SigV4, and a queue URL');
};

subtest 'bodies' => sub {
    for my $body ('', 'short', 'long' x 25_000) {
        for my $headers ({}, { 'Content-Length' => length $body }) {
            request('/inbox', body => $body, headers => $headers);
            ok($app->serve->{body} eq $body, length($body) . ' bytes ' . (%$headers ? 'with' : 'without') . ' a length');
        }
    }
};

$server->finish;

subtest 'the printed configurations pass on the host' => sub {
    my %printed = ((map { $_ => slurp("$top/docs/examples/$_") } qw/inbox.conf stripe.conf/),
                   'replies.md' => block('docs/requests/replies.md', qr/queues_push_target renderer/));

    for my $name (sort keys %printed) {
        my $text = $printed{$name} =~ s/127\.0\.0\.1:300\d/$app->address/ger;

        $text =~ s/\blisten [^;]+;/$listen location \/site { proxy_pass http:\/\/${\ $app->address }; }/;

        my $site = NgxQueues::Server->new(http => $text, start => 0);

        spurt($site->dir . '/stripe.secret', "whsec_$hook_secret\n", oct 600);
        $site->start;

        my $request = start('/site');

        like($app->serve->{head}, qr/^Host: shop\.example\.com\r$/m, $name);
        result($request);
        $site->finish;
    }
};

done_testing;
