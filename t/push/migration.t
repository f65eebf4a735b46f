#!/usr/bin/perl

# What a sender keeps when it moves here: secrets, Content-Type and User-Agent.

use strict;
use warnings;

use Digest::SHA 'sha256';
use JSON::PP 'encode_json';
use MIME::Base64 qw/encode_base64 encode_base64url/;
use Test::More;

use NgxQueues::Push;
use NgxQueues::Wait;

my $p = NgxQueues::Push->new(server => <<'END');
location = /app {
    internal;
    queues_push_target app *;
    return 400 "$content_type|$http_user_agent";
}
END
my $client = $p->client;

sub key_of { return substr "\xfb\xff\xfe" x 22, 0, $_[0] }
sub secret_of { return 'whsec_' . encode_base64(key_of(@_), '') }
sub rejection { return join ' ', $_[0]{status}, $_[0]{json}{field} // () }

for my $size (24, 32, 64) {
    my $padded = secret_of($size);
    my $url_safe = 'whsec_' . encode_base64url(key_of($size));
    my $hook = $p->subscribe(signingSecret => $padded);

    is_deeply([map { $hook->is($_) } qw/signingSecret standardWebhooksSecret/],
              [$url_safe, $padded], "$size bytes: both forms");

    for my $form ($url_safe, $padded =~ tr/=//dr, $padded =~ tr{+/}{-_}r) {
        is($hook->post('/rotate-secret', { signingSecret => $form })->{signingSecret},
           $url_safe, 'a rotation to another form of it');
    }

    $hook->send('a');
    is($hook->verify($hook->wait(1)), '', '... leaves it the only secret');
}

my $hook = $p->subscribe(format => 'raw');

unshift @{ $hook->{secrets} },
    $hook->post('/rotate-secret', { signingSecret => secret_of(40) })->{signingSecret};
$hook->post('/rotate-secret', { signingSecret => secret_of(40) });
$hook->send('a');
is($hook->verify($hook->wait(1)), '', 'a repeated rotation keeps the replaced secret');

my $all = $hook->{at} =~ s{/[^/]+$}{}r;
my %new = (queueId => NgxQueues::Queue->new($p->server)->name, target => { name => 'app' });

for my $bad (secret_of(23), secret_of(65), substr(secret_of(24), 6), 'whsec_', '', 7,
             secret_of(24) . "\n", secret_of(24) =~ s/\+/-/r, 'whsec_' . '++++' x 200)
{
    for my $response ($client->post($all, { %new, signingSecret => $bad }),
                      $client->post("$hook->{at}/rotate-secret", { signingSecret => $bad }))
    {
        is(rejection($response), '400 signingSecret', 'an invalid secret');
        unlike($response->{body}, qr/\+/, '... is not quoted');
    }
}

like($client->patch($hook->{at}, { signingSecret => secret_of(24) })->{json}{message},
     qr/use rotate-secret/, 'an update cannot change it');

my $body = encode_json({ %new, signingSecret => secret_of(24) });
my @created = map { $client->post($all, $body, headers => { 'Idempotency-Key' => 'k' }) } 1, 2;
my $redis = $hook->queue->redis;
my $stored = join '', map { $redis->call('GET', $_) }
    grep { $redis->call('TYPE', $_) eq 'string' } @{ $redis->call('KEYS', '*') };
my $hash = sha256($body);

is_deeply([map { $_->{json}{standardWebhooksSecret} } @created], [secret_of(24), undef],
          'a replay has no secret');
like($stored, qr/\Q$created[0]{json}{subscriptionId}/, 'the idempotency record');
is(index($stored, $_), -1, '... has neither the secret nor a hash to guess it with')
    for key_of(24), substr(secret_of(24), 6), encode_base64url(key_of(24)),
        $hash, unpack('H*', $hash), encode_base64url($hash);

my %headers = ('content-type' => 'application/cloudevents+json', 'User-Agent' => 'Acme/1.0');

$hook->update(target => { headers => \%headers });
$hook->send('b');
is_deeply([@{ ($hook->wait(2))[1]{headers} }{qw/content-type user-agent/}],
          [@headers{qw/content-type User-Agent/}], 'both headers replace the defaults');

for ([{ format => 'batch' }, '400 target.format'],
     [{ format => 'batch', headers => { 'User-Agent' => 'a' } }, '400 target.headers.User-Agent'],
     [{ headers => { Content_Type => 'a' } }, '400 target.headers.Content_Type'],
     [{ format => 'batch', headers => {} }, '200'],
     [{ headers => { 'Content-Type' => 'a' } }, '400 target.headers.Content-Type'],
     [{ format => 'raw', headers => \%headers }, '200'])
{
    my ($target, $expected) = @$_;

    is(rejection($client->patch($hook->{at}, { target => $target })), $expected,
       encode_json($target));
}

my $local = $p->subscribe(target => { name => 'app' }, format => 'raw',
                          headers => { 'Content-Type' => 'a/b', 'User-Agent' => 'c' });

$local->send('a');
like((wait_for { $local->status->{lastError} })->{message}, qr{a/b\|c$},
     'a location gets them too');

$p->finish;
done_testing;
