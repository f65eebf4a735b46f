package NgxQueues::Routes;

# For Test::Nginx files whose blocks make one API request each, and build on each
# other. Only the first block gets a configuration, so one nginx serves them all.
#
#     no_shuffle();
#     add_block_preprocessor(\&chain_block);
#
# In a request, a header or an expected body, <receiptHandle> stands for the first value of
# that JSON field in the latest response that had it. Any string field works.

use strict;
use warnings;

use Exporter 'import';
use List::Util 'pairs';

use NgxQueues::Env ();

our @EXPORT_OK = 'chain_block';

my %latest;

# Some blocks cause a dead letter, a full queue or this finding on purpose.

my $EXPECTED_ERROR = qr/is dead-lettering messages|is full: its maxBacklog|check "no_maxmemory"/;

sub remember_fields {
    my ($body) = @_;

    $latest{ $_->key } = $_->value for reverse pairs $body =~ /"(\w+)":"([^"]*)"/g;

    return $body;
}

sub chain_block {
    my ($block) = @_;

    NgxQueues::Env::defaults($block) if $block->seq_num == 1;

    for my $section (qw/request more_headers response_body response_body_like/) {
        my $text = $block->$section // next;

        $text =~ s{<(\w+)>}{ $latest{$1} // die "no response had the field $1\n" }ge;
        $block->set_value($section, $text);
    }

    $block->set_value(more_headers => "Authorization: Bearer $ENV{TEST_NGINX_KEY}")
        if !defined $block->more_headers;
    $block->set_value(response_body_filters => \&remember_fields);
    $block->set_value(no_error_log => qr/\[(?:error|crit|alert|emerg)\](?!.*$EXPECTED_ERROR)/);
    $block->set_value(timeout => 60);

    return;
}

1;
