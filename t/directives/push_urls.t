# The directives for push delivery to a URL. A private DNS server resolves every
# name to 127.0.0.1, and the nginx under test is also the endpoint.

use strict;
use warnings;

use NgxQueues::Directives qw/$PROJECT block_defaults post await_body/;
use NgxQueues::Dns;
use NgxQueues::Env;
use NgxQueues::Process 'free_port';
use NgxQueues::Tls;
use Test::Nginx::Socket 'no_plan';

my $dns = NgxQueues::Dns->new('*' => { A => ['127.0.0.1'] });
my $files = NgxQueues::Tls->new->files(qw/hooks.example.com hooks.internal/);

our $http_port = $ENV{TEST_NGINX_HTTP_PORT} = free_port();
our $https_port = $ENV{TEST_NGINX_HTTPS_PORT} = free_port();

$ENV{TEST_NGINX_CA} = $files->{ca};
$ENV{TEST_NGINX_QUEUES} .= <<"END";
    resolver @{[ $dns->address ]};

    server {
        listen 127.0.0.1:$http_port;
        listen 127.0.0.1:$https_port ssl;
        ssl_certificate $files->{certificate};
        ssl_certificate_key $files->{key};
        return 204;
    }
END

# Pushes a message from a new queue to the URL, and waits until it is delivered or refused.

sub deliver {
    my ($queue, $url) = @_;

    post('/queues', { name => $queue });
    post("/queues/$queue/messages", { body => 'hello' });
    post('/subscriptions', { queueId => $queue, target => { url => $url } });

    return await_body("$PROJECT/subscriptions?queue=$queue", qr/"lastSuccessAt":"|"class":"refused"/);
}

# Without a graceful exit, the next nginx could have to wait for a lease to expire.

master_on();
add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: by default, other ports, internal names, plain HTTP and localhost are rejected
--- init
::post('/queues', { name => 'rejected' });
--- request eval
[map { qq(POST $::PROJECT/subscriptions\n{"queueId": "rejected", "target": {"url": "$_"}}) }
 "https://hooks.example.com:$::https_port/", 'https://hooks.internal/',
 'http://hooks.example.com/', "http://localhost:$::http_port/"]
--- error_code eval: [(400) x 4]
--- response_body_like eval: [('"field":"target.url"') x 4]



=== TEST 2: queues_push_allow_address, queues_push_allow_port, queues_push_trusted_certificate: a private endpoint
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_allow_address 127.0.0.1;
    queues_push_allow_port $TEST_NGINX_HTTPS_PORT;
    queues_push_trusted_certificate $TEST_NGINX_CA;
--- init
::deliver(private => "https://hooks.example.com:$::https_port/");
--- request
GET /v1/organizations/acme/projects/shop/subscriptions?queue=private
--- response_body_like: "lastSuccessAt":"\d



=== TEST 3: by default, a delivery to a private address is refused
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_allow_port $TEST_NGINX_HTTPS_PORT;
    queues_push_trusted_certificate $TEST_NGINX_CA;
--- init
::deliver(refused => "https://hooks.example.com:$::https_port/");
--- request
GET /v1/organizations/acme/projects/shop/subscriptions?queue=refused
--- response_body_like: "class":"refused"



=== TEST 4: queues_push_allow_address: a network with host bits
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_allow_address 10.0.0.1/8;
--- must_die
--- error_log
[emerg]
invalid "10.0.0.1/8" in "queues_push_allow_address": write an address or a network



=== TEST 5: queues_push_allow_port: a range with a colon
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_allow_port 8000:9000;
--- must_die
--- error_log
[emerg]
invalid "8000:9000" in "queues_push_allow_port": write a port from 1 to 65535, or a range



=== TEST 6: queues_push_trusted_certificate: a file without certificates
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_trusted_certificate $TEST_NGINX_KEYS_FILE;
--- must_die
--- error_log
[emerg]
the file must contain certificates in PEM format



=== TEST 7: queues_push_allow_host: an internal name
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_allow_host .internal;
    queues_push_allow_address 127.0.0.1;
    queues_push_allow_port $TEST_NGINX_HTTPS_PORT;
    queues_push_trusted_certificate $TEST_NGINX_CA;
--- init
::deliver(internal => "https://hooks.internal:$::https_port/");
--- request
GET /v1/organizations/acme/projects/shop/subscriptions?queue=internal
--- response_body_like: "lastSuccessAt":"\d



=== TEST 8: queues_push_allow_host: a wildcard
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_allow_host *.internal;
--- must_die
--- error_log
[emerg]
invalid "*.internal" in "queues_push_allow_host": write a DNS name



=== TEST 9: queues_push_allow_http: an endpoint without TLS
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_allow_http 127.0.0.1;
    queues_push_allow_address 127.0.0.1;
    queues_push_allow_port $TEST_NGINX_HTTP_PORT;
    queues_push_trusted_certificate $TEST_NGINX_CA;
--- init
::deliver(plain => "http://hooks.example.com:$::http_port/");
--- request
GET /v1/organizations/acme/projects/shop/subscriptions?queue=plain
--- response_body_like: "lastSuccessAt":"\d



=== TEST 10: queues_push_allow_http: a host name instead of an address
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_allow_http hooks.internal;
--- must_die
--- error_log
[emerg]
invalid "hooks.internal" in "queues_push_allow_http": write "public", an address or a network



=== TEST 11: queues_push_allow_localhost: needs no other directive
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_allow_localhost on;
--- init
::deliver(local => "http://localhost:$::http_port/");
--- request
GET /v1/organizations/acme/projects/shop/subscriptions?queue=local
--- response_body_like: "lastSuccessAt":"\d



=== TEST 12: queues_push_allow_localhost: neither on nor off
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_allow_localhost yes;
--- must_die
--- error_log
[emerg]
in "queues_push_allow_localhost" directive, it must be "on" or "off"



=== TEST 13: queues_push_url_log: logs a delivery without its query
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_allow_localhost on;
    log_format webhooks '$queues_queue $host "$request" $status';
--- config
    location /v1/            { queues_api; }
    location = /webhooks.log { root $TEST_NGINX_DIR; }

    location @webhooks {
        queues_push_url_log;
        access_log $TEST_NGINX_DIR/webhooks.log webhooks;
    }
--- init
::deliver(logged => "http://localhost:$::http_port/hook?token=secret");
--- request
GET /webhooks.log
--- response_body_like: acme/shop/logged localhost "POST /hook HTTP/1.1" 204



=== TEST 14: queues_push_url_log: in two locations
--- config
    location @first  { queues_push_url_log; }
    location @second { queues_push_url_log; }
--- must_die
--- error_log
[emerg]
"queues_push_url_log" directive is duplicate
