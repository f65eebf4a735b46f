#!/usr/bin/perl

# Three nodes send each run of queues_schedule once.  Redis's clock stands still,
# years away from the nodes' clocks.  It stops 50 ms before a full second, so a
# node with every=1s asks again that often.

use strict;
use warnings;

use JSON::PP ();
use List::Util 'sum';
use POSIX 'strftime';
use Test::More;

use NgxQueues::Clock;
use NgxQueues::Enqueue qw/project queue schedule_states/;
use NgxQueues::Metrics;
use NgxQueues::Server;
use NgxQueues::Wait;

my $now = 2_000_000_000;
my $clock = NgxQueues::Clock->new(stopped_at => $now);

$clock->advance(0.95);

my $queues = <<'END';
queues_redis_timeout 30s;
queues_queue acme/shop/jobs content_deduplication=on deduplication_window=1h;
queues_queue acme/shop/jobs.fifo;
END
my $tick = 'queues_schedule tick acme/shop/jobs every=1s;';
my %options = (workers => 2, http => $queues . $tick,
               server => 'location = /metrics { queues_metrics; }');

# It serves the test's requests. With one worker, a success shows that it has
# reconnected.

my $first = NgxQueues::Server->new(%options, workers => 1,
                                   redis => { clock => $clock, aof => 1 });
my @nodes = ($first, map { NgxQueues::Server->new(%options, node_of => $first) } 1, 2);
my @primaries = $first->redis->primaries;

sub client { return $first->client }
sub rfc3339 { return strftime('%Y-%m-%dT%H:%M:%SZ', gmtime $_[0]) }
sub logs { return join '', map { $_->error_log } @nodes }

sub advance {
    my ($seconds) = @_;

    $clock->advance($seconds);

    return $now += $seconds;
}

sub messages {
    my ($name) = @_;

    return @{ client()->get(project . "/queues/$name/messages")->{json}{messages} };
}

sub runs { return map { $_->{attributes}{'ezgh.scheduledFor'} } messages(@_) }

sub logged {
    my ($text) = @_;

    return wait_for { index(logs(), $text) >= 0 } 30;
}

sub sent { return logged(qq{" sent the run of ${\rfc3339($now)}}) }

sub counted {
    my ($outcome) = @_;

    return sum map {
        NgxQueues::Metrics->new($_->client)
            ->value(qq{queues_schedule_runs_total{outcome="$outcome"}});
    } @nodes;
}

sub states { return schedule_states($first->redis) }

sub declare {
    my ($directives) = @_;

    for my $node (@nodes) {
        $node->configure(http => $queues . $directives);
        $node->reload(drained => 20);
    }

    return;
}

sub purge { return client()->post(project . '/queues/jobs/purge', {}) }

my %tick = (name => 'tick', cron => undef, everySeconds => 1, timeZone => 'UTC',
            declared => JSON::PP::true);

subtest 'a new schedule starts with its next run' => sub {
    wait_for { states() };

    is_deeply(queue(client(), 'jobs')->{schedules},
              [{ %tick, nextRunAt => rfc3339($now + 1), lastRunAt => undef }],
              'GetQueue lists it');
    is_deeply(queue(client(), 'jobs.fifo')->{schedules}, [], 'only for its queue');
    is(scalar messages('jobs'), 0, 'nothing is sent yet');
};

subtest 'each run is sent once' => sub {
    my @expected;

    for my $event (sub { }, sub { $_->reload(drained => 20) for @nodes },
                   sub { $_->kill_worker for (@nodes) x 2 },
                   sub { $_->restart for @primaries }, sub { })
    {
        $event->();
        push @expected, rfc3339(advance(1));
        sent();
    }

    queue(client(), 'jobs');

    is_deeply([ runs('jobs') ], \@expected, 'across reloads, crashes and a restart');
    is_deeply([ @{ (messages('jobs'))[0] }{qw/body attributes/} ],
              ['{}', { 'ezgh.schedule' => 'tick', 'ezgh.scheduledFor' => $expected[0] }],
              'with the default body');
    is(counted('sent') . ' ' . counted('missed'), '5 0', 'and counted once');
    is_deeply(queue($_->client, 'jobs')->{schedules},
              [{ %tick, nextRunAt => rfc3339($now + 1), lastMessageId => (messages('jobs'))[-1]{messageId},
                 lastRunAt => rfc3339($now) }], 'GetQueue has the last run')
        for @nodes;
};

subtest 'after downtime, only the latest run is sent' => sub {
    purge();
    $_->shutdown for @primaries;
    advance(100);
    $_->start for @primaries;
    sent();
    queue(client(), 'jobs');

    is_deeply([ runs('jobs') ], [ rfc3339($now) ], 'one message');
    like(logs(), qr/"tick" of queue "acme.shop.jobs" missed runs before \S+: 99; all nodes/,
         'the others are logged');
    is(counted('missed'), 99, 'and counted');
};

subtest 'a rejected run is retried' => sub {
    client()->patch(project . '/queues/jobs', { maxBacklog => 1 });
    logged('could not send the run of ' . rfc3339(advance(1))
           . ', and will retry: the queue is full');
    cmp_ok(counted('failed'), '>=', 1, 'the failure is counted');

    client()->patch(project . '/queues/jobs', { maxBacklog => 0 });
    sent();
    is_deeply([ runs('jobs') ], [ map { rfc3339($_) } $now - 1, $now ], 'it is sent');
};

subtest 'a deleted queue is recreated with its schedule' => sub {
    is(client()->delete(project . '/queues/jobs')->{status}, 204, 'deleted');
    wait_for { states() };
    advance(1);
    sent();
    is_deeply([ runs('jobs') ], [ rfc3339($now) ], 'only the next run is sent');
};

subtest 'a clock that goes back repeats no run' => sub {
    advance(-100);
    ok(logged('sends no runs for 100 seconds'), 'the log reports the pause');
    is(queue(client(), 'jobs')->{schedules}[0]{nextRunAt}, rfc3339($now + 101),
       'GetQueue has its end');
};

subtest 'a removed schedule stops, and overlap=skip waits for an ack' => sub {
    declare('queues_schedule tidy acme/shop/jobs.fifo every=1s overlap=skip;');
    wait_for { states() == 2 };
    purge();
    advance(200);
    sent();
    logged('skipped the run of ' . rfc3339(advance(1)));
    is(counted('skipped'), 1, 'a skipped run is counted');

    my $message = client()->post(project . '/queues/jobs.fifo/messages/receive', {})
        ->{json}{messages}[0];

    is($message->{groupId}, 'tidy', 'the default group is the name');
    client()->post('/v1/receipts/ack', { receiptHandles => [ $message->{receiptHandle} ] });
    advance(1);
    sent();
    is_deeply([ runs('jobs.fifo') ], [ rfc3339($now) ], 'the next run is sent');
    is(scalar messages('jobs'), 0, 'the removed schedule has sent nothing');
};

subtest 'catch_up= omits the late run of a restored schedule' => sub {
    my $hourly = 'queues_schedule hour acme/shop/jobs cron=@hourly';
    my $interval = 'queues_schedule interval acme/shop/jobs every=1h';

    declare("$hourly; $interval;");
    wait_for { states() == 4 };
    declare('');

    my $missed = counted('missed');
    my $late = advance(2 * 3600 - $now % 3600);

    advance(3599);
    declare("$hourly catch_up=1m; $interval catch_up=1m;");
    ok(logged(qq{"$_" of queue "acme/shop/jobs" missed the run of ${\rfc3339($late)}: }
              . 'it is 3599 seconds late, which exceeds "catch_up=1m"'), "$_ is logged")
        for qw/hour interval/;

    advance(1);
    wait_for { messages('jobs') == 2 };
    is_deeply([ runs('jobs') ], [ (rfc3339($now)) x 2 ], 'only the punctual runs are sent');
    is(scalar(() = logs() =~ /missed the run of/g), 2, 'one node reports each late run');
    is(counted('missed') - $missed, 4, 'it counts as missed, like the run before it');
};

$_->finish for reverse @nodes;

done_testing;
