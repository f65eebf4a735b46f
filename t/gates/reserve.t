#!/usr/bin/perl

# A stopped application leaves connections and files for the other sites.

use strict;
use warnings;

use IO::Socket::INET;
use List::Util 'sum';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Gates;
use NgxQueues::Wait;

my $files = 'worker_rlimit_nofile 256;';
my $usual_files = 'worker_rlimit_nofile 1024;';
my $locations = <<'END';
keepalive_timeout 1h;
location = /other { return 200; }
location = /socket {
    proxy_http_version 1.1;
    proxy_set_header Upgrade $http_upgrade;
    proxy_read_timeout 1h;
    proxy_pass http://APP;
}
END

# "kept" is the range of requests that stay at the gate.

my @cases = (
    { name => "Debian's worker_connections", node => { connections => 768 },
      clients => 800, kept => [ 520, 576 ], raise => 'worker_connections' },
    { name => 'one group floods', node => { connections => 256 }, group => 'big',
      clients => 220, kept => [ 140, 181 ], raise => 'worker_connections' },
    { name => 'without Redis', node => { connections => 256 }, offline => 1,
      clients => 300, kept => [ 150, 192 ], raise => 'worker_connections' },
    { name => 'open files', node => { main => $files },
      clients => 300, kept => [ 140, 192 ], raise => 'worker_rlimit_nofile' },
    { name => 'uploads in files', node => { main => $files }, body => 'x' x 40_000,
      clients => 150, kept => [ 70, 96 ], raise => 'worker_rlimit_nofile' },
    { name => 'more slots than connections', node => { connections => 256, gate => 'max_concurrency=500' },
      clients => 300, kept => [ 80, 96 ], raise => 'worker_connections', outcome => '502 unreachable' },
    { name => 'beside idle connections', node => { connections => 1024, main => $usual_files }, idle => 800,
      clients => 300, kept => [ 55, 66 ], raise => 'worker_rlimit_nofile' },
    { name => 'beside WebSockets', node => { connections => 768, main => $usual_files }, sockets => 300,
      clients => 300, kept => [ 40, 50 ], raise => 'worker_connections' },
    { name => 'up to 7/8 of the connections', node => { connections => 768 }, sockets => 316,
      clients => 100, kept => [ 20, 39 ], raise => 'worker_connections' },
    { name => 'up to 15/16 of the files', node => { connections => 2048, main => $usual_files }, idle => 900,
      clients => 100, kept => [ 20, 54 ], raise => 'worker_rlimit_nofile' },
);

sub uri { my ($case, $client) = @_; return "/$client?group=" . ($case->{group} // $client) }

# Sends ten requests at a time, which fits into the reserve.

sub flood {
    my ($site, $case) = @_;

    my @pending;

    while (@pending < $case->{clients}) {
        push @pending, $site->start(uri($case, scalar @pending), method => 'POST', body => $case->{body} // 'x')
            for 1 .. 10;

        wait_for {
            my @counts = $case->{offline} ? map { $site->metric("${_}_requests") } qw/running waiting/
                                          : split ' ', $site->counts;

            sum(@counts) == grep { !$_->answered } @pending;
        } or die "the gate has not taken the requests\n";
    }

    return @pending;
}

# Returns the sockets of the case's idle connections and WebSockets.

sub open_others {
    my ($site, $case) = @_;

    my @sockets;

    for my $path (('/other') x ($case->{idle} // 0), ('/socket') x ($case->{sockets} // 0)) {
        my $client = IO::Socket::INET->new('127.0.0.1:' . $site->node->port) or die "connect: $!\n";

        print {$client} "GET $path HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\n\r\n";
        push @sockets, $client;
        push @sockets, $site->app->serve(status => 101, body => '', keep => 1) if $path eq '/socket';
        readline($client) =~ / (?:200|101) / or die "$path has failed\n";
    }

    return @sockets;
}

sub check_pause {
    my ($site) = @_;

    $site->api(POST => '/pause', {});

    my @pending = map { $site->start('/paused') } 1 .. 20;

    $site->await_counts(0, 20) or return;
    $site->api(POST => '/resume', {});
    $site->app->serve for @pending;
    is(statuses(@pending), join(' ', (200) x 20), 'a pause rejects no request');
    $_->close for @pending;

    return;
}

sub check {
    my ($case) = @_;

    my $site = NgxQueues::Gates->new(workers => 1, gate => 'max_concurrency=2', %{ $case->{node} },
                                     locations => $locations);
    my $cli = NgxQueues::Cli->new(server => $site->node);
    my $outcome = $case->{outcome} // '503 full';
    my @open = open_others($site, $case);

    check_pause($site) if @open;
    $site->app->down;

    if ($case->{offline}) {
        $site->redis->kill;

        # An idle worker notices the outage at its first request.

        my $first = $site->start('/first');

        wait_for { $site->offline_workers };
        $first->close;
        $site->logged('/first');
    }

    my @pending = flood($site, $case);

    is(statuses(map { $site->start('/other') } 1 .. 10), join(' ', (200) x 10), 'another site responds');

    if (!$case->{offline}) {
        is($cli->run('gates', $_, 'app')->{status}, 0, "queuectl gates $_ works") for qw/pause resume/;
    }

    my @others = $case->{group} ? map { $site->start("/small?group=$_") } 1 .. 5 : ();

    wait_for { sum(split ' ', $site->counts) == grep { !$_->answered } @pending, @others } if @others;
    $site->app->up;

    my $served = 0;

    wait_for {
        while ($site->app->has_connection(0.05)) {
            $site->app->serve;
            $served++;
        }

        !grep { !$_->answered } @pending, @others;
    } 60;

    is(statuses(@others), '200 200 200 200 200', 'other groups still get places') if @others;

    my @rejected = grep { $pending[$_]->result->{status} != 200 } 0 .. $#pending;

    cmp_ok($served, '>=', $case->{kept}[0], 'the requests that fit are served later');
    cmp_ok($served, '<=', $case->{kept}[1], 'the reserve was kept');
    is($served + @rejected, $case->{clients} + @others, 'no rejected request has run');
    is_deeply([ grep { $site->logged(uri($case, $_)) !~ /^$outcome / } @rejected ], [], "the others get $outcome");

    like($site->node->error_log, qr/gate "o\/p\/app" rejected the request: .* raise "$case->{raise}"/,
         'the log names the directive');

    $site->redis->start if $case->{offline};
    $site->await_counts(0, 0);
    undef @open;

    return $site->finish;
}

subtest $_->{name}, \&check, $_ for @cases;

done_testing;
