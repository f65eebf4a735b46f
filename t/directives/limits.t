# The directives that limit memory, queues and request rates.

use strict;
use warnings;

use Compress::Zlib 'memGzip';
use List::Util 'sum0';

use NgxQueues::Directives qw/$PROJECT block_defaults post/;
use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_zone: the used and free bytes add up to its size
--- http_config
    $TEST_NGINX_QUEUES
    queues_zone queues 2m;
--- config
    location = /metrics { queues_metrics; }
--- request
GET /metrics
--- response_body_filters eval
sub { ::sum0(shift =~ /^queues_zone_bytes\S+ (\d+)$/mg) }
--- response_body eval: 2 * 1024 * 1024



=== TEST 2: queues_zone: less than 1m
--- http_config
    $TEST_NGINX_QUEUES
    queues_zone queues 1023k;
--- must_die
--- error_log
[emerg]
write a name and a size of at least 1m



=== TEST 3: queues_worker_buffer_limit: limits a compressed body if nginx does not
--- http_config
    $TEST_NGINX_QUEUES
    queues_worker_buffer_limit 1m;
--- config
    location /v1/ { queues_api; client_max_body_size 0; }
--- init
::post('/queues', { name => 'uploads' });
--- request eval
"POST $::PROJECT/queues/uploads/messages\n" . ::memGzip('{"body": "hello"}' . ' ' x 1_100_000)
--- more_headers eval
"Authorization: Bearer $ENV{TEST_NGINX_KEY}\nContent-Encoding: gzip"
--- error_code: 413
--- response_body_like: 1048576 bytes \(queues_worker_buffer_limit\)



=== TEST 4: queues_worker_buffer_limit: a size without its unit
--- http_config
    $TEST_NGINX_QUEUES
    queues_worker_buffer_limit 128;
--- must_die
--- error_log
[emerg]
invalid "queues_worker_buffer_limit 128": specify a size of at least 1m



=== TEST 5: queues_project_limit: a project cannot have more queues
--- http_config
    $TEST_NGINX_QUEUES
    queues_project_limit acme/trial queues=1;
--- request eval
[map { qq(POST /v1/organizations/acme/projects/trial/queues\n{"name": "$_"}) } qw/first second/]
--- error_code eval: [201, 429]
--- response_body_like eval: ['"name":"first"', '"error":"project_limit"']



=== TEST 6: queues_project_limit: a pattern without a project
--- http_config
    $TEST_NGINX_QUEUES
    queues_project_limit acme queues=1;
--- must_die
--- error_log
[emerg]
invalid pattern "acme" of "queues_project_limit": write "ORGANIZATION/PROJECT"



=== TEST 7: queues_rate_limit: requests beyond the burst get 429
--- http_config
    $TEST_NGINX_QUEUES
    queues_rate_limit organization=1/m burst=2;
--- request eval: [("GET $::PROJECT/queues") x 3]
--- error_code eval: [200, 200, 429]
--- response_headers_like eval: ['', '', 'Retry-After: \d+']



=== TEST 8: queues_rate_limit: a rate without its unit
--- http_config
    $TEST_NGINX_QUEUES
    queues_rate_limit queue=5;
--- must_die
--- error_log
[emerg]
invalid "queue=5" in "queues_rate_limit": write N/s or N/m
