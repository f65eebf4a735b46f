#!/usr/bin/perl

# Which contents of a queues_jwt_key file may become an HMAC secret.

use strict;
use warnings;

use MIME::Base64 qw/decode_base64 encode_base64 encode_base64url/;
use Test::More;

use NgxQueues::Jwt;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Seed;
use NgxQueues::Server;
use NgxQueues::TextForms qw/$BOM %UTF16/;
use NgxQueues::Tls;

my $dir = temp_dir();
my ($rsa, $ec, $ed) = map { NgxQueues::Jwt->$_ } qw/rsa ec ed25519/;
my $pem = slurp($rsa->public);
my $jwks = slurp(NgxQueues::Jwt::jwks('set', $rsa->jwk));
my $url = 'https://id.example.com/.well-known/jwks.json';
my $claims = NgxQueues::Jwt::claims(roles => ['*@*']);
my $server = NgxQueues::Server->new(start => 0,
                                    http => "queues_jwt_key $dir/key;");

sub base64 { return encode_base64(shift, '') }
sub der { return decode_base64(shift =~ s/^-.*//mgr) }
sub percent { return shift =~ s/(\W)/sprintf '%%%02X', ord $1/ger }

my @keys = (
    (map { der(slurp($_->public)), der(slurp($_->private)) } $rsa, $ec, $ed),
    der(slurp(NgxQueues::Tls->new->ca)),
    der(NgxQueues::Jwt::openssl(qw/rsa -pubin -RSAPublicKey_out -in/,
                                $rsa->public)),
    substr(der(slurp($ec->public)), -65),
);
my $bare = base64($keys[0]);

my %rejected = (
    'a key or certificate' => [
        (map { base64($_), unpack 'H*', $_ } @keys),
        $keys[0], encode_base64($keys[0]), encode_base64url($keys[0]),
        "$BOM$bare ", qq("$bare"), "base64:$bare", substr($bare, 0, 64),
        base64($bare), base64($pem), percent($pem), percent($bare),
        base64($UTF16{PowerShell}->($pem)), unpack('H*', $pem),
        join(':', unpack '(H2)*', $keys[2]),
        join(', ', map { "0x$_" } unpack '(H2)*', $keys[2]),
        'ssh-ed25519 ' . base64(pack '(N/a)*', 'ssh-ed25519', 'k' x 32),
    ],
    'JSON' => [
        "[$jwks]", "'$jwks'", '"' . ($jwks =~ s/"/\\"/gr) . '"', "cb($jwks)",
        base64($jwks), percent($jwks), $rsa->token($claims),
        '["first-entry-of-a-list", "second-entry"]',
    ],
    'a URL' => [$url, "$BOM$url", " $url", qq("$url"), base64($url),
                'login.example.com/common/discovery/keys'],
    'HTML or XML' => [
        '<html><body><h1>502 Bad Gateway</h1></body></html>',
        '<Error><Code>AccessDenied</Code></Error>',
        '<paste the secret of your issuer here>',
    ],
    'a file name' => ['/run/secrets/jwt_signing_key_production',
                      'C:\Users\operator\Downloads\issuer.pem'],
    'a comment' => ['# the secret of the issuer goes here'],
    'variable' => ['${QUEUES_JWT_SECRET_FOR_PRODUCTION}'],
    'a setting' => ['JWT_SECRET=change-me-before-production'],
    'an error message' => ['upstream connect error or disconnect/reset'],
);

for my $cause (sort keys %rejected) {
    my $number = 0;

    for my $text (@{ $rejected{$cause} }) {
        spurt("$dir/key", "$text\n");
        like(($server->test_configuration)[1],
             qr/emerg.*queues_jwt_key.*$cause.*not a secret/,
             "$cause " . ++$number);
    }
}

srand seed();

sub random_bytes { return pack 'C*', map { rand 256 } 1 .. shift }

my @accepted = (
    (map { base64($_), encode_base64url($_), unpack 'H*', $_ }
     map { random_bytes($_) } 24, 32, 48, 64, 65, 256),
    (map { $_ . pack 'C*', map { 33 + rand 94 } 1 .. 40 } split //, '<["/#$%-'),
    'MII' . base64(random_bytes(48)), 'eyJ' . base64(random_bytes(48)),
    'correct horse battery staple, twice over',
    'My secret: 3 cats & a dog <named Rex>!',
    "Gr\xc3\xbc\xc3\x9fe aus dem Rechenzentrum Nummer 7",
    base64('a passphrase that was encoded in base64'),
    '0b0e7c1e-5d0a-4f0b-9a57-3c1f6f1f2a77',
);

spurt("$dir/$_", "$accepted[$_]\n") for 0 .. $#accepted;
$server->configure(http => join '', map { "queues_jwt_key $dir/$_;" }
                                    0 .. $#accepted);
like(($server->test_configuration)[1], qr/successful/,
     'random secrets and passphrases');

my $secret = 's3cr3t-' x 6;
my $padded = 'x' x 31 . ' ';

sub hmac { return NgxQueues::Jwt->secret(shift) }

$server->configure(http => join '', map { "queues_jwt_key $_;" }
    (map { hmac($_)->public } "$BOM$jwks", " $secret ", $padded),
    NgxQueues::Jwt::jwks('explicit', hmac($url)->jwk));
$server->start;

for ([$rsa, 200, 'a JWKS after a BOM is a JWKS'],
     [hmac("$BOM$jwks"), 401, 'its bytes are no secret'],
     [hmac($jwks), 401, 'nor is its text'],
     [hmac($secret), 200, 'the trimmed secret'],
     [hmac(" $secret "), 200, 'the secret with its spaces'],
     [hmac($padded), 200, 'a secret that is too short without its space'],
     [hmac($url), 200, 'an "oct" key may be any text'])
{
    my ($key, $status, $name) = @$_;

    is($server->client(key => $key->token($claims))
           ->get('/v1/organizations/o/projects/p/queues')->{status},
       $status, $name);
}

like($server->error_log, qr/warn.*white space around it/, 'with a warning');
$server->finish(allow => [qr/queues_jwt_key/]);

done_testing;
