package NgxQueues::Version;

# The version of this checkout, such as "1.2.3".

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Process 'slurp';

our @EXPORT_OK = 'current_version';

sub current_version {
    my ($version) = slurp("$NgxQueues::Process::top/src/base/ngx_queues_base_version.h") =~ /"(\d+\.\d+\.\d+)"/;

    return $version // die "the header has no version\n";
}

1;
