#!/usr/bin/perl

# "error_page ... @name" beside queues_enqueue gets the requests that the queue
# cannot take, and never one that failed an access check or a rate limit.

use strict;
use warnings;

use Test::More;

use NgxQueues::Client;
use NgxQueues::Endpoint;
use NgxQueues::Enqueue 'queue';
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Server;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $proxy = 'proxy_pass http://127.0.0.1:' . $app->port . ';';
my $enqueue = 'queues_enqueue acme/shop/small;';
my $pages = 'error_page 400 401 403 404 405 413 429 500 503 = @direct;';
my $open = "queues_auth off; $enqueue $pages";
my $large = join '', map { chr($_ % 251) } 1 .. 1_500_000;

my %denials = (
    key => [401, "$enqueue $pages"],
    basic => [401, "$open auth_basic x; auth_basic_user_file %%DIR%%/none;"],
    deny => [403, "$open deny all;"],
    method => [403, "$open limit_except PATCH { deny all; }"],
    condition => [403, "$open if (\$host) { return 403; }"],
    auth_failure => [500, "$open auth_request /broken;"],
    rate => [429, "$open queues_rate_limit queue=1r/m;"],
    limit => [503, "$open limit_req zone=once;"],
    disguised => [404, "$open limit_req zone=once; limit_req_status 404;"],
    recursive => [503, "$open limit_req zone=once; recursive_error_pages on;"],
    nested => [503, "$open limit_req zone=once; if (\$host) { $proxy }"],
    inherited_key => [503, "$pages location /inherited_key { $enqueue limit_req zone=once; }"],
    behind_uri => [403, "$enqueue deny all; error_page 403 /chain;"],
    limited => [403, "$enqueue deny all; error_page 403 = \@limited;"],
    inherited_deny => [403, "$pages location /inherited_deny { $enqueue deny all; }"],
    inherited_verify => [503, "$pages queues_auth off; location /inherited_verify {
        queues_enqueue acme/shop/small verify=hook; limit_req zone=once; }"],
);

my $secret = temp_dir() . '/hook.secret';

spurt($secret, "secret\n", oct 600);

my $server = NgxQueues::Server->new(http2 => 1, http => "queues_signature hook github secret_file=$secret;" . <<'END',
queues_queue acme/shop/small max_message_size=1k;
queues_queue acme/shop/spare;
queues_queue acme/shop/ordered fifo;
limit_req_zone $uri zone=once:1m rate=1r/m;
client_max_body_size 2m;
END
    locations => join('', map { "location /$_ { $denials{$_}[1] }" } keys %denials)
    . <<"END");
location / { queues_api; }
location /open { $open }
location /signed { $enqueue $pages }
location /if { $open if (\$host) { add_header X-If 1; } }
location /tight { $open client_max_body_size 2k; }
location /fifo { queues_auth off; queues_enqueue acme/shop/ordered group_id=\$arg_g; $pages }
location /missing { queues_auth off; queues_enqueue acme/other/none; $pages }
location /status { queues_auth off; $enqueue error_page 413 =202 \@direct; }
location /spill { queues_auth off; $enqueue error_page 413 = \@spare; }
location /drop { queues_auth off; $enqueue error_page 413 = \@drop; }
location /other { queues_auth off; $enqueue error_page 503 = \@direct; }
location /uri { queues_auth off; $enqueue error_page 413 = /page; }
location /outer { $open location /outer/inner { $enqueue } }
location /inherit { $pages location /inherit/inner { queues_auth off; $enqueue } }
location /login { $pages location /login { queues_auth off; $enqueue deny all; } }
location /mirrored { mirror /open; $proxy }
location = /broken { return 500; }
location = /chain { try_files /none \@direct; }
location = /page { $proxy }
location \@direct { $proxy }
location \@limited { limit_except GET { allow all; } $proxy }
location \@drop { return 444; }
location \@spare { queues_auth off; queues_enqueue acme/shop/spare; }
END
my ($admin, $sender) = ($server->client, $server->client(key => undef));
my $arrived = 0;

$app->on('*', { status => 201, body => 'from the application' });
queue($admin, $_) for qw/small spare ordered/;

sub arrives {
    my ($name, $client, $method, $uri, $body, %options) = @_;

    my $response = $client->request($method, $uri, $body, %options,
                                    headers => { 'X-Signature' => 's' });
    my $request = ($app->wait(++$arrived))[-1];

    is("$response->{status} $response->{body}", '201 from the application', $name);
    unlike($response->{head}, qr/^(?:Retry-After|Allow):/mi, 'no error header');
    is("@$request{qw/method uri/} $request->{headers}{'x-signature'}",
       "$method $uri s", 'the original request');
    ok($request->{body} eq ($body // ''), 'with its body');

    return;
}

sub outcome {
    my ($response) = @_;

    return $response->{status} . ($response->{json} ? '' : ' without JSON');
}

is($sender->post('/open', 'fits')->{status}, 202, 'a small request is stored');

my $medium = substr $large, 0, 2000;

arrives('over max_message_size', $sender, POST => '/open?a=1', $medium);
arrives('in a file', $sender, PUT => '/open', substr $large, 0, 300_000);
arrives('over 1 MiB', $sender, POST => '/open', $large);
arrives('chunked', $sender, POST => '/open', $large, chunked => [5, 70_000]);
arrives('after 100 Continue', $sender, POST => '/open', $large, expect => 1);
arrives('from an "if" block', $sender, POST => '/if', $medium);
arrives('with a valid key', $admin, POST => '/signed', $medium);
arrives('GET', $sender, GET => '/open?challenge=1', undef);
arrives('DELETE with a body', $sender, DELETE => '/open', 'a');
arrives('no group id', $sender, POST => '/fifo', 'a');
arrives('no queue', $sender, POST => '/missing', 'a');

is(NgxQueues::Client::h2(port => $server->h2_port, path => '/open',
                         method => 'POST', body => 'h' x 2000)->{status},
   201, 'HTTP/2');
is(($app->wait(++$arrived))[-1]{body}, 'h' x 2000, 'with its body');

is($sender->post('/status', $medium)->{status}, 202, 'the page sets the status');
$arrived++;

is($sender->post('/drop', $_, fresh => 1)->{status}, 0, 'a fallback that disconnects')
    for $medium, $large;

is($sender->post('/spill', $medium)->{status}, 202, 'another queue as fallback');
is(queue($admin, 'spare')->{counts}{visible}, 1, 'it has the message');

is(outcome($sender->post($_, $medium)), 413, "$_ has no fallback")
    for qw{/other /uri /outer/inner /inherit/inner};

$sender->post('/mirrored', $medium);
$arrived++;

is(outcome($sender->post('/tight', 'a' x 3000, %$_)), 413,
   'client_max_body_size is final') for {}, { chunked => [1000, 1500] };

arrives('an open location keeps an inherited page', $sender, POST => '/login', 'a');

# The first request uses up the rate limit.

$sender->post("/$_", 'a') for qw/rate limit disguised recursive nested inherited_key inherited_verify/;
$arrived++;

for my $name (sort keys %denials) {
    my $status = $denials{$name}[0];

    $status .= ' without JSON' if $name eq 'nested';

    is(outcome($sender->request($_->[0], "/$name", $_->[1])), $status,
       "$name: $_->[0] of " . length($_->[1]) . ' bytes')
        for [POST => 'a'], [POST => $large], [DELETE => 'a'];
}

is(queue($admin, 'small')->{counts}{visible}, 5, 'no fallback request was stored');

$server->redis->shutdown;
arrives('Redis is stopped', $sender, POST => '/open', 'a');
is(outcome($sender->post('/inherit/inner', 'a')), 503, 'an inherited page');
is(outcome($sender->post('/key', 'a')), 401, 'a key is still required');
$server->redis->start;

is(scalar(() = $app->requests), $arrived, 'the application got nothing else');

$server->finish(allow => [qr{/none" failed}]);

done_testing;
