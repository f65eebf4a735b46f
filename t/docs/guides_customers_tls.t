#!/usr/bin/perl

# Two sections of docs/webhooks/customers.md: a customer with a private CA and a
# client certificate beside an ordinary one, and nodes with a fixed address.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256';
use File::Copy 'copy';
use MIME::Base64 qw/decode_base64 encode_base64/;
use Test::More;

use NgxQueues::Dns;
use NgxQueues::Docs qw/block blocks/;
use NgxQueues::Docs::Guides;
use NgxQueues::Endpoint;
use NgxQueues::Process qw/spawn stop slurp free_port/;
use NgxQueues::Server;
use NgxQueues::Tls;
use NgxQueues::Wait;

my $GUIDE = 'docs/webhooks/customers.md';
my $HOST = 'hooks.umbrella.example.com';
my $ORDINARY_HOST = 'hooks.globex.example.com';

my $top = $NgxQueues::Process::top;
my $guides = NgxQueues::Docs::Guides->new;
my ($dir, $shell) = ($guides->dir, $guides->shell);
my ($public_ca, $private_ca) = map { NgxQueues::Tls->new } 1, 2;
my $dns = NgxQueues::Dns->new;

# OpenSSL takes this file for the system's CAs.

local $ENV{SSL_CERT_FILE} = $public_ca->ca;

my %endpoints = (
    umbrella => NgxQueues::Endpoint->new(demanding => 1,
        files => $private_ca->files('default.example.com'),
        certificates => { $HOST => $private_ca->intermediate->intermediate->files($HOST) }),
    globex => NgxQueues::Endpoint->new(files => $public_ca->files($ORDINARY_HOST)),
);
my %hosts = (umbrella => "$HOST:" . $endpoints{umbrella}->port,
             globex => "$ORDINARY_HOST:" . $endpoints{globex}->port);
my $internal = NgxQueues::Endpoint->new(plain => 1);

my $push = sprintf 'resolver %s valid=1s; queues_push_allow_address 127.0.0.1; queues_push_allow_port %d %d;',
                   $dns->address, map { $_->port } values %endpoints;

# The guide's block, with only its ports changed.

sub guide_block {
    my ($endpoint) = @_;

    my ($listen, $port) = (free_port(), $endpoint->port);

    return block($GUIDE, qr/location \@umbrella/) =~ s/\Q$HOST\E/$HOST:$port/r =~ s/:8008;/:$listen;/r;
}

# Its location in a site whose headers and other locations it must not expose.

sub configuration {
    my ($endpoint) = @_;

    my $proxy = 'proxy_pass http://127.0.0.1:' . $internal->port . ';';
    my $text = guide_block($endpoint);

    $text =~ s{return 404;}{location /admin { internal; $proxy } location \@admin { $proxy }}
        or die "the guide has another server\n";

    return "$push proxy_set_header X-Internal-Token secret; proxy_set_header Host \$host; $text";
}

my $server = NgxQueues::Server->new(start => 0, http => configuration($endpoints{umbrella}));
my $identity = $private_ca->files('sender.example.com');

sub install_certificates {
    my ($node) = @_;

    copy($_->[0], $node->dir . "/$_->[1]") or die "copy: $!\n"
        for [$private_ca->ca, 'umbrella-ca.pem'], [$identity->{certificate}, 'client.pem'],
            [$identity->{key}, 'client.key'];

    return;
}

install_certificates($server);

my ($loads, $said) = $server->test_configuration;

ok($loads && $said !~ /\[warn\]/, "nginx -t passes while the customer's name does not resolve") or diag $said;

$dns->set($_ => { A => ['127.0.0.1'] }) for $HOST, $ORDINARY_HOST;
$server->start;
$shell->of($server);
$guides->{ports}{8080} = $server->port;
symlink "$top/$_", "$dir/$_" for qw/docs src/;

my ($setup) = block($GUIDE, qr/^sender\(\)/m) =~ /\A(.*?)\n\n/s;
my ($move) = grep { $_->{text} =~ /sender add umbrella/ } blocks($GUIDE);
my ($add) = $move->{text} =~ /^sender (add .*)/m;

sub run {
    my ($commands) = @_;

    my ($result) = $shell->run("export QUEUES_PROJECT=acme/shop\n$setup\n$commands");

    return $result->{ok} ? $result->{out} : "failed: $result->{out}";
}

sub is_signed {
    my ($request, $secret) = @_;

    my ($id, $time, $signature) = @{ $request->{headers} }{ map { "webhook-$_" } qw/id timestamp signature/ };
    my $key = decode_base64($secret =~ s/^whsec_//r);

    return $signature eq 'v1,' . encode_base64(hmac_sha256("$id.$time.$request->{body}", $key), '');
}

my %secrets = map { $_->[0] => (run($_->[1]) =~ /\A(whsec_\S+)/)[0] // die "cannot add $_->[0]\n" }
    [umbrella => $move->{text}], [globex => "sender add globex https://$hosts{globex}/events invoice.paid"];

my $consumer = spawn({ out => "$dir/reports.log", env => {
    QUEUES_URL => $server->url, QUEUES_KEY => $server->key, QUEUES_PROJECT => 'acme/shop',
    ENDPOINTS => "$dir/run/endpoints.sqlite", PYTHONPATH => "$top/src/clients/python",
    PYTHONDONTWRITEBYTECODE => 1,
} }, 'python3', "$top/docs/examples/customers/reports.py");

for my $name (sort keys %endpoints) {
    run("sender notify $name invoice.paid evt-$name 1");

    my ($request) = $endpoints{$name}->wait(1, path => '/events', seconds => 30);

    is($request->{headers}{'webhook-id'}, "evt-$name", "$name gets its event");
    ok(is_signed($request, $secrets{$name}), 'with its signature');
    is($request->{headers}{host}, $hosts{$name}, 'and its host');
    unlike($request->{head}, qr/X-Internal-Token/i, 'but no inherited header');
    like((wait_for { run("sender attempts $name") } 60), qr/\A\S+ evt-$name 200$/, 'the attempt is reported');

    for my $location ('/admin', '@admin') {
        $endpoints{$name}->on('/events', { headers => ['X-Accel-Redirect' => $location] }, {});
        is(run("sender test $name") . $internal->requests, "The endpoint returned 200.\n0",
           "its response cannot call $location");
    }
}

$server->client->delete('/v1/organizations/acme/projects/shop/queues/webhook-reports');
like(run("sender $add"), qr/\A(?!failed).*The URL was not applied.*location umbrella/s,
     'a repeated add keeps the location, and says so');
like(run("CUSTOMER=globex sender $add"), qr/^failed: .*another customer/, 'but only for its customer');
is(run('sender test umbrella'), "The endpoint returned 200.\n", 'and restores the reports');

for (['a self-signed certificate', $private_ca->self_signed($HOST), qr/verify error: \(18:/],
     ["another host's certificate", $private_ca->files($ORDINARY_HOST), qr/certificate does not match/])
{
    my ($what, $files, $cause) = @$_;
    my $impostor = NgxQueues::Endpoint->new(files => $files);

    $server->configure(http => configuration($impostor));
    $server->reload(drained => 30);
    like(run('sender test umbrella'), qr/^failed: .*see nginx's error log/, "$what is rejected");
    like($server->error_log, qr/$cause.*while delivering to "umbrella"/, 'the error log has the cause');
    is(scalar $impostor->requests, 0, 'and nothing was sent');
}

my $impostor = NgxQueues::Endpoint->new(files => $private_ca->files($ORDINARY_HOST));

$push .= ' queues_push_allow_port ' . $impostor->port . ';';
$server->configure(http => configuration($endpoints{umbrella}));
$server->reload(drained => 30);
run("sender add impostor https://$ORDINARY_HOST:" . $impostor->port . '/events');
like(run('sender test impostor'), qr/^failed: .*certificate/, 'the private CA cannot vouch for another customer');

# A fixed address: one node serves the API, and another delivers.

my ($health) = slurp("$top/$GUIDE") =~ /`(location = .*?)`/;

$server->configure(http => 'queues_push off;' . configuration($endpoints{umbrella}));
$server->reload(drained => 30);
like($server->error_log, qr/push is off .*, unless another node delivers/, 'the warning allows for this setup');
run("sender add globex https://$hosts{globex}/events");    # for its reports

my $node = NgxQueues::Server->new(node_of => $server, start => 0, locations => $health,
                                  http => "$push queues_push on;" . guide_block($endpoints{umbrella}));

install_certificates($node);
$node->start;
is(run("sender test $_"), "The endpoint returned 200.\n", "a node without an API delivers to $_")
    for sort keys %endpoints;

stop($consumer, 'TERM', 60);
$node->finish;
$server->finish;
done_testing;
