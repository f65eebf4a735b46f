#!/usr/bin/perl

# Connections that have been idle for over 4 seconds: which are kept, and when a
# request on one is resent.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process 'slurp';
use NgxQueues::StoppedPush;
use NgxQueues::Wait;

my $p = NgxQueues::StoppedPush->new(push => 'queues_push_allow_http 127.0.0.1;');

# Returns a subscription whose only connection has been idle for so many seconds.

sub idle_for {
    my ($seconds, %options) = @_;

    my $s = $p->customer(%options);

    $p->deliver($s);
    $p->elapse($seconds);

    return $s;
}

sub connections { my ($s) = @_; return join ' ', map { $_->{connection} } $s->requests }

# Waits for the end of the current attempt, and returns "delivered" or its error.

sub outcome {
    my ($s) = @_;

    return wait_for { $s->last_error || $s->counts eq '0 0 0' && 'delivered' };
}

subtest 'idle limits' => sub {
    for my $case (
        ['TLS', 55],
        ['plain HTTP', 4, endpoint => { plain => 1 }],
        ['timeout=3', 2, announces => 3],
        ['timeout=45', 44, announces => 45],
        ['timeout=600', 55, announces => 600],
        ['plain HTTP with timeout=45', 4, announces => 45, endpoint => { plain => 1 }],
    ) {
        my ($name, $limit, %options) = @$case;
        my $announced = delete $options{announces};
        my $s = $p->customer(%options);

        $s->on({ headers => ['Keep-Alive' => "timeout=$announced, max=100"] }) if $announced;
        $p->deliver($s);
        $p->elapse($limit - 0.01);
        is($p->deliver($s)->{nth}, 2, "$name: reused just before $limit seconds");
        $p->elapse($limit - 0.01);
        is($p->kept($s), 1, "$name: kept as long again");
        $p->elapse(0.01);
        is($p->kept($s), 0, "$name: and no longer");
    }
};

subtest 'a host keeps only its last connection' => sub {
    my $s = idle_for(0);

    $s->on({ hold => 'burst' });
    $s->send(('x') x 5);
    $s->wait(6);
    $s->endpoint->release('burst', always => 1);
    $s->done;
    is($p->kept($s), 5, 'after a burst');
    $p->elapse(4);
    is($p->kept($s), 1, 'one stays');

    $s->on({ hold => 'slow' }, {});
    $s->send('slow');
    $s->wait(7);
    $s->send('quick');
    wait_for { $s->counts eq '0 1 0' };
    is($p->kept($s), 2, 'one is in use, and one idle');
    $p->elapse(4);
    is($p->kept($s), 1, 'the idle one is closed');
    $s->endpoint->release('slow');
    is(outcome($s), 'delivered', 'and the other completes');
};

subtest 'other hosts and ports do not count' => sub {
    my ($s, $other_port) = (idle_for(0), idle_for(0));

    $p->deliver($p->subscribe(endpoint => $s->endpoint, host => 'other.example.com'));
    $p->elapse(5);
    is($p->kept($s, $other_port), 3, 'each keeps one');
};

subtest 'a server with one slot' => sub {
    my $s = idle_for(0, endpoint => { slots => 1 }, timeoutSeconds => 15);

    $s->on({ hold => 'first' });
    $s->send(qw/a b c/);
    wait_for { $p->kept($s) == 3 };
    $s->endpoint->release('first', always => 1);

    for my $waiting (2, 1) {
        wait_for { $s->counts eq "0 $waiting 0" };
        $p->elapse(4);
    }

    is(outcome($s), 'delivered', 'gets it back for the connections that wait');
};

# Sends an event, and waits until its handshake has begun but is unread.

sub send_until_stalled {
    my ($s) = @_;

    my $port = sprintf '%04X', $s->endpoint->port;

    $s->send('x');

    return wait_for { slurp('/proc/net/tcp') =~ /: \w+:$port \S+ 01 \w+:0*[1-9A-F]/ };
}

subtest 'a server with one slot and several names' => sub {
    my $bystander = idle_for(0);
    my $first = idle_for(5, endpoint => { slots => 1 });
    my ($second, $third) = map {
        $p->subscribe(endpoint => $first->endpoint, host => "h$_.example.com", timeoutSeconds => $_)
    } 2, 15;

    send_until_stalled($second);
    $p->elapse(0.5);
    is(outcome($second), 'delivered', 'gets it back after a quarter of the timeout');

    send_until_stalled($third);
    $p->elapse(1) for 1 .. 3;
    is($p->kept($first), 2, 'a recent connection stays');
    $p->elapse(1);
    is(outcome($third), 'delivered', 'until it is old');
    is($p->kept($bystander), 1, 'another server keeps its connection');
    $_->delete for $second, $third;
};

subtest 'a stalled handshake with a server of many names' => sub {
    my $endpoint = $p->another_endpoint(slots => 3);
    my ($s, @others) = map { $p->subscribe(endpoint => $endpoint, host => "h$_.example.com") } 1 .. 4;

    $p->deliver($_) for @others;
    $p->elapse(5);
    send_until_stalled($s);
    $p->elapse(1);
    is(outcome($s), 'delivered', 'continues after a second');
    $p->elapse(5);
    is($p->kept($s), 3, 'and closes only one connection');
    $s->delete;
};

subtest 'a new address' => sub {
    my $host = 'moved.example.com';

    $p->dns->set($host => { A => ['127.0.0.1'], ttl => 1 });

    my $s = $p->subscribe(host => $host, endpoint => my $before = $p->another_endpoint);
    my $after = $p->another_endpoint(host => '127.0.0.2', port => $before->port);

    $p->deliver($s);
    $p->elapse(5);
    $p->dns->set($host => { A => ['127.0.0.2'] });

    # nginx's resolver follows the wall clock.

    wait_for { $p->deliver($s); $after->requests or $p->elapse(5); scalar $after->requests };
    is($p->kept($s), 1, 'replaces the old connection');
    $p->elapse(5);
    is($p->kept($s), 1, 'and its own is kept');
};

subtest 'a close during the probation' => sub {
    for my $how (qw/close fin reset/) {
        my $s = idle_for(5);

        $s->on({ hold => 'request', cut => 0, end => $how }, {});
        $s->send('x');
        $s->wait(2);
        $p->elapse(1.99);
        $s->endpoint->release('request');
        is(outcome($s), 'delivered', "$how: no attempt fails");
        is(connections($s), '1 1 2', "$how: resent on a new connection");

        my (undef, $first, $second) = $s->requests;

        is($second->{json}{deliveryId}, $first->{json}{deliveryId}, "$how: as the same delivery");
        is($second->{json}{messages}[0]{receiveCount}, 1, "$how: which counts once");
    }
};

# Some servers send this at their idle limit, and it can cross the request.

subtest 'a 408 response' => sub {
    my %timeout = (status => 408, headers => [Connection => 'close'], end => 'close');

    for my $case (
        ['during the probation', 5, 1.99, 'delivered', '1 1 2', {}],
        ['to the resent request too', 5, 0, 'http 408', '1 1 2', \%timeout],
        ['after the probation', 5, 2, 'http 408', '1 1', {}],
        ['on a recent connection', 3.99, 0, 'http 408', '1 1', {}],
    ) {
        my ($name, $idle, $seconds, $outcome, $connections, $next) = @$case;
        my $s = idle_for($idle);

        $s->on({ %timeout, hold => 'request' }, $next);
        $s->send('x');
        $s->wait(2);
        $p->elapse($seconds);
        $s->endpoint->release('request');
        is(outcome($s), $outcome, $name);
        is(connections($s), $connections, "$name: the requests");
        $s->delete;
    }
};

subtest 'a failed attempt' => sub {
    for my $case (
        ['after the probation: close', 5, 2, 'close'],
        ['after the probation: no close_notify', 5, 2, 'fin'],
        ['after the probation: reset', 5, 2, 'reset'],
        ['after a quarter of the timeout', 5, 1, 'close', timeoutSeconds => 4],
        ['after a byte of the response', 5, 0, 'close', cut => 1],
        ['on a recent connection', 3.99, 0, 'close'],
    ) {
        my ($name, $idle, $seconds, $how, %options) = @$case;
        my $cut = delete $options{cut} // 0;
        my $s = idle_for($idle, %options);

        # The delay outlasts TCP's delayed acknowledgement, which a reset would drop.

        $s->on({ delay => $how eq 'reset' ? 0.25 : 0, hold => 'request', cut => $cut, end => $how }, {});
        $s->send('x');
        $s->wait(2);
        $p->elapse($seconds);
        $s->endpoint->release('request', always => 1);
        is(outcome($s), 'connection', $name);
        is(scalar @{ [$s->requests] }, 2, "$name: not resent");
        $s->delete;
    }
};

subtest 'a recent connection that closes without close_notify' => sub {
    my $s = idle_for(2);

    $s->on({ cut => 0, end => 'fin' }, {});
    $s->send('x');
    is(outcome($s), 'delivered', 'is no failed attempt');
    is(connections($s), '1 1 2', 'the request is resent');
};

subtest 'only one resend' => sub {
    my $s = idle_for(5);

    $s->on({ cut => 0, end => 'close' });
    $s->send('x');
    is(outcome($s), 'connection', 'a second close fails the attempt');
    is(connections($s), '1 1 2', 'after two requests');
    $s->delete;
};

subtest 'the resend has the rest of the timeout' => sub {
    my $s = idle_for(5, timeoutSeconds => 8);

    $s->on({ hold => 'first', cut => 0, end => 'close' }, { hold => 'second' });
    $s->send('x');
    $s->wait(2);
    $p->elapse(1);
    $s->endpoint->release('first');
    $s->wait(3);
    $p->elapse(7);
    is(outcome($s), 'timeout', 'which counts from the first request');
    $s->delete;
};

subtest 'a slow response' => sub {
    my $s = idle_for(5, timeoutSeconds => 1);

    # The kernel's clock runs: this is over twice the probation.

    $s->on({ delay => 0.6 });
    is($p->deliver($s)->{nth}, 2, 'arrives on the old connection');
    is(scalar @{ [$s->requests] }, 2, 'without a resend');
};

subtest 'a connection that a firewall has dropped' => sub {
    my $s = idle_for(30, timeoutSeconds => 4);

    $s->endpoint->drop or plan(skip_all => 'the kernel permits no socket filter');
    $s->send('x');
    wait_for { $s->counts ne '1 0 0' };
    $p->elapse(1);
    is(outcome($s), 'delivered', 'is no failed attempt');
    is(connections($s), '1 2', 'and the request arrives once');
};

subtest 'large bodies' => sub {
    my $s = idle_for(5, format => 'raw', timeoutSeconds => 1, endpoint => { rcvbuf => 4096 });

    is($p->deliver($s, 'x' x 32_768)->{connection}, 1, '32 KB take an old connection');

    # The pauses are longer than the probation and the kernel's first probes.

    $s->on({ pause => 1 });
    $p->deliver($s, 'x' x 200_000);
    is(connections($s), '1 1 1', 'once it is recent again, an upload on it may pause');

    $p->elapse(5);
    $p->deliver($s, 'x' x 32_769);
    is(connections($s), '1 1 1 2', 'more than 32 KB take a new one, and may pause');
    is($p->kept($s), 1, 'and the old one is closed');
};

subtest 'a reload' => sub {
    my $s = idle_for(5);

    $p->server->signal('HUP');
    ok(wait_for { $p->kept($s) == 0 }, 'closes old connections');
};

$p->finish;

done_testing;
