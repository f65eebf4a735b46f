#!/usr/bin/perl

# Which requests are spooled, what their senders get, and how they are counted.

use strict;
use warnings;

use List::Util 'pairmap';
use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project queue/;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Spool;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $token = temp_dir() . '/token';
my $app = NgxQueues::Endpoint->new(plain => 1);
my %sqs = NgxQueues::Sqs::server_options();
my $inbox = 'queues_enqueue acme/shop/inbox';
my $queen = 'rewrite (/api/v1/.*) $1 break; queues_queen_api acme/shop;';
my $fallback = 'error_page 413 503 = @fallback;';
my $if = 'if ($host) { add_header X-If 1; }';
my $except = 'limit_except GET { allow all; }';
my $push = { items => [{ queue => 'log', payload => 1 }] };

spurt($token, "right\n", oct 600);

my $spool = NgxQueues::Spool->new(workers => 1, parameters => 'min_free=0 max_size=400k',
                                  http => <<"HTTP", server => <<"SERVER");
$sqs{http}
queues_signature token token secret_file=$token header=X-Token;
queues_queue acme/shop/small max_message_size=1k retention=10m;
queues_queue acme/shop/large;
queues_queue acme/shop/replies;
queues_queue acme/shop/counted;
limit_req_zone \$uri zone=once:1m rate=1r/m;
log_format outcome '\$status [\$queues_message_id] [\$queues_error]';
HTTP
location = /ok { $inbox status=200; access_log %%DIR%%/outcome.log outcome; }
location = /empty { $inbox status=204; }
location = /body { $inbox status=201 body=<\$arg_a:\$queues_message_id> type=text/xml; }
location = /verified { $inbox verify=token; }
location = /rate { $inbox; queues_rate_limit queue=1r/m; }
location = /limit_req { $inbox; limit_req zone=once; }
location = /denied { $inbox; deny all; }
location = /fallback { $inbox; $fallback }
location = /fallback/off { $inbox; $fallback queues_spool off; }
location = /small { queues_enqueue acme/shop/small delay=\$arg_delay; }
location = /large { queues_enqueue acme/shop/large; $fallback }
location = /reply { queues_enqueue acme/shop/replies request reply=0; }
location = /undeclared { queues_enqueue acme/shop/undeclared; }
location = /counted { queues_enqueue acme/shop/counted; }
location = /mirrored { mirror /inbox; proxy_pass http://127.0.0.1:%%PORT%%/app; }
location = /leaves/inbox { mirror /seen; $inbox; }
location /leaves/queen/ { mirror /seen; $queen }
location = /leaves/mirror { mirror /inbox; proxy_pass http://127.0.0.1:@{[ $app->port ]}/held; }
location = /seen { proxy_pass http://127.0.0.1:@{[ $app->port ]}; }
location = /app { return 200 app; }
location \@fallback { return 200 fallback; }
location = /api/v1/push { $except queues_queen_api acme/shop; }
location /sqs/ { queues_sqs_api acme/shop; }
location /v1/projects/ { queues_pubsub_api acme; }
@{[ pairmap { "location /$a/ { $b
    location /$a/if { $if $inbox; }
    location /$a/except { $except $inbox; }
    location /$a/queen/ { $if $queen }
}" } on => '', off => 'queues_spool off;' ]}
SERVER
my ($client, $redis, $metrics) = ($spool->client, $spool->redis, $spool->metrics);

sub response {
    my (@request) = @_;

    return join ' ', @{ $client->post(@request) }{qw/status body/};
}

sub rejections {
    return join ' ', $metrics->scrape =~ /^queues_sends_rejected_total\{reason="(\w+)"\} ([1-9]\d*)/mg;
}

sub problems {
    my ($name) = @_;

    return join "\n", grep { /reject/ } map { "$_->{code}: $_->{message}" }
        @{ queue($client, $name)->{problems} };
}

queue($client, $_) for qw/inbox fifo small large replies counted/;
$client->post(project . '/queues', { name => 'undeclared' });
$client->put('/v1/projects/shop/topics/events', {});

subtest 'with Redis' => sub {
    like(response('/inbox', 'a'), qr/^202 \{"messageId":"[^"]+"\}$/, 'the usual body');
    like(response('/body?a=x', 'b'), qr/^201 <x:.+>$/, 'and message id');
    is($spool->post('/small', 'x' x 1025), 413, 'an oversized body');
    is_deeply([$spool->bodies('inbox')], [qw/a b/], 'both are stored');
};

subtest 'clients that leave during the call to Redis' => sub {
    my $payload = '.' x 2000;
    my $body = qq({"items":[{"queue":"left","payload":"$payload"}]});

    $app->on('/held', { hold => 'forever' });
    $redis->written;
    $redis->command(qw/CLIENT PAUSE 600000 WRITE/);

    # The application's request shows that nginx has read the body.
    for my $path (qw{inbox queen/api/v1/push mirror}) {
        my $request = $client->start(POST => "/leaves/$path", $body);

        $app->wait(1);
        $app->forget;
        $request->reset;
    }

    wait_for { $spool->access_log =~ m{/leaves/mirror \S+ 499} };
    $redis->kill;

    ok(wait_for(sub { $spool->unsent('inbox') == 2 && $spool->unsent('') }), 'all are spooled');

    $redis->start;
    $spool->replayed($_) for 'inbox', '';

    is_deeply([$spool->bodies('inbox')], [$body, $body], 'the requests are stored intact');
    is($client->get('/api/v1/pop/queue/left')->{json}{messages}[0]{data}, $payload, 'and the push');
};

$redis->shutdown;

subtest 'the response' => sub {
    is(response('/inbox', 'default'), '202 {"spooled":true}', 'by default');
    is(response('/ok', 'ok'), '200 {"spooled":true}', 'with status=');
    is(response('/empty', 'empty'), '204 ', 'without content');
    is(wait_for(sub { slurp($spool->dir . '/outcome.log') }), "200 [-] [-]\n",
       'the access log has neither an id nor an error');

    my $response = $client->post('/body?a=x', 'body');

    is("@$response{qw/status body/} $response->{headers}{'content-type'}", '201 <x:> text/xml',
       'with body=, in which the id is empty');

    is(response('/mirrored', 'mirrored'), '200 app', "a mirrored request has the application's");
    wait_for { $spool->unsent('inbox') == 5 };
    unlike($spool->error_log, qr/mirrored request was not enqueued/, 'and is not logged as lost');
};

subtest 'checks come first' => sub {
    is($spool->post(@$_, headers => { Authorization => 'Bearer wrong' }), 401, "the key of $_->[0]")
        for ['/inbox', 'no'], ['/api/v1/push', $push];
    is($spool->post('/verified', 'no', headers => { 'X-Token' => 'wrong' }), 401, 'verify=');
    is($spool->post('/verified', 'verified', headers => { 'X-Token' => 'right' }), 'spooled',
       'which passes the right token');
    is($spool->post('/denied', 'no'), 403, 'deny');
    is(join(' ', map { $spool->post('/rate', $_) } qw/rate no/), 'spooled 429', 'queues_rate_limit');
    is(join(' ', map { $spool->post('/limit_req', $_) } qw/limit no/), 'spooled 503', 'limit_req');
    is($client->get('/inbox')->{status}, 405, 'the method');
    is($spool->post('/fifo?g=' . 'g' x 200, 'no'), 400, 'the group id');
    is($spool->post('/small?delay=soon', 'no'), 400, 'the delay');
    is($spool->post('/api/v1/push', { items => [{ payload => 1 }] }), 400, "a push's items");
    is_deeply([map { $spool->unsent($_) } 'fifo', 'small', ''], [], 'these leave no file');
};

subtest '"if", "limit_except" and nested locations inherit the setting' => sub {
    for my $block (qw/if except/) {
        is(join(' ', map { $spool->post("/$_/$block", $block) } qw/on off/),
           'spooled 503', "$block: an inbox");
    }

    is(join(' ', map { $spool->post("/$_/queen/api/v1/push", $push) } qw/on off/),
       'spooled 503', 'if: Queen');
    is($spool->post('/api/v1/push', $push), 'spooled', 'except: Queen');
};

subtest 'fallbacks' => sub {
    is($spool->post('/fallback', 'first'), 'spooled', 'the spool comes first');
    is(response('/fallback/off', 'no'), '200 fallback', 'unless it is off');
    is(response('/large', 'x' x 262_145), '200 fallback', 'or the body exceeds the default size');
    is($spool->post('/large', 'x' x 262_144), 'spooled', 'a body of that size is spooled');
    is(response('/large', 'x' x 262_144), '200 fallback', 'but not into a full folder');
};

subtest 'what is not spooled' => sub {
    my $sqs = NgxQueues::Sqs->new($spool, path => '/sqs/');

    for my $folder ('empty', 'not empty') {
        like($spool->post('/small', 'x' x 1025), qr/^(?:413|503)$/, "$folder: an oversized body");
        is($spool->post('/small?delay=10m', 'no'), 503, 'a delay that outlasts the retention');
        is($spool->post('/small?delay=599s', "\xff" x 1024), 'spooled', 'unlike one at both limits');
    }

    is($spool->post($_, 'no'), 503, $_) for '/reply', '/undeclared';
    is($spool->post(project . '/queues/inbox/messages', { body => 'no' }), 503, 'the Queues API');
    is($sqs->call(SendMessage => QueueUrl => 'inbox', MessageBody => 'no')->{status}, 503, 'SQS');
    is($spool->post('/v1/projects/shop/topics/events:publish', { messages => [{ data => 'bm8=' }] }),
       503, 'Pub/Sub');
};

subtest 'only the accepted requests are stored' => sub {
    $redis->start;
    $spool->replayed($_) for 'inbox', 'small', 'large', '';

    is_deeply([sort $spool->bodies('inbox')],
              [sort qw/default ok empty body mirrored verified rate limit if except first/], 'inbox');
    is_deeply([map { length } $spool->bodies('large')], [262_144], 'large');
    is(NgxQueues::Queue->existing($spool, 'acme/shop', 'small')->counts, '0 0 2', 'small');
    is_deeply([map { $spool->bodies($_) } qw/replies undeclared fifo/], [], 'the others');
};

subtest 'a spooled request is not a rejected one' => sub {
    my $sent = 'queues_messages_sent_total{api="queues"}';
    my $before = $metrics->value($sent);

    $redis->command(qw/CONFIG SET maxmemory 1/);

    is($spool->post('/counted', $_), 'spooled', "request $_") for 1 .. 5;
    wait_for { $spool->error_log =~ /replay of "acme.shop.counted" waits/ };

    is(rejections(), '', 'no rejection is counted, also for the attempts of the replay');
    is(problems('counted'), '', 'the queue has no problem');

    $redis->command(qw/CONFIG SET maxmemory 0/);
    $spool->emptied('counted');

    is(rejections() . problems('counted'), '', 'nor after both replays');
    is($spool->finding('spool_rejected'), '', 'there is no finding');
    is($metrics->value($sent) - $before, 5, 'each request counts as sent once');
};

subtest 'a request that finally fails counts once' => sub {
    # JSON escapes double this body, which then exceeds max_size.
    my $body = '"' x 250_000;

    $redis->command(qw/CONFIG SET maxmemory 1/);

    is($spool->post('/counted', $body), 503, 'Redis fails, and then the spool');
    is(rejections(), 'redis_full 1', 'the metric');
    like(problems('counted'), qr/^recent_rejections: .*Redis is full/, "the queue's status");

    is($spool->post('/counted', 'a'), 'spooled', 'behind a file');
    is($spool->post('/counted', $body), 503, 'the spool fails, and then Redis');
    is(rejections(), 'redis_full 2', 'the metric');

    is($spool->post('/fifo', 'a'), 'spooled', 'behind a file of a FIFO queue');
    is($spool->post('/fifo', $body), 503, 'only the spool is tried');
    like(problems('fifo'), qr/spool/, "the queue's status");

    $redis->command(qw/CONFIG SET maxmemory 0/);
};

$spool->finish;

done_testing;
