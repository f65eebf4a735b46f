#!/usr/bin/perl

# Invalid forms of queues_gate and queues_wait.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket;

no_shuffle();
no_root_location();
add_block_preprocessor(\&NgxQueues::Env::defaults);

my @invalid = (
    (map { [ "queues_gate $_;", '', 'write ORGANIZATION/PROJECT/GATE' ] } qw{o/p o/p/a/b o/p/a.b}),
    (map { [ "queues_gate o/p/b $_;", '', qq(invalid "$_") ] }
     qw/max_concurrency=10001 max_concurrency_per_group=10001 max_waiting=0
        without_redis=pass/),
    [ 'queues_gate o/p/b timeout=1s;', '', 'unknown parameter "timeout="' ],
    [ 'queues_gate o/p/a;', '', 'the gate is duplicate' ],
    (map { [ '', "queues_wait o/p/a $_;", qq(invalid "$_") ] } qw/timeout=0 timeout=61m/),
    [ '', 'queues_wait o/p/a bypass=$missing; empty_gif;', 'unknown "missing" variable' ],
    (map { [ '', "queues_wait o/p/a busy_timeout=$_;", qq(invalid "busy_timeout=$_") ] } qw/0 soon/),
    [ '', 'queues_wait o/p/a event_streams=on;', 'invalid "event_streams=on"' ],
    [ '', 'queues_wait o/p/a busy_timeout=31s;', '"busy_timeout=" above its "timeout=" of 30000ms' ],
    [ '', 'queues_wait app;', 'write ORGANIZATION/PROJECT/GATE' ],
    [ '', 'queues_wait o/p/b;', 'unknown gate: add "queues_gate o/p/b;"' ],
    [ '', 'queues_wait off timeout=1s;', '"off" takes no parameters' ],
    [ '', 'queues_wait off; queues_wait o/p/a;', '"queues_wait" directive is duplicate' ],
);

plan tests => 2 * @invalid + 3;

my @blocks = map { <<"END" } @invalid;

=== $_->[0]$_->[1]
--- http_config
queues_gate o/p/a; $_->[0]
\$TEST_NGINX_QUEUES
--- config
location / { $_->[1] }
--- request
GET /
--- must_die
--- error_log
$_->[2]
END

{
    local $/ = undef;
    Test::Base::spec_string(join '', @blocks, <DATA>);
}

run_tests();

__DATA__

=== the largest values, and a location without an upstream
--- http_config
queues_gate o/p/a max_waiting=10000 max_concurrency=10000 max_concurrency_per_group=10000;
$TEST_NGINX_QUEUES
--- config
location / { queues_wait o/p/a timeout=1h busy_timeout=1h client_abort=ignore; empty_gif; }
--- request
GET /
--- error_code: 200

=== with bypass=, an application can call itself through its only slot
--- http_config
queues_gate o/p/a max_concurrency=1;
$TEST_NGINX_QUEUES
--- config
queues_wait o/p/a bypass=$arg_own;
location /page { proxy_pass http://127.0.0.1:$server_port/part?own=1; }
location /part { proxy_pass http://127.0.0.1:$server_port/text; }
location /text { return 200 "done\n"; }
--- request
GET /page
--- timeout: 20
--- response_body
done
