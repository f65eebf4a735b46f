package NgxQueues::Docs::Upgrade;

# The commands with which docs/upgrading.md finds an installation's steps.
#
#     my $script = node_commands(redis => '-p 6579', directory => $dir);
#     my $script = repository_commands();

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Docs 'block';

our @EXPORT_OK = qw/node_commands repository_commands/;

my $PAGE = 'docs/upgrading.md';

# A reader's shell continues after a grep that finds nothing.

sub pasted { return "set +e\n$_[0]true\n" }

# The options replace redis-cli's address and /etc/nginx.

sub node_commands {
    my (%own) = @_;

    my $commands = block($PAGE, qr/^queuectl doctor/m);

    $commands =~ s{-s /run/\S+}{$own{redis}} if $own{redis};
    $commands =~ s{/etc/nginx}{$own{directory}} if $own{directory};

    return pasted($commands);
}

sub repository_commands { return pasted(block($PAGE, qr/^git grep/)) }

1;
