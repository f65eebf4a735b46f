# An "if" or limit_except block with its own handler keeps it, and the other
# requests of the location still reach the module. Beside verify=, it is an error.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_root_location();

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => <<'END');
$TEST_NGINX_QUEUES
queues_queue o/p/q;
queues_auth off;
queues_signature github github secret_file=$TEST_NGINX_SECRET_FILE;
upstream app { server unix:$TEST_NGINX_DIR/app.sock; }
server {
    listen unix:$TEST_NGINX_DIR/app.sock;
    if ($arg_x) { return 444; }
    return 200 "app: $request_method $request_uri";
}
END
});

plan tests => 2 * (2 * 6 + 4 + 3);

no_shuffle();
run_tests();

__DATA__

=== if with proxy_pass
--- config
location /in { queues_enqueue o/p/q; if ($request_method = GET) { proxy_pass http://app; } }
--- request eval: ["GET /in?hub.challenge=1", "POST /in\na"]
--- error_code eval: [200, 202]
--- response_body_like eval: ['^app: GET /in\?hub.challenge=1$', 'messageId']



=== limit_except with proxy_pass
--- config
location /in { queues_enqueue o/p/q; limit_except POST { proxy_pass http://app; } }
--- request eval: ["PUT /in\na", "POST /in\na"]
--- error_code eval: [200, 202]
--- response_body_like eval: ['^app: PUT /in$', 'messageId']



=== if with rewrite
--- config
location /in { queues_enqueue o/p/q; if ($arg_direct) { rewrite ^ /direct last; } }
location /direct { proxy_pass http://app; }
--- request eval: ["POST /in?direct=1\na", "POST /in\na"]
--- error_code eval: [200, 202]
--- response_body_like eval: ['^app: POST /direct', 'messageId']



=== if with return and error_page
--- config
location /in { queues_enqueue o/p/q; error_page 418 503 = @direct;
    if ($arg_a) { return 418; } if ($arg_b) { return 503; } }
location @direct { proxy_pass http://app; }
--- request eval: ["POST /in?a=1\na", "POST /in?b=1\na"]
--- error_code eval: [200, 200]
--- response_body_like eval: ['^app: POST /in', '^app: POST /in']



=== a nested location
--- config
location /in { queues_enqueue o/p/q; location /in/verify { proxy_pass http://app; } }
--- request eval: ["POST /in/verify\na", "POST /in/event\na"]
--- error_code eval: [200, 202]
--- response_body_like eval: ['^app: POST /in/verify$', 'messageId']



=== another API, whose JSON does not replace nginx's errors in the block
--- config
location / { queues_api; queues_auth off; if ($arg_x) { proxy_pass http://app; } }
--- request eval: ["GET /v1/none?x=1", "GET /v1/none"]
--- error_code eval: [502, 404]
--- response_body_like eval: ['^<html>', '"not_found"']



=== with verify=, guards and a rewrite to another location still work
--- config
location /in { queues_enqueue o/p/q verify=github; limit_except GET POST { deny all; }
    if ($arg_blocked) { return 403; } if ($request_method = GET) { rewrite ^ /handshake last; } }
location = /handshake { internal; proxy_pass http://app; }
--- request eval: ["POST /in?blocked=1\na", "PUT /in\na", "GET /in?challenge=1", "POST /in\na"]
--- error_code eval: [403, 403, 200, 401]
--- response_body_like eval: ['denied', 'denied', '^app: GET /handshake\?challenge=1$', 'unauthenticated']



=== with verify=, if with proxy_pass is an error
--- config
location /in { if ($arg_token) { proxy_pass http://app; } queues_enqueue o/p/q verify=github; }
--- request
GET /
--- must_die
--- error_log
the handler in an "if" block of location "/in", such as "proxy_pass", bypasses "verify="



=== so is limit_except with proxy_pass
--- config
location /in { queues_enqueue o/p/q verify=github; limit_except POST { proxy_pass http://app; } }
--- request
GET /
--- must_die
--- error_log
the handler in a "limit_except" block of location "/in"



=== also if the location asks for a key too
--- config
location /in { queues_enqueue o/p/q verify=github; queues_auth on; if ($arg_token) { fastcgi_pass app; } }
--- request
GET /
--- must_die
--- error_log
bypasses "verify="
