package NgxQueues::Namespace;

# Restarts a test in a network namespace that has only loopback. Call it first.
#
#     enter_network_namespace() or plan skip_all => 'needs root or user namespaces';
#
# Options:
#
#     mount    1: it also gets a mount namespace
#     prepare  a function that runs while there is still a network, as for downloads.
#              Its results become @ARGV, also if no namespace can be created.

use strict;
use warnings;

use Exporter 'import';
use Socket qw/AF_INET SOCK_DGRAM/;

our @EXPORT_OK = qw/enter_network_namespace set_interface/;

my ($SIOCSIFFLAGS, $IFF_UP) = (0x8914, 1);

sub set_interface {
    my ($name, $command, $value) = @_;

    socket my $control, AF_INET, SOCK_DGRAM, 0 or die "socket: $!\n";

    return ioctl($control, $command, my $request = pack 'a16 a24', $name, $value) || die "$name: $!\n";
}

sub enter_network_namespace {
    my (%options) = @_;

    return set_interface('lo', $SIOCSIFFLAGS, pack 's', $IFF_UP) if delete $ENV{NGX_QUEUES_NEW_NAMESPACE};

    my @unshare = ('unshare', '--net', $options{mount} ? '--mount' : (),
                   $< ? qw/--map-current-user --keep-caps/ : ());

    @ARGV = $options{prepare}->() if $options{prepare};     ## no critic (RequireLocalizedPunctuationVars)

    return 0 if system("@unshare true 2>/dev/null") != 0;

    local $ENV{NGX_QUEUES_NEW_NAMESPACE} = 1;

    exec @unshare, $^X, (map { "-I$_" } @INC), $0, @ARGV or die "unshare: $!\n";
}

1;
