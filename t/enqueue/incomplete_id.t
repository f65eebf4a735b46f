# A deduplication id with an empty variable or capture is no id. Nor does the content
# take its place.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => <<'END');
$TEST_NGINX_QUEUES
queues_queue o/p/q deduplication_window=1h content_deduplication=on;
queues_queue o/p/q.fifo content_deduplication=on;
queues_auth off;
END
    $block->set_value(config => <<'END');
location = /prefix { queues_enqueue o/p/q deduplication_id=stripe-$arg_id; }
location = /pair { queues_enqueue o/p/q.fifo group_id=$arg_account
                       deduplication_id=$arg_account:$arg_id; }
location ~ ^/capture/(\w*)$ { queues_enqueue o/p/q deduplication_id=capture-$1; }
END
});

our ($stored, $duplicate) = ('^(?!.*"duplicate":true).*messageId', '"duplicate":true');

no_root_location();
no_shuffle();
run_tests();

__DATA__

=== an empty variable
--- request eval: [map { "POST $_\nsame" } ('/prefix', '/prefix?id=', '/pair?account=a') x 2]
--- error_code eval: [(202) x 6]
--- response_body_like eval: [($::stored) x 6]



=== an empty capture
--- request eval: [("POST /capture/\nsame") x 2]
--- error_code eval: [202, 202]
--- response_body_like eval: [($::stored) x 2]



=== complete ids, also with 0
--- request eval: [map { ("POST $_\na", "POST $_\nb") } '/prefix?id=0', '/pair?account=a&id=0', '/capture/0']
--- error_code eval: [(202) x 6]
--- response_body_like eval: [($::stored, $::duplicate) x 3]
