package NgxQueues::Proxy;

# A CONNECT proxy on loopback. Whatever the host, it connects to that port of 127.0.0.1,
# and responds with 503 if that fails.
#
#     my $proxy = NgxQueues::Proxy->new;
#     $proxy->on('192.0.2.1', { respond => ["HTTP/1.1 403 Forbidden\r\n\r\n"] }, {});
#     my @requests = $proxy->requests;      # { head, host, is_open }
#
# Options: host and port (where it listens), slots (connections that it accepts at a time),
# rcvbuf and mss (as in NgxQueues::Endpoint).
#
# on(HOST, BEHAVIOR...) applies to the next requests for that host, or with '*' for any
# other. The last behavior stays. Without "respond", the response is a 200.
#
#     respond   pieces of a response, which it writes 10 ms apart
#     close     1: it then closes the connection
#     hold      1: the response waits for $proxy->release

use strict;
use warnings;

use IO::Select;
use IO::Socket::INET;
use Socket qw/IPPROTO_TCP SOL_SOCKET SO_ATTACH_FILTER SO_RCVBUF TCP_MAXSEG TCP_NODELAY/;
use Time::HiRes 'sleep';

use NgxQueues::Helper;
use NgxQueues::Process 'free_port';

sub new {
    my ($class, %options) = @_;

    my %settings = (host => '127.0.0.1', port => $options{port} // free_port(), %options);

    return bless { %settings, helper => NgxQueues::Helper->start($class, \%settings) }, $class;
}

sub port { my ($self) = @_; return $self->{port} }
sub address { my ($self) = @_; return "$self->{host}:$self->{port}" }

sub on { my ($self, @arguments) = @_; return $self->{helper}->call(on => @arguments) }
sub release { my ($self) = @_; return $self->{helper}->call('release') }

sub requests {
    my ($self, $host) = @_;

    my @requests = grep { !$host || $_->{host} eq $host } @{ $self->{helper}->call('requests') };

    return @requests;
}

# down closes all connections and refuses new ones. drop ignores their packets instead, and
# returns false if the kernel does not permit that. up ends both.

sub down { my ($self) = @_; return $self->{helper}->call('down') }
sub drop { my ($self) = @_; return $self->{helper}->call('drop') }
sub up { my ($self) = @_; return $self->{helper}->call('up') }


# The proxy's process. A connection has a client's socket and, with a tunnel, a server's.

my ($options, $listener, %connections, %behaviors, @requests, @held);

sub run {
    ($options, my $accept_control) = @_;

    local $SIG{PIPE} = 'IGNORE';

    alarm 0;
    start_listening();

    my $control = $accept_control->();
    my %commands = (
        on => sub { my $host = shift; $behaviors{$host} = [@_]; 1 },
        release => sub { respond(@$_) for grep { $_->[0]{request}{is_open} } splice @held; 1 },
        requests => sub { \@requests },
        down => \&stop_listening,
        drop => \&drop_packets,
        up => \&start_listening,
    );

    while (1) {
        my @sockets = map { $_->{client}, $_->{server} // () } values %connections;
        my %owners = map { ($_->{client} => $_, $_->{server} ? ($_->{server} => $_) : ()) } values %connections;
        my $has_slot = !$options->{slots} || keys %connections < $options->{slots};

        # The control comes last, so that its replies include what has already arrived.

        my @ready = IO::Select->new($control->{fh}, @sockets, $has_slot && $listener || ())->can_read;

        for my $socket (grep { $_ != $control->{fh} } @ready) {
            $owners{$socket} ? receive($owners{$socket}, $socket) : accept_client();
        }

        $control->serve(sub { my $name = shift; $commands{$name}->(@_) }) if grep { $_ == $control->{fh} } @ready;
    }

    return;
}

sub start_listening {
    undef $listener;
    $listener = IO::Socket::INET->new(LocalAddr => "$options->{host}:$options->{port}",
                                      Listen => 4096, ReuseAddr => 1)
        or die "listen: $!\n";

    setsockopt $listener, SOL_SOCKET, SO_RCVBUF, 0 + $options->{rcvbuf} if $options->{rcvbuf};
    setsockopt $listener, IPPROTO_TCP, TCP_MAXSEG, 0 + $options->{mss} if $options->{mss};

    return 1;
}

sub stop_listening {
    undef $listener;
    disconnect($_) for values %connections;

    return 1;
}

sub drop_packets {
    my $return_zero = pack 'S C C L', 6, 0, 0, 0;       # a BPF instruction

    return setsockopt $listener, SOL_SOCKET, SO_ATTACH_FILTER, pack 'S x![P] P', 1, $return_zero;
}

sub accept_client {
    my $client = $listener->accept or return;

    setsockopt $client, IPPROTO_TCP, TCP_NODELAY, 1;
    $connections{$client} = { client => $client, request => { head => '', is_open => 1 } };

    return;
}

sub receive {
    my ($connection, $socket) = @_;

    my $request = $connection->{request};

    return if !$request->{is_open};

    sysread $socket, my $bytes, 65_536 or return disconnect($connection);

    return print { $connection->{ $socket == $connection->{client} ? 'server' : 'client' } } $bytes
        if $connection->{server};

    $request->{head} .= $bytes;

    return if $request->{host} || $request->{head} !~ /\r\n\r\n/;

    @$request{qw/host port/} = $request->{head} =~ /^CONNECT (\S+):(\d+) /;
    push @requests, $request;

    my $next = $behaviors{ $request->{host} } // $behaviors{'*'} // [{}];
    my $behavior = @$next > 1 ? shift @$next : $next->[0];

    return $behavior->{hold} ? push @held, [$connection, $behavior] : respond($connection, $behavior);
}

sub respond {
    my ($connection, $behavior) = @_;

    my $server = $connection->{server} = IO::Socket::INET->new("127.0.0.1:$connection->{request}{port}");
    my $default = $server ? "HTTP/1.1 200 Connection established\r\n\r\n" : "HTTP/1.1 503 Unavailable\r\n\r\n";
    my @pieces = @{ $behavior->{respond} // [$default] };

    setsockopt $server, IPPROTO_TCP, TCP_NODELAY, 1 if $server;

    while (@pieces) {
        print { $connection->{client} } shift @pieces;
        sleep 0.01 if @pieces;
    }

    return $behavior->{close} || !$server ? disconnect($connection) : ();
}

sub disconnect {
    my ($connection) = @_;

    delete $connections{ $connection->{client} };
    close $_ for grep { $_ } @$connection{qw/client server/};
    $connection->{request}{is_open} = 0;

    return;
}

1;
