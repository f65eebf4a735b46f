package GateTraffic;

# The application and the clients of t/soak/gates.t, each in a forked process.
#
#     my $traffic = GateTraffic->new;
#     $traffic->start_clients(@nodes);
#     $traffic->lines('results');      "ID STATUS" of each client that stayed
#     $traffic->lines('orders');       "ID CONCURRENCY" of each request that arrived
#     $traffic->set(down => 1);        closes the application's listener
#     $traffic->stop_clients;

use strict;
use warnings;

use IO::Select;
use IO::Socket::INET;
use POSIX ();
use Socket qw/SOL_SOCKET SO_LINGER/;
use Time::HiRes qw/sleep time/;

use NgxQueues::Http2 'frame';
use NgxQueues::Process qw/free_port slurp spurt temp_dir/;

my $CLIENTS = 16;
my $WORK = 0.006;       # the most seconds that the application needs

# nginx passes an unbuffered HTTP/2 body on in chunks.
my $COMPLETE = qr/id=([\w-]+).*(?:END|\r\n0\r\n\r\n)\z/s;

sub new {
    my ($class) = @_;

    my $self = bless { dir => temp_dir(), port => free_port() }, $class;

    $self->{application} = in_child(sub { $self->serve });

    return $self;
}

sub address { my ($self) = @_; return "127.0.0.1:$self->{port}" }
sub lines { my ($self, $name) = @_; return slurp("$self->{dir}/$name") =~ /(.*)\n/g }
sub count { my ($self, $name) = @_; return slurp("$self->{dir}/$name") =~ tr/\n// }
sub is_set { my ($self, $flag) = @_; return -e "$self->{dir}/$flag" }

sub set {
    my ($self, $flag, $value) = @_;

    return $value ? spurt("$self->{dir}/$flag", '') : unlink "$self->{dir}/$flag";
}

sub append {
    my ($self, $name, $line) = @_;

    open my $file, '>>', "$self->{dir}/$name" or die "$name: $!\n";
    print {$file} "$line\n";

    return close $file;
}

sub in_child {
    my ($code) = @_;

    my $seed = int rand 1e9;
    my $pid = fork // die "fork: $!\n";

    return $pid if $pid;

    NgxQueues::Process::die_with_parent('KILL');
    srand $seed;
    eval { $code->(); 1 } or print STDERR $@;

    return POSIX::_exit(0);
}

# A redirect leads back to the gate, either directly or through /outside.
# Most pages are already expired. Their headers have one length, or nginx itself can
# log "too long header" while another worker replaces a page.

sub respond {
    my ($request) = @_;

    my ($path, $id) = $request->{input} =~ m{^\w+ /(\w+)\S*?id=([\w-]+)};
    my $target = $path eq 'outside' ? '/buffered' : (qw{/buffered /outside/off /outside/other})[rand 3];
    my $header = $path =~ /redirect|outside/ ? "X-Accel-Redirect: $target?id=$id-next"
        : 'X-Accel-Expires: ' . (rand() < 0.8 ? '@1' : '01');

    return syswrite $request->{socket}, "HTTP/1.0 200 OK\r\n$header\r\nContent-Length: 2\r\n\r\nok";
}

sub serve {
    my ($self) = @_;

    my ($listener, %reading, %working);

    until ($self->is_set('exit')) {
        $listener = $self->is_set('down') ? undef
            : $listener // IO::Socket::INET->new(LocalAddr => $self->address, Listen => 1024,
                                                 ReuseAddr => 1);

        my $select = IO::Select->new($listener // (), map { $_->{socket} } values %reading);

        sleep 0.002 if !$select->count;

        for my $socket ($select->can_read(0.002)) {
            if ($listener && $socket == $listener) {
                my $accepted = $listener->accept or next;

                $reading{$accepted} = { socket => $accepted, input => '' };
                next;
            }

            my $request = $reading{$socket};

            if (!sysread $socket, $request->{input}, 65536, length $request->{input}) {
                delete $reading{$socket};

            } elsif (my ($id) = $request->{input} =~ $COMPLETE) {
                if ($request->{input} =~ m{^GET /outside/}) {
                    respond(delete $reading{$socket});
                    next;
                }

                $request->{due} = time() + rand $WORK;
                $working{$socket} = delete $reading{$socket};
                $self->append(orders => "$id " . keys %working);
            }
        }

        respond(delete $working{$_}) for grep { $working{$_}{due} <= time } keys %working;
    }

    return;
}

# A POST on stream 1. In HPACK's static table, 0x83 is POST, 0x86 http, 1 the
# authority and 4 the path.

sub http2_request {
    my ($uri, $body) = @_;

    return "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" . frame(4, 0, 0, '')
           . frame(1, 4, 1, pack 'CC C C/a* C C/a*', 0x83, 0x86, 1, 'localhost', 4, $uri)
           . frame(0, 1, 1, $body);
}

# Half of the clients stay. The others close or reset their connection or stream,
# some of them before the end of the body.

sub request {
    my ($self, $node, $id) = @_;

    my $leaves = rand() < 0.5;
    my $is_cut = $leaves && rand() < 0.3;
    my $is_http2 = $leaves && rand() < 0.4;
    my $path = (qw{/buffered /unbuffered /redirect /page/locked /page/stale})[rand 5];

    $id = "page-$id" if $path =~ /page/;

    my $uri = "$path?id=$id&group=" . int(rand 50) . '&page=' . int(time + rand 3);
    my $body = 'x' x (rand() < 0.2 ? 12_000 : 10) . 'END';
    my $text = $is_http2 ? http2_request($uri, $body)
        : "POST $uri HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
          . 'Content-Length: ' . length($body) . "\r\n\r\n$body";
    my $socket = IO::Socket::INET->new('127.0.0.1:' . ($is_http2 ? $node->h2_port : $node->port))
        or return $self->append(results => "$id refused");

    print {$socket} $is_cut ? substr($text, 0, -5) : $text;

    if (!$leaves) {
        my ($status) = (readline($socket) // '') =~ /^HTTP\S+ (\d+)/;

        return $self->append(results => "$id " . ($status // 'closed'));
    }

    sleep rand 4 * $WORK;

    # After a cut frame, the bytes of RST_STREAM would complete the body.

    print {$socket} frame(3, 0, 1, pack 'N', 8) if $is_http2 && !$is_cut && rand() < 0.5;
    setsockopt $socket, SOL_SOCKET, SO_LINGER, pack 'ii', 1, 0 if rand() < 0.5;

    return close $socket;
}

sub start_clients {
    my ($self, @nodes) = @_;

    $self->set(stop => 0);

    for (1 .. $CLIENTS) {
        my $name = ++$self->{started};

        push @{ $self->{clients} }, in_child(sub {
            my $number = 0;

            $self->request($nodes[rand @nodes], "$name-" . ++$number) until $self->is_set('stop');
        });
    }

    return;
}

sub stop_clients {
    my ($self) = @_;

    $self->set(stop => 1);
    waitpid $_, 0 for splice @{ $self->{clients} };

    return;
}

sub finish {
    my ($self) = @_;

    $self->set(exit => 1);

    return waitpid $self->{application}, 0;
}

1;
