#!/usr/bin/perl

# What the sender of a "reply=" request sees, with a pull worker.

use strict;
use warnings;

use Digest::SHA qw/hmac_sha256_hex sha256_hex/;
use IO::Compress::Gzip 'gzip';
use MIME::Base64 'encode_base64';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Clock;
use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project app_target queue subscription/;
use NgxQueues::Filler 'random_text';
use NgxQueues::Metrics;
use NgxQueues::Process qw/slurp spurt temp_dir free_port/;
use NgxQueues::Replies qw/take reply waiting outcomes summary/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $dir = temp_dir();
my $clock = NgxQueues::Clock->new;
my $app = NgxQueues::Endpoint->new(plain => 1);
my %port = map { $_ => free_port() } qw/named twin/;
my $jobs = 'queues_enqueue acme/shop/jobs request reply=5m status=202';

spurt("$dir/github", "secret\n", 0600);
mkdir "$dir/backlog";

my $http = <<"END";
queues_redis_timeout 60s;
queues_signature hub github secret_file=$dir/github;
queues_backlog_path $dir/backlog min_free=0;
queues_queue acme/shop/jobs retention=1h deduplication_window=1h;
queues_queue acme/shop/archive;
queues_queue acme/shop/pushed push=app max_message_size=1k;
queues_queue acme/shop/fair fair_groups=on;
queues_queue acme/shop/jobs.fifo;
queues_queue acme/other/jobs;
server { listen 127.0.0.1:$port{named}; server_name other; location /jobs { $jobs; } }
server { listen 127.0.0.1:$port{twin}; server_name localhost; location /jobs { $jobs; } }
END
my $locations = app_target($app) . <<"END";
location /jobs { $jobs; gzip on; gzip_types text/csv; }
location /brief { queues_enqueue acme/shop/jobs request reply=1ms reply_ttl=1m
    status=200 body=id:\$queues_message_id; }
location /cookies { $jobs header=Cookie deduplication_id=\$http_x_id;
    error_page 409 503 = \@direct; }
location /renamed { rewrite ^ /jobs last; }
location /pretty/ { rewrite ^/pretty/(.*) /jobs?ezgh-reply=\$1 last; }
location /limited { $jobs; queues_rate_limit queue=1r/m burst=2; }
location /mirrored { mirror /jobs; proxy_pass http://127.0.0.1:%%PORT%%/metrics; }
location /signed { queues_enqueue acme/shop/pushed request reply=5m verify=hub
    copy=archive; }
location /fair { queues_enqueue acme/shop/fair request reply=5m group_id=\$arg_g; }
location /fifo { queues_enqueue acme/shop/jobs.fifo request reply=5m group_id=\$arg_g
    deduplication_id=\$http_x_id; }
location ~ ^/(?<any>created)\$ { queues_enqueue acme/shop/created request reply=5m
    group_id=\$arg_g; }
location /other { queues_enqueue acme/other/jobs request reply=5m; }
location \@direct { return 200 direct; }
location = /metrics { queues_metrics; }
END

my $server = $clock->run(sub {
    NgxQueues::Server->new(http => $http, server => $locations, http2 => 1,
                           keys => [sha256_hex('second') . ' second * *']);
});
my $client = $server->client(timeout => 60);
my $anyone = $server->client(timeout => 60, key => undef);
my %async = (Prefer => 'respond-async');

queue($client, $_) for qw/jobs archive fair jobs.fifo/;
subscription($client, 'pushed');

sub submit {
    my ($path, $body, %headers) = @_;

    return $client->post($path, $body, headers => { %async, %headers });
}

sub url { return submit(@_)->{headers}{location} // die "no reply URL\n" }
sub look { return $anyone->get($_[0], headers => \%async) }
sub asked { return $_[0]{attributes}{'ezgh.reply'} }

sub configure {
    $server->configure(@_);

    return $server->reload(drained => 60);
}

# Returns the sender's response to this reply, and the response of its URL.

sub exchange {
    my ($path, %reply) = @_;

    my $request = $client->start(POST => $path, 'a');
    my $url = url($path, 'a');

    reply($client, $_, %reply) for take($client, 'jobs', 2);

    return $client->wait_all([$request], 60), look($url), $url;
}

subtest 'without a reply in time' => sub {
    my $response = $client->post('/brief/a%20b?c=d', 'a');
    my $url = $response->{headers}{location};
    my ($message) = take($client, 'jobs');

    is(summary($response), "200 id:$message->{messageId}", 'the usual response');
    like($url, qr{^/brief/a%20b\?ezgh-reply=[\w-]+\z}, 'has the URL');
    like(asked($message), qr/^[0-9a-f]{32}:1:60000\z/, 'the attribute');
    is(summary($anyone->get($url)), qq(202 {"messageId":"$message->{messageId}"}),
       'the URL needs no credential, and gives 202');

    reply($client, $message);
    is(summary(look($url)), '200 re: a', 'then the reply');

    $clock->advance(61);
    is(summary(look($url)), '410 reply_gone', 'for reply_ttl=');

    $url = url('/jobs', 'a');
    $client->post('/v1/receipts/ack',
                  { receiptHandles => [(take($client, 'jobs'))[0]{receiptHandle}] });
    is(summary(look($url)), '410 reply_gone', 'a plain ack stores no reply');

    like(url('/renamed', 'a'), qr{^/renamed\?}, "the URL has the client's path");
    like(url('//x/../jobs', 'a'), qr{^/\.//x/}, 'and never names a host');
    take($client, 'jobs', 2);
};

subtest 'Prefer' => sub {
    for (['wait=7', 7000], ['wait=301', 300_000], ['respond-async', 0],
         ['respond-async, WAIT = "9";x', 9000], ['wait=0, wait=5', 0],
         ['a="b, wait=1", wait=soon, return=minimal', 300_000])
    {
        my ($prefer, $wait) = @$_;
        my $request = $client->start(POST => '/jobs', 'a', headers => { Prefer => $prefer });

        like(asked(take($client, 'jobs')), qr/:$wait:600000\z/, $prefer);
        $request->close;
    }

    waiting($client, 0);
};

subtest 'headers' => sub {
    my %caching = map { $_ => 'x' } qw/Age Cache-Control CDN-Cache-Control ETag Expires
                                       Last-Modified Pragma Surrogate-Control/;
    my %headers = (%caching, 'Set-Cookie' => 'a=b', Location => '/next',
                   'Clear-Site-Data' => '"cookies"',
                   'Content-Type' => 'text/csv; charset=latin1');
    my ($direct, $fetched, $url) = exchange('/cookies', status => 303, headers => \%headers);

    is(summary($_), '303 re: a', 'the status and body') for $direct, $fetched;
    is_deeply({ map { $_ => $direct->{headers}{ lc $_ } } keys %headers }, \%headers,
              'the sender gets all headers');

    delete @{ $fetched->{headers} }{qw/server date connection/};
    is_deeply($fetched->{headers}, {
        'cache-control' => 'no-store', 'content-security-policy' => 'sandbox',
        'x-content-type-options' => 'nosniff', 'content-length' => 5,
        'content-type' => $headers{'Content-Type'}, location => '/next',
    }, 'the URL sets no cookie, and is not cached');

    my $head = $anyone->head($url);

    is("$head->{status} $head->{headers}{'content-length'} $head->{body}", '303 5 ', 'HEAD');
    unlike($server->error_log, qr/dropped the Set-Cookie/, 'no warning so far');
    is((exchange('/jobs', headers => \%headers))[0]{headers}{'set-cookie'}, undef,
       'Set-Cookie needs header=Cookie') for 1, 2;
    is(scalar(() = $server->error_log =~ /\[warn\].*dropped the Set-Cookie.*header=Cookie/g), 1,
       'one warning gives that fix');
    is((exchange('/jobs'))[0]{headers}{'content-type'}, undef, 'no type is invented');

    for my $status (204, 304) {
        my ($response) = exchange('/jobs', status => $status, body => '');

        is_deeply([summary($response), $response->{headers}{'content-length'}],
                  ["$status ", undef], "status $status");
    }

    gzip(\('a,b' x 100), \my $compressed);
    $url = (exchange('/jobs', bodyEncoding => 'base64', body => encode_base64($compressed, ''),
        headers => { 'Content-Type' => 'text/csv', 'Content-Encoding' => 'gzip' }))[2];
    ok($anyone->get($url, headers => { 'Accept-Encoding' => 'gzip' })->{body} eq $compressed,
       'a compressed body is not compressed again');
};

subtest "the module's metrics do not show the application's errors" => sub {
    my $metrics = NgxQueues::Metrics->new($client);
    my $name = 'queues_messages_sent_total{api="queues"}';
    my $sent = $metrics->value($name);

    is(summary((exchange('/cookies', status => 503))[0]), '503 re: a',
       'which reach the sender, and no fallback');
    is($metrics->value($name), $sent + 2, 'both messages count as sent');
    unlike($metrics->scrape, qr/^queues_requests_total.*status="5/m, 'no 5xx');
};

subtest 'verify=, copy= and HTTP/2' => sub {
    my %signed = ('X-Hub-Signature-256' => 'sha256=' . hmac_sha256_hex('a', 'secret'));
    my %h2 = (port => $server->h2_port, timeout => 60);

    $app->on('*', { status => 404, echo => 1, headers => ['X-A' => 1, 'X-A' => 2] });

    my $response = NgxQueues::Client::h2(%h2, path => '/signed', body => 'a',
                                         headers => \%signed);

    is(summary($response), '404 a', "the application's response");
    like($response->{head}, qr/^x-a: 1\r\nx-a: 2\r$/m, 'with its repeated header');
    is(asked(take($client, 'archive')), undef, 'the copy asks for no reply');
    is(summary($anyone->post('/signed', 'b', headers => \%signed)), '401 unauthenticated',
       'a forged request');

    $app->on('*', { echo => 1 });
    is(summary(NgxQueues::Client::h2(%h2, path => url('/signed', 'a', %signed))), '200 a',
       'the URL needs no signature');

    $app->on('*', { body => 'x' x 1025 });
    is(summary($anyone->post('/signed', 'a', headers => \%signed)), '502 reply_too_large',
       'a response above max_message_size');
};

subtest 'a mirrored request' => sub {
    $client->post('/mirrored', 'a');
    is(asked(take($client, 'jobs')), undef, 'asks for no reply');
};

subtest 'tokens' => sub {
    my @urls = map { url('/jobs', 'same') } 1, 2;
    my @messages = take($client, 'jobs', 2);
    my ($token) = $urls[0] =~ /=(.*)/;
    my $invalid = outcomes($client)->{invalid_token};

    isnt(asked($messages[0]), asked($messages[1]), 'equal requests have different owners');

    reply($client, $messages[0], body => 'first');
    is(look($urls[1])->{status}, 202, "a token does not get another request's reply");
    is(summary(look($urls[0])), '200 first', 'but its own');

    is(summary(look("/$_?ezgh-reply=$token")), '404 not_found', "at /$_") for qw/cookies other/;
    is(summary(NgxQueues::Client->new(port => $port{$_})->get($urls[0])), '404 not_found',
       "at the $_ server") for sort keys %port;

    my @altered = ('', "${token}A", substr($token, 0, -1), $token x 9, map {
        $token =~ s/^.{$_}\K(.)/$1 eq 'A' ? 'B' : 'A'/er } 0 .. length($token) - 1);

    is(scalar(grep { look("/jobs?ezgh-reply=$_")->{status} != 404 } @altered), 0, 'altered');
    is(outcomes($client)->{invalid_token}, $invalid + 4 + @altered, 'all are counted');

    my $secret = slurp($server->{secret_file});

    for (['n' x 40 . "\n$secret", '200 first', 'a rotation'],
         ['n' x 40 . "\n", '404 not_found', "the secret's removal"], [$secret, '200 first', 'its return'])
    {
        spurt($server->{secret_file}, $_->[0], 0600);
        configure();
        is(summary(look($urls[0])), $_->[1], "after $_->[2]");
    }

    my $request = $anyone->start(GET => $urls[1]);

    waiting($client, 1);
    $request->close;
    waiting($client, 0);

    like($server->error_log, qr/request: "GET \/jobs\?ezgh-reply=\*\*\* /, 'logs mask a token');
    unlike($server->error_log . $server->access_log, qr/ezgh-reply=[\w-]/, 'always');

    is(summary(look($urls[0] =~ s{/jobs\?ezgh-reply=}{/pretty/}r)), '200 first', 'a rewrite can supply the token');
    ok(wait_for(sub { $server->access_log =~ m{"GET /pretty/\*\*\* } }), 'which is masked there too');

    $clock->advance(3600 + 43_200);
    is(summary(look($urls[0])), '410 reply_gone',
       'a token outlasts the retention and the longest attempt');
    $clock->advance(602);
    is(summary(look($urls[0])), '404 not_found', 'and expires reply_ttl= later');
};

subtest 'rate limits' => sub {
    my $url = url('/limited', 'a');

    is(look("${url}A")->{status}, 404, 'an invalid token takes nothing from the limit');
    is(join(' ', map { look($url)->{status} } 1, 2), '202 429', 'a valid one does');
    take($client, 'jobs');
};

subtest 'duplicates' => sub {
    my %same = ('X-Id' => 'one', Cookie => 'user=1');
    my @requests = map { $client->start(POST => '/cookies', 'a', headers => \%same) } 1 .. 3;

    my $others_conflict = sub {
        is_deeply([map { summary($_) }
                       submit('/cookies', 'b', %same), submit('/cookies?a', 'a', %same),
                       $client->put('/cookies', 'a', headers => \%same),
                       map { submit('/cookies', 'a', %same, @$_) } [Cookie => 'user=2'],
                           [Host => 'other'], [Authorization => 'Bearer second']],
                  [('409 idempotency_conflict') x 6], "other owners get 409 $_[0]");
    };

    waiting($client, 3);
    $others_conflict->('while it is pending');

    reply($client, take($client, 'jobs'));
    is(summary($_), '200 re: a', 'the same owner gets the reply')
        for @requests, submit('/cookies', 'a', %same);
    $others_conflict->('after the reply');
    is(outcomes($client)->{conflict}, 12, 'which is counted');
};

subtest 'deduplication by content, in a queue that the API has created' => sub {
    for my $kind (qw/standard fifo/) {
        for my $by_content (JSON::PP::true, JSON::PP::false) {
            my $path = $kind eq 'fifo' ? '/created?g=a' : '/created';

            $client->post(project . '/queues', { name => 'created', kind => $kind,
                contentBasedDeduplication => $by_content,
                $kind eq 'fifo' ? () : (deduplicationWindowSeconds => 3600) });

            my @urls = map { url($path, 'a') } 1, 2;
            my @messages = take($client, 'created', $by_content ? 1 : 2);

            reply($client, $messages[0]);
            is(look($urls[1])->{status}, $by_content ? 200 : 202, "$kind, $by_content");
            isnt(asked($messages[0]), asked($messages[1]), 'random owners') if !$by_content;
            is(submit($path, 'a', Authorization => 'Bearer second')->{status},
               $by_content ? 409 : 202, 'another owner');

            $client->delete(project . '/queues/created');
            is(summary(look($urls[0])), '410 reply_gone', 'a deleted queue');
        }
    }
};

sub every_kind {
    my ($label) = @_;

    for ([jobs => '/jobs'], [fair => '/fair'], ['jobs.fifo' => '/fifo']) {
        my ($queue, $path) = @$_;
        my @bodies = map { "$label $_ " x 20_000 } 1, 2;
        my $request = $client->start(POST => "$path?g=a", $bodies[0]);
        my $url = url("$path?g=" . 'b' x 128, $bodies[1]);

        is(look($url)->{status}, 202, "$queue: pending");
        reply($client, $_) for take($client, $queue, 2);
        ok(summary($request) eq "200 re: $bodies[0]", "$queue: the sender's reply");
        ok(summary(look($url)) eq "200 re: $bodies[1]", "$queue: the URL's reply");
    }

    return;
}

subtest 'groups and FIFO queues' => sub { every_kind('plain') };

for my $mode (qw/compress disk/) {
    subtest "queues_backlog $mode" => sub {
        configure(http => "$http queues_backlog acme/shop $mode after=0;");
        every_kind($mode);

        my $form = $mode eq 'disk' ? 'file' : 'record';

        is(NgxQueues::Metrics->new($client)->value(qq(queues_backlog_packed_total{form="$form"})),
           6, 'the messages were packed');
    };
}

subtest 'bounds' => sub {
    configure(http => "$http queues_worker_buffer_limit 1m;", connections => 100);

    my $url = url('/jobs', 'url');
    my @readers = map { $anyone->start(GET => $url) } 1, 2;

    waiting($client, 2);
    is($anyone->get($url)->{status}, 202, 'a third request for a URL does not wait');

    # Together these bodies exceed the buffer limit, which a waiter must not use.

    my @bodies = map { $_ <= 6 ? $_ . random_text(220_000) : $_ } 1 .. 48;
    my @senders = map { $client->start(POST => '/jobs', $_) } @bodies;

    waiting($client, 50);

    my @flood = map { $client->post('/jobs', 'flood') } 1 .. 20;

    is(scalar(grep { $_->{status} == 202 && $_->{headers}{location} } @flood), 20,
       'nor does any above half of worker_connections');
    is(outcomes($client)->{limited}, 21, 'they are counted');

    my @messages = take($client, 'jobs', 69);

    is(scalar(grep { asked($_) =~ /:0:/ } @messages), 21, 'and their messages say so');

    reply($client, $_) for @messages;
    is(summary($_), '200 re: url', 'a waiting URL gets its reply') for @readers;
    is(scalar(grep { summary($senders[$_]) eq "200 re: $bodies[$_]" } 0 .. $#bodies), 48,
       'and so does each sender');
    is(summary((exchange('/jobs'))[0]), '200 re: a', 'then requests wait again');
};

subtest 'a Redis outage' => sub {
    my $url = url('/jobs', 'a');
    my $request = $client->start(POST => '/cookies', 'b');

    waiting($client, 1);
    is_deeply([$server->redis->check], [], 'the data is consistent until then');
    $server->redis->shutdown;

    is(summary(look($url)), '503 unavailable', 'a reply URL reports it');

    $server->signal('QUIT');
    is(summary($request) =~ s/ .*//r, 202, 'a stored request gets no error or fallback');
};

$server->finish;

done_testing;
