# The directives for JSON Web Tokens.

use strict;
use warnings;

use NgxQueues::Directives qw/$PROJECT block_defaults/;
use NgxQueues::Env;
use NgxQueues::Jwt;
use Test::Nginx::Socket 'no_plan';

our ($key, $other_key) = map { NgxQueues::Jwt->ec } 1, 2;
our @secrets = map { NgxQueues::Jwt->secret } 1 .. 3;

$ENV{"TEST_NGINX_HMAC_$_"} = $secrets[$_]->public for 0, 1;
$ENV{TEST_NGINX_PUBLIC_KEY} = $key->public;
$ENV{TEST_NGINX_PRIVATE_KEY} = $key->private;

sub bearer {
    my ($signer, %claims) = @_;

    return 'Authorization: Bearer '
           . $signer->token(NgxQueues::Jwt::claims(roles => ['*@acme/shop/*'], %claims));
}

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_jwt_key: accepts only the tokens that this key verifies
--- http_config
    $TEST_NGINX_QUEUES
    queues_jwt_key $TEST_NGINX_PUBLIC_KEY;
--- request eval: [("GET $::PROJECT/queues") x 2]
--- more_headers eval
[::bearer($::key), ::bearer($::other_key)]
--- error_code eval: [200, 401]



=== TEST 2: queues_jwt_key: a private key
--- http_config
    $TEST_NGINX_QUEUES
    queues_jwt_key $TEST_NGINX_PRIVATE_KEY;
--- must_die
--- error_log
[emerg]
is a private key: extract the public key



=== TEST 3: queues_jwt_issuer: rejects another issuer
--- http_config
    $TEST_NGINX_QUEUES
    queues_jwt_key $TEST_NGINX_PUBLIC_KEY;
    queues_jwt_issuer https://id.test/;
--- request eval: [("GET $::PROJECT/queues") x 2]
--- more_headers eval
[::bearer($::key, iss => 'https://id.test/'), ::bearer($::key, iss => 'https://other.test/')]
--- error_code eval: [200, 401]



=== TEST 4: queues_jwt_issuer: needs a key
--- http_config
    $TEST_NGINX_QUEUES
    queues_jwt_issuer https://id.test/;
--- must_die
--- error_log
[emerg]
"queues_jwt_issuer" needs a verification key: add "queues_jwt_key FILE;" to "http"



=== TEST 5: queues_jwt_audience: rejects another audience
--- http_config
    $TEST_NGINX_QUEUES
    queues_jwt_key $TEST_NGINX_PUBLIC_KEY;
    queues_jwt_audience queues;
--- request eval: [("GET $::PROJECT/queues") x 2]
--- more_headers eval
[::bearer($::key, aud => 'queues'), ::bearer($::key, aud => 'billing')]
--- error_code eval: [200, 401]



=== TEST 6: queues_jwt_audience: an empty value
--- http_config
    $TEST_NGINX_QUEUES
    queues_jwt_key $TEST_NGINX_PUBLIC_KEY;
    queues_jwt_audience "";
--- must_die
--- error_log
[emerg]
"queues_jwt_audience" is empty



=== TEST 7: queues_jwt_leeway: accepts a token that expired within this time
--- http_config
    $TEST_NGINX_QUEUES
    queues_jwt_key $TEST_NGINX_PUBLIC_KEY;
    queues_jwt_leeway 30m;
--- request eval: [("GET $::PROJECT/queues") x 2]
--- more_headers eval
[::bearer($::key, exp => time - 5 * 60), ::bearer($::key, exp => time - 31 * 60)]
--- error_code eval: [200, 401]



=== TEST 8: queues_jwt_leeway: more than an hour
--- http_config
    $TEST_NGINX_QUEUES
    queues_jwt_key $TEST_NGINX_PUBLIC_KEY;
    queues_jwt_leeway 3601s;
--- must_die
--- error_log
[emerg]
"queues_jwt_leeway" is too long: specify at most "1h"



=== TEST 9: queues_jwt_roles_claim: only this claim grants permissions
--- http_config
    $TEST_NGINX_QUEUES
    queues_jwt_key $TEST_NGINX_PUBLIC_KEY;
    queues_jwt_roles_claim realm_access.roles;
--- request eval: [("GET $::PROJECT/queues") x 2]
--- more_headers eval
[::bearer($::key, realm_access => { roles => ['*@*'] }), ::bearer($::key, roles => ['*@*'])]
--- error_code eval: [200, 403]



=== TEST 10: queues_jwt_roles_claim: an empty value
--- http_config
    $TEST_NGINX_QUEUES
    queues_jwt_key $TEST_NGINX_PUBLIC_KEY;
    queues_jwt_roles_claim "";
--- must_die
--- error_log
[emerg]
"queues_jwt_roles_claim" is empty



=== TEST 11: queues_jwt_secret_file: accepts only the tokens that one of its secrets verifies
--- http_config
    $TEST_NGINX_QUEUES
    queues_jwt_secret_file $TEST_NGINX_HMAC_0;
    queues_jwt_secret_file $TEST_NGINX_HMAC_1;
--- request eval: [("GET $::PROJECT/queues") x 3]
--- more_headers eval
[map { ::bearer($_) } @::secrets]
--- error_code eval: [200, 200, 401]



=== TEST 12: queues_jwt_secret_file: a public key
--- http_config
    $TEST_NGINX_QUEUES
    queues_jwt_secret_file $TEST_NGINX_PUBLIC_KEY;
--- must_die
--- error_log
[emerg]
is JSON or PEM, not a secret: use "queues_jwt_key"
