#!/usr/bin/perl

# The first screen of README.md: its configuration and its version.
# t/docs/run.t runs the README's commands.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Docs qw/block pages/;
use NgxQueues::Endpoint;
use NgxQueues::Process qw/free_port slurp spurt/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my $port = free_port();
my $app = NgxQueues::Endpoint->new(plain => 1);
my $site = NgxQueues::Client->new(port => $port);
my $secret = 'whsec_' . 's' x 32;
my $event = '{"type": "invoice.paid"}';
my $server = NgxQueues::Server->new(start => 0,
    http => block('README.md', qr/^queues_signature/)
            =~ s/:3000;/':' . $app->port . ';'/er =~ s/listen \K\d+/127.0.0.1:$port/r);

spurt($server->dir . '/stripe.secret', $secret, 0600);
$server->start;

sub webhook_status {
    my ($key) = @_;

    my $time = time;

    return $site->post('/webhooks', $event, headers => {
        'Stripe-Signature' => "t=$time,v1=" . hmac_sha256_hex("$time.$event", $key),
    })->{status};
}

unlike(($server->test_configuration)[1], qr/\[warn\]/, 'nginx -t has no warning');
is(webhook_status('another secret'), 401, 'a webhook with a wrong signature is rejected');
is(webhook_status($secret), 202, 'a signed one is stored');
is(($app->wait(1, path => '/webhooks'))[0]{body}, $event, 'and replayed');
is($site->get('/_app')->{status}, 404, 'the target is internal');

$app->on('/page', { hold => 'page', body => 'a page' });

my $request = $site->start(GET => '/page', undef, timeout => 60);
my $gate = '/v1/organizations/acme/projects/shop/gates/site';

ok(wait_for(sub { $server->client->get($gate)->{json}{counts}{running} }),
   'another request takes a slot');
$app->release('page', always => 1);
is(($site->wait_all([$request], 60))[0]{body}, 'a page', "and gets the application's response");

$server->finish;

my ($version) = slurp("$top/src/base/ngx_queues_base_version.h") =~ /"(.+)"/;

like(slurp("$top/README.md"), qr/This is version \Q$version\E\./, 'the version is current');

# A reader keeps the servers of all these pages in run/http.d.

my %seen;
my @ports = map { slurp("$top/$_") =~ /^ *listen +127\.0\.0\.1:(\d+)/mg }
    'docs/examples/inbox.conf', grep { m{^(?:README|docs/(?:guides|jobs)/)} } pages();

cmp_ok(scalar @ports, '>', 5, 'the examples have servers');
is(join(' ', grep { $seen{$_}++ } @ports), '', 'each on its own port');

done_testing;
