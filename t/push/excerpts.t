#!/usr/bin/perl

# Response excerpts mask the credentials of the request.

use strict;
use warnings;

use MIME::Base64 'encode_base64';
use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project subscription/;
use NgxQueues::Process 'slurp';
use NgxQueues::Server;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $origin = 'proxy_pass http://127.0.0.1:' . $app->port . '/app;';
my $server = NgxQueues::Server->new(http => <<'END', server => <<"END");
queues_push_allow_localhost on;
queues_queue acme/shop/failed;
queues_queue acme/shop/unwrap push=unwrap dead_letter=failed max_receives=1;
queues_queue acme/shop/batch push=batch dead_letter=failed max_receives=1;
END
location = /unwrap { queues_enqueue acme/shop/unwrap request header=Cookie; queues_auth off; }
location = /batch { queues_enqueue acme/shop/batch request header=Cookie; queues_auth off; }
location = /_unwrap { internal; queues_push_target unwrap * unwrap; $origin }
location = /_batch { internal; queues_push_target batch *; $origin }
END
my $client = $server->client;
my $failed = project . '/queues/failed/messages/receive';

# Returns the excerpt in a dead letter's reason, with each mask as one "*".

sub excerpt {
    my ($queue, $query, $headers, $response) = @_;

    $app->on('/app', { status => 404, body => $response });
    $client->post("/$queue?$query", 'x', headers => { Authorization => undef, %$headers });

    my $letter = $client->post($failed, { waitSeconds => 20, visibilityTimeoutSeconds => 3600 },
                               timeout => 30)->{json}{messages}[0];
    my ($reason) = grep { /The endpoint returned/ } values %{ $letter->{attributes} };
    my $message = subscription($client, $queue)->{status}{lastError}{message};

    return "lastError differs: $message" if index($reason, $message) < 0;

    return $reason =~ s/.*?The endpoint returned 404\. //r =~ s/\*+/*/gr;
}

my ($list) = slurp("$NgxQueues::Process::top/src/dashboard/63_message_mask.js")
    =~ m{=> /([a-z|]+)/i};
my @words = split /\|/, $list;
my $key = 'k3/y+"a&b\\c=';
my $long = 'sk_live_' . '0123456789' x 90;
my $basic = encode_base64('user:pa55:word', '');

cmp_ok(scalar @words, '>=', 9, "the dashboard's list of names");

my @cases = (
    ['a quoted URL', 'a=1&token=abc', {},
     'Route POST:/in?a=1&token=abc not found', 'Route POST:/in?a=1&token=* not found'],
    ['each name in a query', join('&', map { "my\U$_\E=q$_" } @words), {},
     join(' ', map { "q$_" } @words), join ' ', ('*') x @words],
    ['each name of a header', '', { map { ("X-\u$_-1" => "h$_") } @words },
     join(' ', map { "h$_" } @words), join ' ', ('*') x @words],
    ['other names', 'id=one&idempotency_key=two&token&key=', { 'Idempotency-Key' => 'three' },
     'one two three token', 'one two three token'],
    ['Authorization', '', { Authorization => 'Bearer t0ken' },
     '"Bearer t0ken": t0ken is no Bearer token', '"*": * is no Bearer token'],
    ['Basic', '', { Authorization => "Basic $basic" }, "$basic, user pa55:word", '*, user *'],
    ['cookies', '', { Cookie => 'sid=s3cret; b="other"' }, 'no s3cret, other', 'no *, *'],
    ['escapes', '', { 'X-Key' => $key },
     join(' | ', $key, 'k3%2Fy%2b%22a%26b%5Cc%3D', 'k3%252Fy%252B%2522a%2526b%255Cc%253D',
          'k3\/y\u002B\"a\u0026b\\\\c=', 'k3/y+\\\\\\"a&b\\\\\\\\c=',
          'k3&#x2F;y&#43;&quot;a&amp;b\c='), '* | * | * | * | * | *'],
    ['a decoded parameter', 'key=a%2Fb+c%C3%A9d', {},
     "a/b c\xc3\xa9d | a/b c\\u00e9d | a%2Fb%20c%C3%A9d", '* | * | *'],
    ['other charsets', '', { 'X-Key' => "p\xc3\xa4ss" },
     "p\xc3\xa4ss | p\xc3\x83\xc2\xa4ss | p\xe4ss", '* | * | *'],
    ['a short value is a whole word', 'key=e', {}, 'the key\ne, or %22e', 'the key\n*, or %22*'],
    ['a longer one need not be', 'key=token1', {}, 'xtoken1x C:\token1', 'x*x C:\*'],
    ["the application's own limit", "key=$long", {}, 'bad sk_live_0123456...', 'bad *...'],
    ["the excerpt's limit", "key=$long", {}, '-' x 169 . $long, '-' x 169 . '*'],
    ["the response's limit", "key=$long", {}, 'a' . ' ' x 65530 . $long, 'a *'],
);

for my $queue (qw/unwrap batch/) {
    subscription($client, $queue);

    for my $case (@cases) {
        my ($name, $query, $headers, $response, $expected) = @$case;

        is(excerpt($queue, $query, $headers, $response), $expected, "$queue: $name");
    }
}

$client->patch(project . '/subscriptions/' . subscription($client, 'batch')->{subscription},
    { target => { url => 'http://localhost:' . $app->port . '/app?token=in-url', format => 'raw',
                  headers => { Authorization => 'Bearer custom', 'X-Env' => 'prod' } } });
is(excerpt('batch', '', {}, 'in-url custom prod'), '* * prod', "the target's own credentials");

unlike($server->error_log, qr/t0ken|s3cret|sk_live/, 'the error log has none of them');

$server->finish;
done_testing;
