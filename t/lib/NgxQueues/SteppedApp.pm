package NgxQueues::SteppedApp;

# An HTTP application inside the test's process, which the test steps through.
#
#     my $app = NgxQueues::SteppedApp->new;    with unix => 1, on a Unix socket
#     my $request = $app->take;                { method, uri, head, body, socket }
#     $app->respond($request, status => 200, body => 'x', headers => "A: b\r\n");
#     $app->serve;                             both; returns the request
#     $app->has_connection;                    whether one waits to be taken
#     $app->down; $app->up;                    closes and opens the listener
#
# take(body => 0) leaves the body unread. take(on => $request) reads the next
# request on that connection, if respond() was given keep => 1.

use strict;
use warnings;

use Carp 'confess';
use IO::Select;
use IO::Socket::INET;
use IO::Socket::UNIX;

use NgxQueues::Process qw/free_port temp_dir/;
use NgxQueues::Wait;

sub new {
    my ($class, %options) = @_;

    my $self = bless { $options{unix} ? (path => temp_dir() . '/app.sock')
                                      : (port => free_port()) }, $class;

    return $self->up;
}

sub address {
    my ($self) = @_;

    return $self->{path} ? "unix:$self->{path}" : "127.0.0.1:$self->{port}";
}

sub listener { my ($self) = @_; return $self->{listener} }

sub up {
    my ($self) = @_;

    $self->{listener} = $self->{path}
        ? IO::Socket::UNIX->new(Local => $self->{path}, Listen => 1024)
        : IO::Socket::INET->new(LocalAddr => $self->address, Listen => 1024, ReuseAddr => 1)
        or confess "cannot listen: $!";

    return $self;
}

sub down {
    my ($self) = @_;

    close delete $self->{listener};
    unlink $self->{path} if $self->{path};

    return;
}

sub has_connection {
    my ($self, $seconds) = @_;

    return scalar(() = IO::Select->new($self->{listener})->can_read($seconds // 0));
}

sub read_more {
    my ($socket, $buffer) = @_;

    IO::Select->new($socket)->can_read(scaled(20))
        and sysread $socket, $$buffer, 1 << 20, length $$buffer
        or confess 'the request is incomplete';

    return;
}

sub take {
    my ($self, %options) = @_;

    $options{on} or $self->has_connection(scaled(20)) or confess 'no request arrives';

    my $socket = $options{on} ? $options{on}{socket} : $self->{listener}->accept;
    my $input = '';

    read_more($socket, \$input) until $input =~ /\r\n\r\n/;

    my ($head, $body) = split /\r\n\r\n/, $input, 2;
    my ($method, $uri) = split ' ', $head;
    my ($length) = $head =~ /^Content-Length: (\d+)/mi;

    read_more($socket, \$body) while ($options{body} // 1) && length $body < ($length // 0);

    return { method => $method, uri => $uri, head => $head, body => $body, socket => $socket };
}

sub respond {
    my ($self, $request, %options) = @_;

    my $body = $options{body} // $request->{uri};

    local $SIG{PIPE} = 'IGNORE';

    print { $request->{socket} } 'HTTP/1.1 ', $options{status} // 200, " X\r\n",
        $options{headers} // '', $options{keep} ? '' : "Connection: close\r\n",
        'Content-Length: ', length $body, "\r\n\r\n", $body;
    close $request->{socket} if !$options{keep};

    return $request;
}

sub serve {
    my ($self, %options) = @_;

    return $self->respond($self->take, %options);
}

1;
