package NgxQueues::Redis;

# A small client of Redis (RESP2) for tests.  Core Perl; every wait ends.
#
#   my $r = NgxQueues::Redis->new('/path/to/socket');   # or 'host:port'
#   my $reply = $r->call('HGET', 'key', 'field');
#
# A reply is a string, an integer, undef (nil), an array reference, or an
# object for an error (ref($reply) eq 'NgxQueues::Redis::Error', text in
# $$reply; as a string it is its text).  A lost or silent server dies.

use strict;
use warnings;

use Digest::SHA ();
use IO::Socket::INET;
use IO::Socket::UNIX;
use Socket qw(SOL_SOCKET SO_RCVTIMEO SO_SNDTIMEO MSG_NOSIGNAL);


sub new {
    my ($class, $address, %opt) = @_;
    my $timeout = $opt{timeout} // 60;

    my $s = $address =~ m{/}
        ? IO::Socket::UNIX->new(Peer => $address, Timeout => $timeout)
        : IO::Socket::INET->new(PeerAddr => $address, Timeout => $timeout);

    die "cannot connect to Redis at $address: $!\n" unless $s;

    my $self = bless { socket => $s, buffer => '' }, $class;
    $self->timeout($timeout);

    return $self;
}


# The longest wait for bytes, in seconds.
sub timeout {
    my ($self, $seconds) = @_;
    my $tv = pack 'l!l!', int($seconds),
                          int(($seconds - int($seconds)) * 1e6);

    setsockopt($self->{socket}, SOL_SOCKET, $_, $tv) or die "setsockopt: $!\n"
        for SO_RCVTIMEO, SO_SNDTIMEO;
}


sub call {
    my $self = shift;

    $self->put(@_);
    return $_[0] =~ /^FCALL/ ? $self->_without_damage($self->get) : $self->get;
}


# Removes the report of Report.damage() from a reply, as the module does.
sub _without_damage {
    my ($self, $reply) = @_;

    if (ref $reply eq 'NgxQueues::Redis::Error' && $$reply =~ s/\t(.*)//) {
        $self->{damage} .= "$1\n";

    } elsif (ref $reply eq 'ARRAY' && ref $reply->[-1]
             && "$reply->[-1]" =~ /^(DAMAGE|NOTICE) ([AS]) (.*)/)
    {
        $self->{ lc $1 } .= "$3\n";
        pop @$reply;
        return $reply->[0] if $2 eq 'S';
    }

    return $reply;
}


# Returns and clears the damage reports received so far, one per line.
sub damage { delete $_[0]{damage} // '' }


# Sends a command without waiting for its reply; get() fetches replies in
# order, and messages of subscriptions.
sub put {
    my $self = shift;
    my $text = '*' . @_ . "\r\n";

    for my $arg (@_) {
        my $bytes = $arg;
        utf8::encode($bytes) if utf8::is_utf8($bytes);
        $text .= '$' . length($bytes) . "\r\n$bytes\r\n";
    }

    while (length $text) {
        my $n = send $self->{socket}, $text, MSG_NOSIGNAL;
        next if !defined $n && $!{EINTR};
        die "write to Redis: $!\n" unless $n;
        substr($text, 0, $n) = '';
    }
}


# The checks read millions of strings, so one string costs no further call.
sub get {
    my ($self) = @_;
    my $end;

    $self->_fill while ($end = index $self->{buffer}, "\r\n") < 0;

    my $type = substr $self->{buffer}, 0, 1;
    my $line = substr substr($self->{buffer}, 0, $end + 2, ''), 1, -2;

    if ($type eq '$') {
        return undef if $line < 0;

        $self->_fill while length $self->{buffer} < $line + 2;

        return substr substr($self->{buffer}, 0, $line + 2, ''), 0, $line;
    }

    return $line                                     if $type eq '+';
    return $line + 0                                 if $type eq ':';
    return bless \$line, 'NgxQueues::Redis::Error'   if $type eq '-';

    if ($type eq '*') {
        return undef if $line < 0;
        return [ map { scalar $self->get } 1 .. $line ];
    }

    die "not RESP2: $type$line\n";
}


# A reply or message if one comes within so many seconds, else undef.
sub poll {
    my ($self, $seconds) = @_;

    if ($self->{buffer} eq '') {
        my $set = '';
        vec($set, fileno $self->{socket}, 1) = 1;
        return undef unless select($set, undef, undef, $seconds) > 0;
    }

    return $self->get;
}


# Loads the function library of a folder of Lua files as the module does;
# returns its name.
sub load_library {
    my ($self, $folder) = @_;
    my ($name, $text) = library($folder);
    my $reply = $self->call('FUNCTION', 'LOAD', $text);

    die "FUNCTION LOAD: $$reply\n"
        if ref $reply eq 'NgxQueues::Redis::Error'
           && $$reply !~ /already exists/;

    return $name;
}


sub library {
    my ($folder) = @_;
    my $script = __FILE__ =~ s{[^/]*$}{../../../src/tools/bundle_lua.sh}r;

    open my $bundle, '-|:raw', 'sh', $script, $folder, 'text'
        or die "$script: $!\n";

    my $body = do { local $/; <$bundle> };

    close $bundle or die "$script failed\n";

    my $name = 'ngxq_' . substr Digest::SHA::sha256_hex($body), 0, 16;

    return ($name, "#!lua name=$name\nlocal P = '${name}_'\n$body");
}


sub _fill {
    my ($self) = @_;
    my $n;

    do {
        $n = sysread $self->{socket}, $self->{buffer}, 65536,
                     length $self->{buffer};
    } while (!defined $n && $!{EINTR});

    die "read from Redis: $!\n" unless defined $n;
    die "Redis closed the connection\n" unless $n;
}


package NgxQueues::Redis::Error;

use overload '""' => sub { ${ $_[0] } }, 'bool' => sub { 1 }, fallback => 1;


1;
