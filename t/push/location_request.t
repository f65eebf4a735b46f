#!/usr/bin/perl

# A target location and its application see a complete request.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project subscription/;
use NgxQueues::Location qw/targets subscribe outcome/;
use NgxQueues::Push;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $pass = 'proxy_pass http://127.0.0.1:' . $app->port . ';';

my %variables = (
    'x-forwarded-for' => '$proxy_add_x_forwarded_for',
    'x-seen' => '$http_x_forwarded_for|$http_cookie|$cookie_b|$http_referer|'
                . '$http_via|$invalid_referer',
    'x-origin' => '$scheme://$host:$server_port',
);
my $report = 'valid_referers shop.example.com;' . $pass . join '',
    map { qq(proxy_set_header $_ "$variables{$_}";) } keys %variables;
my %sent = ('X-Forwarded-For' => '203.0.113.7', Cookie => 'a=1; b=2',
            Referer => 'https://shop.example.com/', Via => '1.1 edge');
my $keep = join ' ', map { "header=$_" } keys %sent,
    qw/X-Hmac-Signature x-lower Authorization EZGH-Message-Id X-Role X-Rol/;

my %redirects = (
    try_files => 'try_files /none /small;',
    rewrite => 'rewrite ^ /small last;',
    accel => $pass,
);

my $site = NgxQueues::Push->new(
    http => 'queues_queue acme/shop/inbox push=inbox;',
    server => targets(%redirects, custom => $report) . <<"END");
location = /small { client_max_body_size 1k; $pass }
location = /in { queues_auth off; queues_enqueue acme/shop/inbox $keep; }
location = /inbox { internal; queues_push_target inbox * unwrap; $report }
END
my $client = $site->client;

sub enqueue {
    my (%headers) = @_;

    $app->forget;

    my $id = $client->post('/in', 'event', headers => \%headers)->{json}{messageId};

    return (($app->wait(1, path => '/inbox'))[0], $id);
}

sub lines {
    my ($request, $name) = @_;

    return [ $request->{head} =~ /^(\Q$name\E: [^\r]*)/gmi ];
}

# client_max_body_size

$app->on('/accel', { headers => ['X-Accel-Redirect' => '/small'] });

for my $name (sort keys %redirects) {
    my $hook = subscribe($site, $name);

    $app->forget;
    $hook->send('x' x 2000);
    is(outcome($hook), 'ok', "$name: client_max_body_size does not apply");
    like(($app->requests('/small'))[0]{body}, qr/"x{2000}"/, "$name: the body");
}

is($site->server->client->post('/small', 'x' x 2000)->{status}, 413,
   'it still applies to a client');

# Variables

my $custom = subscribe($site, 'custom', endpoint => $app);

$custom->update(target => { headers => \%sent });
$custom->send('message');

my %requests = (custom => $custom->wait(1));

($requests{kept}) = enqueue(%sent);

for my $kind (sort keys %requests) {
    is_deeply([ @{ $requests{$kind}{headers} }{ sort keys %variables } ],
              ['203.0.113.7, 127.0.0.1', 'http://localhost:80',
               '203.0.113.7|a=1; b=2|2|https://shop.example.com/|1.1 edge|'],
              "variables read $kind headers");
}

# Spelling

for my $names (['X-Hmac-Signature', 'x-lower'], ['x-HMAC-signature', 'X-Lower']) {
    my ($request) = enqueue(map { $_ => 1 } @$names);

    is_deeply(lines($request, $_), ["$_: 1"], "$_ keeps its spelling") for @$names;
}

# One line for each name

my $inbox = subscription($client, 'inbox')->{subscriptionId};

is($client->patch(project . "/subscriptions/$inbox", { target => { headers => {
       authorization => 'operator', 'X-ROLE' => 'operator',
       'ezgh-message-id' => 'operator' } } })->{status}, 200, 'custom headers');

my ($request, $id) =
    enqueue(map { $_ => 'sender' } qw/Authorization X-Role X-Rol Ezgh-Message-ID/);

is_deeply([ map { @{ lines($request, $_) } } qw/Authorization X-Role X-Rol/ ],
          ['authorization: operator', 'X-ROLE: operator', 'X-Rol: sender'],
          'a custom header replaces the kept header of its name');
is_deeply(lines($request, 'EZGH-Message-Id'), ["EZGH-Message-Id: $id"],
          "the module's header replaces both");

$custom->update(target => { headers => { 'acme-signature' => 'operator' } });
$site->server->configure(
    http => 'queues_push_header_prefix Acme;' . $site->directives,
    server => targets(custom => $pass));
$site->server->reload(drained => 20);
$custom->send('message');
like("@{ lines($custom->wait(1), 'Acme-Signature') }", qr/^Acme-Signature: t=\S+$/,
     'also after a change of the header prefix');

$site->finish;

done_testing;
