#!/usr/bin/perl

# Which deduplicated requests share a reply (docs/requests/replies.md, "Duplicate requests").

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';
use List::Util qw/pairs shuffle/;
use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/app_target queue subscription/;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Replies qw/take reply summary/;
use NgxQueues::Seed;
use NgxQueues::Server;

my $CONFLICT = '409 idempotency_conflict';
my $BY_ID = 'deduplication_id=$arg_id';
my %QUEUES = (
    id => ['deduplication_window=1h', $BY_ID],
    content => ['deduplication_window=1h content_deduplication=on', ''],
    'id.fifo' => ['', "group_id=g $BY_ID"],
    'content.fifo' => ['content_deduplication=on', 'group_id=g'],
);

# Some resemble a header that may differ.

my @IDENTIFYING = qw/X-Api-Key Authorization Cookie Proxy-Authorization X-User X-Tenant
    Accept Accept-Language Content-Type Content-Encoding User-Agent Origin Referer If-Match
    X-CSRF-Token X-Forwarded-User X-Forwarded-Host X-Forwarded-Client-Cert X-Request-Identity
    CF-Access-Jwt-Assertion X-Amzn-Oidc-Identity X-Amz-Security-Token X-Shopify-Shop-Domain
    X-Hub-Signature-256 X-Signature Webhook-Id Idempotency-Key Dates B3-User/;

my @ADDRESSES = qw/cf-connecting-ip fastly-client-ip forwarded true-client-ip x-azure-clientip
    x-azure-socketip x-envoy-external-address x-forwarded-for x-original-forwarded-for x-real-ip/;

my $top = $NgxQueues::Process::top;
my ($table) = slurp("$top/docs/requests/replies.md") =~ /^These headers change.*?\n\n(.*?)\n\n/ms;
my @PER_ATTEMPT = $table =~ /`(.*?)`/g;

my $secret = temp_dir() . '/secret';

spurt($secret, "secret\n", 0600);

my $app = NgxQueues::Endpoint->new(plain => 1);
my $enqueue = 'queues_enqueue acme/shop/%s request reply=5m';
my $server = NgxQueues::Server->new(workers => 2,
    http => join("\n", 'queues_redis_timeout 60s;',
        "queues_signature custom hmac secret_file=$secret header=X-Signature",
        'time_header=X-Time "text={time}{body}";',
        'queues_queue acme/shop/pulled deduplication_window=1h;',
        map { "queues_queue acme/shop/$_ push=app $QUEUES{$_}[0];" } sort keys %QUEUES),
    server => join "\n", app_target($app),
        (map { location($_, $_, "header=Cookie header=Proxy-Authorization $QUEUES{$_}[1]") }
         sort keys %QUEUES),
        location(signed => id => "$BY_ID verify=custom"),
        location(set => id => "$BY_ID set_header=X-User:\$cookie_user set_header=X-Try: "
                 . 'set_header=X-Trace:$request_id'),
        location(address => id => "$BY_ID set_header=X-Real-IP:\$remote_addr"),
        (map { location($_ => id => "$BY_ID set_header=X-Client:\$http_" . tr/-/_/r) } @ADDRESSES),
        location(pushed => id => "$BY_ID attribute=user:\$cookie_user"),
        location(pulled => pulled => "$BY_ID attribute=user:\$request_id-\${cookie_user}"),
        location(traced => pulled => "$BY_ID attribute=user:\$cookie_user "
                 . 'attribute=trace:${request_id}-$http_x_request_id-$remote_port-$http_x_real_ip'));
my $admin = $server->client(timeout => 60);
my $client = $server->client(timeout => 60, key => undef);
my $requests = 0;

sub location {
    my ($path, $queue, $parameters) = @_;

    return "location = /$path { queues_auth off; " . sprintf($enqueue, $queue)
           . " $parameters; }";
}

sub random_text { return join '', map { ('a' .. 'z', 0 .. 9)[rand 36] } 0 .. 5 + rand 20 }

# Sends request number $id with these headers, in a random order and case.

sub send_as {
    my ($path, $id, @headers) = @_;

    my $lines = join '', map { (rand() < 0.5 ? lc $_->[0] : $_->[0]) . ": $_->[1]\r\n" }
                         shuffle pairs @headers;

    return summary($client->post('', undef, raw => "POST /$path?id=$id HTTP/1.1\r\n"
        . "Host: localhost\r\nContent-Length: ${\ length $id}\r\n$lines\r\n$id"));
}

subscription($admin, $_) for keys %QUEUES;
queue($admin, 'pulled');
$app->on('*', { echo => 1 });

my ($source) = slurp("$top/src/api/enqueue/ngx_queues_api_reply_sender.c")
    =~ /attempt_headers = ngx_string\((.*?)\);/s;

is_deeply(\@PER_ATTEMPT, [split /,/, join '', $source =~ /"(.*?)"/g],
          'the manual lists the headers that may differ');

for my $queue (sort keys %QUEUES) {
    subtest "deduplication by $queue" => sub {
        my @names = (@IDENTIFYING, map { 'X-' . random_text() } 1 .. 10);
        my %headers = map { $_ => random_text() } @names;
        my $id = ++$requests;
        my $attempt = sub { map { s/\*/random_text()/er => random_text() } @PER_ATTEMPT };

        is(send_as($queue, $id, %headers, $attempt->()), "200 $id", 'the first caller');

        for my $name (@names) {
            my %without = %headers;

            delete $without{$name};
            is_deeply([map { send_as($queue, $id, %without, @$_) } [$name => random_text()], []],
                      [$CONFLICT, $CONFLICT], "a caller with another $name, or none");
        }

        is(send_as($queue, $id, %headers, @$_), $CONFLICT, "a further $_->[0]")
            for ['X-Role' => 'admin'], ['X-User' => 'admin'];
        is(send_as($queue, $id, %headers, @$_), "200 $id", 'a retry gets the reply')
            for [$attempt->()], [];
        is(scalar(grep { $_->{body} eq $id } $app->requests), 1, 'the application ran once');
    };
}

subtest "a provider's retry with a new signature" => sub {
    my $id = ++$requests;
    my @retries = map { ['X-Time' => $_, 'X-Signature' => hmac_sha256_hex("$_$id", 'secret')] }
                  time, time + 1;

    is(send_as(signed => $id, @$_), "200 $id", 'gets the reply') for @retries;
    is(send_as(signed => $id, @{ $retries[0] }, 'X-Tenant' => 'b'), $CONFLICT,
       'but not for another tenant');
    is(scalar(grep { $_->{body} eq $id } $app->requests), 1, 'the application ran once');
};

subtest 'set_header=' => sub {
    my $id = ++$requests;

    is(send_as(set => $id, Cookie => "user=a; seen=$_", 'X-Try' => $_, 'X-User' => $_),
       "200 $id", "the client's own header does not count") for 1, 2;
    is(send_as(set => $id, Cookie => 'user=b', 'X-User' => 'a'), $CONFLICT, 'the stored one does');

    $id = ++$requests;

    is_deeply([map { summary($server->client(local => "127.0.0.$_", key => undef, timeout => 60)
                                 ->post("/address?id=$id", 'a')) } 2, 2, 3],
              ['200 a', '200 a', $CONFLICT], "and can be the client's address");

    for my $header (@ADDRESSES) {
        $id = ++$requests;

        is_deeply([map { send_as($header, $id, $header => "192.0.2.$_") } 2, 2, 3],
                  ["200 $id", "200 $id", $CONFLICT], "also from a proxy's $header");
    }
};

subtest 'attribute=' => sub {
    for my $path (qw/pulled traced/) {
        my $id = ++$requests;

        send_as($path, $id, Cookie => 'user=a', Prefer => 'respond-async', 'X-Request-Id' => 1);
        reply($admin, take($admin, 'pulled'));

        is(send_as($path, $id, Cookie => 'user=b'), $CONFLICT, "/$path: identifies a caller");
        is(send_as($path, $id, Cookie => 'user=a', 'X-Request-Id' => 2, 'X-Real-IP' => '::1'),
           "200 re: $id", 'unless it only describes the attempt') if $path eq 'traced';
    }

    my $id = ++$requests;

    is(send_as(pushed => $id, Cookie => "user=$_"), "200 $id", 'a push target does not see it')
        for qw/a b/;
};

$server->finish;

done_testing;
