#!/usr/bin/perl

# Attempts that end or change their address while they wait for a TLS handshake.

use strict;
use warnings;

use IO::Select;
use IO::Socket::INET;
use Test::More;
use Time::HiRes 'sleep';

use NgxQueues::Handshakes;
use NgxQueues::Idle;
use NgxQueues::Wait;

my $p = NgxQueues::Handshakes->new(dns => {
    'late.example.com' => { A => ['127.0.0.1'], hold => 1 },
    'many.example.com' => { A => [('127.0.0.1') x 15] },
});
my $release = sub { $p->dns->release };
my $silent = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 128,
                                   Timeout => scaled(20)) or die "listen: $!\n";

# Returns the next connection, if it begins a handshake.

sub accept_hello {
    my $peer = $silent->accept or return;

    return IO::Select->new($peer)->can_read(scaled(20))
           && sysread($peer, my $hello, 4096) && $peer;
}

subtest 'timeouts' => sub {
    my $late = $p->subscribe(host => 'late.example.com', timeoutSeconds => 4);

    # Each of the 15 addresses gets 4 seconds.

    my $moving = $p->subscribe(host => 'many.example.com', port => $silent->sockport,
                               timeoutSeconds => 60);

    $moving->send('x');

    my $first = accept_hello() or die "no handshake\n";

    $late->send('x');
    wait_for { $p->dns->queries('late.example.com') >= 2 };

    # Both enter the list in the iteration in which their timers expire.

    $p->at_once(sub { $release->(); syswrite $first, "\x16"; sleep 4.1 });

    my $next = accept_hello();

    ok($next, 'the next address gets a handshake');
    like($p->trace, qr/\A(?:(?!connect to).)*connect to(?:(?!SSL_do_handshake).)*worker cycle/s,
         'but not with the turn of the closed connection');
    is((wait_for { $late->last_error }), 'timeout', 'the deadline applies in the list');
    like($late->status->{lastError}{message}, qr/busy with other TLS handshakes/,
         'and its error does not blame DNS');
    $_->delete for $late, $moving;
};

subtest 'a subscription is deleted' => sub {
    my $api = $p->node(start => 1, http => 'queues_push off;');
    my $s = $p->backlog(50, port => $p->own_port, path => '/close');
    my $other = $p->backlog(5, port => $p->own_port, path => '/close/other');

    $p->at_once($release, sub {
        is($api->client->delete($s->{at})->{status}, 204, 'while its attempts wait');
    });
    ok($other->done, 'the rest of the list is served');
    ok((wait_for { $s->counts =~ / 0 0$/ }), 'its attempts end');

    my $sent = grep { $_->{path} eq '/close' } $p->arrivals;

    is($s->counts, 50 - $sent . ' 0 0', "$sent were sent, and the others are released");
    $api->finish;
};

subtest 'nginx reloads' => sub {
    my $s = $p->backlog(30);
    my @old = $p->server->worker_pids;

    $p->at_once($release, sub {
        $p->server->signal('HUP');
        wait_for { (() = $p->server->worker_pids) == 2 };

        # The master notifies the old worker 100 ms after it starts the new one.

        sleep_idle(0.2);
    });
    $p->server->await_reload(\@old, drained => 20);

    ok($s->done, 'the waiting events are delivered');
    is_deeply([map { $_->{receiveCount} } $s->messages], [(1) x 30], 'each in one attempt');
};

$p->finish;

done_testing;
