# The directives for Sentinel and replicas. Failovers and clusters are in t/redis.

use strict;
use warnings;

use NgxQueues::Directives qw/block_defaults/;
use NgxQueues::Env 'no_redis';
use NgxQueues::Process 'spurt';
use NgxQueues::RedisSentinel;
use Test::Nginx::Socket 'no_plan';

my $redis = NgxQueues::RedisSentinel->new(replicas => 1, sentinels => 1,
                                          sentinel_password => 'for-default');

$_->command(qw/ACL SETUSER watcher on >for-watcher &* +@all/) for $redis->sentinels;
$redis->primary->load_library;

spurt("$ENV{TEST_NGINX_DIR}/$_.password", "for-$_\n") for qw/default watcher/;

$ENV{TEST_NGINX_QUEUES} .= ' queues_redis_connect_timeout 10s; queues_redis_timeout 40s;'
                           . ' queues_redis_accept no_aof;';
$ENV{TEST_NGINX_SENTINEL} = $redis->address;
$ENV{TEST_NGINX_PRIMARY} = $redis->primary->tcp_address;

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_redis_mode, queues_redis_sentinel_password_file: a sentinel names the primary
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_SENTINEL;
    queues_redis_mode sentinel=queues;
    queues_redis_sentinel_password_file $TEST_NGINX_DIR/default.password;
--- request
GET /v1/organizations/acme/projects/shop/queues
--- response_body_like: ^\{"queues":



=== TEST 2: queues_redis_mode: an unknown mode
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_PRIMARY;
    queues_redis_mode single;
--- must_die
--- error_log
[emerg]
use one of standalone, cluster, sentinel=



=== TEST 3: queues_redis_sentinel_password_file: needs the mode sentinel
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_SENTINEL;
    queues_redis_sentinel_password_file $TEST_NGINX_DIR/default.password;
--- must_die
--- error_log
[emerg]
sentinel credentials have no effect in this mode



=== TEST 4: queues_redis_sentinel_user: logs in with that user's password
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_SENTINEL;
    queues_redis_mode sentinel=queues;
    queues_redis_sentinel_user watcher;
    queues_redis_sentinel_password_file $TEST_NGINX_DIR/watcher.password;
--- request
GET /v1/organizations/acme/projects/shop/queues
--- response_body_like: ^\{"queues":



=== TEST 5: queues_redis_sentinel_user: needs a password
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_SENTINEL;
    queues_redis_mode sentinel=queues;
    queues_redis_sentinel_user watcher;
--- must_die
--- error_log
[emerg]
the user in "queues_redis_sentinel_user" has no password



=== TEST 6: queues_redis_replicas: a send that the replica has stored is confirmed
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_PRIMARY;
    queues_redis_replicas 1 20s;
    queues_queue acme/shop/events;
--- config
    location = /events { queues_enqueue acme/shop/events; }
--- request
POST /events
hello
--- error_code: 202



=== TEST 7: queues_redis_replicas: a send gets 503 if too few replicas store it
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_PRIMARY;
    queues_redis_replicas 2 50ms;
    queues_queue acme/shop/events;
--- config
    location = /events { queues_enqueue acme/shop/events; }
--- request
POST /events
hello
--- error_code: 503
--- error_log eval: qr/\[error\].*replica/



=== TEST 8: queues_redis_replicas: a wait that exceeds queues_redis_timeout
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_PRIMARY;
    queues_redis_replicas 1 41s;
--- must_die
--- error_log
[emerg]
41s is too long for the command timeout of 40s: lower it



=== TEST 9: queues_redis_replicas: the default opens the connection on which sends wait
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_PRIMARY;
    queues_queue acme/shop/events;
--- config
    location = /events { queues_enqueue acme/shop/events; }
--- request
POST /events
hello
--- error_code: 202
--- error_log
connection for sends is ready



=== TEST 10: queues_redis_replicas: off does not
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_PRIMARY;
    queues_redis_replicas off;
    queues_queue acme/shop/events;
--- config
    location = /events { queues_enqueue acme/shop/events; }
--- request
POST /events
hello
--- error_code: 202
--- no_error_log
connection for sends is ready



=== TEST 11: queues_redis_replicas: off takes no timeout
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_PRIMARY;
    queues_redis_replicas off 2s;
--- must_die
--- error_log
[emerg]
"2s" has no effect in "queues_redis_replicas off": remove it



=== TEST 12: queues_redis_replicas: off takes no node_timeout
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_PRIMARY;
    queues_redis_mode cluster;
    queues_redis_replicas off node_timeout=30s;
--- must_die
--- error_log
[emerg]
"node_timeout=30s" has no effect in "queues_redis_replicas off"



=== TEST 13: queues_redis_replicas: all needs a timeout
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_PRIMARY;
    queues_redis_replicas all;
--- must_die
--- error_log
[emerg]
specify "off", or a replica count and a timeout



=== TEST 14: queues_redis_replicas: node_timeout alone needs a cluster
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_PRIMARY;
    queues_redis_replicas node_timeout=30s;
--- must_die
--- error_log
[emerg]
"node_timeout" applies only to "queues_redis_mode cluster"



=== TEST 15: queues_redis_replicas: a second directive after node_timeout
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_PRIMARY;
    queues_redis_replicas node_timeout=30s;
    queues_redis_replicas off;
--- must_die
--- error_log
[emerg]
is duplicate



=== TEST 16: queues_redis_replicas: a second directive after off
--- http_config
    $TEST_NGINX_QUEUES
    queues_redis $TEST_NGINX_PRIMARY;
    queues_redis_replicas off;
    queues_redis_replicas all 1s;
--- must_die
--- error_log
[emerg]
is duplicate
