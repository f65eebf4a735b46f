# A signed delivery to a location. The application stores each request in a second
# queue. The test receives it there, and verifies it as the manual describes.

use strict;
use warnings;

use Digest::SHA qw/hmac_sha256 hmac_sha256_hex/;
use JSON::PP 'decode_json';
use MIME::Base64 qw/decode_base64 decode_base64url encode_base64/;

use NgxQueues::Directives qw/block_defaults post/;
use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

our $subscription;

# Creates the queues NAME and NAME-seen, and subscribes the target to the first.

sub subscribe {
    my ($name, %target) = @_;

    post('/queues', { name => $_ }) for $name, "$name-seen";
    $subscription = post('/subscriptions', { queueId => $name, target => { name => 'app', %target } });

    return;
}

# Turns the response to a receive into a verdict for each signature, and the body.

sub verify {
    my ($response) = @_;

    my $request = decode_json($response)->{messages}[0] or return "no delivery: $response";
    my $body = $request->{body};
    my ($ezgh, $standard, $id, $timestamp) = map { $request->{attributes}{"ezgh.header.$_"} }
        qw/ezgh-signature webhook-signature webhook-id webhook-timestamp/;

    my ($time) = $ezgh =~ /^t=(\d+),/;
    my $ezgh_mac = hmac_sha256_hex("$time.$body",
        decode_base64url($subscription->{signingSecret} =~ s/^whsec_//r));
    my $standard_mac = encode_base64(hmac_sha256("$id.$timestamp.$body",
        decode_base64($subscription->{standardWebhooksSecret} =~ s/^whsec_//r)), '');

    return sprintf "EZGH-Signature: %s\nwebhook-signature: %s\n%s\n",
        verdict($time, $ezgh_mac, $ezgh =~ /v1=(\w+)/g),
        verdict($timestamp, $standard_mac, $standard =~ /v1,(\S+)/g), $body;
}

sub verdict {
    my ($time, $expected, @signatures) = @_;

    return 'expired' if abs(time - $time) > 300;

    return sprintf '%d of %d valid', scalar(grep { $_ eq $expected } @signatures), scalar @signatures;
}

# Without a graceful exit, the next nginx could have to wait for a lease to expire.

master_on();
add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: a batch has both signatures
--- config
    location /v1/   { queues_api; }
    location = /app { queues_enqueue acme/shop/batch-seen request; queues_auth off; }

    location = /_app {
        internal;
        queues_push_target app acme/shop/batch;
        proxy_http_version 1.1;
        proxy_pass http://127.0.0.1:$TEST_NGINX_SERVER_PORT/app;
    }
--- init
::subscribe('batch');
::post('/queues/batch/messages', { body => 'hello' });
--- request
POST /v1/organizations/acme/projects/shop/queues/batch-seen/messages/receive
{"waitSeconds": 20}
--- response_body_filters eval: \&::verify
--- response_body_like
^EZGH-Signature: 1 of 1 valid
webhook-signature: 1 of 1 valid
\{"subscription":"qsb_\w+",.*"messages":\[\{.*"body":"hello".*\}\]\}



=== TEST 2: a raw delivery signs the message's own body
--- config
    location /v1/   { queues_api; }
    location = /app { queues_enqueue acme/shop/raw-seen request; queues_auth off; }

    location = /_app {
        internal;
        queues_push_target app acme/shop/raw;
        proxy_http_version 1.1;
        proxy_pass http://127.0.0.1:$TEST_NGINX_SERVER_PORT/app;
    }
--- init
::subscribe('raw', format => 'raw');
::post('/queues/raw/messages', { body => 'hello' });
--- request
POST /v1/organizations/acme/projects/shop/queues/raw-seen/messages/receive
{"waitSeconds": 20}
--- response_body_filters eval: \&::verify
--- response_body
EZGH-Signature: 1 of 1 valid
webhook-signature: 1 of 1 valid
hello



=== TEST 3: after a rotation, the old secret still verifies
--- config
    location /v1/   { queues_api; }
    location = /app { queues_enqueue acme/shop/rotated-seen request; queues_auth off; }

    location = /_app {
        internal;
        queues_push_target app acme/shop/rotated;
        proxy_http_version 1.1;
        proxy_pass http://127.0.0.1:$TEST_NGINX_SERVER_PORT/app;
    }
--- init
::subscribe('rotated', format => 'raw');
::post("/subscriptions/$::subscription->{subscription}/rotate-secret");
::post('/queues/rotated/messages', { body => 'hello' });
--- request
POST /v1/organizations/acme/projects/shop/queues/rotated-seen/messages/receive
{"waitSeconds": 20}
--- response_body_filters eval: \&::verify
--- response_body
EZGH-Signature: 1 of 2 valid
webhook-signature: 1 of 2 valid
hello



=== TEST 4: a body that was changed on the way does not verify
--- config
    location /v1/   { queues_api; }
    location = /app { queues_enqueue acme/shop/changed-seen request; queues_auth off; }

    location = /_app {
        internal;
        queues_push_target app acme/shop/changed;
        proxy_set_body goodbye;
        proxy_http_version 1.1;
        proxy_pass http://127.0.0.1:$TEST_NGINX_SERVER_PORT/app;
    }
--- init
::subscribe('changed', format => 'raw');
::post('/queues/changed/messages', { body => 'hello' });
--- request
POST /v1/organizations/acme/projects/shop/queues/changed-seen/messages/receive
{"waitSeconds": 20}
--- response_body_filters eval: \&::verify
--- response_body
EZGH-Signature: 0 of 1 valid
webhook-signature: 0 of 1 valid
goodbye
