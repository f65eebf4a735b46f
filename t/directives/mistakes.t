# Configurations that are open or lose events fail nginx -t. t/config/warnings.t has
# further forms, and their correct neighbors.

use strict;
use warnings;

use NgxQueues::Directives 'block_defaults';
use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: an API inherits "queues_auth off"
--- config
    queues_auth off;
    location /v1/ { queues_api; }
--- must_die
--- error_log eval
qr/\[emerg\].* "queues_api" in location "\/v1\/" inherits "queues_auth off"/



=== TEST 2: a constant deduplication id
--- config
    location /in { queues_enqueue acme/shop/inbox deduplication_id=X-Event-Id; }
--- must_die
--- error_log eval
qr/\[emerg\].* "deduplication_id=X-Event-Id" in "queues_enqueue" is constant/



=== TEST 3: a hyphen in a header's variable
--- config
    location /in { queues_enqueue acme/shop/inbox deduplication_id=$http_x-event-id; }
--- must_die
--- error_log eval
qr/\[emerg\].* followed by constant text: write "\$http_x_event_id"/



=== TEST 4: a hyphen in an argument's variable
--- config
    location /in { queues_enqueue acme/shop/inbox attribute=id:$arg_event-id; }
--- must_die
--- error_log eval
qr/\[emerg\].* followed by constant text: extract the value with "map"/



=== TEST 5: proxy_set_header in an enqueue location
--- config
    location /in { queues_enqueue acme/shop/inbox request; proxy_set_header X-User $remote_user; }
--- must_die
--- error_log eval
qr/\[emerg\].* "proxy_set_header X-User" does not apply .*"set_header=NAME:VALUE".*"server"/



=== TEST 6: a public push target
--- config
    location /app { queues_push_target app acme/*; proxy_pass http://127.0.0.1:1; }
--- must_die
--- error_log eval
qr/\[emerg\].* location "\/app" of "queues_push_target app" is not internal/



=== TEST 7: another handler beside queues_enqueue
--- config
    location /in { queues_enqueue acme/shop/inbox; proxy_pass http://127.0.0.1:1; }
--- must_die
--- error_log eval
qr/\[emerg\].* "queues_enqueue" overrides the other handler of location "\/in"/



=== TEST 8: day fields that a crontab reads differently
--- http_config
    $TEST_NGINX_QUEUES
    queues_queue acme/shop/jobs;
    queues_schedule monthly acme/shop/jobs "cron=0 9 1-7 * */7";
--- must_die
--- error_log eval
qr/\[emerg\].* runs if either day field matches, but a crontab requires both/



=== TEST 9: try_files takes the requests of queues_enqueue
--- config
    location /webhooks { queues_enqueue acme/shop/inbox request; try_files $uri /index.php?$args; }
--- must_die
--- error_log eval
qr/\[emerg\].* "try_files" in location "\/webhooks" .* "queues_enqueue" .*: remove "try_files", or end it with "=404"/



=== TEST 10: try_files takes the requests of queues_health
--- config
    location = /healthz { queues_health; try_files $uri /index.html; }
--- must_die
--- error_log eval
qr/\[emerg\].* "try_files" in location "\/healthz" .* "queues_health"/
