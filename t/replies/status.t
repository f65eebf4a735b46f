#!/usr/bin/perl

# status=503 and status=504 report that a stored request has no reply.

use strict;
use warnings;

use NgxQueues::Env;
use NgxQueues::Process 'spurt';
use Test::Nginx::Socket 'no_plan';

spurt("$ENV{TEST_NGINX_DIR}/hook.secret", "right-secret\n", oct 600);

add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(http_config => <<'END');
$TEST_NGINX_QUEUES
queues_redis_timeout 60s;
queues_queue o/p/idle;
queues_queue o/p/failed;
queues_queue o/p/once push=app dead_letter=failed max_receives=1 deduplication_window=1h;
queues_queue o/p/failing push=app dead_letter=failed max_receives=1;
queues_auth off;
queues_signature hook token header=X-Token secret_file=$TEST_NGINX_DIR/hook.secret;
END

    $block->set_value(config => $block->config . <<'END');
location = /_app { internal; queues_push_target app o/p/* unwrap; return 500; }
location @direct { return 200 direct; }
location = /metrics { queues_metrics; queues_auth off; }
END

    $block->set_value(timeout => 60);
});

no_long_string();
no_shuffle();
run_tests();

__DATA__

=== the wait ends, and neither a fallback nor an error page gets the request
--- config
error_page 503 504 = @direct;
location = /a { queues_enqueue o/p/idle request reply=1ms status=503;
                error_page 503 = @direct; }
location = /b { queues_enqueue o/p/idle request reply=1ms status=504; }
--- request eval: ['POST /a', 'POST /b']
--- error_code eval: [503, 504]
--- response_headers_like eval: ['Location: /a\?ezgh-reply=[\w-]+', 'Location: /b\?ezgh-reply=[\w-]+']
--- response_body_like eval: [('^\{"error":"no_reply","message":"The request was stored.*","messageId":"[\w-]+"\}$') x 2]



=== the default is 504, except with reply=0, body=, verify= or respond-async
--- config
location = /plain { queues_enqueue o/p/failing request reply=5m; }
location = /zero { queues_enqueue o/p/idle request reply=0; }
location = /body { queues_enqueue o/p/idle request reply=1ms body=; }
location = /verified { queues_enqueue o/p/idle request reply=1ms verify=hook; }
--- more_headers eval: ['', '', '', 'X-Token: right-secret', 'Prefer: respond-async']
--- request eval: [map { "POST /$_" } qw/plain zero body verified plain/]
--- error_code eval: [504, 202, 202, 202, 202]



=== the message is dead-lettered
--- config
location = /in { queues_enqueue o/p/failing request reply=5m status=504 type=text/html body=<p>Later</p>; }
--- request
POST /in
--- error_code: 504
--- response_headers_like
Location: /in\?ezgh-reply=[\w-]+
Content-Type: text/html
--- response_body_like: ^<p>Later</p>$



=== a duplicate of a request that has left the queue gets 410, which ends its retries
--- config
location = /in { queues_enqueue o/p/once request reply=5m status=504 deduplication_id=$id; set $id a; }
--- request eval: ['POST /in', 'POST /in']
--- error_code eval: [504, 410]
--- response_body_like eval: ['no_reply', 'reply_gone']



=== respond-async gets 202 and the id, but a short wait does not
--- config
location = /in { queues_enqueue o/p/idle request reply=5m status=504 body=Failed; }
--- more_headers eval: ['Prefer: respond-async', 'Prefer: respond-async, wait=1', 'Prefer: wait=0']
--- request eval: [('POST /in') x 3]
--- error_code eval: [202, 202, 504]
--- response_body_like eval: [('^\{"messageId":"[\w-]+"\}$') x 2, '^Failed$']



=== the metrics count a sent message, and no error of the module
--- config
location = /in { queues_enqueue o/p/idle request reply=1ms status=504; }
--- more_headers eval: ['Prefer: wait=1', 'Prefer: wait=0', 'Accept: text/plain']
--- request eval: ['POST /in', 'POST /in', 'GET /metrics']
--- error_code eval: [504, 504, 200]
--- response_body_like eval
['no_reply', 'no_reply',
 '(?s)^(?!.*queues_requests_total[^\n]*status="5).*queues_messages_sent_total\{api="queues"\} 2\n']
