# queues_push_proxy. The nginx under test is also the endpoint, and has no resolver.

use strict;
use warnings;

use NgxQueues::Directives qw/$PROJECT block_defaults post await_body/;
use NgxQueues::Env;
use NgxQueues::Process qw/free_port spurt temp_dir/;
use NgxQueues::Proxy;
use NgxQueues::Tls;
use Test::Nginx::Socket 'no_plan';

my $proxy = NgxQueues::Proxy->new;
my $files = NgxQueues::Tls->new->files('hooks.example.com');
my $port = free_port();
my $secrets = $ENV{TEST_NGINX_SECRETS} = temp_dir();

spurt("$secrets/without_user", "sesame\n", oct 600);

$ENV{TEST_NGINX_PROXY} = $proxy->address;
$ENV{TEST_NGINX_QUEUES} .= <<"END";
    queues_push_allow_port $port;
    queues_push_trusted_certificate $files->{ca};

    server {
        listen 127.0.0.1:$port ssl;
        ssl_certificate $files->{certificate};
        ssl_certificate_key $files->{key};
        return 204;
    }
END

# Pushes a message from a new queue, and waits for the result.

sub deliver {
    my ($queue) = @_;

    post('/queues', { name => $queue });
    post("/queues/$queue/messages", { body => 'hello' });
    post('/subscriptions', { queueId => $queue, target => { url => "https://hooks.example.com:$port/" } });

    return await_body("$PROJECT/subscriptions?queue=$queue", qr/"lastSuccessAt":"|"lastError":\{/);
}

# Without a graceful exit, the next nginx could have to wait for a lease to expire.

master_on();
add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_push_proxy: the proxy resolves the name
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_proxy $TEST_NGINX_PROXY address_check=proxy;
--- init
::deliver('proxied');
--- request eval
"GET $::PROJECT/subscriptions?queue=proxied"
--- response_body_like: "lastError":null,"lastSuccessAt":"



=== TEST 2: queues_push_proxy: nothing listens there
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_proxy 127.0.0.1:1 address_check=proxy;
--- init
::deliver('unreachable');
--- request eval
"GET $::PROJECT/subscriptions?queue=unreachable"
--- response_body_like: "class":"connection","message":"The sender's proxy is unreachable\."
--- error_log
"queues_push_proxy" is unreachable at 127.0.0.1:1



=== TEST 3: queues_push_proxy: a URL is rejected, and not quoted
--- http_config
    queues_push_proxy http://alice:sesame@127.0.0.1:3128;
--- must_die
--- error_log
[emerg]
"queues_push_proxy" directive takes HOST:PORT, not a URL
--- no_error_log
sesame



=== TEST 4: queues_push_proxy: no port
--- http_config
    queues_push_proxy 127.0.0.1;
--- must_die
--- error_log
[emerg]
invalid address in "queues_push_proxy": no port; write HOST:PORT



=== TEST 5: queues_push_proxy: credentials without a user
--- http_config
    queues_push_proxy 127.0.0.1:3128 credentials_file=$TEST_NGINX_SECRETS/without_user;
--- must_die
--- error_log
[emerg]
must be "USER:PASSWORD"
--- no_error_log
sesame



=== TEST 6: queues_push_proxy: nginx could not check where plain HTTP goes
--- http_config
    $TEST_NGINX_QUEUES
    queues_push_proxy 127.0.0.1:3128 address_check=proxy;
    queues_push_allow_http 192.0.2.0/24;
--- must_die
--- error_log
[emerg]
nginx cannot enforce "queues_push_allow_http" with "address_check=proxy"



=== TEST 7: queues_push_proxy: twice
--- http_config
    queues_push_proxy 127.0.0.1:3128;
    queues_push_proxy 127.0.0.1:3129;
--- must_die
--- error_log
[emerg]
"queues_push_proxy" directive is duplicate
