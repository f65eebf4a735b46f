# An "if" or limit_except block with its own handler keeps it, and the other
# requests of the location still reach the module.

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
upstream app { server unix:$TEST_NGINX_DIR/app.sock; }
server {
    listen unix:$TEST_NGINX_DIR/app.sock;
    if ($arg_x) { return 444; }
    return 200 "app: $request_method $request_uri";
}
END
});

plan tests => 2 * 2 * 6;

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
