#!/usr/bin/perl

# Content-Encoding, character encodings and size errors in all three APIs.

use strict;
use warnings;

use NgxQueues::Env;
use Test::Nginx::Socket 'no_plan';

use Compress::Zlib qw/compress memGzip/;
use Encode 'encode';

our $queues = '/v1/organizations/o/projects/p/queues';
our $pubsub = '/v1/projects/p';

my @sends = (
    ["$queues/q/messages", '{"body":"TEXT"}'],
    ["$pubsub/topics/top:publish", '{"messages":[{"data":"TEXT"}]}'],
    ['/api/v1/push', '{"items":[{"queue":"log","payload":"TEXT"}]}'],
);

# one send of the text for each API; the code transforms the JSON in $_

sub sends {
    my ($text, $transform) = @_;

    my @requests;

    for my $send (@sends) {
        local $_ = $send->[1] =~ s/TEXT/$text/r;
        push @requests, "POST $send->[0]\n" . $transform->();
    }

    return \@requests;
}

sub gzip {
    my ($text, $length) = @_;

    return memGzip(sprintf '%-*s', $length // 0, $text);
}

add_block_preprocessor(sub {
    my ($block) = @_;

    my $limit = $block->config // 'client_max_body_size 100k;';

    $block->set_value(config => <<"CONFIG");
location /v1/ { queues_api; $limit }
location /v1/projects/ { queues_pubsub_api o; $limit }
location /api/v1/ { queues_queen_api o/p; $limit }
location /error { queues_api; }
CONFIG

    $block->set_value(http_config =>
                      '$TEST_NGINX_QUEUES queues_worker_buffer_limit 1m;');
    $block->set_value(more_headers => join '',
        "Authorization: Bearer $ENV{TEST_NGINX_KEY}\n",
        $block->more_headers // '');
});

no_shuffle();
run_tests();

__DATA__

=== management calls accept gzip, and an empty body needs no decoding
--- more_headers
Content-Encoding: gzip
--- request eval
["POST $::queues\n" . ::gzip('{"name":"q"}'), "PUT $::pubsub/topics/top",
 "PUT $::pubsub/subscriptions/sub\n"
 . ::gzip('{"topic":"projects/p/topics/top"}')]
--- error_code eval
[201, 200, 200]

=== gzip in two members is stored decoded
--- more_headers
Content-Encoding: gzip
--- request eval
[@{ ::sends('abcd' x 5000,
            sub { ::gzip(substr $_, 0, 9) . ::gzip(substr $_, 9) }) },
 "POST $::queues/q/messages/receive\n" . ::gzip('{}'),
 "POST $::pubsub/subscriptions/sub:pull\n" . ::gzip('{"maxMessages":1}'),
 'GET /api/v1/pop/queue/log']
--- error_code eval
[201, 200, 201, 200, 200, 200]
--- response_body_like eval
['messageId', 'messageIds', 'queued', ('"(abcd){5000}"') x 3]

=== deflate with and without the zlib header
--- more_headers
Content-Encoding: Deflate
--- request eval
[@{ ::sends('abcd', sub { ::compress($_) }) },
 @{ ::sends('abcd', sub { substr ::compress($_), 2, -4 }) }]
--- error_code eval
[(201, 200, 201) x 2]

=== identity, none and a misplaced charset mean no encoding
--- more_headers
Content-Encoding: identity
Content-Encoding: none
Content-Encoding: UTF-8
--- request eval
::sends('abcd', sub { $_ })
--- error_code eval
[201, 200, 201]

=== an unsupported encoding
--- more_headers
Content-Encoding: br
--- request eval
::sends('abcd', sub { $_ })
--- error_code eval
[415, 400, 415]
--- response_headers eval
[('Accept-Encoding: gzip, deflate') x 3]
--- response_body_like eval
[('Unsupported Content-Encoding') x 3]

=== stacked encodings
--- more_headers
Content-Encoding: gzip
Content-Encoding: gzip
--- request eval
::sends('abcd', sub { ::gzip(::gzip($_)) })
--- error_code eval
[415, 400, 415]

=== gzip that is plain text, truncated, corrupt or followed by other data
--- more_headers
Content-Encoding: gzip
--- request eval
[map { @{ ::sends('abcd', $_) } } sub { $_ }, sub { substr ::gzip($_), 0, -1 },
     sub { substr(::gzip($_), 0, -8) . 'checksum' }, sub { ::gzip($_) . 'x' }]
--- error_code eval
[(400) x 12]
--- response_body_like eval
[('damaged .* Content-Encoding') x 12]

=== deflate followed by other data
--- more_headers
Content-Encoding: deflate
--- request eval
::sends('abcd', sub { ::compress($_) x 2 })
--- error_code eval
[(400) x 3]

=== client_max_body_size applies to the decoded bytes
--- more_headers
Content-Encoding: x-gzip
--- request eval
[@{ ::sends('abcd', sub { ::gzip($_, 102400) }) },
 @{ ::sends('abcd', sub { ::gzip($_, 102401) }) }]
--- error_code eval
[201, 200, 201, 413, 400, 413]
--- response_body_like eval
['messageId', 'messageIds', 'queued',
 ('102400 bytes \(client_max_body_size\) after decoding') x 3]

=== the limit of an operation applies to the decoded bytes
--- more_headers
Content-Encoding: gzip
--- request eval
[map { "POST $::queues/q/messages/receive\n" . ::gzip('{}', $_) } 4096, 4097]
--- error_code eval
[200, 413]
--- response_body_like eval
['messages', '4096 bytes \(the maximum for this operation\) after decoding']

=== decoding is bounded without client_max_body_size
--- more_headers
Content-Encoding: gzip
--- config
client_max_body_size 0;
--- request eval
::sends('abcd', sub { ::gzip($_, 11_000_000) })
--- error_code eval
[413, 400, 413]
--- response_body_like eval
['1048576 bytes \(queues_worker_buffer_limit\)', '10485760 bytes',
 '1048576 bytes \(queues_worker_buffer_limit\)']

=== a rejection by nginx names its limit
--- config
client_max_body_size 1k;
--- request eval
::sends('abcd' x 300, sub { $_ })
--- error_code eval
[413, 400, 413]
--- response_body_like eval
[('limit: 1024 bytes \(client_max_body_size\)') x 3]

=== after error_page, the limit is that of the original location
--- config
client_max_body_size 1k; error_page 413 /error;
--- request eval
::sends('abcd' x 300, sub { $_ })
--- error_code eval
[413, 400, 413]
--- response_body_like eval
[('limit: 1024 bytes \(client_max_body_size\)') x 3]

=== a rejection by an operation names its limit
--- request eval
[map { "POST $_\n{" . ' ' x 5000 . '}' }
     "$::queues/q/messages/receive", "$::pubsub/subscriptions/sub:pull"]
--- error_code eval
[413, 400]
--- response_body_like eval
[('limit: 4096 bytes \(the maximum for this operation\)') x 2]

=== a rejection by a queue names its setting
--- config
client_max_body_size 2m;
--- request eval
[map { ::sends('x' x $_, sub { $_ })->[0] } 262145, 1048577]
--- error_code eval
[400, 400]
--- response_body_like eval
['262144 bytes.*maxMessageBytes', '1048576 bytes.*maxMessageBytes']

=== UTF-16 and UTF-32, in both byte orders, with and without a byte order mark
--- request eval
[map {
    my $charset = $_;
    (@{ ::sends('abcd', sub { ::encode($charset, $_) }) },
     @{ ::sends('abcd', sub { ::encode($charset, "\x{feff}$_\r\n") }) })
} qw/UTF-16LE UTF-16BE UTF-32LE UTF-32BE/]
--- error_code eval
[(400) x 24]
--- response_body_like eval
[('like UTF-16 or binary data. Send UTF-8') x 24]

=== a UTF-8 byte order mark is skipped
--- request eval
::sends('abcd', sub { "\xef\xbb\xbf$_" })
--- error_code eval
[201, 200, 201]

=== a second one is rejected, also where a malformed body means the defaults
--- request eval
"POST /api/v1/lease/x/extend\n" . "\xef\xbb\xbf" x 2 . '{"seconds":600}'
--- error_code: 400
--- response_body_like: starts with a byte order mark
