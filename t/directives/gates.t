# A gate in use. The nginx under test is also the application, so a request can
# hold a slot while it makes another request.

use strict;
use warnings;

use NgxQueues::Directives qw/$PROJECT block_defaults client post await_body/;
use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

$ENV{TEST_NGINX_APP} = "127.0.0.1:$ENV{TEST_NGINX_SERVER_PORT}";

our $gate = "$PROJECT/gates/app";

sub await_gate { return await_body($gate, qr/"running":0,"waiting":0\}/) }

# The blocks share a gate, because a new one takes 1.5 seconds to open. The last
# one pauses it.

no_shuffle();

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_gate: creates the gate with its limits
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app max_concurrency=1 max_waiting=1;
--- init: ::await_gate();
--- request
GET /v1/organizations/acme/projects/shop/gates/app
--- response_body_like: "maxConcurrency":1,.*"maxWaiting":1,



=== TEST 2: queues_gate: no slots
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app max_concurrency=0;
--- must_die
--- error_log
[emerg]
invalid "max_concurrency=0" in "queues_gate"



=== TEST 3: queues_wait: each request holds the slot while the application runs
The status is "local" if a busy machine delays Redis by a second.
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app max_concurrency=1 max_waiting=1;
--- config
    location /v1/ { queues_api; }

    location = /page {
        queues_wait acme/shop/app;
        add_header X-Gate "$queues_gate $queues_gate_status";
        proxy_pass http://$TEST_NGINX_APP/v1/organizations/acme/projects/shop/gates/app;
    }
--- init: ::await_gate();
--- request eval: [('GET /page') x 2]
--- response_headers_like eval: [('X-Gate: acme/shop/app (passed|local)') x 2]
--- response_body_like eval: [('"running":1,"waiting":0') x 2]



=== TEST 4: queues_wait: an undeclared gate
--- config
    location / { queues_wait acme/shop/app; }
--- must_die
--- error_log
[emerg]
unknown gate: add "queues_gate acme/shop/app;"



=== TEST 5: queues_wait: a request gets 503 if the slot stays taken
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app max_concurrency=1 max_waiting=1;
--- config
    location /v1/   { queues_api; }
    location = /app { return 200; }

    location = /first {
        queues_wait acme/shop/app;
        proxy_pass http://$TEST_NGINX_APP/second;
    }

    location = /second {
        queues_wait acme/shop/app timeout=100ms;
        add_header X-Second $queues_gate_status always;
        proxy_pass http://$TEST_NGINX_APP/app;
    }
--- init: ::await_gate();
--- request
GET /first
--- error_code: 503
--- response_headers
Retry-After: 5
X-Second: timeout



=== TEST 6: queues_wait: off exempts a location from the server's gate
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app max_concurrency=1 max_waiting=1;
--- config
    queues_wait acme/shop/app;

    location /v1/      { queues_api; }
    location = /app    { return 200 "done\n"; }
    location = /first  { proxy_pass http://$TEST_NGINX_APP/second; }
    location = /second { proxy_pass http://$TEST_NGINX_APP/app; queues_wait off; }
--- init: ::await_gate();
--- request
GET /first
--- response_body
done



=== TEST 7: queues_wait: with event_streams=release, a request runs during a stream
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app max_concurrency=1 max_waiting=1;
--- config
    queues_wait acme/shop/app event_streams=release;

    location /v1/       { queues_api; }
    location = /app     { return 200 "done\n"; }
    location = /first   { proxy_pass http://$TEST_NGINX_APP/stream; }
    location = /include { proxy_pass http://$TEST_NGINX_APP/second; }
    location = /second  { proxy_pass http://$TEST_NGINX_APP/app; }

    location = /stream {
        default_type text/event-stream;
        postpone_output 0;
        ssi on;
        ssi_types *;
        return 200 'data: <!--# include virtual="/include" -->';
    }
--- init: ::await_gate();
--- request
POST /first
--- response_body
data: done



=== TEST 8: queues_wait: an unknown value of event_streams=
--- config
    location / { queues_wait acme/shop/app event_streams=off; }
--- must_die
--- error_log
[emerg]
invalid "event_streams=off"



=== TEST 9: queues_wait: with client_abort=cancel, a client that leaves frees its slot
The application's own request waits for the slot, so it never responds.
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app max_concurrency=1 max_waiting=1;
--- config
    queues_wait acme/shop/app timeout=5m client_abort=cancel;

    location /v1/      { queues_api; }
    location = /app    { return 200 "done\n"; }
    location = /first  { proxy_pass http://$TEST_NGINX_APP/second; }
    location = /second { proxy_pass http://$TEST_NGINX_APP/app; }
--- init
::await_gate();
my $leaving = ::client()->start(GET => '/first');
::await_body($::gate, qr/"running":1,"waiting":1\b/);
$leaving->close;
::await_gate();
--- request
GET /second
--- response_body
done



=== TEST 10: queues_wait: an unknown value of client_abort=
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app;
--- config
    location / { queues_wait acme/shop/app client_abort=on; }
--- must_die
--- error_log
[emerg]
invalid "client_abort=on" in "queues_wait": specify ignore or cancel



=== TEST 11: queues_wait: a location without a *_pass
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app;
--- config
    location /    { queues_wait acme/shop/app; try_files $uri @app; }
    location @app { proxy_pass http://$TEST_NGINX_APP; }
--- must_die
--- error_log
[emerg]
has no effect: move it to the location that has "proxy_pass"



=== TEST 12: queues_wait: a push target
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app;
--- config
    location = /_app {
        internal;
        queues_push_target app acme/shop/*;
        queues_wait acme/shop/app;
        proxy_pass http://$TEST_NGINX_APP;
    }
--- must_die
--- error_log
[emerg]
has no effect on push deliveries



=== TEST 13: queues_wait: a constant bypass=
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app;
--- config
    location / { queues_wait acme/shop/app bypass=off; proxy_pass http://$TEST_NGINX_APP; }
--- must_die
--- error_log
[emerg]
is constant, so no request waits



=== TEST 14: queues_wait: a variable without its $ in group_id=
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app;
--- config
    location / { queues_wait acme/shop/app group_id=remote_addr; proxy_pass http://$TEST_NGINX_APP; }
--- must_die
--- error_log
[emerg]
all requests are one group: write "$remote_addr"



=== TEST 15: queues_wait: a push target can inherit a gate
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app max_concurrency=1 max_waiting=1;
--- config
    queues_wait acme/shop/app;

    location = /app  { return 200 "done\n"; }
    location = /page { proxy_pass http://$TEST_NGINX_APP/app; }

    location = /_app {
        internal;
        queues_push_target app acme/shop/*;
        proxy_pass http://$TEST_NGINX_APP/app;
    }
--- request
GET /page
--- timeout: 20
--- response_body
done



=== TEST 16: queues_wait: in a pause, one request waits, and the next gets the error page
--- http_config
    $TEST_NGINX_QUEUES
    queues_gate acme/shop/app max_concurrency=1 max_waiting=1;
--- config
    location /v1/   { queues_api; }
    location = /app { return 200; }
    location @busy  { return 503 "The gate is $queues_gate_status.\n"; }

    location = /page {
        queues_wait acme/shop/app timeout=5m;
        error_page 503 @busy;
        proxy_pass http://$TEST_NGINX_APP/app;
    }
--- init
::await_gate();
::post('/gates/app/pause');
$::waiting = ::client()->start(GET => '/page');
::await_body($::gate, qr/"running":0,"waiting":1\b/);
--- request
GET /page
--- error_code: 503
--- response_body
The gate is full.
