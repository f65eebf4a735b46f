#!/usr/bin/perl

# Failures and delayed sends that share a call have the results of separate calls, and
# retries share their due times and maintenance.

use strict;
use warnings;

use List::Util qw/uniq/;
use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups qw/send_to receive_from report_failure/;
use NgxQueues::Manifest;

NgxQueues::Functions::start();

# Returns the replies, with errors as their codes.

sub together {
    my ($function, @requests) = @_;

    my $replies = f("${function}_many", join('', map { chr @{$_} } @requests),
                    map { @{$_} } @requests);

    return map { ref ? /\A(?:QUEUES )?(\w+)/ : $_ } @{$replies};
}

for my $kind (qw/standard fifo/) {
    subtest "failures in a $kind queue" => sub {
        my $dead = create("$kind-dead", kind => $kind);
        my @queues = map { create("$kind$_", kind => $kind, dlq => $dead, mrc => 3, rp => 60) } 0, 1;
        my $lease = sub {
            my ($queue, $visibility) = @_;

            if ($kind eq 'fifo') { put_fifo($queue, token(), 'x') } else { put($queue, '', 'x') }

            my $id = $kind eq 'fifo' ? (take_fifo($queue, 1))[1]{id} : (take($queue, 1))[1][0];

            return [$queue, 1, token(), $visibility, 'worker: no', $id];
        };
        my ($first, $postponed, @others) = map { $lease->($queues[0], $_) } 0, 600, 0, 0, 0;
        my @stale = @{ $others[2] };

        ($postponed->[4], $stale[2]) = ('-', 7);

        is(join(' ', together('report_failure', $first, \@stale, [ map { @{$_} } $postponed, $others[0] ],
                              $first, [$queues[0], 1], $lease->($queues[0], ''),
                              [ map { @{$_} } $others[1], $lease->($queues[1], 0) ], $others[2])),
           '1 0 11 1 ARGUMENT 1 11 1',
           'stale, repeated, malformed and fatal ones, and those of two queues');
        is("@{ count_of($queues[0]) }{qw/retrying failed_attempts dead_lettered/}", '5 5 1',
           'each counts once');
        sound('the invariants hold');
    };
}

subtest 'delayed sends' => sub {
    my $queue = create('delayed', ret => 7200);
    my $request = sub {
        my ($body, $delay, @options) = @_;

        return [ NgxQueues::Manifest::send_arguments('send_standard', "q$queue", 1,
                                                     { delays => [$delay], @options }, $body, '') ];
    };

    take($queue, 1);

    my @replies = together('send_standard', $request->('c', 3600), $request->('x', 9000),
                           $request->('y', 5, job_keys => "rk\n"),
                           $request->('b', 20, job_keys => "rk\n"), $request->('a', 10));

    like("@replies", qr/\d LIMIT .*\d! .*\d\z/, 'one is rejected, and one replaces another');
    sound('the invariants hold');
    like(f('queue_update', "q$queue", ret => 600), qr/LIMIT/, 'the scheduled one is recorded');
    advance(3600);
    is(join('', map { $_->{body} } receive_from($queue, 10)), 'abc', 'all others are delivered');

    $r->call('SET', key('y', $queue, 1), 'planted');
    is("@{[ together('send_standard', map { $request->($_, 5) } qw/d e/) ]}", 'WRONGTYPE WRONGTYPE',
       'a damaged index fails each of them');
    is($r->call('XLEN', key('z', $queue, 1)), 3, 'before it is stored');
};

subtest 'due times' => sub {
    $r->call('FLUSHALL');

    my $queue = create('retried', dlq => create('dead'), mrc => 3, rp => 1);

    advance(0.037);
    send_to($queue, 0, map { "_$_" } 1 .. 200);
    report_failure($queue, 0, 'worker: no', receive_from($queue, 200));

    my %due = @{ $r->call('ZRANGE', key('f', $queue, 1), 0, -1, 'WITHSCORES') };
    my $now = now_ms();

    is_deeply([ sort { $a <=> $b } uniq values %due ],
              [ grep { $_ % 100 == 0 } $now + 800 .. $now + 1200 ],
              'retries use the multiples of 100 ms within their jitter');

    advance(0.9);
    tend();
    is($r->call('ZSCORE', "$root:t", $queue) - now_ms(), 1000,
       'maintenance does not return for each of them');
};

done_testing;
