package Soak::Proxy;

# Debian's Squid, for "t/soak/push proxy". nginx reaches a loopback address
# directly, so the endpoints get another one. Only the soak's own network
# namespace has it.

use strict;
use warnings;

use NgxQueues::DebianProxy qw/enter_proxy_namespace run spawn_proxy/;
use NgxQueues::Process qw/free_port spurt temp_dir/;

my $ENDPOINT_ADDRESS = '93.184.216.34';

# Restarts the soak, so call it first. Returns the endpoints' address, or false.

sub enter_namespace {
    enter_proxy_namespace() or return;
    run("ip address add $ENDPOINT_ADDRESS dev lo");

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

    $self->{pid} = spawn_proxy("127.0.0.1:$self->{port}", qw/squid -N -f/, "$self->{dir}/squid.conf");

    return;
}

sub stop {
    my ($self, $signal) = @_;

    return NgxQueues::Process::stop($self->{pid}, $signal, 10);
}

1;
