package Soak::Application;

# An HTTP upstream for location targets, in its own process. Unlike
# NgxQueues::Endpoint it keeps no requests, so it can take any number.
#
#     my $pid = Soak::Application::start($port, sub {
#         my ($path, $headers, $body) = @_;      # lowercase header names
#         return 200;                            # or 200, 'a body'
#     });
#
# It runs until it is killed or its parent exits.

use strict;
use warnings;

use IO::Select;
use IO::Socket::INET;
use POSIX ();

use NgxQueues::Process ();

sub start {
    my ($port, $handler) = @_;

    my $listener = IO::Socket::INET->new(LocalAddr => '127.0.0.1',
        LocalPort => $port, Listen => 1024, ReuseAddr => 1)
        or die "listen: $!\n";
    my $pid = fork // die "fork: $!\n";

    return $pid if $pid;

    NgxQueues::Process::die_with_parent('KILL');
    local @SIG{qw/INT TERM HUP ALRM/} = ('DEFAULT') x 4;

    eval { serve($listener, $handler); 1 } or print STDERR "application: $@";

    return POSIX::_exit(1);
}

sub serve {
    my ($listener, $handler) = @_;

    my $select = IO::Select->new($listener);
    my %input;

    while (my @ready = $select->can_read) {
        for my $socket (@ready) {
            if ($socket == $listener) {
                $select->add($listener->accept // ());
                next;
            }

            my $buffer = \($input{$socket} //= '');

            if (!sysread $socket, $$buffer, 65536, length $$buffer) {
                $select->remove($socket);
                delete $input{$socket};
                close $socket;

            } elsif (my @request = take_request($buffer)) {
                my ($status, $body) = ($handler->(@request), '');

                syswrite $socket, "HTTP/1.1 $status \r\nContent-Length: "
                                  . length($body) . "\r\n\r\n$body";
            }
        }
    }

    die "select: $!\n";
}

sub take_request {
    my ($buffer) = @_;

    my $end = index $$buffer, "\r\n\r\n";

    return if $end < 0;

    my ($line, @lines) = split /\r\n/, substr $$buffer, 0, $end;
    my %headers = map { /^([^:]+): (.*)/ ? (lc $1 => $2) : () } @lines;
    my $length = $end + 4 + ($headers{'content-length'} // 0);

    return if length $$buffer < $length;

    my $request = substr $$buffer, 0, $length, '';

    return ((split / /, $line)[1], \%headers, substr $request, $end + 4);
}

1;
