#!/usr/bin/perl

# One subscription's TLS handshakes do not hold up other subscriptions or sites.

use strict;
use warnings;

use IO::Socket::INET;
use List::Util qw/first max uniq/;
use Test::More;

use NgxQueues::Handshakes;
use NgxQueues::Process 'spurt';
use NgxQueues::Wait;

my $p = NgxQueues::Handshakes->new(locations => <<'END');
location /site { access_log %%DIR%%/trace.log; return 204; }
location /costly {
    access_log %%DIR%%/trace.log;
    auth_basic site;
    auth_basic_user_file %%DIR%%/users;
}
END

my $release = sub { $p->dns->release };
my $step = qr/SSL_do_handshake: /;

# Its last attempts must not count in the next test.

sub remove {
    my ($s) = @_;

    $s->delete;

    return wait_for { $s->counts =~ / 0 0$/ };
}

sub steps_before_last {
    my ($text) = @_;

    my ($before) = $p->trace =~ /\A(.*)\Q$text/s or die "nginx did not log $text\n";

    my $steps = () = $before =~ /$step/g;

    note("$steps steps before $text");

    return $steps;
}

# Returns the number of steps for which the last visitor waits.

sub visit_during_backlog {
    my ($count, $path) = @_;

    my $s = $p->backlog(100);
    my @visitors;

    $s->on({ headers => [Connection => 'close'], end => 'close' });
    $p->at_once(sub {
        $release->();
        @visitors = map { $p->client->connect } 1 .. $count;
        $_->write("GET $path HTTP/1.0\r\nAuthorization: Basic YTpi\r\n\r\n") for @visitors;
    });
    wait_for { (() = $p->trace =~ /GET $path/g) == $count };
    remove($s);

    return steps_before_last("GET $path");
}

subtest 'visitors of another site' => sub {
    cmp_ok(visit_during_backlog(200, '/site'), '<', 70, '200 wait for few steps');

    # Searching this file takes longer than a step.

    spurt($p->file('users'), "nobody:x\n" x 400_000);
    cmp_ok(visit_during_backlog(25, '/costly'), '>', 2, 'slow ones shorten the pause');
};

subtest 'an event beside a backlog for an endpoint that closes its connections' => sub {
    my $earlier = $p->backlog(1, port => $p->own_port);
    my $busy = $p->backlog(100, port => $p->own_port, path => '/close');
    my $later = $p->backlog(1, port => $p->own_port);

    $p->at_once($release);

    for my $other ($earlier, $later) {
        ok($other->done, 'it is delivered');

        my @paths = map { $_->{path} } $p->arrivals;
        my $before = first { $paths[$_] eq $other->path } 0 .. $#paths;

        cmp_ok($before, '<', 10, "after few other deliveries: $before");
    }

    remove($busy);
};

subtest '100 events for one quick host' => sub {
    my $s = $p->backlog(100, port => $p->own_port);

    $p->at_once($release);
    ok($s->done, 'are delivered');
    is(scalar $p->arrivals, 100, 'once');

    my $handshakes = uniq map { $_->{connection} } $p->arrivals;

    cmp_ok($handshakes, '<', 30, "with few handshakes: $handshakes");
};

subtest 'an idle connection is handed over without a turn' => sub {
    my @busy = map { $p->backlog(20, port => $p->own_port, path => '/close') } 1 .. 3;
    my $s = $p->backlog(20, port => $p->own_port);

    $p->at_once($release);
    ok($s->done, '20 events are delivered');

    my @paths = map { $_->{path} } $p->arrivals;

    pop @paths while $paths[-1] eq '/close';
    cmp_ok(@paths - 20, '<', 30, 'in fewer than 10 rounds of three other subscriptions');
    remove($_) for @busy;
};

subtest 'an idle connection is only for the same name and port' => sub {
    my $s = $p->backlog(30, host => 'same.example.com', port => $p->own_port);
    my $port = $p->backlog(10, host => 'same.example.com');
    my $name = $p->backlog(10, host => 'same.example.org', port => $p->own_port);

    $p->at_once($release);
    ok($s->done && $port->done, 'valid endpoints get their events');
    is(scalar $port->requests, 10, 'on their own port');
    wait_for { $name->last_error };
    like($name->status->{lastError}{message}, qr/for another name/, 'the certificate is checked');
    is_deeply([uniq map { $_->{path} } $p->arrivals], [$s->path], 'no request goes astray');
    $name->delete;
};

subtest 'an endpoint that never finishes a handshake' => sub {
    my $silent = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 128,
                                       Timeout => scaled(20)) or die "listen: $!\n";
    my $s = $p->backlog(100, port => $silent->sockport);

    $p->at_once($release);

    my @peers = map { $silent->accept // die "no connection $_\n" } 1 .. 100;

    is(scalar(grep { sysread $_, my $hello, 4096 } @peers), 100, 'all handshakes overlap');

    # One byte is no TLS record, so each causes a step that finishes nothing.

    my $other = $p->backlog(1, port => $p->own_port);

    $p->at_once(sub { syswrite $_, "\x16" for @peers; $release->() });
    ok($other->done, 'they hold no place');
    cmp_ok(steps_before_last('SSL_do_handshake: 1'), '<', 40, 'and their steps take turns');
    wait_for { (() = $p->trace =~ /$step/g) >= 102 };

    my @pauses = (split $step, $p->trace)[1 .. 99];

    cmp_ok(max(map { scalar(() = /worker cycle/g) } @pauses), '<=', 33,
           'a pause has at most 32 iterations, and a connect one');
    is_deeply([uniq map { /epoll timer: (\S+)/g } @pauses], [0], 'in which nginx never sleeps');

    # nginx would log the end of @peers as failed handshakes.

    ok(remove($s), 'a delete ends them');
};

$p->finish;

done_testing;
