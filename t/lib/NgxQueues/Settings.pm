package NgxQueues::Settings;

# The table of queue settings in ngx_queues_store_settings.h, for tests that
# must keep passing when a setting is added.

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Process 'slurp';

our @EXPORT_OK = qw/settings extra_settings/;

my $PACKED = 5;

# Returns a hash for each row, in the table's order.

sub settings {
    my $table = slurp("$NgxQueues::Process::top/src/store/queue/"
                      . 'ngx_queues_store_settings.h');
    my @settings;

    for my $row ($table =~ /^ +row\((.*?)\)/gms) {
        my %setting;

        @setting{qw/id column field json sqs conf unit min max default sqs_default/}
            = $row =~ /(\w+)/g;
        push @settings, \%setting;
    }

    return @settings;
}

# The rows of NGX_QUEUES_EXTRA_SETTINGS.

sub extra_settings {
    my @settings = settings();

    return splice @settings, $PACKED;
}

1;
