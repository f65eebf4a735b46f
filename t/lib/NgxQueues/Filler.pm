package NgxQueues::Filler;

# Bodies for tests that must fill memory, a buffer or a work limit. nginx compresses
# a body of 2,048 bytes or more, so a repeated character fills nothing.
#
#     $queue->send(random_text(200_000));
#
# The text needs no escaping in JSON and has no spaces. It still shrinks to about 82%,
# so choose a length that works at both sizes. Every result is a prefix of the same
# text, which is enough because each body is compressed on its own.

use strict;
use warnings;

use Digest::SHA 'sha512';
use Exporter 'import';

our @EXPORT_OK = 'random_text';

my $text = '';

# It avoids rand(), which is slower and would shift the test's own random sequence.

sub random_text {
    my ($length) = @_;

    $text .= sha512(length $text) =~ tr/\x00-\xff/!#-[]-~!#-[]-~!#-[]-j/r while length $text < $length;

    return substr $text, 0, $length;
}

1;
