#!/usr/bin/perl

# Only queues_jwt_secret_file and an "oct" key give an HMAC secret, and each gives exactly one.

use strict;
use warnings;

use Test::More;

use NgxQueues::Jwt;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Server;
use NgxQueues::TextForms '$BOM';
use NgxQueues::Wait;

sub hmac { return NgxQueues::Jwt->secret(shift) }

my $issuer = NgxQueues::Jwt->ed25519;
my $secret = 's3cr3t-' x 6;
my $spaced = ' a secret that really has its spaces ';
my $setting = 'JWT_SECRET=https://id.example.com/keys';
my $jwks = NgxQueues::Jwt::jwks('downloaded', $issuer->jwk, hmac($spaced)->jwk);
my $server = NgxQueues::Server->new(
    http => "queues_jwt_key $jwks;" . hmac("$BOM $secret \r")->directive . hmac($setting)->directive);

sub status {
    my ($key) = @_;

    return $server->client(key => $key->token(NgxQueues::Jwt::claims(roles => ['*@*'])))
        ->get('/v1/organizations/o/projects/p/queues')->{status};
}

is(status(hmac($secret)), 200, 'the trimmed line is the secret');
is(status(hmac("$BOM $secret ")), 401, 'the untrimmed line is not');
is(status(hmac($spaced)), 200, 'an "oct" key keeps its spaces');
is(status(hmac($setting)), 200, 'a secret may look like anything but a JWKS or PEM');

my $rejection = qr/\[emerg\].*"queues_jwt_key \S+" is neither a JWKS nor PEM.*"queues_jwt_secret_file"/;

for my $text ('The resource you are looking for has been removed, had its name changed, or is temporarily unavailable.',
              'You do not have permission to view this directory or page.',
              'Found. Redirecting to /login?next=%2Fkeys',
              'Client sent an HTTP request to an HTTPS server.',
              $issuer->jwk->{x})
{
    spurt($jwks, "$text\n");
    like(($server->test_configuration)[1], $rejection, "not a key: $text");
}

my $offset = length $server->error_log;

$server->signal('HUP');
ok(wait_for(sub { substr($server->error_log, $offset) =~ $rejection }), 'a reload fails');
is(status($issuer), 200, 'and keeps the old keys');
is(status(hmac(slurp($jwks) =~ s/\n//r)), 401, "the file's text signs nothing");

$server->finish(allow => [$rejection]);

done_testing;
