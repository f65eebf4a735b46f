# Queen's own roles name no project, so they count only if just one can be meant.
# A role or key for some logs reaches no other log through its ids.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';

use NgxQueues::Directives qw/block_defaults client/;
use NgxQueues::Env;
use NgxQueues::FailingFunctions 'fail_functions';
use NgxQueues::Jwt;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Queen;
use Test::Nginx::Socket 'no_plan';

my $key = NgxQueues::Jwt->secret;

$ENV{TEST_NGINX_JWT_KEY} = $key->public;

sub bearer { return 'Authorization: Bearer ' . $key->token({@_}) }

spurt($ENV{TEST_NGINX_KEYS_FILE}, slurp($ENV{TEST_NGINX_KEYS_FILE}) . sha256_hex('key-a')
      . " consumer queen.use.pop,queen.use.ack,queen.use.extend acme/shop/n.a\n", 0600);

our $only_a = 'Authorization: Bearer key-a';
our $all = "Authorization: Bearer $ENV{TEST_NGINX_KEY}";
our $forbidden = '^\{"error":"Insufficient permissions","code":"forbidden"\}$';

# For "init": recreates the logs n.a and n.b, and leases the message "t" of each. In the block's
# requests, <a> then has the fields of an ack, and <a.leaseId> is one of them. <both.leaseId> is
# another group's lease of both logs.

sub lease_messages {
    my ($block) = @_;

    my $queen = NgxQueues::Queen->new(undef, client => client());
    my %messages;

    for my $log (qw/a b/) {
        $queen->delete("resources/queues/n.$log");
        $queen->push("n.$log", { transactionId => 't', payload => 1 });
        ($messages{$log}) = $queen->messages("n.$log");
    }

    ($messages{both}) = $queen->messages(undef, namespace => 'n', consumerGroup => 'g',
                                         batch => 2, partitions => 2);

    for (@{ $block->request }) {
        s/<(\w+)>/"transactionId":"t","partitionId":"<$1.partitionId>"/g;
        s/<(\w+)\.(\w+)>/$messages{$1}{$2}/g;
    }

    return $queen;
}

sub post { return "POST /api/v1/$_[0]\n$_[1]" }
sub batch { return post('ack/batch', '{"acknowledgments":[' . join(',', map { "{$_}" } @_) . ']}') }
sub depth { return "GET /api/v1/resources/queues/$_[0]/depth?group=__QUEUE_MODE__" }

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(config => 'location / { queues_queen_api acme/shop; }') if !defined $block->config;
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



=== TEST 8: a key for one log acknowledges in that log only, with any status
--- init: ::lease_messages($block)
--- request eval
[(map { ::post(ack => "{<b>$_}") } '', ',"leaseId":"<b.leaseId>"', ',"status":"dlq"', ',"status":"retry"'),
 ::post(ack => '{<a>,"leaseId":"<a.leaseId>","status":"dlq"}'), ::depth('n.b')]
--- more_headers eval: [($::only_a) x 5, $::all]
--- error_code eval: [(403) x 4, 200, 200]
--- response_body_like eval
[($::forbidden) x 4, '"success":true.*"dlq":true', '"pending":1,"processing":1']



=== TEST 9: a batch with another log's message changes nothing, also if it takes several steps
--- http_config
    queues_queen_max_atomic_items 1;
--- init: ::lease_messages($block)
--- request eval
[::batch(qw/<a> <b>/), ::batch(qw/<b> <a>/), ::depth('n.a'), ::depth('n.b'), ::batch('<a>')]
--- more_headers eval: [($::only_a) x 2, ($::all) x 2, $::only_a]
--- error_code eval: [403, 403, 200, 200, 200]
--- response_body_like eval
[($::forbidden) x 2, ('"pending":1,"processing":1') x 2, '"success":true.*"leaseReleased":true']



=== TEST 10: an extension needs every log of the lease
--- init: ::lease_messages($block)
--- request eval
[(map { ::post("lease/<$_.leaseId>/extend", '{"seconds":31536000}') } qw/b both a/),
 ::post('lease/<both.leaseId>/extend', '{"seconds":1}'), 'GET /api/v1/messages/<b.partitionId>/t']
--- more_headers eval
[($::only_a) x 3, ::bearer(roles => ['queen.use.extend@acme/shop/n.a', 'queen.use.*@acme/shop/*b']), $::all]
--- error_code eval: [403, 403, 200, 200, 200]
--- response_body_like eval
my $next_year = CORE::join '|', map { sprintf '%d-%02d', $_->[5] + 1900, $_->[4] + 1 }
                                map { [gmtime time + 86400 * $_] } 364, 366;

[($::forbidden) x 2, qq("renewed":1,"expiresAt":"(?:$next_year)), '"renewed":2',
 qq(^(?!.*"leaseExpiresAt":"(?:$next_year)).*"status":"processing")]



=== TEST 11: a transaction with another log's message or lease commits nothing
--- init: ::lease_messages($block)
--- request eval
my $own = '"operations":[{"type":"push","queue":"n.b","payload":2},{"type":"ack",<a>}';

[::post(transaction => qq({$own,{"type":"ack",<b>}]})),
 ::post(transaction => qq({$own],"requiredLeases":["<a.leaseId>","<b.leaseId>"]})),
 ::depth('n.a'), ::depth('n.b'),
 ::post(transaction => qq({$own],"requiredLeases":["<a.leaseId>"]}))]
--- more_headers eval
::bearer(roles => ['queen.use.transaction@acme/shop/n.a', 'queen.push,queen.read.*@acme/shop/*'])
--- error_code eval: [403, 403, 200, 200, 200]
--- response_body_like eval
[($::forbidden) x 2, ('"pending":1,"processing":1') x 2, '^\{"transactionId":"[^"]+","success":true']



=== TEST 12: another log's id is found among more ids than one lookup takes
--- http_config
    queues_queen_max_atomic_items 1000;
--- init
my $queen = ::lease_messages($block);

$queen->push('n.c', { transactionId => 't', payload => 1 });

my $id = ($queen->messages('n.c'))[0]{partitionId};

s/<>/"transactionId":"t","partitionId":"$id"/g for @{ $block->request };
--- request eval
my @own = qw/<a> <>/ x 150;
my $leases = '"<a.leaseId>",' x 300;

[::batch('<b>', @own), ::batch(@own, '<b>'),
 ::post(transaction => qq({"operations":[{"type":"ack",<a>}],"requiredLeases":[$leases"<b.leaseId>"]})),
 ::batch(@own)]
--- more_headers eval: ::bearer(roles => ['queen.use.*@acme/shop/n.a,acme/shop/n.c'])
--- error_code eval: [403, 403, 403, 200]



=== TEST 13: a deleted log or an expired lease gets no 403, which would stop Queen's consumers
--- init: ::lease_messages($block)->delete('resources/queues/n.a')
--- request eval
[::post(ack => '{<a>}'), ::post('lease/<a.leaseId>/extend', '{}'), ::post('lease/none/extend', '{}')]
--- more_headers eval: $::only_a
--- error_code eval: [200, 200, 200]
--- response_body_like eval: ['"error":"consumer not found"', ('"renewed":0') x 2]



=== TEST 14: the routes of one message need all logs
--- init: ::lease_messages($block)
--- request eval
[(map { sprintf $_, '<b.partitionId>/t' } 'GET /api/v1/messages/%s', 'DELETE /api/v1/messages/%s',
                                          'POST /api/v1/messages/%s/retry', 'GET /api/v1/traces/%s'),
 ::post(traces => '{<b>,"data":1}')]
--- more_headers eval: ::bearer(roles => ['queen.*@acme/shop/n.a'])
--- error_code eval: [(403) x 5]



=== TEST 15: a failed lookup lets nothing through, and a credential for all logs needs none
--- init
::lease_messages($block);
::fail_functions($_, log_owners => 'ERR no lookup') for NgxQueues::Env::redis()->primaries;
--- request eval
[::post(ack => '{<a>}'), ::post('lease/<a.leaseId>/extend', '{}'), ::post(ack => '{<a>}'),
 ::post(transaction => '{"operations":[{"type":"ack",<b>}],"requiredLeases":["<b.leaseId>"]}')]
--- more_headers eval
[$::only_a, $::all, ::bearer(role => 'read-write'), ::bearer(roles => ['queen.use.*@acme/shop/*'])]
--- error_code eval: [503, 200, 200, 200]
--- response_body_like eval: ['"error"', '"renewed":1', '"leaseReleased":true', '"success":true']
