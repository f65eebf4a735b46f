#!/usr/bin/perl

# With "request", the application sees what it would see behind proxy_pass.

use strict;
use warnings;

use IO::Socket::INET;
use IO::Socket::UNIX;
use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project queue/;
use NgxQueues::Jwt;
use NgxQueues::Server;
use NgxQueues::Wait;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $upstream = 'upstream app { server 127.0.0.1:' . $app->port . '; }';
my $issuer = NgxQueues::Jwt->secret;
my $pass = <<'END';
proxy_pass http://app;
proxy_http_version 1.1;
proxy_set_header Host $http_host;
proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
proxy_set_header X-Seen "$request_method|$request_uri|$args|$arg_order|$host|$scheme|$https|$remote_addr";
proxy_set_header X-Ports "$server_port|$remote_port";
END

my $server = NgxQueues::Server->new(tls => 1, http2 => 1, http => <<"END",
$upstream
${\ $issuer->directive }
queues_queue acme/shop/inbox push=app dead_letter=failed max_receives=2;
queues_queue acme/shop/ordered fifo push=app;
queues_queue acme/shop/routed push=routed;
queues_queue acme/shop/fixed push=fixed;
queues_queue acme/shop/failed;
queues_queue acme/shop/pulled;
queues_queue acme/shop/small max_message_size=1k;
queues_queue acme/shop/usual;
END
    server => <<"END");
listen unix:%%DIR%%/in.sock;
large_client_header_buffers 16 8k;
ignore_invalid_headers off;
set_real_ip_from 127.0.0.7;

location /hooks   { queues_auth off; queues_enqueue acme/shop/inbox request; }
location /private { queues_enqueue acme/shop/pulled request; }
location /open    { queues_auth off; queues_enqueue acme/shop/pulled request; }
location /asked   { queues_auth off; queues_enqueue acme/shop/pulled request header=Authorization; }
location /cookies { queues_enqueue acme/shop/pulled request header=Cookie; }
location /ordered { queues_enqueue acme/shop/ordered request group_id=all; }
location /routed  { queues_enqueue acme/shop/routed request; }
location /fixed   { queues_enqueue acme/shop/fixed request; }
location /small   { queues_enqueue acme/shop/small request; }
location /usual   { queues_enqueue acme/shop/usual; }
location /copied  { mirror /hooks; proxy_pass http://app/original; }
location /spill   { queues_enqueue acme/shop/inbox request; error_page 413 = \@direct; }
location \@direct  { proxy_pass http://app; }
location = /sqs   { queues_auth off; queues_sqs_api acme/shop; }

location = /_app    { internal; queues_push_target app * unwrap; $pass }
location = /_fixed  { internal; queues_push_target fixed * unwrap; proxy_pass http://app/one; }
location = /_routed { internal; queues_push_target routed * unwrap; try_files \$uri /_front; }
location = /_front  { internal; proxy_pass http://app\$request_uri; proxy_set_header X-Uri \$uri; }
END
my ($admin, $sender) = ($server->client, $server->client(key => undef));

queue($admin, $_) for qw/inbox ordered routed fixed pulled small usual/;

sub delivered {
    my ($count) = @_;

    my @requests = $app->wait($count // 1);

    $app->forget;

    return $count ? @requests : $requests[0];
}

# Returns the status and the client's port.

sub send_from {
    my ($address, $line, @headers) = @_;

    my $socket = $address eq 'unix'
        ? IO::Socket::UNIX->new(Peer => $server->dir . '/in.sock')
        : IO::Socket::INET->new(LocalAddr => $address, PeerAddr => '127.0.0.1',
                                PeerPort => $server->port);

    print {$socket} join "\r\n", $line, @headers, 'Content-Length: 2', '', '{}';

    return ((split ' ', <$socket>)[1], $address eq 'unix' ? '' : $socket->sockport);
}

# The request line, then the lines of each header in their order.

sub view {
    my ($request) = @_;

    my ($line, @lines) = split /\r\n/, $request->{head};
    my %headers;

    push @{ $headers{ lc s/:.*//sr } }, $_ for @lines;
    delete @headers{qw/accept-encoding x-ports ezgh-message-id ezgh-receive-count
                       ezgh-sent-at/};

    return [$line, \%headers, $request->{body}];
}

sub pulled {
    my $messages = project . '/queues/pulled/messages';

    return $admin->post("$messages/receive", {})->{json}{messages}[0]{attributes};
}

my $host = 'Host: Shop.Example.com:8443';
my %cases = (
    'a query' => ['127.0.0.9', 'POST /hooks/a?order=7&b=%2F?c HTTP/1.1', $host,
                  'X-Forwarded-For: 203.0.113.7', 'Authorization: Basic dTpw'],
    PUT => ['127.0.0.9', 'PUT /hooks? HTTP/1.1', 'Host: a.example.', 'User-Agent: A'],
    PATCH => ['127.0.0.9', 'PATCH /hooks?order=1#b HTTP/1.1', 'Host: [::1]:81'],
    'an unnormalized path' =>
        ['127.0.0.9', "POST /x/..//hooks/%61\"\\\xff\xc3\xa9 HTTP/1.1", $host],
    'a long URI' => ['127.0.0.9', 'POST /hooks?' . 'a' x 8000 . ' HTTP/1.1', $host],
    'an absolute URI' =>
        ['127.0.0.9', 'POST http://shop.example.com:8443/hooks?order=2 HTTP/1.1', $host],
    'a Unix socket' => ['unix', 'POST /hooks HTTP/1.1', $host],
    'IPv6 behind a proxy' =>
        ['127.0.0.7', 'POST /hooks HTTP/1.1', $host, 'X-Real-IP: 2001:db8::7'],
    'spelling and repeats' =>
        ['127.0.0.9', 'POST /hooks HTTP/1.1', $host, 'X-Tag: a, b', 'ce-ID: 1',
         'x-tag:', 'X-Empty:', "X-TAG: \xff\"\\\t,", 'X-Forwarded-For: 192.0.2.1',
         'X-Forwarded-For: 192.0.2.2', 'X.Odd_Name: 1', 'X-' . 'n' x 200 . ': 1'],
    'the most lines' => ['127.0.0.9', 'POST /hooks HTTP/1.1', $host,
                         map { ("X-$_: $_", "A: $_") } 1 .. 128],
    'long lines' => ['127.0.0.9', 'POST /hooks HTTP/1.1', $host,
                     "X-Long: " . "\xe9" x 8000, "X-Long: " . '"' x 4000],
);
my %queued;

for my $name (sort keys %cases) {
    my ($status, $port) = send_from(@{ $cases{$name} });

    is($status, 202, "$name: accepted");
    $queued{$name} = delivered();
    is($queued{$name}{headers}{'x-ports'}, $server->port . "|$port", 'the ports')
        if $name eq 'a query';
}

is($queued{'a query'}{headers}{'x-seen'},
   'POST|/hooks/a?order=7&b=%2F?c|order=7&b=%2F?c|7|shop.example.com|http||127.0.0.9',
   'the variables');

$server->client(tls => 1, key => undef)->post('/hooks', 'a');
like(delivered()->{headers}{'x-seen'}, qr/\|https\|on\|/, 'TLS');

NgxQueues::Client::h2(port => $server->h2_port, method => 'PUT', path => '/hooks?a',
                      body => 'a');
like(delivered()->{head},
     qr{^PUT /hooks\?a .*^Host: 127.0.0.1:${\ $server->h2_port }\r}ms, 'HTTP/2');

send_from('127.0.0.9', 'POST http://b.example/hooks HTTP/1.1', $host);
is(delivered()->{headers}{host}, 'b.example', 'the request line overrides Host');
send_from('127.0.0.9', 'POST /hooks HTTP/1.0');
is(delivered()->{headers}{host}, 'localhost', "without Host, the target's name");

$admin->put('/ordered/1?a', 'a');
like(delivered()->{head}, qr{^PUT /ordered/1\?a }, 'a FIFO queue');

$sender->patch('/copied?a', 'a');
is(join(' ', sort map { "$_->{method} $_->{uri}" } delivered(2)),
   'PATCH /copied?a PATCH /original?a', 'a mirror keeps the main request');

$admin->post(project . '/queues/inbox/messages', { body => 'a' });
is(delivered()->{headers}{'x-seen'}, 'POST|/_app|||localhost|http||127.0.0.1',
   'a message from the API has no request');

# The stored URI selects no location.

$admin->post('/routed/a?b', 'a');

my $request = delivered();

is("$request->{uri} $request->{headers}{'x-uri'}", '/routed/a?b /_front',
   'an internal redirect keeps $request_uri, and $uri is never the stored one');

$admin->post('/fixed/a?b', 'a');
is(delivered()->{uri}, '/one?b', 'a proxy_pass with a URI gets the query');

# Retries and redrives, through a dead-letter queue with the default size limit

my $largest = join('', map { chr } 0 .. 255) x 4096;

$app->on('*', { status => 400 }, { status => 400 }, {});

my $id = $sender->put('/hooks?again', $largest, headers => {
    'EZGH-Receive-Count' => 9, 'ezgh-sent-at' => 'never' })->{json}{messageId};
my $dead = wait_for {
    $admin->get(project . '/queues/failed/messages')->{json}{messages}[0];
} 60;

$admin->post(project . '/queues/failed/redrive', {});

my @attempts = delivered(3);

is_deeply([ map { join ' ', @$_{qw/method uri/}, $_->{head} =~ /^EZGH-.*: (.*)\r/gmi }
                @attempts ],
          [ map { "PUT /hooks?again $id $_ $dead->{sentAt}" } 1, 2, 1 ],
          'each attempt has the request, its count and the time of the send');
ok($attempts[2]{body} eq $largest, 'and the body');

# Credentials

my %secrets = (Cookie => 'a=1', 'Proxy-Authorization' => 'Basic dTpw');
my $claims = NgxQueues::Jwt::claims(roles => ['*@*']);
my $jwt = $issuer->token($claims);

for my $path ('/private', '/open', '/asked') {
    $sender->post($path, 'a', headers => { Authorization => "Bearer $jwt" });
    is_deeply([ grep { /^ezgh\.header\./ } keys %{ pulled() } ],
              ['ezgh.header.content-type'], "$path stores no JWT");

    $admin->post($path, 'a', headers => \%secrets);
    is_deeply([ grep { /^ezgh\.header\./ } keys %{ pulled() } ],
              ['ezgh.header.content-type'],
              "$path stores no API key or cookie");
}

for my $token ('other', NgxQueues::Jwt->secret->token($claims)) {
    $sender->post('/open', 'a', headers => { Authorization => "Bearer $token" });
    is(pulled()->{'ezgh.header.authorization'}, "Bearer $token",
       "the application's token");
}

$admin->post('/cookies', 'a', headers => \%secrets);
is(pulled()->{'ezgh.header.cookie'}, 'a=1', 'header=Cookie');

sub sqs {
    my ($action, $name, %fields) = @_;

    return $admin->post('/sqs', { QueueUrl => $name, %fields },
                        headers => { 'Content-Type' => 'application/x-amz-json-1.0',
                                     'X-Amz-Target' => "AmazonSQS.$action" });
}

for my $name (qw/ezgh.uri EZGH.host ezgh.remoteAddr ezgh.headerLines/) {
    my $escaped = sprintf '\u%04x%s', ord $name, substr $name, 1;

    like($admin->post(project . '/queues/inbox/messages',
                      qq({"body":"a","attributes":{"$_":"/a"}}),
                      headers => { 'Content-Type' => 'application/json' })->{body},
         qr/must not have names/, "the API rejects $_") for $name, $escaped;
    like(sqs(SendMessage => 'inbox', MessageBody => 'a', MessageAttributes =>
             { $name => { DataType => 'String', StringValue => '/a' } })->{body},
         qr/must not start with/, 'so does SQS');
}

$admin->put('/open?a', 'a');
like(sqs(ReceiveMessage => 'pulled', MessageAttributeNames => ['All'])->{body},
     qr{"ezgh\.uri":\{[^\}]*"/open\?a"}, 'an SQS consumer sees the URI');

# Limits

my %long = map { ("X-$_" => 'a' x 7000) } 1 .. 4;

is($sender->post('/hooks', $largest, headers => \%long)->{status}, 202,
   '1 MiB with long headers fits by default');
$request = delivered();
ok($request->{body} eq $largest && $request->{headers}{'x-4'} eq $long{'X-4'},
   'and arrives whole');
is(join(' ', map { queue($admin, $_)->{maxMessageBytes} } qw/small usual/),
   '1024 262144', 'other size limits stay');

for my $case ([{ map { ("X-$_" => 1) } 1 .. 256 }, qr/257 header lines/],
              [{ map { ("X-$_" => 'a' x 7000) } 1 .. 10 }, qr/700\d\d bytes/])
{
    my $response = $sender->post('/hooks', 'a', headers => $case->[0]);

    like("$response->{status} $response->{body}", qr/^413 .*$case->[1]/, 'too large');
}

like($sender->post('/hooks', 'a', headers => { 'X,A' => 1 })->{body},
     qr/X,A.*HTTP does not allow/, 'an invalid header name');

$admin->post('/spill', 'body', headers => { map { ("X-$_" => 1) } 1 .. 257 });
$request = delivered();
is("$request->{body} $request->{headers}{'x-257'}", 'body 1', 'a fallback gets it');

# The same requests without a queue

$server->configure(server => "listen unix:%%DIR%%/in.sock; ignore_invalid_headers off;
    large_client_header_buffers 16 8k; set_real_ip_from 127.0.0.7;
    location /hooks { $pass }", http => $upstream);
$server->reload(drained => 20);

for my $name (sort keys %cases) {
    send_from(@{ $cases{$name} });
    is_deeply(view($queued{$name}), view(delivered()), "$name: as behind proxy_pass");
}

$server->finish;

done_testing;
