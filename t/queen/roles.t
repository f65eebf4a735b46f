# Queen's own roles name no project, so they count only if just one can be meant.

use strict;
use warnings;

use NgxQueues::Directives 'block_defaults';
use NgxQueues::Env;
use NgxQueues::Jwt;
use Test::Nginx::Socket 'no_plan';

my $key = NgxQueues::Jwt->secret;

$ENV{TEST_NGINX_JWT_KEY} = $key->public;

sub bearer { return 'Authorization: Bearer ' . $key->token({@_}) }

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => '$TEST_NGINX_QUEUES queues_jwt_secret_file $TEST_NGINX_JWT_KEY; '
                                     . ($block->http_config // ''));

    return block_defaults($block);
});
no_root_location();
run_tests();

__DATA__

=== TEST 1: several locations of one project accept the roles, beside the APIs of other projects
--- http_config
    server { listen unix:$TEST_NGINX_DIR/other.sock; location / { queues_queen_api acme/shop; } }
--- config
    location /api/v1/      { queues_queen_api acme/shop; if ($arg_x) { set $x 1; } }
    location = /health     { queues_queen_api acme/shop; }
    location /v1/projects/ { queues_pubsub_api globex; }
--- request eval: [('DELETE /api/v1/resources/queues/events') x 3]
--- more_headers eval
[::bearer(roles => ['admin', 'staff']), ::bearer(role => 'admin'), ::bearer(role => 'read-write')]
--- error_code eval: [200, 200, 403]
--- no_error_log
is ignored



=== TEST 2: another organization's location, in another server
--- http_config
    server { listen unix:$TEST_NGINX_DIR/other.sock; location / { queues_queen_api globex/shop; } }
--- config
    location /api/v1/ { queues_queen_api acme/shop; }
--- request eval: [('DELETE /api/v1/resources/queues/events') x 2]
--- more_headers eval: [::bearer(roles => ['admin']), ::bearer(role => 'admin')]
--- error_code eval: [403, 403]
--- response_body eval: [('{"error":"Insufficient permissions","code":"forbidden"}') x 2]
--- error_log
JWT role "admin" is ignored, because it names no project and "queues_queen_api" serves several projects: issue "queen.*@ORGANIZATION/PROJECT/*" instead, in the roles claim
--- no_error_log
[alert]



=== TEST 3: another project's location, between two of the first
--- config
    location /api/v1/  { queues_queen_api acme/shop; }
    location /lab/     { queues_queen_api acme/lab; }
    location = /status { queues_queen_api acme/shop; }
--- request
POST /api/v1/push
{"items":[{"queue":"events","payload":1}]}
--- more_headers eval: ::bearer(roles => [qw/read-write read-only write-only/])
--- error_code: 403
--- error_log eval
[map { qr/role "$_->[0]" is ignored.* issue "\Q$_->[1]\E\@ORGANIZATION/ }
     ['read-write', 'queen.push,queen.read.*,queen.use.*'], ['read-only', 'queen.read.*'],
     ['write-only', 'queen.push']]
--- no_error_log
role "admin"



=== TEST 4: a token that has a role for other resources
--- config
    location /api/v1/ { queues_queen_api acme/shop; }
--- request eval: [('DELETE /api/v1/resources/queues/events') x 2]
--- more_headers eval
[::bearer(roles => ['queues.get@globex/lab/*', 'admin']),
 ::bearer(roles => ['queues.get@globex/lab/*'], role => 'admin')]
--- error_code eval: [403, 403]
--- error_log
JWT role "admin" is ignored, because it names no project and the token also has a role of the form PERMISSIONS@RESOURCES: issue "queen.*@ORGANIZATION/PROJECT/*" instead, in the roles claim
--- no_error_log
[alert]



=== TEST 5: an ignored role does not widen a role for some logs
--- config
    location /api/v1/ { queues_queen_api acme/shop; }
--- request eval
[map { qq(POST /api/v1/push\n{"items":[{"queue":"$_","payload":1}]}) } qw/orders bills/]
--- more_headers eval: ::bearer(roles => ['queen.push@acme/shop/orders', 'admin'])
--- error_code eval: [201, 403]
--- no_error_log
[alert]



=== TEST 6: the role that the log names works, and then nothing is logged
--- config
    location /api/v1/ { queues_queen_api acme/shop; }
    location /lab/    { queues_queen_api globex/lab; }
--- request
DELETE /api/v1/resources/queues/events
--- more_headers eval: ::bearer(roles => ['admin', 'queen.*@acme/shop/*'])
--- no_error_log
is ignored



=== TEST 7: beside another roles claim, "role" is the application's own
--- http_config
    queues_jwt_roles_claim queues;
--- config
    location /api/v1/ { queues_queen_api acme/shop; }
--- request eval: [('DELETE /api/v1/resources/queues/events') x 2]
--- more_headers eval: [::bearer(role => 'admin'), ::bearer(queues => ['admin'])]
--- error_code eval: [403, 200]
