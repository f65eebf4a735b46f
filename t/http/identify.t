# An API identifies itself to a GET without a credential. No other location does.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_root_location();
add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(more_headers => 'Accept: */*') if !defined $block->more_headers;
    NgxQueues::Env::defaults($block);
});

plan tests => 3 * blocks();

no_shuffle();
run_tests();

__DATA__

=== the Queues API
--- request: GET /v1/organizations/o/projects/p/
--- error_code: 404
--- response_headers
Queues-Api: queues
!Queues-Scope



=== the Queen API
--- config: location /api/v1/ { queues_queen_api o/p; }
--- request: GET /api/v1/resources/queues
--- error_code: 401
--- response_headers
Queues-Api: queen
Queues-Scope: o/p



=== the Pub/Sub API
--- config: location /v1/projects/ { queues_pubsub_api o; }
--- request: GET /v1/projects/p/
--- error_code: 404
--- response_headers
Queues-Api: pubsub
Queues-Scope: o



=== an access check of the API's location, with the site's error page
--- config
error_page 401 /login;
location /v1/ { auth_request /check; queues_api; }
location = /check { return 401; }
location = /login { return 200 login; }
--- request: GET /v1/
--- error_code: 401
--- response_headers
Queues-Api: queues
!Queues-Scope



=== not with a credential
--- more_headers: Authorization: Bearer wrong
--- request: GET /v1/
--- error_code: 404
--- response_headers
!Queues-Api
!Queues-Scope



=== not for another location, whose error page is in the API's
--- config
location / { queues_api; }
location /v1/projects/ { error_page 401 /login; return 401; }
--- request: GET /v1/projects/p/
--- error_code: 401
--- response_headers
!Queues-Api
!Queues-Scope



=== not for an inbox
--- config: location / { queues_enqueue o/p/inbox; }
--- request: GET /api/v1/
--- error_code: 405
--- response_headers
!Queues-Api
!Queues-Scope
