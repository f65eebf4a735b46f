#!/usr/bin/perl

# The most Redis commands that the functions may run for a job, and for the status of a
# healthy queue. Each count includes the FCALL, and one CONFIG RESETSTAT.

use strict;
use warnings;

use List::Util 'sum0';
use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups qw/receive_from report_failure send_keyed send_to settle/;

NgxQueues::Functions::start();

sub commands {
    my ($step) = @_;

    $r->call(qw/CONFIG RESETSTAT/);
    $step->();

    return sum0($r->call(qw/INFO commandstats/) =~ /:calls=(\d+)/g);
}

sub runs_at_most {
    my ($limit, $count, $name) = @_;

    return cmp_ok($count, '<=', $limit, "$name: $count commands");
}

sub job_commands {
    my ($queue, $body) = @_;
    my @jobs;

    advance(1);

    return { send => commands(sub { send_to($queue, 0, $body) }),
             receive => commands(sub { @jobs = receive_from($queue, 1) }),
             ack => commands(sub { settle($queue, undef, @jobs) }) };
}

# Returns queues of each kind, by name, after 12 minutes of use.

sub used_queues {
    my %queues = ((map { $_ => create($_) } qw/empty busy keyed long scheduled retry/),
                  fifo => create('fifo', kind => 'fifo'), fair => create('fair', fg => 1));

    send_to($queues{long}, 0, '_1');
    report_failure($queues{long}, 0, 'worker: no', receive_from($queues{long}, 1));
    receive_from($queues{long}, 1, 3600);
    send_to($queues{scheduled}, 3600, '_1');

    for (1 .. 12) {
        for my $queue (@queues{qw/busy keyed fair/}) {
            settle($queue, undef, $_) for receive_from($queue, 10);
        }

        my (undef, $job) = take_fifo($queues{fifo}, 1);

        ack($queues{fifo}, 1, $job->{id}, token()) if $job;
        put_fifo($queues{fifo}, 'group', 'x');
        send_to($queues{busy}, 0, qw/_1 _2/);
        send_keyed($_, 0, [qw/a1 rkey/]) for @queues{qw/keyed keyed fair fair/};
        advance(60);
        named('maintain', 'worker', 10, 1, 1);
    }

    send_to($queues{retry}, 0, '_1');
    report_failure($queues{retry}, 60, 'worker: no', receive_from($queues{retry}, 1));

    return %queues;
}

subtest 'the status of a queue' => sub {
    my %queues = used_queues();

    for my $case ([ empty => 34, 42 ], [ busy => 37, 46 ], [ keyed => 39, 48 ], [ fair => 40, 49 ],
                  [ scheduled => 40, 49 ], [ long => 41, 53 ], [ retry => 42, 54 ], [ fifo => 46, 77 ])
    {
        my ($name, $status_limit, $count_limit) = @$case;

        for my $call ([ $status_limit, queue_status => $queues{$name} ],
                      [ $count_limit, queue_count => "q$queues{$name}" ])
        {
            my ($limit, @call) = @$call;

            named(@call);       # fills the library's caches
            runs_at_most($limit, commands(sub { named(@call) }), "$name, $call[0]");
        }
    }
};

subtest 'a job' => sub {
    for my $case ([ plain => [], send => 5, receive => 9, ack => 10 ],
                  [ fair => [ fg => 1 ], send => 5, receive => 9, ack => 10 ],
                  [ grouped => [ fg => 1 ], send => 12, receive => 17, ack => 14 ],
                  [ recorded => [ fr => 3600 ], send => 5, receive => 9, ack => 19 ],
                  [ 'recorded with its body' => [ fr => 3600, kb => 1 ], send => 5, receive => 9, ack => 19 ])
    {
        my ($name, $settings, %limits) = @$case;
        my $queue = create('q' . serial(), @$settings);
        my $body = $name eq 'grouped' ? 'a1' : '_1';

        job_commands($queue, $body) for 1, 2;      # a queue's first jobs do more

        my $counts = job_commands($queue, $body);

        runs_at_most($limits{$_}, $counts->{$_}, "$name, $_") for sort keys %$counts;
    }
};

subtest 'concurrent FIFO sends with an Idempotency-Key share their commands' => sub {
    my $queue = create('idempotent', kind => 'fifo');
    my $send = sub {
        my @requests = map {
            [NgxQueues::Manifest::send_arguments(send_fifo => "q$queue", 0, { slot => sprintf 'r%013d digest', $_ },
                                                 'group', 'k' . 'f' x 64 . $_, 'x', '')];
        } @_;

        return commands(sub { f('send_fifo_many', join('', map { chr @$_ } @requests), map { @$_ } @requests) });
    };

    $send->($_) for 1, 2;       # a queue's first sends do more
    runs_at_most($send->(3), $send->(4 .. 13), 'ten sends');
    is(counts($queue), '13 0 0', 'all are stored');
};

subtest 'the status of 1,000 healthy queues, in calls of 50' => sub {
    my @queues = map { create("healthy$_") } 1 .. 1000;

    for my $queue (@queues) {
        send_to($queue, 0, ('_1') x 3);
        settle($queue, undef, receive_from($queue, 1));
        receive_from($queue, 1);
    }

    my $count = commands(sub { named('queue_status', splice @queues, 0, 50) while @queues });

    runs_at_most(41_400, $count, 'all calls');
    cmp_ok($count, '>', 1000, 'each queue was read');
};

done_testing;
