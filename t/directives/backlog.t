# The directives that compress a backlog or move it to disk.

use strict;
use warnings;

use NgxQueues::Directives qw/$PROJECT block_defaults post/;
use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

our $body = 'x' x 1000;

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_backlog: a message is compressed, and received unchanged
--- http_config
    $TEST_NGINX_QUEUES
    queues_backlog acme/shop compress after=0;
--- config
    location /v1/       { queues_api; }
    location = /metrics { queues_metrics; }
--- init
::post('/queues', { name => 'compressed' });
::post('/queues/compressed/messages', { body => $::body });
--- request eval
['GET /metrics', "POST $::PROJECT/queues/compressed/messages/receive"]
--- response_body_like eval
['queues_backlog_packed_total\{form="record"\} 1\n', qq("body":"$::body")]



=== TEST 2: queues_backlog: disk needs a directory
--- http_config
    $TEST_NGINX_QUEUES
    queues_backlog * compress;
    queues_backlog acme/* disk;
--- must_die
--- error_log
[emerg]
"queues_backlog acme/* disk" needs a directory: add "queues_backlog_path DIR;"



=== TEST 3: queues_backlog_path: a message is written to a file, and received unchanged
--- http_config
    $TEST_NGINX_QUEUES
    queues_backlog_path $TEST_NGINX_DIR/backlog min_free=0;
    queues_backlog acme/shop disk after=0;
--- config
    location /v1/       { queues_api; }
    location = /metrics { queues_metrics; }
--- init
::post('/queues', { name => 'files' });
::post('/queues/files/messages', { body => $::body });
--- request eval
['GET /metrics', "POST $::PROJECT/queues/files/messages/receive"]
--- response_body_like eval
['queues_backlog_packed_total\{form="file"\} 1\n', qq("body":"$::body")]



=== TEST 4: queues_backlog_path: its parent must exist
--- http_config
    $TEST_NGINX_QUEUES
    queues_backlog_path $TEST_NGINX_DIR/no/parent;
--- must_die
--- error_log eval
['[emerg]', qq{mkdir() "$ENV{TEST_NGINX_DIR}/no/parent" failed}]
