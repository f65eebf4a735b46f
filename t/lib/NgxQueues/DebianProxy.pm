package NgxQueues::DebianProxy;

# Runs Debian's Squid or tinyproxy in a test's own network and mount namespaces.

use strict;
use warnings;

use Exporter 'import';
use IO::Socket::IP;

use NgxQueues::Namespace 'enter_network_namespace';
use NgxQueues::Process qw/slurp spawn temp_dir/;
use NgxQueues::Wait;

our @EXPORT_OK = qw/enter_proxy_namespace run spawn_proxy/;

# Dies if the command fails. Users other than root lack /usr/sbin in their PATH.

sub run {
    my (@command) = @_;

    local $ENV{PATH} = "$ENV{PATH}:/usr/sbin";

    return system(@command) == 0 || die "@command failed\n";
}

# Installs the proxies and restarts the test, so call it first. Returns false if no
# namespace can be created.

sub enter_proxy_namespace {
    my $install = sub { run("$NgxQueues::Process::top/src/tools/install proxies >&2"); @ARGV };

    enter_network_namespace(mount => 1, prepare => $install) or return 0;

    # Squid writes to these directories by default.

    run(qw{mount -t tmpfs tmpfs}, $_) for qw{/run /dev/shm /var/log/squid};

    return 1;
}

# Returns the process id once the proxy listens at the address.

sub spawn_proxy {
    my ($address, @command) = @_;

    local $ENV{PATH} = "$ENV{PATH}:/usr/sbin";

    my $log = temp_dir() . '/log';
    my $pid = spawn({ out => $log }, @command);

    wait_for { IO::Socket::IP->new($address) } 60 or die "$command[0] does not start:\n", slurp($log);

    return $pid;
}

1;
