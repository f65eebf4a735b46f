# The directives for the secret, API keys and SQS access keys, and queues_auth.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';

use NgxQueues::Directives qw/$PROJECT block_defaults post/;
use NgxQueues::Env;
use NgxQueues::Process 'spurt';
use NgxQueues::Sigv4 'signed';
use Test::Nginx::Socket 'no_plan';

my ($old, $new) = map { $_ x 32 . "\n" } qw/o n/;

my %files = (
    'old.secret' => $old,
    'new.secret' => $new,
    'both.secret' => $new . $old,
    'short.secret' => "password\n",
    'shop.keys' => sha256_hex('qk_shop') . " shop queues.list acme/shop/*\n",
    'unhashed.keys' => "qk_shop shop queues.list acme/shop/*\n",
    'shop.sqs' => "SHOP right-secret shop * acme/shop/*\n",
    'short.sqs' => "SHOP right-secret\n",
);

spurt("$ENV{TEST_NGINX_DIR}/$_", $files{$_}, 0600) for keys %files;

sub sqs_headers {
    my ($secret) = @_;

    my $headers = signed(id => 'SHOP', secret => $secret, body => '{}', headers => {
        Host => 'localhost',
        'Content-Type' => 'application/x-amz-json-1.0',
        'X-Amz-Target' => 'AmazonSQS.ListQueues',
    })->{headers};

    return join '', map { "$_: $headers->{$_}\n" } sort keys %$headers;
}

# The first block saves a receipt handle, which replaces HANDLE in later requests.

our $handle;

no_shuffle();
add_block_preprocessor(sub {
    my ($block) = @_;

    $block->set_value(request => $block->request =~ s/HANDLE/$handle/r)
        if ($block->request // '') =~ /HANDLE/;
});

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: queues_secret_file: signs a receipt handle
--- http_config
    $TEST_NGINX_REDIS
    queues_secret_file $TEST_NGINX_DIR/old.secret;
    queues_api_keys $TEST_NGINX_KEYS_FILE;
--- init
::post('/queues', { name => 'jobs', visibilityTimeoutSeconds => 3600 });
::post('/queues/jobs/messages', { body => 'hello' });
--- request
POST /v1/organizations/acme/projects/shop/queues/jobs/messages/receive
--- response_body_filters eval
sub { $::handle = (shift =~ /"receiptHandle":"(.*?)"/)[0] }
--- response_body_like: ^\S{32,}$



=== TEST 2: queues_secret_file: another secret rejects that handle
--- http_config
    $TEST_NGINX_REDIS
    queues_secret_file $TEST_NGINX_DIR/new.secret;
    queues_api_keys $TEST_NGINX_KEYS_FILE;
--- request
POST /v1/receipts/ack
{"receiptHandles": ["HANDLE"]}
--- response_body chomp
{"results":[{"error":"receipt_handle_invalid"}]}



=== TEST 3: queues_secret_file: the old secret still verifies from the second line
--- http_config
    $TEST_NGINX_REDIS
    queues_secret_file $TEST_NGINX_DIR/both.secret;
    queues_api_keys $TEST_NGINX_KEYS_FILE;
--- request
POST /v1/receipts/ack
{"receiptHandles": ["HANDLE"]}
--- response_body chomp
{"results":[{"ok":true}]}



=== TEST 4: queues_secret_file: a short secret
--- http_config
    $TEST_NGINX_REDIS
    queues_secret_file $TEST_NGINX_DIR/short.secret;
    queues_api_keys $TEST_NGINX_KEYS_FILE;
--- must_die
--- error_log
[emerg]
is shorter than 32 bytes: generate a secret with "openssl rand -base64 48"



=== TEST 5: queues_api_keys: a key has the listed permissions, and other keys have none
--- http_config
    $TEST_NGINX_REDIS
    queues_secret_file $TEST_NGINX_SECRET_FILE;
    queues_api_keys $TEST_NGINX_DIR/shop.keys;
--- request eval
["GET $::PROJECT/queues", "DELETE $::PROJECT/queues/jobs", "GET $::PROJECT/queues"]
--- more_headers eval
[map { "Authorization: Bearer $_" } qw/qk_shop qk_shop qk_other/]
--- error_code eval: [200, 403, 401]



=== TEST 6: queues_api_keys: a key instead of its hash
--- http_config
    $TEST_NGINX_REDIS
    queues_secret_file $TEST_NGINX_SECRET_FILE;
    queues_api_keys $TEST_NGINX_DIR/unhashed.keys;
--- must_die
--- error_log
[emerg]
the first field must be 64 hex digits



=== TEST 7: queues_sqs_credentials: a request must be signed with the key's secret
--- http_config
    $TEST_NGINX_QUEUES
    queues_sqs_credentials $TEST_NGINX_DIR/shop.sqs;
--- config
    location / { queues_sqs_api acme/shop; }
--- request eval: [("POST /\n{}") x 2]
--- more_headers eval
[::sqs_headers('right-secret'), ::sqs_headers('wrong-secret')]
--- error_code eval: [200, 403]
--- response_body_like eval: ['"QueueUrls"', 'Signature']



=== TEST 8: queues_sqs_credentials: a line without permissions
--- http_config
    $TEST_NGINX_QUEUES
    queues_sqs_credentials $TEST_NGINX_DIR/short.sqs;
--- config
    location / { queues_sqs_api acme/shop; }
--- must_die
--- error_log
[emerg]
ACCESS-KEY-ID SECRET PRINCIPAL PERMISSIONS RESOURCES



=== TEST 9: queues_auth: off opens only its own location
--- config
    location / { queues_api; }

    location /v1/organizations/public/ {
        queues_api;
        queues_auth off;
    }
--- request eval
['GET /v1/organizations/public/projects/shop/queues', "GET $::PROJECT/queues"]
--- more_headers
Accept: application/json
--- error_code eval: [200, 401]



=== TEST 10: queues_auth: on needs credentials
--- http_config
    $TEST_NGINX_REDIS
    queues_secret_file $TEST_NGINX_SECRET_FILE;
    queues_auth on;
--- must_die
--- error_log
[emerg]
"queues_api" has no credentials to check: add "queues_api_keys FILE;"



=== TEST 11: queues_api_keys: the error names the first directive that needs a key
--- http_config
    $TEST_NGINX_REDIS
    queues_secret_file $TEST_NGINX_SECRET_FILE;
    queues_signature stripe stripe secret_file=$TEST_NGINX_SECRET_FILE;
--- config
    location /v1/ { queues_api; }
    location /in  { queues_enqueue acme/shop/inbox request verify=stripe; }
--- must_die
--- error_log
[emerg]
"queues_api" has no credentials to check



=== TEST 12: queues_api_keys: nor does it name a later health check or API
--- http_config
    $TEST_NGINX_REDIS
    queues_secret_file $TEST_NGINX_SECRET_FILE;
--- config
    location /v1/     { queues_api; }
    location /api/v1/ { queues_queen_api acme/shop; }
    location /health  { queues_health; }
--- must_die
--- error_log
[emerg]
"queues_api" has no credentials to check



=== TEST 13: queues_api_keys: nor the SQS API or an open location, in any order
--- http_config
    $TEST_NGINX_REDIS
    queues_secret_file $TEST_NGINX_SECRET_FILE;
    queues_sqs_credentials $TEST_NGINX_DIR/shop.sqs;
--- config
    location /a   { queues_sqs_api acme/shop; }
    location /b   { queues_api; queues_auth off; }
    location /in  { queues_enqueue acme/shop/inbox; }
    location /sqs { queues_sqs_api acme/shop; }
    location /v1/ { queues_api; queues_auth off; }
--- must_die
--- error_log
[emerg]
"queues_enqueue" has no credentials to check
