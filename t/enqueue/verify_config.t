#!/usr/bin/perl

# nginx -t checks queues_signature and verify=.

use strict;
use warnings;

use Test::More;

use NgxQueues::Jwt;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(redis => { start => 0 }, start => 0);
my $dir = $server->dir;

spurt("$dir/good", "whsec_c2VjcmV0\n");
spurt("$dir/text", "not base64!\n");
spurt("$dir/empty", "# comment\n\n");
spurt("$dir/control", "a\x01b\n");
spurt("$dir/nine", "a\n" x 9);

for my $kind (qw/ed25519 p384 rsa/) {
    my $key = NgxQueues::Jwt->key($kind);

    spurt("$dir/$kind", slurp($key->public) =~ s/\n/\n\n/gr);
    spurt("$dir/$kind.key", slurp($key->private));
}

spurt("$dir/many", slurp("$dir/ed25519") x 9);

sub check {
    my ($signature, $parameters) = @_;

    $server->configure(queues => 0, http => $server->redis->directives
        . "queues_secret_file $dir/secret; queues_signature $signature;"
          =~ s/file=/file=$dir\//gr,
        locations => "location / { queues_enqueue o/p/q $parameters; }");

    my ($valid, $output) = $server->test_configuration;

    return $valid ? 'accepted' : $output;
}

my $github = 's github secret_file=good';

is(check($github, 'verify=s header=Authorization'), 'accepted',
   'verify= needs no API keys');
like(check($github, 'verify=s; queues_auth on'), qr/queues_api_keys/,
     '... unless its location asks for them');
like(check($github, 'verify=t'), qr/"verify=t" must name/, 'an unknown name');
like(check($github, 'verify=s verify=s'), qr/duplicate parameter "verify="/, 'two names');
like(check($github, "verify=s set_header=$_:"), qr/needs the sender's own "$_"/,
     "set_header= for $_") for qw/X-Hub-Signature-256 X-Hub-Signature/;

like(check("s hmac secret_file=good header=A \"text=$_\{body}\"", 'verify=s'),
     qr/signs \{url\} or \{method\}, so add "request"/, "$_ without request")
    for qw/{url} {method}/;

for my $unwrap ('', 'unwrap') {
    $server->configure(queues => 1, http => 'queues_queue o/p/q push=app;',
        locations => "location / { queues_enqueue o/p/q request; }
                      location = /_app { internal; return 204;
                                         queues_push_target app o/p/q $unwrap; }");

    my ($valid, $output) = $server->test_configuration;

    ok($valid && ($output =~ /add "unwrap"/ xor $unwrap),
       '"request" warns only of a target without "unwrap"') or diag $output;
}

while (my $case = <DATA>) {
    my ($signature, $error) = $case =~ /(.*);\s+(.*)/;

    like(check($signature, 'verify=s'), qr/\Q$error/, $signature);
}

done_testing;

__DATA__
s.t github secret_file=good;                          1 to 64 letters
s meta secret_file=good; queues_signature s meta;     is duplicate
s paypal secret_file=good;                            the schemes are
s github secret_file=absent;                          No such file
s github secret_file=empty;                           has no secret
s github secret_file=nine;                            at most 8
s github secret_file=good secret_file=good;           duplicate parameter "secret_file="
s github secret_file=good tolerance=1m;               with "github", use one of secret_file= in
s github secret_file=good verify_token_file=good;     unknown parameter "verify_token_file="
s stripe secret_file=good tolerance=0;                at least 1s
s stripe secret_file=good tolerance=soon;             specify a time, such as 5m
s standard secret_file=text;                          in base64
s meta secret_file=good verify_token_file=nine;       only one token
s twilio secret_file=good url=example.com;            what precedes
s twilio secret_file=good url=https://example.com/;   what precedes
s twilio secret_file=good url=https://$host;          what precedes
s token secret_file=good;                             missing parameter "header="
s token secret_file=control header=A;                 control characters
s token secret_file=good header=Host;                 reserved
s token secret_file=good header=A prefix=B;           unknown parameter "prefix="
s hmac secret_file=good header=A:;                    header name
s hmac secret_file=good header=A algorithm=md5;       sha256, sha1 or sha512
s hmac secret_file=good header=A encoding=raw;        hex, base64 or base64url
s hmac secret_file=good header=A "prefix=\n";         printable
s hmac secret_file=good header=A key=hex;             text or base64
s hmac secret_file=text header=A key=base64;          in base64
s hmac secret_file=good header=A "text={time}";       must have {body}
s hmac secret_file=good header=A "text={id}{body}";   placeholders {body}, {time}, {method} and {url}
s hmac secret_file=good header=A "text={body}{";      braces are only for
s hmac secret_file=good header=A "text={body}{body}"; only once
s hmac secret_file=good header=A "text=$uri{body}";   cannot have variables
s hmac secret_file=good header=A "text={time}{body}"; needs "time_header=", or {time} in "format="
s hmac secret_file=good header=A format=v1;           must have {mac}
s hmac secret_file=good header=A "format={body}";     placeholders {mac} and {time}
s hmac secret_file=good header=A "format={time}{mac}";        followed by a separator
s hmac secret_file=good header=A "format=1,{mac},{time}";     looks like the timestamp
s hmac secret_file=good header=A "format={mac}x";             followed by a separator
s hmac secret_file=good header=A "format=\r{mac}";            printable
s hmac secret_file=good header=A "format= {mac}";             begin or end with a space
s hmac secret_file=good header=A "format={time},{mac}";       timestamp is not signed
s hmac secret_file=good header=A "format={mac}" prefix=a;     only one of them
s hmac secret_file=good header=A time_header=B;       timestamp is not signed
s hmac secret_file=good header=A time_unit=ms;        timestamp is not signed
s hmac secret_file=good header=A tolerance=1m;        timestamp is not signed
s hmac secret_file=good header=A url=https://a;       must have {url}
s hmac secret_file=good header=A "text={time}{body}" time_header=a;                       in "format=" instead
s hmac secret_file=good header=A "text={time}{body}" time_header=B time_unit=us;          s, ms or rfc3339
s hmac secret_file=good header=A "text={time}{body}" "format={time},{mac}" time_unit=rfc3339;  so it needs "time_header="
s hmac secret_file=good header=A "text={time}{body}" time_header=B "format={time},{mac}"; already has {time}
s stripe secret_file=good "text={body}";              unknown parameter "text="
s public_key header=A;                                missing parameter "key_file="
s public_key header=A key_file=ed25519 secret_file=good;   with "public_key", use one of key_file=
s public_key header=A key_file=ed25519 algorithm=sha1;     unknown parameter "algorithm="
s public_key header=A key_file=good;                  public keys in PEM
s public_key header=A key_file=ed25519.key;                is a private key
s public_key header=A key_file=p384;                  use P-256
s public_key header=A key_file=rsa;                   Ed25519 or ECDSA P-256
s public_key header=A key_file=many;                  at most 8 keys
