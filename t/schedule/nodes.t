#!/usr/bin/perl

# The setting "schedules" on two nodes with two workers each.

use strict;
use warnings;

use Test::More;

use NgxQueues::Findings 'findings';
use NgxQueues::Messages 'peek_all';
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Schedules qw/stopped_clock rfc3339 tick set_schedules schedules await_runs/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $DAY = 86_400;
my $clock = stopped_clock(my $now = 2_000_000_000);
my $first = NgxQueues::Server->new(workers => 2, redis => { clock => $clock });
my $other = NgxQueues::Server->new(workers => 2, node_of => $first);

sub advance { $clock->advance($_[0]); return rfc3339($now += $_[0]) }
sub queue { return NgxQueues::Queue->existing($_[1] // $first, 'o/p', $_[0]) }
sub create { return NgxQueues::Queue->new($first, name => shift, schedules => [@_]) }
sub ignored { return join '', map { $_->{message} } findings(shift, 'schedule_ignored') }

subtest 'each run is sent once' => sub {
    my @expected;

    create('jobs', tick());

    for my $step ([ 'at the start', $other, sub { } ],
                  [ 'after reloads', $other, sub { $_->reload(drained => 20) for $first, $other } ],
                  [ 'without the first node', $other, sub { $first->kill } ],
                  [ 'after both have stopped', $first, sub { $other->kill; $first->start } ],
                  [ 'with both again', $first, sub { $other->start } ])
    {
        my ($name, $node, $event) = @$step;

        $event->();
        push @expected, advance(1);
        is_deeply(await_runs(queue('jobs', $node), scalar @expected), \@expected, $name);
    }
};

subtest 'a declared schedule of the same name runs instead' => sub {
    for my $node ($first, $other) {
        $node->configure(http => 'queues_queue o/p/jobs;'
                                 . 'queues_schedule tick o/p/jobs every=1s body=declared;');
        $node->reload(drained => 20);
    }

    my $queue = queue('jobs');

    like(wait_for(sub { ignored($first) }), qr/"tick" of queue "o.p.jobs": nginx.conf and/,
         'doctor reports it');
    like($first->error_log, qr/"o.p.jobs" is also set through the API/, 'and so does the log');
    ok(schedules($queue)->[1]{overridden}, 'the entry is marked');

    $queue->post('/purge', {});
    advance(1) && await_runs($queue, $_) for 1 .. 3;
    is_deeply([ map { $_->{body} } peek_all($queue) ], [ ('declared') x 3 ], 'the messages');

    is(set_schedules($queue, tick())->{json}{field}, 'schedules[0].name', 'the name is rejected');
    is_deeply([ map { "$_->{name} $_->{declared}" } @{ set_schedules($queue)->{json}{schedules} } ],
              ['tick 1'], 'an update leaves the declared one');
};

subtest 'both kinds continue after a wrong clock is corrected' => sub {
    my @queues = (queue('jobs'), create('stored', tick()));
    my @expected;

    $queues[0]->post('/purge', {});

    for my $step (1, $DAY, 1, -$DAY, 1) {
        @expected = sort @expected, advance($step);
        is_deeply([ map { await_runs($_, scalar @expected) } @queues ], [ (\@expected) x 2 ],
                  "after $step s");
    }

    is(schedules($_)->[0]{nextRunAt}, rfc3339($now + 1), 'the next run') for @queues;

    advance($DAY - 3);
    is(schedules($_)->[0]{nextRunAt}, rfc3339($now + 3), 'skips the early runs') for @queues;
};

subtest 'a node that lacks the time zone leaves the run to others' => sub {
    create('zoned', { name => 'minute', cron => '* * * * *', timeZone => 'Asia/Tokyo' });

    $_->quit for $first, $other;

    my $run = advance(60 - $now % 60);

    local $ENV{TZDIR} = temp_dir();
    $other->configure(http => '');
    $other->start;
    delete $ENV{TZDIR};

    like(wait_for(sub { ignored($other) }), qr/lacks the time zone "Asia.Tokyo"/, 'doctor');
    like($other->error_log, qr/"o.p.zoned" is left to other nodes/, 'the log');
    is_deeply([ @{ schedules(queue('zoned', $other))->[0] }{qw/nextRunAt lastRunAt/} ],
              [ undef, undef ], 'it does not use UTC');

    $other->quit;
    advance(10);
    $first->start;
    is_deeply(await_runs(queue('zoned'), 1), [$run], 'another node sends it');
};

subtest 'a get restores lost indexes' => sub {
    set_schedules(queue('stored'));
    $first->quit;
    $first->redis->client->call('DEL', $_) for 'ngxq:projects', 'ngxq:{o/p}:sd';

    my $run = advance(60 - $now % 60);

    advance(11);
    $first->start;
    schedules(queue('zoned'));
    is(await_runs(queue('zoned'), 2)->[1], $run, 'the run is sent');
};

$_->finish for $other, $first;

done_testing;
