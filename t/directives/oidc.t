# The directives that publish the keys of Pub/Sub push tokens.

use strict;
use warnings;

use NgxQueues::Directives 'block_defaults';
use NgxQueues::Env;
use NgxQueues::Jwt;
use Test::Nginx::Socket 'no_plan';

our $key = NgxQueues::Jwt->rsa;

$ENV{TEST_NGINX_PRIVATE_KEY} = $key->private;

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_oidc_key: its public key is published
--- http_config
    $TEST_NGINX_QUEUES
    queues_oidc_key $TEST_NGINX_PRIVATE_KEY;
    queues_oidc_issuer https://queues.test;
--- config
    location /.well-known/ { queues_oidc_discovery; }
--- request
GET /.well-known/jwks.json
--- response_body_like eval: '"n":"' . $::key->jwk->{n} . '"'



=== TEST 2: queues_oidc_key: needs an issuer
--- http_config
    $TEST_NGINX_QUEUES
    queues_oidc_key $TEST_NGINX_PRIVATE_KEY;
--- must_die
--- error_log
[emerg]
"queues_oidc_key" needs an issuer URL: add "queues_oidc_issuer https://HOST;"



=== TEST 3: queues_oidc_issuer, queues_oidc_discovery: the document names the issuer and its keys
--- http_config
    $TEST_NGINX_QUEUES
    queues_oidc_key $TEST_NGINX_PRIVATE_KEY;
    queues_oidc_issuer https://queues.test;
--- config
    location /.well-known/ { queues_oidc_discovery; }
--- request
GET /.well-known/openid-configuration
--- response_body_like chomp
^\{"issuer":"https://queues\.test","jwks_uri":"https://queues\.test/\.well-known/jwks\.json",



=== TEST 4: queues_oidc_issuer: plain HTTP
--- http_config
    $TEST_NGINX_QUEUES
    queues_oidc_key $TEST_NGINX_PRIVATE_KEY;
    queues_oidc_issuer http://queues.test;
--- must_die
--- error_log
[emerg]
"queues_oidc_issuer http://queues.test" must use TLS: write "https://"



=== TEST 5: queues_oidc_discovery: needs a key
--- config
    location /.well-known/ { queues_oidc_discovery; }
--- must_die
--- error_log
[emerg]
"queues_oidc_discovery" needs a signing key
