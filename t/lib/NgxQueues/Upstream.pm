package NgxQueues::Upstream;

# An application behind proxy_pass, fastcgi_pass, uwsgi_pass or scgi_pass. The test
# itself writes each part of the response, and so knows how far nginx has read.
#
#     my $app = NgxQueues::Upstream->new('fastcgi');
#     ... location / { $app->pass } ...
#     $app->respond(200);
#     $app->output('text') or ...;    # false if nginx has disconnected
#     $app->end;                      # or break_off

use strict;
use warnings;

use IO::Select;
use IO::Socket::UNIX;
use Socket qw/MSG_DONTWAIT MSG_NOSIGNAL SHUT_WR/;

use NgxQueues::Process 'temp_dir';
use NgxQueues::Wait;

my ($END_REQUEST, $STDOUT) = (3, 6);
my $RECORD_SIZE = 60_000;

my $dir = temp_dir();
my $count = 0;

sub new {
    my ($class, $protocol) = @_;

    my $path = "$dir/" . ++$count . '.sock';
    my $listener = IO::Socket::UNIX->new(Local => $path, Listen => 64) or die "$path: $!";

    return bless { protocol => $protocol, path => $path, listener => $listener }, $class;
}

sub pass {
    my ($self) = @_;

    return $self->{protocol} eq 'proxy' ? "proxy_pass http://unix:$self->{path};"
                                        : "$self->{protocol}_pass unix:$self->{path};";
}

# Waits for the next request, and sends the response's head. Without a Content-Length,
# an HTTP body is chunked.

sub respond {
    my ($self, $status, %headers) = @_;

    IO::Select->new($self->{listener})->can_read(scaled(30)) or die 'nginx does not connect';
    $self->{socket} = $self->{listener}->accept or die "accept: $!";
    IO::Select->new($self->{socket})->can_read(scaled(30)) or die 'nginx sends no request';

    my $is_http = $self->{protocol} eq 'proxy';
    my $is_chunked = $is_http && !exists $headers{'Content-Length'};

    $headers{'Transfer-Encoding'} = 'chunked' if $is_chunked;

    $self->{is_chunked} = 0;
    $self->output(($is_http ? 'HTTP/1.1' : 'Status:') . " $status Status\r\n"
                  . join('', map { "$_: $headers{$_}\r\n" } sort keys %headers) . "\r\n");
    $self->{is_chunked} = $is_chunked;

    return;
}

sub output {
    my ($self, $bytes) = @_;

    if ($self->{protocol} eq 'fastcgi') {
        $bytes = join '', map { fastcgi_record($STDOUT, $_) } unpack "(a$RECORD_SIZE)*", $bytes;

    } elsif ($self->{is_chunked}) {
        $bytes = sprintf("%x\r\n", length $bytes) . "$bytes\r\n";
    }

    return $self->write_all($bytes);
}

sub end {
    my ($self) = @_;

    $self->write_all(fastcgi_record($END_REQUEST, "\0" x 8)) if $self->{protocol} eq 'fastcgi';
    $self->write_all("0\r\n\r\n") if $self->{is_chunked};

    return $self->break_off;
}

# Closing a socket with an unread request would reset the connection, which nginx notices.

sub break_off { return shutdown $_[0]{socket}, SHUT_WR }

sub fastcgi_record {
    my ($type, $bytes) = @_;

    return pack 'CCnnxx a*', 1, $type, 1, length $bytes, $bytes;
}

sub write_all {
    my ($self, $bytes) = @_;

    my $select = IO::Select->new($self->{socket});

    while (length $bytes) {
        my $sent = send $self->{socket}, $bytes, MSG_DONTWAIT | MSG_NOSIGNAL;

        if (defined $sent) {
            substr $bytes, 0, $sent, '';
            next;
        }

        return 0 if !$!{EAGAIN};

        $select->can_write(scaled(30)) or die 'nginx has stopped reading';
    }

    return 1;
}

1;
