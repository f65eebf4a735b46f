#!/usr/bin/perl

# An endpoint with several addresses: the error is that of the address that got
# furthest, and an address without a route takes none of the time.

use strict;
use warnings;

use IO::Socket::IP;
use Socket qw/SOL_SOCKET SO_ATTACH_FILTER inet_aton pack_sockaddr_in/;
use Test::More;

use NgxQueues::Namespace qw/enter_network_namespace set_interface/;
use NgxQueues::Process 'slurp';
use NgxQueues::StoppedPush;
use NgxQueues::Wait;

enter_network_namespace() or plan skip_all => 'needs root or user namespaces';

my ($SIOCSIFFLAGS, $SIOCSIFADDR) = (0x8914, 0x8916);
my $p = NgxQueues::StoppedPush->new(push => 'queues_push_allow_address ::1 192.0.2.0/24 2001:db8::/32;');
my $port = $p->endpoint->port;

my %address = (good => '127.0.0.1', closed => '127.0.0.2', expired => '127.0.0.3', dropping => '127.0.0.4',
               silent => '127.0.0.5', no_route => '192.0.2.5', no_route6 => '2001:db8::5', expired6 => '::1',
               private => '10.0.0.1');
my $expired = $p->tls->expired('*.example.com');
my $has_ipv6 = IO::Socket::IP->new(LocalHost => '::1', Listen => 1);
my @endpoints = map { $p->another_endpoint(host => $address{$_}, port => $port, files => $expired) }
    'expired', $has_ipv6 ? 'expired6' : ();
my %listener = map {
    $_ => IO::Socket::IP->new(LocalHost => $address{$_}, LocalPort => $port, Listen => 16) // die "listen: $@\n"
} qw/dropping silent/;
my $return_zero = pack 'S C C L', 6, 0, 0, 0;       # a BPF instruction
my $can_drop = setsockopt $listener{dropping}, SOL_SOCKET, SO_ATTACH_FILTER, pack 'S x![P] P', 1, $return_zero;
my $hosts = 0;

# Sends an event to a new name, whose addresses nginx tries in this order.

sub attempt {
    my ($addresses, %options) = @_;

    my $host = 'h' . ++$hosts . '.example.com';
    my @all = @address{ split ' ', $addresses };

    $p->dns->set($host => { A => [grep { !/:/ } @all], AAAA => [grep { /:/ } @all] });

    my $s = $p->subscribe(host => $host, timeoutSeconds => 12, %options);

    $s->send('x');

    return $s;
}

my $TLS = qr/^tls: .*certificate has expired/;
my $REFUSED = qr/^connection: .*Connection refused/;

# A number is the seconds that pass while an address does not respond.

for my $case (
    ['expired no_route6', $TLS],
    ['no_route expired', $TLS],
    ['expired no_route', $TLS],
    ['no_route expired6', $TLS],
    ['expired closed', $TLS],
    ['closed expired no_route6', $TLS],
    ['closed no_route6', $REFUSED],
    ['no_route closed', $REFUSED],
    ['no_route no_route6', qr/^connection: Could not connect/],
    ['no_route', qr/^connection: .*Network is unreachable/],
    ['good private', qr/^refused: .*not public/],
    ['dropping no_route6', qr/^timeout: Connecting/, 12],
    ['silent no_route no_route6', qr/^timeout: The TLS handshake/, 12],
    ['dropping closed', $REFUSED, 5],
    ['silent closed no_route no_route6', $REFUSED, 5],
    ['silent good no_route6', qr/^delivered/, 5],
    ['expired dropping', qr/^timeout: Connecting/, 12],
) {
    my ($addresses, $expected, $seconds) = @$case;

    subtest $addresses => sub {
        plan(skip_all => 'needs IPv6') if $addresses =~ /expired6/ && !$has_ipv6;
        plan(skip_all => 'the kernel permits no socket filter') if $addresses =~ /dropping/ && !$can_drop;

        my $s = attempt($addresses);
        my $outcome = sub {
            my $error = $s->status->{lastError};

            return $error ? "$error->{class}: $error->{message}" : $s->counts eq '0 0 0' && 'delivered';
        };

        if ($seconds) {
            wait_for { is_waiting_for($addresses =~ /(dropping|silent)/) };
            $p->elapse($seconds - 0.01);
            ok(is_waiting_for($addresses =~ /(dropping|silent)/), "it waits for $seconds seconds");
            $p->elapse(0.01);
        }

        like(wait_for { $outcome->() }, $expected, 'the outcome');
        $s->delete;
    };
}

# Whether nginx has a connection that waits for this address: to connect, or for the
# reply to its ClientHello, which is then in the listener's socket.

sub is_waiting_for {
    my ($name) = @_;

    my $hex = sprintf '%08X:%04X', unpack('L', inet_aton($address{$name})), $port;
    my $sockets = slurp('/proc/net/tcp');

    return $name eq 'dropping' ? $sockets =~ /: \S+ $hex 02 / : $sockets =~ /: $hex \S+ 01 \w+:0*[1-9A-F]/;
}

subtest 'a route that disappears during the attempt' => sub {
    set_interface('lo:1', $SIOCSIFADDR, pack_sockaddr_in(0, inet_aton($address{no_route})));

    my $s = attempt('silent no_route');

    wait_for { is_waiting_for('silent') };
    set_interface('lo:1', $SIOCSIFFLAGS, pack 's', 0);
    $p->elapse(5);
    is(wait_for { $s->last_error }, 'timeout', 'leaves the timeout of the first address');
    $s->delete;
};

subtest 'a handshake that takes 7 seconds, before an address without a route' => sub {
    my $slow = $p->another_endpoint(slots => 1);
    my $occupant = IO::Socket::IP->new(PeerHost => '127.0.0.1', PeerPort => $slow->port);
    my $s = attempt('good no_route6', endpoint => $slow);

    wait_for { $p->kept($slow) == 2 };
    $p->elapse(7);
    close $occupant;
    ok($s->done, 'is delivered');
    is($s->last_error, '', 'without an error');
};

subtest 'a kept connection that turns out to be closed' => sub {
    my $e = $p->another_endpoint;
    my $s = attempt('good no_route6', endpoint => $e);

    $s->done;
    $p->elapse(5);
    $s->on({ cut => 0, end => 'close' }, {});
    $s->send('x');
    ok($s->done, 'leaves its address usable');
    is($s->last_error, '', 'without an error');
};

$p->finish;

done_testing;
