#!/usr/bin/perl

# A stopped application leaves connections and files for the other sites.

use strict;
use warnings;

use List::Util 'sum';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Gates;
use NgxQueues::Wait;

my $files = 'worker_rlimit_nofile 256;';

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

sub check {
    my ($case) = @_;

    my $site = NgxQueues::Gates->new(workers => 1, gate => 'max_concurrency=2', %{ $case->{node} },
                                     locations => 'location = /other { return 200; }');
    my $cli = NgxQueues::Cli->new(server => $site->node);
    my $outcome = $case->{outcome} // '503 full';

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

    return $site->finish;
}

subtest $_->{name}, \&check, $_ for @cases;

done_testing;
