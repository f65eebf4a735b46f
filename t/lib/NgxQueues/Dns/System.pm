package NgxQueues::Dns::System;

# Gives a test its own network, /etc/hosts, /etc/resolv.conf and name server.
#
#     my $system = system_dns(hosts => "127.0.0.2 pinned.test\n", 'resolv.conf' => ...);
#
# returns that NgxQueues::Dns. Call it first: it restarts the test in new namespaces.

use strict;
use warnings;

use Exporter 'import';
use Test::More;

use NgxQueues::Dns;
use NgxQueues::Namespace 'enter_network_namespace';
use NgxQueues::Process qw/spurt temp_dir/;

our @EXPORT_OK = qw/system_dns configure_resolver at/;

my $dir;

sub system_dns {
    my (%files) = @_;

    enter_network_namespace(mount => 1) or plan skip_all => 'needs root or user namespaces';

    $dir = temp_dir();

    spurt("$dir/hosts", "127.0.0.1 localhost\n" . ($files{hosts} // ''));
    configure_resolver($files{'resolv.conf'} // "nameserver 127.0.0.1\n");

    system(qw/mount --bind/, "$dir/$_", "/etc/$_") == 0 or die "mount\n" for qw/hosts resolv.conf/;

    return NgxQueues::Dns->on_port(53);
}

# Replaces the text of the test's /etc/resolv.conf.

sub configure_resolver {
    my ($text) = @_;

    return spurt("$dir/resolv.conf", $text);
}

# An answer with the addresses 127.0.0.N.

sub at {
    my @hosts = @_;

    return { A => [ map { "127.0.0.$_" } @hosts ], ttl => 3600 };
}

1;
