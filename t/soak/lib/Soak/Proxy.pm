package Soak::Proxy;

# Debian's Squid, for "t/soak/push proxy". nginx reaches a loopback address
# directly, so the endpoints get another one. Only the soak's own network
# namespace has it.

use strict;
use warnings;

use IO::Socket::IP;

use NgxQueues::Namespace 'enter_network_namespace';
use NgxQueues::Process qw/free_port slurp spawn spurt temp_dir/;
use NgxQueues::Wait;

my $ENDPOINT_ADDRESS = '93.184.216.34';

sub run { return system(@_) == 0 || die "@_ failed\n" }

# Restarts the soak, so call it first. Returns the endpoints' address, or false.

sub enter_namespace {
    my $install = sub { run("$NgxQueues::Process::top/src/tools/install proxies >&2"); @ARGV };

    enter_network_namespace(mount => 1, prepare => $install) or return;

    local $ENV{PATH} = "$ENV{PATH}:/usr/sbin";

    run("ip address add $ENDPOINT_ADDRESS dev lo");
    run(qw{mount -t tmpfs tmpfs}, $_) for qw{/run /dev/shm /var/log/squid};

    return $ENDPOINT_ADDRESS;
}

sub new {
    my ($class) = @_;

    my $self = bless { dir => temp_dir(), port => free_port() }, $class;

    chmod 0755, $self->{dir};
    spurt("$self->{dir}/squid.conf", <<"END");
http_port 127.0.0.1:$self->{port}
max_filedescriptors 8192
shutdown_lifetime 1 second
pinger_enable off
http_access allow CONNECT
END

    $self->start;

    return $self;
}

sub directive { my ($self) = @_; return "queues_push_proxy 127.0.0.1:$self->{port};" }

sub start {
    my ($self) = @_;

    $self->{pid} = spawn({ out => "$self->{dir}/log" }, qw{/usr/sbin/squid -N -f}, "$self->{dir}/squid.conf");

    wait_for { IO::Socket::IP->new("127.0.0.1:$self->{port}") } 60
        or die "Squid does not start:\n", slurp("$self->{dir}/log");

    return;
}

sub stop {
    my ($self, $signal) = @_;

    return NgxQueues::Process::stop($self->{pid}, $signal, 10);
}

1;
