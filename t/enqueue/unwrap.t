#!/usr/bin/perl

# An enqueued request reaches the application as it was sent.

use strict;
use warnings;

use IO::Compress::Gzip 'gzip';
use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project app_target queue subscription/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $origin = 'proxy_pass http://127.0.0.1:' . $app->port;
my $server = NgxQueues::Server->new(http2 => 1, http => <<'END',
queues_queue acme/shop/inbox push=app max_message_size=1m visibility_timeout=1s
             dead_letter=failed max_receives=2;
queues_queue acme/shop/failed;
queues_queue acme/shop/orders fifo content_deduplication=on push=app;
queues_queue acme/shop/tiny max_message_size=1k;
END
    server => app_target($app) . <<"END");
client_max_body_size 2m;
location = /in { queues_enqueue acme/shop/inbox header=Webhook-Signature
                     header=User-Agent header=Cookie attribute=X-Role:admin; queues_auth off; }
location = /orders { queues_enqueue acme/shop/orders group_id=all; queues_auth off; }
location = /tiny { queues_enqueue acme/shop/tiny; queues_auth off; }
location = /mirrored { mirror /in; $origin; }
location = /bodiless { mirror /in; mirror_request_body off; $origin; }
location = /overflow { mirror /tiny; $origin; }
location = /fallback { proxy_pass http://unix:%%DIR%%/absent.sock;
                       error_page 502 = \@later; }
location \@later { queues_enqueue acme/shop/inbox; queues_auth off; }
location = /sqs { queues_sqs_api acme/shop; queues_auth off; }
location /v1/projects/ { queues_pubsub_api acme; queues_auth off; }
END
my $client = $server->client;

sub delivered {
    my ($count) = @_;

    my @requests = $app->wait($count // 1, path => '/webhooks');

    $app->forget;

    return $count ? @requests : $requests[0];
}

my $binary = join '', map { chr } 0 .. 255;
my %bodies = (
    empty => '',
    JSON => qq({ "a" : "\\u00e9 \xc3\xa9\\n", "n": 1.0 }\r\n),
    ASCII => join('', map { 'x' x ($_ % 11) . chr } 9, 10, 13, 32 .. 127),
    controls => join('', map { chr } 0 .. 31),
    'byte order mark' => "\xef\xbb\xbf{}",
    surrogate => "12345678\xed\xa0\x80",
    binary => $binary,
    'only escapes' => "\t" x 4096,
    'text in a file' => qq("\xe2\x82\xac"\n) x 20_000,
    'binary in a file' => $binary x 400,
);
my %senders = (
    plain => sub { $client->post(@_) },
    chunked => sub { $client->post(@_, chunked => length $_[1] ? [1, 2] : []) },
    'HTTP/2' => sub {
        NgxQueues::Client::h2(port => $server->h2_port, method => 'POST',
                              path => $_[0], body => $_[1]);
    },
);

for my $route (['/in', 202], ['/mirrored', 200]) {
    my ($path, $status) = @$route;

    for my $sender (sort keys %senders) {
        for my $name (sort keys %bodies) {
            ok($senders{$sender}->($path, $bodies{$name})->{status} == $status
               && delivered()->{body} eq $bodies{$name},
               "$path, $sender: $name");
        }
    }
}

$client->post('/in', $binary x 4096);
ok(delivered()->{body} eq $binary x 4096, 'the largest body');
is($senders{$_}->('/in', 'x' x 1048577)->{status}, 413, "$_: one byte more")
    for qw/plain chunked/;

gzip(\'compressed' => \my $compressed);

my %kept = ('Content-Type' => 'text/plain; charset="x"',
            'Content-Encoding' => 'gzip', 'User-Agent' => 'Sender/1',
            'Webhook-Signature' => "v1,\\\t\xff\xc3\xa9");
my $id = $client->post('/in', $compressed, headers => { %kept, 'X-Other' => 1 })
    ->{json}{messageId};
my $request = delivered();

delete @{ $request->{headers} }{
    qw/host connection content-length accept-encoding ezgh-sent-at/ };
is($request->{body}, $compressed, 'a compressed body is not decoded');
is_deeply($request->{headers},
          { 'ezgh-message-id' => $id, 'ezgh-receive-count' => 1,
            map { lc, $kept{$_} } keys %kept },
          "exactly the kept headers and the module's");

$client->post('/in', undef, raw => join "\r\n", 'POST /in HTTP/1.1', 'Host: a',
              (map { ("Cookie: $_", "Webhook-Signature: $_") } 1, 2), '', '');
is_deeply([ @{ delivered()->{headers} }{qw/cookie webhook-signature/} ],
          ['1; 2', '1, 2'], 'repeated headers are joined');

my $messages = project . '/queues/inbox/messages';

is($client->post($messages, { body => 'a',
       attributes => { 'ezgh.header.x-role' => 'admin' } })->{status},
   400, 'an API sender cannot forge a header');
like($client->post('/sqs',
         { QueueUrl => $server->url . '/000000000000/inbox', MessageBody => 'a',
           MessageAttributes => { 'ezgh.header.x-role' =>
               { DataType => 'String', StringValue => 'admin' } } },
         headers => { 'Content-Type' => 'application/x-amz-json-1.0',
                      'X-Amz-Target' => 'AmazonSQS.SendMessage' })->{body},
     qr/must not start with/, 'nor can an SQS sender');
$client->post($messages, { body => 'a"b', attributes => { Cookie => 'c' } });
$request = delivered();
is_deeply([ $request->{body}, $request->{headers}{cookie} ], ['a"b', undef],
          'an API message is unwrapped without its attributes');

$server->redis->stop;

my $pending = $client->start(POST => '/in', 'pending');

is($server->client->post('/mirrored', 'copy')->{status}, 200,
   'a mirrored client is served while Redis stalls, and disconnects');
ok(!$client->wait_any([$pending], 0.1), 'no 202 before Redis has the message');
$server->redis->cont;
is($pending->response->{status}, 202, '202 afterwards');
is_deeply([ sort map { $_->{body} } delivered(2) ], [qw/copy pending/],
          'both are delivered');

is($client->post('/fallback', $binary x 400)->{status}, 202, 'error_page');
ok(delivered()->{body} eq $binary x 400, '... keeps the body');

is($client->post($_, 'x' x 2000)->{status}, 200, "$_ does not affect the client")
    for '/bodiless', '/overflow';

for my $reason ('"mirror_request_body" must be on', 'The body exceeds') {
    ok((wait_for { $server->error_log =~ /not enqueued: $reason/ }),
       "the log says: $reason");
}

$app->on('/webhooks', { status => 500 }, { raw => '', end => 'close' }, {});
$client->post('/in', $binary, headers => \%kept);
ok((wait_for { queue($client, 'failed')->{counts}{visible} }),
   'an error status and a crash both count as receives');
delivered(2);
$client->post(project . '/queues/failed/redrive', {});
$request = delivered();
is_deeply([ $request->{body}, $request->{headers}{'webhook-signature'} ],
          [ $binary, $kept{'Webhook-Signature'} ], 'a redrive keeps the request');

for my $case (['inbox', '/in'], ['orders', '/orders']) {
    my ($name, $path) = @$case;
    my @sent = ('', 'a' .. 'l', "\xff");

    is($client->patch(project . '/subscriptions/'
                      . subscription($client, $name)->{subscriptionId},
                      { batchSize => 10 })->{status}, 200, "$name: batch size 10");
    $app->down;
    $client->post($path, $_) for @sent;
    $app->up;

    my @got = map { $_->{body} } delivered(scalar @sent);

    is_deeply($name eq 'orders' ? \@got : [ sort @got ], \@sent,
              "$name: one message per request");
}

ok($client->post('/orders', "\xff")->{json}{duplicate}, 'content deduplication');

$client->post('/tiny', "\xff");

my $received = $client->post('/sqs',
    { QueueUrl => $server->url . '/000000000000/tiny',
      MessageAttributeNames => ['All'] },
    headers => { 'Content-Type' => 'application/x-amz-json-1.0',
                 'X-Amz-Target' => 'AmazonSQS.ReceiveMessage' })->{body};

like($received, qr/"ezgh.bodyEncoding":\{[^}]*"base64"/,
     'an SQS consumer sees the encoding');

$client->put('/v1/projects/shop/topics/events', {});
$client->put('/v1/projects/shop/subscriptions/events',
             { topic => 'projects/shop/topics/events',
               pushConfig => { pushEndpoint => 'location:app' } });
ok((wait_for { $server->error_log =~ /"unwrap" serves only queues/ }),
   'a Pub/Sub subscription cannot deliver to the target');

$server->finish(allow => [qr/absent\.sock/]);

done_testing;
