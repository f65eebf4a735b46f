#!/usr/bin/perl

# status=, type= and body= set the response to a stored request.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => <<'END');
$TEST_NGINX_QUEUES
queues_queue o/p/q max_message_size=1k;
queues_auth off;
END
});

no_long_string();
no_shuffle();
run_tests();

__DATA__

=== a status alone keeps the JSON
--- config
location = /in { queues_enqueue o/p/q status=200; }
--- request
POST /in
--- response_headers
Content-Type: application/json
--- response_body_like: ^\{"messageId":



=== all three, but not for an error
--- config
location = /in { queues_enqueue o/p/q request status=200 type=text/xml "body=<Response/>"; }
--- request eval: ["POST /in\na", "POST /in\n" . 'a' x 1025]
--- error_code eval: [200, 413]
--- response_headers eval: ['Content-Type: text/xml', 'Content-Type: application/json']
--- response_body_like eval: ['^<Response/>$', 'request_too_large']



=== a body with a variable is plain text
--- config
location = /in { queues_enqueue o/p/q body=ok:$arg_a; }
--- request
POST /in?a=7
--- error_code: 202
--- response_headers
Content-Type: text/plain
--- response_body_like: ^ok:7$



=== no body
--- config
location = /empty { queues_enqueue o/p/q status=200 body=; }
location = /none  { queues_enqueue o/p/q status=204; }
--- request eval: ['POST /empty', 'POST /none']
--- error_code eval: [200, 204]
--- response_body eval: ['', '']
