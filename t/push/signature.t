#!/usr/bin/perl

# target.signature: its formats, and the protection of its secret.

use strict;
use warnings;

use Digest::SHA qw/hmac_sha1 hmac_sha256 hmac_sha256_hex hmac_sha512 sha256/;
use JSON::PP 'encode_json';
use MIME::Base64 qw/encode_base64 encode_base64url/;
use Test::More;

use NgxQueues::Calls;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new(workers => 2, clock => 1, http => <<'END');
queues_signature acme hmac header=Acme-Signature "format=t={time},s={mac}" "text={time}.{body}" time_unit=ms;
queues_signature url hmac header=X-Mac algorithm=sha512 encoding=base64url key=base64;
queues_signature dated hmac header=X-Mac algorithm=sha1 encoding=base64 "text={time}{body}"
                 time_header=X-Sent time_unit=rfc3339;
queues_signature polar standard key=text;
queues_signature svix svix;
END
my $server = $site->server;
my $calls = NgxQueues::Calls->new($server->redis);
my $reports = NgxQueues::Queue->new($server);
my $hook = $site->subscribe(format => 'raw', reportQueueId => $reports->name);
my $secret = 'whsec_CustomersOwnSecret0123456789';
my @responses;

sub sign_with {
    my ($name, $text, %target) = @_;

    push @responses, $hook->update(target => { signature => { name => $name, secret => $text }, %target });

    return deliver();
}

sub deliver {
    my $count = $hook->requests;

    $hook->send({ body => 'event', attributes => { forged => 'x' } });

    return ($hook->wait($count + 1))[$count];
}

sub is_signed {
    my ($request, $name) = @_;

    my ($time) = ($request->{headers}{'acme-signature'} // '') =~ /^t=(\d+)/;

    $time = 'the present' if !$time || abs($time / 1000 - $request->{time}) > 60;

    return is(join("\n", $request->{head} =~ /^(acme.signature:.*)\r$/gim),
              "Acme-Signature: t=$time,s=" . hmac_sha256_hex("$time.event", $secret), $name);
}

is(sign_with(url => encode_base64("\xff" x 192, ''))->{headers}{'x-mac'},
   encode_base64url(hmac_sha512('event', "\xff" x 192)), 'base64url has no padding');

my $request = sign_with(dated => 'k');
my ($sent) = $request->{head} =~ /^X-Sent: (\d{4}-\d\d-\d\dT[\d:]{8}Z)\r$/m;

is($request->{headers}{'x-mac'}, encode_base64(hmac_sha1("${sent}event", 'k'), ''), 'base64 has it');
is($hook->verify($request), '', 'the default headers are still sent');

$request = sign_with(polar => $secret);

is(join("\n", $request->{head} =~ /^webhook-signature: (.*)\r$/gm),
   'v1,' . encode_base64(hmac_sha256(join('.', @{ $request->{headers} }{qw/webhook-id webhook-timestamp/},
                                          'event'), $secret), ''), '"standard key=text" replaces webhook-signature');

$hook->rotate;

my $headers = sign_with(svix => undef)->{headers};

like($headers->{'svix-signature'}, qr/^v1,\S+ v1,\S+\z/, 'svix without a secret follows a rotation');
is($headers->{"svix-$_"}, $headers->{"webhook-$_"}, "svix-$_") for qw/id timestamp signature/;

is_signed(sign_with(acme => $secret, headers => { acme_signature => 'x', B => 'b' }), 'it replaces a custom header');
is_signed(sign_with(acme => $secret, headers => {}, attributeHeaders => { 'ACME-SIGNATURE' => 'forged' }),
          '... and an attribute');

$hook->update(target => { url => $hook->url =~ s/hooks/other/r }, retryPolicy => { delaysSeconds => [7200] });
$hook->on({ status => 401, body => "expected $secret here" }, {});
is_signed(deliver(), 'the secret stays when the host changes');
wait_for { $hook->last_error };
like($hook->status->{lastError}{message}, qr/expected \*+ here/, 'it is masked in a response');

$site->advance(3600);
$hook->queue->post('/messages/run-now', {});
ok($hook->done(30), 'the retry succeeds an hour later');
is_signed(($hook->requests)[-1], '... with a new time');

# The documented rotation of the server's secret.

my ($old, $new) = (slurp($server->{secret_file}), 'f' x 64 . "\n");

sub use_secrets {
    my (@secrets) = @_;

    spurt($server->{secret_file}, join('', @secrets), 0600);

    return $server->reload;
}

for my $case ('a rotation', 'a repeated rotation') {
    use_secrets($new, $old);
    push @responses, $hook->post('/rotate-secret', { signingSecret => ($hook->secrets)[0] });
    use_secrets($new);
    is_signed(deliver(), "$case encrypts the secret again");
    use_secrets($old, $new);
    sign_with(acme => $secret);
}

sub declines {
    my ($reason) = @_;

    my $count = $hook->requests;

    $hook->send('event');
    ok((wait_for { ($hook->status->{lastError}{message} // '') =~ /\Q$reason/ } 30), $reason);

    return is(scalar($hook->requests), $count, '... and nothing is sent');
}

use_secrets($new);
declines("The signature's secret cannot be decrypted");
$server->configure(http => $site->directives);
use_secrets($new, $old);
declines('This node lacks the signature');

my $other = $site->node;

ok($hook->done(30), 'a node that has it takes over');
is_signed(($hook->requests)[-1], '... and signs');

my $body = encode_json({ queueId => NgxQueues::Queue->new($server)->name, target =>
    { url => $hook->url, format => 'raw', signature => { name => 'acme', secret => $secret } } });

push @responses, map { $other->client->post($hook->{at} =~ s{/\w+\z}{}r, $body,
    headers => { 'Idempotency-Key' => 'k', 'Content-Type' => 'application/json' })->{json} } 1, 2;
is_deeply($responses[-1]{target}{signature}, { name => 'acme' }, 'a replayed creation has the name');

my ($record) = @{ $server->redis->client->call('KEYS', '*}:j:*') };
my $stored = $server->redis->client->call('GET', $record);

ok(!(grep { index($stored, $_) >= 0 } sha256($body), unpack 'H*', sha256($body)),
   'its record cannot confirm a guessed secret');

my %places = (responses => encode_json([ @responses, $hook->get ]), reports => encode_json([ $reports->drain ]),
              logs => $server->error_log . $server->access_log . $other->error_log,
              'calls to Redis' => join ' ', map { @{ $_->{args} } } $calls->seen);

ok(length $places{$_} > 1000 && $places{$_} !~ /CustomersOwnSecret/, "the secret is not in the $_")
    for sort keys %places;

$other->finish;
$site->finish(allow => [ qr/cannot decrypt a signing secret/, qr/cannot deliver subscription/ ]);
done_testing;
