#!/usr/bin/perl

# set_header=: the headers that the application gets. The fallback "@show" and
# the location "/show" return the ones that reach them.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => <<'END');
$TEST_NGINX_QUEUES
queues_redis_timeout 60s;
queues_queue o/p/q push=app max_message_size=1k;
underscores_in_headers on;
map $http_cookie $session_user { default ""; sid=1 alice; }
END

    $block->set_value(config => $block->config . <<'END');
location = /_app { internal; queues_push_target app o/p/q unwrap;
                   proxy_pass http://127.0.0.1:$TEST_NGINX_SERVER_PORT/show; }
location @show   { rewrite ^ /show break;
                   proxy_pass http://127.0.0.1:$TEST_NGINX_SERVER_PORT; }
location = /show { add_header Set-Cookie new=1;
    return 200 "user=$http_x_user auth=$http_authorization cookie=$http_cookie;"; }
location = /_auth { proxy_pass http://127.0.0.1:$TEST_NGINX_SERVER_PORT/session;
                    proxy_pass_request_body off; proxy_set_header Content-Length ""; }
location = /session { add_header X-User $session_user; return 204; }
END

    $block->set_value(timeout => 60);
});

no_long_string();
no_shuffle();
run_tests();

__DATA__

=== the value from auth_request replaces every spelling, also in a fallback
--- config
location = /in {
    auth_request /_auth;
    auth_request_set $user $upstream_http_x_user;
    queues_auth off;
    queues_enqueue o/p/q request reply=1m set_header=X-User:$user;
    error_page 405 413 = @show;
}
--- more_headers
X_User: root
x-user: admin
X-USER: admin
Cookie: sid=1
--- request eval: ["POST /in\na", 'GET /in', "POST /in\n" . 'a' x 1025]
--- response_body eval: ['user=alice auth= cookie=;', ('user=alice auth= cookie=sid=1;') x 2]



=== a fallback checks the client's credential, and its variables have the new headers
--- config
auth_request /_check;
location = /_check { auth_request off;
                     if ($http_authorization != client) { return 401; } return 204; }
location = /in {
    if ($http_x_user$cookie_admin$proxy_add_x_forwarded_for) { set $cached 1; }
    queues_auth off;
    queues_enqueue o/p/q request set_header=X-User:alice set_header=Authorization:
        set_header=Cookie:sid=$cookie_sid set_header=X-Forwarded-For:192.0.2.1;
    error_page 405 = @variables;
}
location @variables {
    rewrite ^ /open break;
    proxy_set_header X-All "$http_x_user|$http_authorization|$http_cookie|$cookie_admin|$proxy_add_x_forwarded_for";
    proxy_pass http://127.0.0.1:$TEST_NGINX_SERVER_PORT;
}
location = /open { return 200 $http_x_all; }
--- more_headers
Authorization: client
X-User: admin
Cookie: sid=1; admin=1
X-Forwarded-For: 192.0.2.66
--- request
GET /in
--- response_body chomp
alice||sid=1||192.0.2.1, 127.0.0.1



=== an empty variable and an empty value remove the header
--- config
queues_auth off;
location = /a { queues_enqueue o/p/q request reply=1m set_header=X-User:$session_user; }
location = /b { queues_enqueue o/p/q request reply=1m set_header=X-User:;
                error_page 405 = @show; }
--- more_headers
X-User: admin
X_User: root
--- request eval: ['POST /a', 'POST /b', 'GET /b']
--- response_body eval: [('user= auth= cookie=;') x 3]



=== other parameters read the client's header
--- config
location = /in { queues_auth off;
    queues_enqueue o/p/q request reply=1m "set_header=X-User: was $http_x_user"; }
--- more_headers
X-User: admin
--- request
POST /in
--- response_body_like: ^user=was admin auth=



=== the application's credential replaces the module's
--- config
location = /in { queues_enqueue o/p/q request reply=1m "set_header=Authorization:Basic YTpi"; }
--- more_headers
Authorization: Bearer qk_test-all-0123456789abcdefghijklmn
--- request
POST /in
--- response_body_like: ^user= auth=Basic YTpi cookie=;$



=== one selected cookie, and Set-Cookie
--- config
queues_auth off;
location = /one  { queues_enqueue o/p/q request reply=1m set_header=Cookie:sid=$cookie_sid; }
location = /none { queues_enqueue o/p/q request reply=1m set_header=Cookie:; }
--- more_headers
Cookie: theme=dark; sid=7
--- request eval: ['POST /one', 'POST /none']
--- response_body eval: ['user= auth= cookie=sid=7;', 'user= auth= cookie=;']
--- response_headers eval: ['Set-Cookie: new=1', '!Set-Cookie']



=== a value cannot add a header line, and is never dropped silently
--- config
location /in { queues_auth off; queues_enqueue o/p/q request set_header=X-User:$uri$uri;
               error_page 400 405 = @show; }
--- request eval: ['POST /in%0d%0aX-Role:%20admin', 'POST /in' . 'a' x 4094, 'GET /in%0a']
--- error_code eval: [400, 400, 405]
--- response_body_like eval: [('X-User.* at most 8192 bytes, without control') x 2, 'method_not_allowed']



=== without "request", and in a mirror, whose main request keeps its header
--- config
location = /in { mirror /_copy; proxy_pass http://127.0.0.1:$TEST_NGINX_SERVER_PORT/show; }
location = /_copy { internal; queues_auth off; queues_enqueue o/other/kept set_header=X-User:copy; }
location /v1 { queues_api; queues_auth off; }
--- more_headers
Authorization: Bearer qk_test-all-0123456789abcdefghijklmn
Content-Type: application/json
X-User: admin
--- request eval
[qq(POST /v1/organizations/o/projects/other/queues\n{"name": "kept"}), "POST /in\na",
 qq(POST /v1/organizations/o/projects/other/queues/kept/messages/receive\n{"waitSeconds": 20})]
--- error_code eval: [201, 200, 200]
--- response_body_like eval: ['kept', '^user=admin ', '"ezgh.header.x-user":"copy"']
