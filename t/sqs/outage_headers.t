# The headers of a 503. t/sqs/outage.t has the rules for their times.

use strict;
use warnings;

use NgxQueues::Directives qw/$PROJECT block_defaults await_body/;
use NgxQueues::Env 'no_check';
use Test::Nginx::Socket 'no_plan';

# Redis stays up, so that the next block can connect, but it rejects the request.

sub reject_writes {
    my @primaries = NgxQueues::Env::redis()->primaries;

    $_->command(qw/CONFIG SET min-replicas-to-write 0/) for @primaries;
    await_body("$PROJECT/queues", qr/"queues":/);
    $_->command(qw/CONFIG SET min-replicas-to-write 9/) for @primaries;

    return @primaries;
}

add_block_preprocessor(\&block_defaults);
no_root_location();
run_tests();

__DATA__

=== TEST 1: after the loss of a connection, the SDKs are asked to wait
--- config
    location /    { queues_sqs_api acme/shop; queues_auth off; }
    location /v1/ { queues_api; }
--- init
$_->command(qw/CLIENT KILL TYPE normal/) for ::reject_writes();
--- request
GET /?Action=CreateQueue&QueueName=orders
--- error_code: 503
--- response_headers
Retry-After: 5
x-amz-retry-after: 5000



=== TEST 2: without that, they are not
--- config
    location /    { queues_sqs_api acme/shop; queues_auth off; }
    location /v1/ { queues_api; }
--- init
::reject_writes();
--- request
GET /?Action=CreateQueue&QueueName=orders
--- error_code: 503
--- response_headers
Retry-After: 1
!x-amz-retry-after
