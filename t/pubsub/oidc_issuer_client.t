#!/usr/bin/perl

# An endpoint that knows only its project's issuer rejects the push tokens of
# other projects, although they have the same key, audience and account.

use strict;
use warnings;

use IO::Socket::INET;
use Test::More;

use NgxQueues::Client;
use NgxQueues::Endpoint;
use NgxQueues::Jwt;
use NgxQueues::Process qw/spawn reap free_port/;
use NgxQueues::Programs '$START_SECONDS';
use NgxQueues::Pubsub;
use NgxQueues::Server;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $key = NgxQueues::Jwt->rsa;
my $globex_port = free_port();
my $recorder = NgxQueues::Endpoint->new(plain => 1);
my $server = NgxQueues::Server->new(http => <<"HTTP", locations => <<'LOCATIONS');
queues_push_allow_localhost on;
queues_oidc_key @{[ $key->private ]};
queues_oidc_issuer http://127.0.0.1:%%PORT%%/oidc;
server { listen 127.0.0.1:$globex_port; location /v1/projects/ { queues_pubsub_api globex; } }
HTTP
location /v1/projects/ { queues_pubsub_api acme; }
location /oidc/        { queues_oidc_discovery; }
LOCATIONS

my %clients = (acme => $server->client,
               globex => NgxQueues::Client->new(port => $globex_port, key => $server->key));

sub record_push {
    my ($name) = @_;

    my ($organization, $project) = split m{/}, $name;
    my $api = NgxQueues::Pubsub->new($server, client => $clients{$organization}, project => $project);

    $api->topic('orders');
    $api->sub('shipping', 'orders', pushConfig => {
        pushEndpoint => 'http://127.0.0.1:' . $recorder->port . "/$name",
        oidcToken => { serviceAccountEmail => 'push@example.com', audience => 'orders' },
    });
    $api->publish('orders', '{}');

    return ($recorder->wait(1, path => "/$name", answered => 1))[0];
}

my %pushes = map { $_ => record_push($_) } qw{acme/shop acme/shop2 globex/shop};

sub check_endpoint {
    my ($name, $port) = @_;

    wait_for { IO::Socket::INET->new("127.0.0.1:$port") } $START_SECONDS;

    my $client = NgxQueues::Client->new(port => $port, timeout => 60);
    my %statuses = map {
        $_ => $client->post('/', $pushes{$_}{body},
                            headers => { Authorization => $pushes{$_}{headers}{authorization} })->{status}
    } keys %pushes;

    return is_deeply(\%statuses, { 'acme/shop' => 204, 'acme/shop2' => 401, 'globex/shop' => 401 },
                     "$name accepts only its own project");
}

my %env = (ISSUER => $server->url . '/oidc/acme/shop', AUDIENCE => 'orders', ACCOUNT => 'push@example.com');
my $programs = NgxQueues::Programs->new('pubsub', \%env);
my $dir = $programs->dir;
my $library_port = free_port();
my $library = spawn({ out => "$dir/library", env => { %env, PORT => $library_port, MODULES => "$top/build/client" } },
                    'node', "$top/t/client/oidc_express.mjs");

check_endpoint('express-oauth2-jwt-bearer', $library_port);
kill TERM => $library;
reap($library, 20);

for my $language (@NgxQueues::Programs::languages) {
    my $port = free_port();
    my $run = $programs->start('endpoint', $language, { PORT => $port, DONE => "$dir/$language" });

    check_endpoint("the example in $language", $port) or diag($programs->out($run));
    $programs->ends($run, 'TERM');
}

$server->finish;

done_testing;
