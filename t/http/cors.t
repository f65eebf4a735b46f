# The CORS headers of the receipt routes are sent once, also with add_header.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

our $ack = "POST /v1/receipts/ack\n{\"receiptHandles\":[\"x\"]}";

plan tests => 15;

no_shuffle();
run_tests();

__DATA__

=== the site's origin replaces the default
--- config
add_header access-control-allow-origin https://app.example;
location / { queues_api; }
--- request eval: $::ack
--- response_headers
Access-Control-Allow-Origin: https://app.example



=== without "always", an error keeps the default
--- config
location / { queues_api; add_header Access-Control-Allow-Origin https://a.example; }
--- request eval: "POST /v1/receipts/ack\n["
--- error_code: 400
--- response_headers
Access-Control-Allow-Origin: *



=== an error of nginx
--- config
location / { queues_api; deny all; add_header Access-Control-Allow-Origin * always; }
--- request eval: $::ack
--- error_code: 403
--- response_headers
Access-Control-Allow-Origin: *



=== an error of nginx before a prefix is removed
--- config
location /mq/ { rewrite ^/mq(/.*)$ $1 break; queues_api; client_max_body_size 1; }
--- request eval: $::ack =~ s{ }{ /mq}r
--- error_code: 413
--- response_headers
Access-Control-Allow-Origin: *



=== an error of nginx after error_page
--- config
error_page 403 /403.html;
location / { queues_api; }
location /v1/ { queues_api; deny all; }
--- request eval: $::ack
--- error_code: 403
--- response_headers
Access-Control-Allow-Origin: *



=== preflight: single values are replaced and lists are merged
--- config
add_header Access-Control-Allow-Origin *;
add_header Access-Control-Allow-Methods "GET, POST";
add_header Access-Control-Allow-Headers Authorization;
add_header Access-Control-Max-Age 60;
location / { queues_api; }
--- request
OPTIONS /v1/receipts/ack
--- error_code: 204
--- response_headers
Access-Control-Allow-Origin: *
Access-Control-Allow-Methods: GET, POST
Access-Control-Allow-Headers: Authorization, content-type
Access-Control-Max-Age: 60
