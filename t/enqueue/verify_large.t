#!/usr/bin/perl

# A body over 1 MiB is verified for its fallback in slices, one per iteration of
# the event loop. nginx's debug log shows the iterations and the file reads.

use strict;
use warnings;

use Digest::SHA qw/hmac_sha1 hmac_sha256 hmac_sha256_hex hmac_sha512_hex sha256_hex/;
use IO::Select;
use List::Util qw/max pairmap sum0/;
use MIME::Base64 'encode_base64';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Endpoint;
use NgxQueues::Http2 'frame';
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $SLICE = 524_288;
my $dir = temp_dir();
my $time = time;

# The period of 251 bytes makes all slices differ.

sub body { return substr pack('C*', 0 .. 250) x ($_[0] / 251 + 1), 0, $_[0] }
sub base64 { return encode_base64($_[0], '') }
sub hub { return ('X-Hub-Signature-256' => 'sha256=' . hmac_sha256_hex(@_)) }

sub version_0 {
    my ($family, $body, $secret) = @_;

    return ("$family-Request-Timestamp" => $time,
            "$family-Signature" => 'v0=' . hmac_sha256_hex("v0:$time:$body", $secret));
}

sub standard {
    my ($family, $body, $secret) = @_;

    return ("$family-Id" => 'id', "$family-Timestamp" => $time,
            "$family-Signature" => 'v1,' . base64(hmac_sha256("id.$time.$body", $secret)));
}

# By location: the scheme, and a function from a body and a secret to headers.

my %schemes = (
    github => ['github', \&hub],
    meta => ['meta', \&hub],
    slack => ['slack', sub { version_0('X-Slack', @_) }],
    zoom => ['zoom', sub { version_0('X-Zm', @_) }],
    standard => ['standard key=text', sub { standard('Webhook', @_) }],
    svix => ['svix key=text', sub { standard('Svix', @_) }],
    shopify => ['shopify', sub { ('X-Shopify-Hmac-Sha256' => base64(hmac_sha256(@_))) }],
    stripe => ['stripe', sub { ('Stripe-Signature' => "t=$time,v1=" . '0' x 64 . ',v1='
                                . hmac_sha256_hex("$time.$_[0]", $_[1])) }],
    token => ['token header=Mac', sub { (Mac => $_[1]) }],
    sha1 => ['hmac header=Mac algorithm=sha1 encoding=base64',
             sub { (Mac => base64(hmac_sha1(@_))) }],
    suffix => ['hmac header=Mac algorithm=sha512 time_header=Time "text={method}<{body}>{time}."',
               sub { (Time => $time, Mac => hmac_sha512_hex("POST<$_[0]>$time.", $_[1])) }],
);

my %one_piece = (
    twilio => "twilio secret_file=$dir/secrets",
    url => qq{hmac header=Mac "text={url}{body}" secret_file=$dir/secrets},
    public_key => "public_key header=Mac key_file=$dir/key",
);

my %signatures = (%one_piece,
                  map { $_ => "$schemes{$_}[0] secret_file=$dir/secrets" } keys %schemes);

spurt("$dir/secrets", "new\nold\n", oct 600);
spurt("$dir/key", scalar `openssl genpkey -algorithm ed25519 | openssl pkey -pubout`);

sub location {
    my ($path, $signature, $fallback, $more) = @_;

    return "location = /$path { queues_enqueue o/p/q request verify=$signature status=200;"
           . "error_page 405 413 = \@$fallback;" . ($more // '') . "}\n";
}

my $app = NgxQueues::Endpoint->new(plain => 1);
my $server = NgxQueues::Server->new(http2 => 1, log_level => 'debug',
    http => join('', 'queues_queue o/p/q; client_max_body_size 40m;',
                 'client_body_buffer_size 256k;',
                 map { "queues_signature $_ $signatures{$_};" } keys %signatures),
    locations => join('', (map { location($_, $_, 'ok') } keys %signatures),
        location(qw/file github app/),
        location(qw/memory github app/, 'client_body_buffer_size 4m;'),
        'location @ok { return 200; }',
        'location @app { proxy_ignore_client_abort on;',
        'proxy_pass http://127.0.0.1:' . $app->port . '; }'));
my $client = $server->client(key => undef, timeout => 60);
my $large = body(2**20 + 1);
my $log_start = 0;

sub mark_log { return $log_start = -s $server->dir . '/error.log' }
sub new_log { return substr $server->error_log, $log_start }

# The bytes that each iteration has read from files, if any.

sub reads {
    return grep { $_ } map { sum0(/ read: \d+, \w+, (\d+), /g) }
        split /worker cycle/, new_log();
}

sub post {
    my ($path, $body, $headers, %options) = @_;

    return $client->post($path, $body, headers => $headers, %options)->{status};
}

# Uploads a request except for its last byte.

sub upload {
    my ($path, $body, $secret) = @_;

    my $connection = $client->connect;

    mark_log();
    $connection->write("POST $path HTTP/1.1\r\nHost: a\r\nContent-Length: " . (length($body) + 1)
                       . "\r\n" . join(': ', hub("$body.", $secret)) . "\r\n\r\n$body");
    wait_for { sum0(new_log() =~ /request body (?:recv|preread) (\d+)/g) == length $body }
        or die "the upload did not arrive\n";

    return $connection;
}

# The worker finds the last bytes and the action's effect in the same iteration.

sub complete {
    my ($action, @connections) = @_;

    my ($worker) = $server->worker_pids;

    kill STOP => $worker;
    wait_for { slurp("/proc/$worker/stat") =~ /\) T / };
    mark_log();
    $_->write('.') for @connections;
    $action->();
    kill CONT => $worker;

    return $worker;
}

sub reload_during {
    my ($connection) = @_;

    my $worker = complete(sub {
        $server->signal('HUP');
        wait_for { new_log() =~ /start worker process \d+.*sigsuspend/s };
    }, $connection);
    my $status = $connection->response->{status};

    $connection->close;
    $server->await_reload([$worker], drained => 60);

    return $status;
}

sub logged_status {
    my ($uri) = @_;

    return wait_for { ($server->access_log =~ /\Q$uri\E \S+ (\d+)/)[0] };
}

# Sends the last frame, or closes the connection, once verification has begun.
# The response to a PING after the body shows that.

sub leave_http2 {
    my ($uri, $secret, $last_frame) = @_;

    my ($body, $received) = (body(12 * $SLICE), '');
    my $connection = NgxQueues::Client->new(port => $server->h2_port)->connect;
    my @fields = pairmap { pack 'x C/a C/a', lc $a, $b } ':method' => 'POST',
        ':scheme' => 'http', ':authority' => 'a', ':path' => $uri, hub($body, $secret);

    $connection->write(join '', "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", frame(4, 0, 0, ''),
        frame(1, 4, 1, join '', @fields), (map { frame(0, 0, 1, $_) } unpack '(a16384)*', $body),
        frame(0, 1, 1, ''), frame(6, 0, 0, 'uploaded'));

    while ($received !~ /uploaded/) {
        IO::Select->new($connection->{fh})->can_read(60) or die "no response to PING\n";
        sysread $connection->{fh}, $received, 4096, length $received or die "closed\n";
    }

    $last_frame ? $connection->write($last_frame) : $connection->close;

    return logged_status($uri);
}

subtest 'the same verdicts in one piece and in slices' => sub {
    for my $name (sort keys %schemes) {
        for my $body ('small', $large) {
            my @headers = map { +{ $schemes{$name}[1]->($body, $_) } } qw/new old wrong/;

            is(join(' ', (map { post("/$name", $body, $_) } @headers),
                    post("/$name", substr($body, 0, -1) . '!', $headers[0])),
               '200 200 401 ' . ($name eq 'token' ? 200 : 401),
               "$name, " . length($body) . ' bytes: three secrets, and a changed body');
        }
    }

    is(max(reads()), $SLICE, 'no iteration reads more than a slice');
};

subtest 'bodies that are too large to verify' => sub {
    my %headers = (Mac => '0' x 128, 'X-Twilio-Signature' => base64('0' x 20), hub('', ''));

    mark_log();
    is(post("/$_", $large, \%headers), 413, $_) for sort keys %one_piece;
    is(post('/github', 'x' x (2**25 + 1), \%headers), 413, 'over 32 MiB');
    is(sum0(reads()), 0, 'none is hashed');
};

subtest 'a forged event of 25 MB, and a smaller one' => sub {
    my @connections = (upload('/github?forged', body(50 * $SLICE - 1), 'wrong'),
                       upload('/github?genuine', $large, 'old'));

    complete(sub { }, @connections);
    is(join(' ', map { $_->response->{status} } @connections), '401 200', 'the verdicts');
    is(scalar reads(), 50 + 3, 'each slice has its own iteration, and is read once');
    logged_status('?forged');
    like($server->access_log, qr/genuine.*forged/s, 'the requests take turns');
    $_->close for @connections;
};

for my $path (qw{/file /memory}) {
    my %ways = (
        plain => sub { post($path, $large, @_) },
        chunked => sub { post($path, $large, @_, chunked => [1, $SLICE, 200, 300_000]) },
        DELETE => sub { $client->request(DELETE => $path, $large, headers => @_)->{status} },
        'HTTP/2' => sub { NgxQueues::Client::h2(port => $server->h2_port, path => $path,
                              body => $large, timeout => 60, headers => @_)->{status} },
    );

    for my $way (sort keys %ways) {
        $app->forget;
        is(join(' ', map { $ways{$way}->({ hub($large, $_) }) } qw/wrong old/), '401 200',
           "$path, $way");
        is(join(' ', map { sha256_hex($_->{body}) } $app->wait(1)), sha256_hex($large),
           'only the verified request reaches the application');
    }
}

subtest 'a body in memory' => sub {
    my $connection = upload('/memory', $large, 'wrong');

    complete(sub { }, $connection);
    $connection->response;
    $connection->close;

    my ($verification) = new_log() =~ /request body recv 1\n(.*?)401 Unauthorized/s;

    is(scalar(() = $verification =~ /worker cycle/g), 3, 'an iteration for each slice');
};

subtest 'the client leaves' => sub {
    $app->forget;

    for my $secret (qw/wrong old/) {
        for my $way (qw/close reset half_close/) {
            my $connection = upload("/file?$secret-$way", $large, $secret);

            complete(sub { $connection->$way }, $connection);
            ok(logged_status("?$secret-$way"), "$secret secret, $way: the request ends");
        }

        ok(leave_http2("/file?$secret-cancel", $secret, frame(3, 0, 1, pack 'N', 8)),
           'HTTP/2, a canceled stream');
        ok(leave_http2("/file?$secret-end", $secret), 'HTTP/2, a closed connection');
    }

    is(join(' ', sort map { $_->{uri} =~ /\?(.*)/ } $app->wait(5)),
       'old-cancel old-close old-end old-half_close old-reset',
       'proxy_ignore_client_abort still applies to verified requests');
};

subtest 'a reload' => sub {
    my $body = body(50 * $SLICE);

    $server->configure(main => 'worker_shutdown_timeout 1ms;');
    is(reload_during(upload('/github', $body, 'old')), 200, 'the old worker finishes');
    like(new_log(), qr/gracefully shutting down.* read: /s, 'while it is exiting');

    $server->configure(main => '');
    is(reload_during(upload('/github', $body, 'old')), 0,
       'worker_shutdown_timeout ends the request');
    cmp_ok(sum0(reads()), '<', length $body, 'between two slices');
};

$server->finish;

done_testing;
