#!/usr/bin/perl

# "make run": Queen's own address, Pub/Sub's push tokens, and ports that are taken.

use strict;
use warnings;

use IO::Socket::INET;
use JSON::PP 'decode_json';
use MIME::Base64 qw/decode_base64url encode_base64url/;
use Test::More;

use NgxQueues::Client;
use NgxQueues::Endpoint;
use NgxQueues::Jwt;
use NgxQueues::Launcher qw/launch share_oidc_key/;
use NgxQueues::Process qw/free_port slurp spurt stop temp_dir/;

my $top = $NgxQueues::Process::top;
my $dir = temp_dir();
my $port = free_port();
my $url = "http://127.0.0.1:$port";

local $ENV{no_proxy} = '*';

spurt("$dir/key", "key-of-another-nginx\n", 0600);

my ($run, $output) = launch(RUN_DIR => $dir, PORT => $port);
my ($key) = $output =~ /API key +(\S+)/ or die $output;

is($key, 'key-of-another-nginx', "the key from the README's steps is kept");

unlike(slurp("$dir/nginx.conf") . slurp("$dir/defaults.conf"), qr/queues_redis_accept/, 'no check of Redis is accepted');

my @connection = (port => $port, headers => { Connection => 'close' });
my $client = NgxQueues::Client->new(@connection, key => $key);
my $anonymous = NgxQueues::Client->new(@connection);

sub reload_with {
    my ($text) = @_;

    spurt("$dir/http.d/added.conf", $text);

    return is(qx{$dir/reload 2>&1}, '', 'nginx reloads without a warning');
}

sub discovery { return $anonymous->get('/oidc/acme/shop/.well-known/openid-configuration')->{json} }

sub published_keys {
    return [ map { $_->{n} } @{ $anonymous->get('/oidc/.well-known/jwks.json')->{json}{keys} } ];
}

# The modulus of a private key, as a JWKS has it.

sub modulus {
    my ($file) = @_;

    my ($hex) = NgxQueues::Jwt::openssl(qw/rsa -noout -modulus -in/, $file) =~ /=(\w+)/;

    return encode_base64url(pack 'H*', $hex);
}

subtest "Queen's walkthrough" => sub {
    my $queen_port = free_port();
    my $queen = NgxQueues::Client->new(port => $queen_port);
    my @commands = slurp("$top/t/queen/walkthrough.t") =~ /^(curl .*)/mg;
    my %ids;

    unlike(slurp("$dir/nginx.conf"), qr/:6632\b/, 'its port is closed by default');
    reload_with(slurp("$top/docs/examples/queen.conf") =~ s/127\.0\.0\.1:\K6632/$queen_port/r);

    for my $expected (qw/"healthy" "queued".*"queued" "duplicate" evt-1.*evt-2 ("success":true.*){2}
                         ^HTTP\S+\s204 evt-1.*evt-2/)
    {
        my $command = shift(@commands) =~ s/localhost:\K6632/$queen_port/r =~ s/<(\w+)>/$ids{$1}/gr;
        my $response = qx{$command};

        like($response, qr/$expected/, $command =~ s/ -H .*//r);
        %ids = $response =~ /"(\w+Id)":"(.*?)"/g;
    }

    is(ref $queen->get('/metrics')->{json}, 'HASH', 'the metrics are JSON');
    like($queen->get('/metrics/prometheus')->{body}, qr/^queen_/m, 'or text');
    is($anonymous->get($_)->{status}, 401, "on the main port, $_ needs a key")
        for qw{/metrics /api/v1/pop/queue/demo};
    like($client->get('/metrics')->{body}, qr/^queues_/m, "and the metrics are the module's");
};

subtest 'a push with an OIDC token' => sub {
    my $endpoint = NgxQueues::Endpoint->new(plain => 1);
    my $topic = 'projects/shop/topics/orders';

    $client->put("/v1/$topic", {});
    is($client->put('/v1/projects/shop/subscriptions/shipping', { topic => $topic, push_config => {
        push_endpoint => 'http://localhost:' . $endpoint->port . '/orders',
        oidc_token => { service_account_email => 'push@example.com' },
    } })->{status}, 200, 'the subscription is created') or return;
    $client->post("/v1/$topic:publish", { messages => [ { data => 'e30=' } ] });

    my ($header, $claims, $signature) = split /\./, ($endpoint->wait(1))[0]{headers}{authorization} =~ s/^Bearer //r;

    is(decode_json(decode_base64url($claims))->{iss}, "$url/oidc/acme/shop", 'the issuer is the project');
    is(discovery()->{jwks_uri}, "$url/oidc/.well-known/jwks.json", 'which serves the discovery document');
    is_deeply(published_keys(), [ modulus("$dir/oidc.pem") ], 'and the key');
    spurt("$dir/signed", "$header.$claims");
    ok(decode_base64url($signature) eq NgxQueues::Jwt::openssl(qw/dgst -sha256 -sign/, "$dir/oidc.pem", "$dir/signed"),
       'that signed the token');
};

my $generated = published_keys();

subtest 'http.d takes precedence' => sub {
    share_oidc_key("$dir/own");
    reload_with("queues_oidc_key $dir/own/oidc.pem;");
    is_deeply(published_keys(), [ modulus("$dir/own/oidc.pem") ], 'its key replaces the generated one');

    stop($run, 'INT', 20);
    spurt("$dir/http.d/added.conf", "queues_oidc_issuer http://localhost:$port/oidc;");
    ($run) = launch(RUN_DIR => $dir, PORT => $port);
    is(discovery()->{issuer}, "http://localhost:$port/oidc/acme/shop", 'its issuer applies in the next run');
    is_deeply(published_keys(), $generated, 'which has the generated key again');

    reload_with('');
    is(discovery()->{issuer}, "$url/oidc/acme/shop", 'the default issuer returns');
};

stop($run, 'INT', 20);

# The module rejects this spelling of loopback in an http:// issuer, like any other address.

($run, $output) = launch(RUN_DIR => $dir, LISTEN => '127.1');
like($output, qr/is listening/, 'it starts on an address that cannot be an issuer');
stop($run, 'INT', 20);

my $listener = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 1) or die "listen: $!\n";
my $taken = $listener->sockport;

like((launch(RUN_DIR => $dir, PORT => $taken))[1], qr/^Port $taken is taken.* PORT=8090$/,
     'if PORT is taken, it suggests one that the guides do not need');

spurt("$dir/http.d/added.conf", "server { listen 127.0.0.1:$taken; }");
like((launch(RUN_DIR => $dir))[1], qr{^Port $taken is taken.* in \Q$dir\E/http\.d\.$}m,
     'if a port of http.d is taken, it names both');

done_testing;
