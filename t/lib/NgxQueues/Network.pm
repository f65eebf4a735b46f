package NgxQueues::Network;

# Network partitions on loopback, without privileges. Servers listen on
# 127.0.0.2, and a relay has their ports on 127.0.0.1. It finds the process
# behind each connection, so clients need no configuration.
#
#     my $redis = NgxQueues::RedisSentinel->new(replicas => 2, relayed => 1);
#     my $network = $redis->network;
#
#     $network->isolate($primary, $sentinel, $nginx);    from everything else
#     $network->cut([$nginx], [ $redis->sentinels ]);    only between these
#     $network->reject([$nginx], [$replica]);            resets their connections
#     $network->heal;
#
# Members are NgxQueues::RedisServer and NgxQueues::Server objects. Cuts add up.
# A member that is started again is no longer cut off as a client. The test
# still reaches every Redis through its Unix socket, and every nginx.
#
# A cut is silent: neither data nor a close gets through. As with TCP's
# retransmissions, both arrive after heal. Unlike on a real network, connect()
# always succeeds. The connection is then silent until heal closes it, or is
# closed immediately if the server is dead.

use strict;
use warnings;

use IO::Socket::INET;
use List::Util 'any';
use Socket qw/AF_INET INADDR_LOOPBACK IPPROTO_TCP SOCK_DGRAM SOL_SOCKET
              SO_LINGER TCP_NODELAY/;

use NgxQueues::Helper;
use NgxQueues::Process 'slurp';

our $SERVER_ADDRESS = '127.0.0.2';

sub new {
    my ($class) = @_;

    return bless { helper => NgxQueues::Helper->start($class, {}) }, $class;
}

sub relay {
    my ($self, $port) = @_;

    return $self->{helper}->call(relay => $port);
}

sub cut {
    my ($self, @sides) = @_;

    return $self->{helper}->call(cut => map { describe(@$_) } @sides);
}

sub reject {
    my ($self, @sides) = @_;

    return $self->{helper}->call(cut => map { +{ %{ describe(@$_) }, resets => 1 } } @sides);
}

sub isolate { my ($self, @members) = @_; return $self->cut(\@members) }
sub heal { my ($self) = @_; return $self->{helper}->call('heal') }

sub describe {
    my (@members) = @_;

    return {
        pids => [ map { $_->pid } @members ],
        ports => { map { $_ => 1 } grep { defined }
                   map { @$_{qw/port tls_port bus_port/} } @members },
    };
}


# The relay process. A connection has two ends, each with the bytes to write.

my (%listeners, %ends, @cuts);

sub run {
    my (undef, $accept_control) = @_;

    alarm 0;

    my $control = $accept_control->();
    my %commands = (relay => \&listen_on, cut => \&add_cut,
                    heal => \&remove_cuts);

    while (1) {
        my ($readable, $writable) = ('', '');
        my @open = grep { !$_->{connection}{cut} } values %ends;

        vec($readable, $_, 1) = 1 for fileno $control->{fh}, keys %listeners;

        for my $end (@open) {
            vec($writable, $end->{fd}, 1) = 1 if length $end->{output};
            vec($readable, $end->{fd}, 1) = 1 if !length peer($end)->{output};
        }

        next if select($readable, $writable, undef, undef) <= 0;

        for my $end (@open) {
            flush($end) if $end->{socket} && vec $writable, $end->{fd}, 1;
            forward($end) if $end->{socket} && vec $readable, $end->{fd}, 1;
        }

        apply_cuts(map { accept_from($listeners{$_}) }
                   grep { vec $readable, $_, 1 } keys %listeners);

        $control->serve(sub { my $name = shift; $commands{$name}->(@_); 1 })
            if vec $readable, fileno $control->{fh}, 1;
    }

    return;
}

sub listen_on {
    my ($port) = @_;

    my $listener = IO::Socket::INET->new(LocalAddr => "127.0.0.1:$port",
        Listen => 512, ReuseAddr => 1, Blocking => 0) or die "listen: $!\n";

    $listeners{ fileno $listener } = $listener;

    return;
}

# Returns the new connections.

sub accept_from {
    my ($listener) = @_;

    my @connections;

    while (my $client = $listener->accept) {
        my $port = $listener->sockport;
        my $connection = { from => $client->peerport // 0, to => $port,
                           new => 1 };

        push @connections, $connection;
        add_end($connection, $client);
    }

    return @connections;
}

sub add_end {
    my ($connection, $socket) = @_;

    $socket->blocking(0);
    setsockopt $socket, IPPROTO_TCP, TCP_NODELAY, 1;

    push @{ $connection->{fds} }, fileno $socket;
    $ends{ fileno $socket } = { socket => $socket, fd => fileno $socket,
                                connection => $connection, output => '' };

    return;
}

sub connect_server {
    my ($connection) = @_;

    my $server = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Blocking => 0,
        PeerAddr => "$SERVER_ADDRESS:$connection->{to}");

    delete $connection->{new};

    return $server ? add_end($connection, $server) : disconnect($connection);
}

sub peer {
    my ($end) = @_;

    my ($client, $server) = @{ $end->{connection}{fds} };

    return $ends{ $end->{fd} == $client ? $server : $client };
}

sub forward {
    my ($end) = @_;

    my $size = sysread $end->{socket}, peer($end)->{output}, 65_536;

    return if !defined $size && $!{EAGAIN};
    return $size ? flush(peer($end)) : disconnect($end->{connection});
}

sub flush {
    my ($end) = @_;

    my $size = syswrite $end->{socket}, $end->{output};

    return if !defined $size && $!{EAGAIN};
    return disconnect($end->{connection}) if !$size;

    substr $end->{output}, 0, $size, '';

    return;
}

sub disconnect {
    my ($connection) = @_;

    close delete $_->{socket} for delete @ends{ splice @{ $connection->{fds} } };

    return;
}

sub abort {
    my ($connection) = @_;

    setsockopt $ends{$_}{socket}, SOL_SOCKET, SO_LINGER, pack 'i i', 1, 0
        for @{ $connection->{fds} };

    return disconnect($connection);
}

sub connections {
    return map { $_->{connection} }
        grep { $_->{fd} == $_->{connection}{fds}[0] } values %ends;
}

sub add_cut {
    my (@sides) = @_;

    push @cuts, \@sides;

    return apply_cuts(grep { !$_->{cut} } connections());
}

sub remove_cuts {
    @cuts = ();

    for my $connection (connections()) {
        $connection->{cut} = 0;
        disconnect($connection) if $connection->{new};
    }

    return;
}

sub apply_cuts {
    my (@connections) = @_;

    if (@cuts && @connections) {
        $_->{sockets} = sockets_of($_) for map { @$_ } @cuts;

        for my $connection (@connections) {
            my $inode = client_inode(@$connection{qw/from to/});

            # Without an inode, the client has left and its side is unknown.

            my @crossed = grep { $inode && crosses($inode, $connection->{to}, @$_) } @cuts;

            $connection->{cut} = !$inode || @crossed;
            abort($connection) if any { $_->[0]{resets} } @crossed;
        }
    }

    connect_server($_) for grep { $_->{new} && !$_->{cut} } @connections;

    return;
}

sub crosses {
    my ($inode, $port, $side, $other) = @_;

    my ($from, $to) = ($side->{sockets}{$inode}, $side->{ports}{$port});

    return ($from xor $to) if !$other;
    return $from && $other->{ports}{$port} || $to && $other->{sockets}{$inode};
}

# Asks the kernel as in sock_diag(7). /proc/net/tcp takes long to read, and skips
# rows while connections come and go.

sub client_inode {
    my ($from, $to) = @_;

    my ($AF_NETLINK, $NETLINK_SOCK_DIAG, $BY_FAMILY, $REQUEST) = (16, 4, 20, 1);

    socket my $kernel, $AF_NETLINK, SOCK_DGRAM, $NETLINK_SOCK_DIAG
        or die "sock_diag: $!\n";

    my $request = pack 'C C x2 l n n a16 a16 x4 l l', AF_INET, IPPROTO_TCP, -1,
        $from, $to, (INADDR_LOOPBACK) x 2, -1, -1;

    syswrite $kernel,
        pack('L S S x8', 16 + length $request, $BY_FAMILY, $REQUEST) . $request;
    sysread $kernel, my $reply, 4096 or die "sock_diag: $!\n";

    return unpack('x4 S', $reply) == $BY_FAMILY && unpack 'x84 L', $reply;
}

sub sockets_of {
    my ($side) = @_;

    my @pids = map { ($_, split ' ', slurp("/proc/$_/task/$_/children")) }
        @{ $side->{pids} };

    return { map { (readlink($_) // '') =~ /^socket:\[(\d+)/ ? ($1 => 1) : () }
             map { glob "/proc/$_/fd/*" } @pids };
}

1;
