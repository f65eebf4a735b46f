#!/usr/bin/perl

# A client whose connection becomes HTTP/2 after a reload is sent to the new workers.

use strict;
use warnings;

use IO::Socket::INET;
use Test::More;

use NgxQueues::Client;
use NgxQueues::Http2 'frame';
use NgxQueues::Server;
use NgxQueues::Wait;

my ($DATA, $HEADERS, $SETTINGS, $GOAWAY) = (0, 1, 4, 7);
my $server = NgxQueues::Server->new(http2 => 1);
my @old_workers = $server->worker_pids;
my $socket = IO::Socket::INET->new('127.0.0.1:' . $server->h2_port) or die "connect: $!\n";

# The worker accepts the connections of a port in their order.

NgxQueues::Client::h2(port => $server->h2_port, method => 'GET', path => '/');
$server->reload;
wait_for { $server->error_log =~ /gracefully shutting down/ } or die "the old worker does not exit\n";

sub headers {
    my ($stream, $method) = @_;

    return frame($HEADERS, $method eq 'GET' ? 5 : 4, $stream, pack '(x C/a C/a)*',
                 ':method' => $method, ':scheme' => 'http', ':path' => '/v1/organizations/o/projects/p/queues',
                 ':authority' => 'localhost', authorization => 'Bearer ' . $server->key,
                 $method eq 'GET' ? () : ('content-type' => 'application/json'));
}

# One write, so that nginx accepts both requests before it can send GOAWAY.

syswrite $socket, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" . frame($SETTINGS, 0, 0, '')
                  . headers(1, 'GET') . headers(3, 'POST') . frame($DATA, 1, 3, '{"name": "second"}');
$socket->blocking(0);

my $received = '';

ok(wait_for(sub { (sysread($socket, $received, 4096, length $received) // -1) == 0 }, 20), 'the connection ends');

my %frames;

while (length $received) {
    my ($high, $low, $type, undef, $stream) = unpack 'CnCCN', $received;

    $frames{$type}{$stream} .= substr(substr($received, 0, 9 + ($high << 16) + $low, ''), 9);
}

ok(exists $frames{$GOAWAY}, 'with GOAWAY');

# A newer nginx closes the connection before it reads the requests.

if (unpack 'N', $frames{$GOAWAY}{0} // "\0\0\0\1") {
    like($frames{$DATA}{1}, qr/"queues"/, 'and the response to a request that it has accepted');
    like($frames{$DATA}{3}, qr/"name": ?"[^"]*second"/, 'also to one that arrived together with it');
}

close $socket;
$server->await_reload(\@old_workers, drained => 20);
$server->finish;

done_testing;
