package NgxQueues::Http2;

# For tests that write HTTP/2 to a socket themselves.

use strict;
use warnings;

use Exporter 'import';

our @EXPORT_OK = 'frame';

sub frame {
    my ($type, $flags, $stream, $payload) = @_;

    return substr(pack('NCCN', length $payload, $type, $flags, $stream), 1) . $payload;
}

1;
