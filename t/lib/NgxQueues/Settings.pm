package NgxQueues::Settings;

# The table of queue settings in ngx_queues_store_settings.h, for tests that
# must keep passing when a setting is added.

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Process 'slurp';

our @EXPORT_OK = qw/settings extra_settings/;

sub header {
    return slurp("$NgxQueues::Process::top/src/store/queue/"
                 . 'ngx_queues_store_settings.h');
}

# Returns a hash for each row of a list, which is a macro in the C code.

sub rows {
    my ($code, $list) = @_;
    my ($rows) = $code =~ /^#define $list((?:.*\\\n)*.*)/m or die "no $list\n";
    my @settings;

    for my $row ($rows =~ /\brow\((.*?)\)/gs) {
        my %setting = (list => $list =~ /_([A-Z]+)_SETTINGS/);

        @setting{qw/id column field type json sqs conf unit min max default
                    sqs_default/} = map { tr/"//dr } $row =~ /("\w*"|\w+)/g;
        push @settings, \%setting;
    }

    return @settings;
}

# All rows, in the table's order.

sub settings {
    my $code = header();
    my ($lists) = $code =~ /^#define NGX_QUEUES_SETTINGS((?:.*\\\n)*.*)/m;

    return map { rows($code, $_) } $lists =~ /(NGX_QUEUES_\w+)/g;
}

sub extra_settings {
    return rows(header(), 'NGX_QUEUES_EXTRA_SETTINGS');
}

1;
