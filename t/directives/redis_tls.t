# The directives for TLS to Redis.

use strict;
use warnings;

use NgxQueues::Directives 'block_defaults';
use NgxQueues::Env 'no_redis';
use NgxQueues::RedisServer;
use NgxQueues::Tls;
use Test::Nginx::Socket 'no_plan';

my $ca = NgxQueues::Tls->new;
my $server = $ca->files('127.0.0.1');
my $client = $ca->files('client');

my %redis = (
    TLS => NgxQueues::RedisServer->new(tls => $server),
    NAMED => NgxQueues::RedisServer->new(tls => $ca->files('redis.test')),
    MUTUAL => NgxQueues::RedisServer->new(tls => $server, config => [qw/--tls-auth-clients yes/]),
);

for my $kind (keys %redis) {
    $redis{$kind}->load_library;
    $ENV{"TEST_NGINX_${kind}_REDIS"} = $redis{$kind}->address;
}

$ENV{TEST_NGINX_QUEUES} .= ' queues_redis_connect_timeout 10s;';
$ENV{TEST_NGINX_CA} = $ca->ca;
$ENV{TEST_NGINX_CLIENT_CERT} = $client->{certificate};
$ENV{TEST_NGINX_CLIENT_KEY} = $client->{key};
$ENV{TEST_NGINX_OTHER_KEY} = $server->{key};

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_redis_tls, queues_redis_trusted_certificate: a server with a private CA
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_TLS_REDIS;
    queues_redis_tls on;
    queues_redis_trusted_certificate $TEST_NGINX_CA;
--- request
GET /v1/organizations/acme/projects/shop/queues
--- response_body_like: ^\{"queues":



=== TEST 2: queues_redis_tls: not on a Unix socket
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis unix:$TEST_NGINX_DIR/redis.sock;
    queues_redis_tls on;
--- must_die
--- error_log
[emerg]
"queues_redis_tls on" does not work with a Unix socket



=== TEST 3: queues_redis_trusted_certificate: needs TLS
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_TLS_REDIS;
    queues_redis_trusted_certificate $TEST_NGINX_CA;
--- must_die
--- error_log
[emerg]
add "queues_redis_tls on;", or "off" to ignore them



=== TEST 4: by default, the certificate must match the address
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_NAMED_REDIS;
    queues_redis_tls on;
    queues_redis_trusted_certificate $TEST_NGINX_CA;
--- error_code: 503
--- response_body_like: "error":"unavailable"



=== TEST 5: queues_redis_tls_name: the certificate matches this name instead
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_NAMED_REDIS;
    queues_redis_tls on;
    queues_redis_trusted_certificate $TEST_NGINX_CA;
    queues_redis_tls_name redis.test;
--- request
GET /v1/organizations/acme/projects/shop/queues
--- response_body_like: ^\{"queues":



=== TEST 6: queues_redis_tls_name: a name with a port
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_NAMED_REDIS;
    queues_redis_tls on;
    queues_redis_tls_name redis.test:6379;
--- must_die
--- error_log
[emerg]
"queues_redis_tls_name" must be a host name or an IP address



=== TEST 7: queues_redis_tls_verify: off accepts an unknown CA and another name
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_NAMED_REDIS;
    queues_redis_tls on;
    queues_redis_tls_verify off;
--- request
GET /v1/organizations/acme/projects/shop/queues
--- response_body_like: ^\{"queues":



=== TEST 8: queues_redis_tls_verify: needs TLS
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_TLS_REDIS;
    queues_redis_tls_verify off;
--- must_die
--- error_log
[emerg]
"queues_redis_tls_verify" has no effect without TLS: add "queues_redis_tls on;"



=== TEST 9: queues_redis_certificate, queues_redis_certificate_key: a server that requires them
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_MUTUAL_REDIS;
    queues_redis_tls on;
    queues_redis_trusted_certificate $TEST_NGINX_CA;
    queues_redis_certificate $TEST_NGINX_CLIENT_CERT;
    queues_redis_certificate_key $TEST_NGINX_CLIENT_KEY;
--- request
GET /v1/organizations/acme/projects/shop/queues
--- response_body_like: ^\{"queues":



=== TEST 10: queues_redis_certificate: needs its key
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_MUTUAL_REDIS;
    queues_redis_tls on;
    queues_redis_trusted_certificate $TEST_NGINX_CA;
    queues_redis_certificate $TEST_NGINX_CLIENT_CERT;
--- must_die
--- error_log
[emerg]
"queues_redis_certificate" and "queues_redis_certificate_key" must be set together



=== TEST 11: queues_redis_certificate_key: the key of another certificate
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_MUTUAL_REDIS;
    queues_redis_tls on;
    queues_redis_trusted_certificate $TEST_NGINX_CA;
    queues_redis_certificate $TEST_NGINX_CLIENT_CERT;
    queues_redis_certificate_key $TEST_NGINX_OTHER_KEY;
--- must_die
--- error_log
[emerg]
must be the key of the first certificate in "queues_redis_certificate"
