package NgxQueues::ContainerDeployment;

# An NgxQueues::Deployment in a container instead of QEMU, with the same Debian. It is much
# faster, but lacks the methods that cut the power or send requests from outside.

use strict;
use warnings;

use parent qw/NgxQueues::Deployment NgxQueues::Container/;
use mro 'c3';

sub archive { return "$NgxQueues::Process::top/build/machine/root.tar" }

1;
