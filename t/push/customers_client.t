#!/usr/bin/perl

# The settings of "Move from another sender" and Polar's inbox, as the guides have
# them, in front of the receivers' own libraries (t/client/customers.mjs). nginx,
# Redis and the libraries share a clock that the test advances.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256';
use Encode 'decode_utf8';
use IO::Socket::INET;
use JSON::PP qw/decode_json encode_json/;
use MIME::Base64 qw/decode_base64 encode_base64/;
use Test::More;

use NgxQueues::Client;
use NgxQueues::Clock;
use NgxQueues::Docs 'block';
use NgxQueues::Docs::Features 'inbox_conf';
use NgxQueues::Enqueue qw/project subscription/;
use NgxQueues::Npm 'npm_install';
use NgxQueues::Process qw/spawn gone free_port temp_dir slurp spurt/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $GUIDE = 'docs/webhooks/customers.md';
my %LIBRARIES = (clerk => '@clerk/backend', octokit => '@octokit/webhooks',
                 polar => '@polar-sh/sdk', stripe => 'stripe');
my @NAMES = sort keys %LIBRARIES;

# Clerk decodes this secret, and the others use its text.

my $SECRET = 'whsec_' . 'Secret42' x 4;

# Polar's library also validates the event's fields.

my $TYPE = 'member.deleted';
my $BODY = encode_json({ type => $TYPE, timestamp => '2026-10-13T17:02:40Z', data => {
    id => 'a', customer_id => 'b', email => 'zoe@example.com', name => "Zo\x{eb}", role => 'member',
    created_at => '2026-10-13T17:02:40Z', modified_at => undef, external_id => undef } });

my $top = $NgxQueues::Process::top;
my $modules = npm_install('t/client/customers');
my $dir = temp_dir();
my $clock = NgxQueues::Clock->new;
my ($app_port, $inbox_port) = (free_port(), free_port());

my $node = $clock->run(sub {
    spawn({ out => "$dir/node.log", env => {
        MODULES => "$top/build/client", CUSTOMER_MODULES => $modules, PORT => $app_port,
        SECRET => $SECRET, CLERK_TELEMETRY_DISABLED => 1, DO_NOT_TRACK => 1,
    } }, 'node', "$top/t/client/customers.mjs");
});

spurt("$dir/polar.secret", "$SECRET\n");

my ($polar, $location) = split /\n\n/,
    block('docs/webhooks/providers.md', qr/verify=polar/) =~ s{/etc/nginx}{$dir}r;
my $http = "queues_push_allow_localhost on; $polar" . block($GUIDE, qr/queues_signature/)
           . inbox_conf() =~ s/:3000\b/:$app_port/r =~ s/:8000;/:$inbox_port; $location/r;
my $server = $clock->run(sub { NgxQueues::Server->new(http => $http) });
my $admin = $server->client;
my ($app, $inbox) = map { NgxQueues::Client->new(port => $_) } $app_port, $inbox_port;

wait_for { gone($node) || IO::Socket::INET->new("127.0.0.1:$app_port") } 300;
die 'the receivers do not start: ', slurp("$dir/node.log") if gone($node);

sub subscription_path {
    my ($queue) = @_;

    return project . '/subscriptions/' . subscription($admin, $queue)->{subscription};
}

sub post_as_polar {
    my ($key) = @_;

    my $time = int $clock->now;

    return $inbox->post('/webhooks/polar', $BODY, headers => {
        'webhook-id' => 'a', 'webhook-timestamp' => $time,
        'webhook-signature' => 'v1,' . encode_base64(hmac_sha256("a.$time.$BODY", $key), ''),
    })->{status};
}

for my $name (@NAMES) {
    $admin->post(project . '/queues', { name => $name });
    $admin->post(project . '/subscriptions', {
        queueId => $name, signingSecret => $SECRET, retryPolicy => { delaysSeconds => [1800] },
        target => { url => "http://localhost:$app_port/webhooks/$name", format => 'raw' } });
    $admin->post(project . "/queues/$name/messages", {
        body => decode_utf8($BODY),
        attributes => { type => 'member', eventId => 'evt-1' } });

    my $error = wait_for { subscription($admin, $name)->{status}{lastError} };

    is($error->{status}, 400, "$name rejects a delivery with the default settings");

    my ($settings) = slurp("$top/$GUIDE") =~ /`(\{.*\})` \| `\Q$LIBRARIES{$name}\E`/;

    is($admin->patch(subscription_path($name),
                     { target => decode_json($settings =~ s/SECRET/$SECRET/r)->{target} })->{status},
       200, "$name gets the guide's settings");
}

$admin->post(subscription_path('inbox') . '/pause', {});
is(post_as_polar($SECRET), 200, "the inbox accepts Polar's signature");
is(post_as_polar(decode_base64($SECRET =~ s/whsec_//r)), 401, 'but not one with the decoded key');

$server->quit;
$clock->set(3600);
$clock->run(sub { $server->start });
$admin->post(subscription_path('inbox') . '/resume', {});

for my $queue (@NAMES, 'inbox') {
    ok((wait_at_most { subscription($admin, $queue)->{status}{lastSuccessAt} } 30),
       "$queue: an event that waited an hour is accepted")
        or diag explain subscription($admin, $queue)->{status};
}

is_deeply($app->get('/accepted')->{json},
          { clerk => [$TYPE], octokit => ['member evt-1'], polar => [$TYPE, $TYPE],
            stripe => [$TYPE] }, 'the libraries return the events');

$server->finish;

done_testing;
