#!/usr/bin/perl

# The records of finished jobs: their cost, their cap, and lost keys. Progress leaves no garbage.

use strict;
use warnings;

use List::Util 'sum0';
use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups qw/receive_from settle report_failure records_of/;
use NgxQueues::RedisMemory 'used_memory';

NgxQueues::Functions::start();

my $LIMIT = 1 << 20;

sub total_of { my (@roots) = @_; return sum0(map { $r->call('HGET', "$_:fb", 'total') // 0 } @roots) }
sub total { return total_of($root) }
sub record_keys { return scalar @{ $r->call('KEYS', "$root:f[hxbo]*") } }

sub problems_of { return join ' ', map { $_->{code} } @{ count_of($_[0])->{problems} } }

sub fresh_queue {
    my (@settings) = @_;

    $r->call('FLUSHALL');

    return create('jobs', fr => 3600, @settings);
}

sub start_jobs {
    my ($queue, $count) = @_;

    advance(0.06);

    my $reply = send_standard("q$queue", 0, (0, 'x', '{"job.name":"report"}') x $count);

    die "send: $reply\n" if ref $reply;

    return receive_from($queue, $count);
}

sub run_jobs {
    my ($queue, $count) = @_;

    my @jobs = start_jobs($queue, $count);

    die "an ack failed\n" if settle($queue, undef, @jobs) ne '1' x $count;

    return @jobs;
}

sub reply_to {
    my ($queue, $body, @jobs) = @_;

    return f('reply_ack', map { ($queue, 1, @$_{qw/token id/}, "200\r\n\r\n$body") } @jobs);
}

# Sets maxmemory so that Redis uses that share of it, and returns it.

sub fill_to {
    my ($share) = @_;

    $r->call(SETRANGE => 'filler', 20 << 20, 'x');

    my $maxmemory = int(used_memory($r) / $share);

    $r->call(qw/CONFIG SET maxmemory/, $maxmemory);
    advance(1);

    return $maxmemory;
}

sub commands_per_ack {
    my ($retention, $size, $with_reply) = @_;

    my $queue = fresh_queue(fr => $retention);
    my @batches = map { [start_jobs($queue, $size)] } 1 .. 20;

    $r->call(qw/CONFIG RESETSTAT/);
    $with_reply ? reply_to($queue, 'x', @$_) : settle($queue, undef, @$_) for @batches;

    return sum0($r->call(qw/INFO commandstats/) =~ /:calls=(\d+)/g) / 20 / $size;
}

for my $case ([1, 0, 16], [10, 0, 3], [1, 1, 16], [10, 1, 3]) {
    my ($size, $with_reply, $budget) = @$case;
    my $added = commands_per_ack(60, $size, $with_reply) - commands_per_ack(0, $size, $with_reply);

    cmp_ok($added, '<=', $budget, "batches of $size, $with_reply replies: $added more commands per job");
}

subtest 'size and expiry' => sub {
    my $queue = fresh_queue();

    run_jobs($queue, 100) for 1 .. 11;

    my $bytes = sum0(map { $r->call(qw/MEMORY USAGE/, key($_, $queue, 1), SAMPLES => 0) } qw/fh fx/);

    cmp_ok($bytes, '<=', total(), 'a record takes ' . int($bytes / 1100) . ' bytes');
    cmp_ok(total(), '<=', 500 * 1100, 'and counts as ' . int(total() / 1100));
    f('queue_update', "q$queue", fr => 2_592_000);
    advance(2_591_000);
    tend();
    is(scalar records_of($queue), 1100, 'a longer retention applies to stored records');
    advance(1000);
    tend();
    is(record_keys(), 0, 'they expire');
    is(hot($queue, 'fd'), undef, 'without counting as dropped');

    for my $call (['queue_purge'], [queue_update => fr => 0], ['queue_delete']) {
        f('queue_update', "q$queue", fr => 60);
        run_jobs($queue, 1);
        f($call->[0], "q$queue", @$call[1 .. $#$call]);
        is(record_keys(), 0, "@$call deletes them");
    }
};

subtest 'a result expires with its record' => sub {
    my $queue = fresh_queue();

    for my $result (qw/older newer/) {
        reply_to($queue, $result, start_jobs($queue, 1));
        advance(2000);
    }

    tend();
    is(join(' ', map { /(older|newer)/ } @{ $r->call('HVALS', key('fh', $queue, 1)) }), 'newer',
       'while another record stays');
};

subtest 'one cap for the project' => sub {
    local $NgxQueues::Functions::limit = $LIMIT;

    my ($busy, $quiet) = (fresh_queue(fr => 7200), create('quiet', fr => 7200));

    run_jobs($quiet, 5);
    run_jobs($busy, 50) for 1 .. 20;
    is(scalar records_of($quiet), 5, "a busy queue leaves a quiet one's older records");
    is(problems_of($busy), '', 'dropping old records is no problem');
    ok(total() <= $LIMIT / 4 && total() > $LIMIT / 5, 'they take a quarter of the limit');
    is(hot($busy, 'fd') + records_of($busy), 1000, 'the others are counted');

    my $before = total();

    is(reply_to($quiet, 'x' x 250_000, start_jobs($quiet, 1)), 1, 'a reply above the cap is acknowledged');
    is(total() . ' ' . hot($quiet, 'fd'), "$before 1", 'and only its own record is dropped');
    advance(3599);
    is(problems_of($quiet), 'results_dropped', 'which is a problem');
    advance(1);
    is(problems_of($quiet), '', 'for an hour');
    delete $r->{damage};
    sound('consistent');

    my $sent = 0;

    while (!ref f('send', "q$busy", 0, 'x' x 5000)) {
        advance(0.06);
        $sent++;
    }

    is(total(), 0, "records give way to messages: $sent were accepted");
    is(settle($busy, undef, receive_from($busy, 2)), '11', 'acks work in the full project');
};

subtest 'a burst does not evict its own results' => sub {
    local $NgxQueues::Functions::limit = $LIMIT;

    my ($burst, @others) = (fresh_queue(), map { create("q$_", fr => 3600) } 1 .. 12);

    reply_to($_, 'x' x 5000, start_jobs($_, 3)) for @others;
    advance(60);
    reply_to($burst, 'x' x 8000, start_jobs($burst, 1)) for 1 .. 10;
    is(scalar records_of($burst), 10, 'all are kept');
    is(scalar records_of($others[0]), 0, 'the oldest have gone');
};

subtest 'two busy queues' => sub {
    local $NgxQueues::Functions::limit = $LIMIT;

    my ($quiet, @busy) = (fresh_queue(), map { create("q$_", fr => 3600) } 1, 2);

    run_jobs($quiet, 1);
    reply_to($_, 'x' x 20_000, start_jobs($_, 1)) for (@busy) x 10;
    is(scalar records_of($quiet), 1, "leave a quiet queue's only record");
};

subtest 'more queues than an eviction compares' => sub {
    local $NgxQueues::Functions::limit = 8 * $LIMIT;

    my ($busy, @quiet) = (fresh_queue(), map { create("q$_", fr => 3600) } 1 .. 600);

    run_jobs($_, 1) for @quiet;
    advance(60);
    reply_to($busy, 'x' x 100_000, start_jobs($busy, 1)) for 1 .. 30;
    cmp_ok(hot($busy, 'fd'), '>', 10, 'the largest loses records');
    is(scalar(grep { hot($_, 'fd') } @quiet), 0, 'and no other');
};

subtest 'above 90% of maxmemory' => sub {
    my $queue = fresh_queue();

    # The library remembers the project's size from before FLUSHALL.
    run_jobs($queue, 1);
    f('queue_update', "q$queue", fr => $_) for 0, 3600;

    my @jobs = start_jobs($queue, 10);
    my @others = map { "ngxq:{o/p$_}" } 1 .. 5;

    $r->call(qw/CONFIG SET maxmemory 100mb/);
    advance(1);

    for my $project (@others) {
        local $NgxQueues::Functions::root = $project;

        my $other = create('jobs', fr => 3600);

        reply_to($other, 'x' x 13_000, start_jobs($other, 10));
    }

    my $maxmemory = fill_to(0.93);
    my $share = sub { total_of($root, @others) / $maxmemory };

    reply_to($queue, 'ok', $_) for @jobs;
    is(scalar records_of($queue), 10, 'ten small results are kept beside busy projects');
    advance(60);

    for my $project ($root, @others) {
        local $NgxQueues::Functions::root = $project;

        tend();
    }

    $r->call(qw/CONFIG SET maxmemory 0/);
    delete $r->{damage};
    ok($share->() > 0.01 && $share->() <= 0.02, 'which then leave all projects 2%: ' . $share->());
    is(scalar records_of($queue), 10, 'the small results stay');
};

subtest 'above 90%, many projects finish jobs before any maintenance' => sub {
    my @projects = map { { root => "ngxq:{o/many$_}" } } 1 .. 50;

    # The library remembers the earlier projects' sizes for 10 minutes.
    $r->call('FLUSHALL');
    advance(600);

    for my $project (@projects) {
        local $NgxQueues::Functions::root = $project->{root};

        $project->{queue} = create('jobs', fr => 3600);
        $project->{jobs} = [start_jobs($project->{queue}, 10)];
    }

    my $maxmemory = fill_to(0.93);

    for my $project (@projects) {
        local $NgxQueues::Functions::root = $project->{root};

        reply_to($project->{queue}, 'x' x 5000, @{ $project->{jobs} });
    }

    my $share = total_of(map { $_->{root} } @projects) / $maxmemory;

    $r->call(qw/CONFIG SET maxmemory 0/);
    delete $r->{damage};
    ok($share > 0.03 && $share <= 0.04, "their records stay within 4%: $share");
};

subtest 'records leave an archive its share' => sub {
    local $NgxQueues::Functions::limit = $LIMIT;

    my ($queue, $archive) = (fresh_queue(), create('archive'));

    for (1 .. 30) {
        advance(1);
        NgxQueues::Functions::send_by('send_standard', "q$queue", 0, { archive => "q$archive" },
                                      'x' x 10_000, '');
        reply_to($queue, 'x' x 20_000, receive_from($queue, 1));
    }

    is(count_of($archive)->{visible}, 30, 'every message has its copy');
};

subtest 'a full Redis' => sub {
    my $queue = fresh_queue();

    run_jobs($queue, 10);

    my ($before, $job) = (total(), start_jobs($queue, 1));

    $r->call(qw/CONFIG SET maxmemory 100000/);
    advance(1);
    is(settle($queue, undef, $job), 1, 'the ack works');
    $r->call(qw/CONFIG SET maxmemory 0/);
    advance(1);
    cmp_ok(total(), '<=', $before, 'the records do not grow');
    is((records_of($queue))[0], "$job->{id} a 1", 'the new one replaces an old one');
};

subtest 'a crowded Redis' => sub {
    my $queue = fresh_queue();
    my $used = 0.8 * fill_to(0.8);
    my ($last) = reverse map { run_jobs($queue, 100) } 1 .. 15;

    $r->call(qw/CONFIG SET maxmemory 0/);
    cmp_ok(total(), '<', $used / 100, 'records leave the rest to messages');
    ok((grep { $_ eq "$last->{id} a 1" } records_of($queue)), 'the newest are kept');
};

subtest 'Redis becomes crowded later' => sub {
    my $queue = fresh_queue();

    $r->call(qw/CONFIG SET maxmemory 40mb/);
    advance(1);
    reply_to($queue, 'x' x 150_000, start_jobs($queue, 10)) for 1 .. 4;

    my $before = total();

    advance(10);
    tend();
    is(total(), $before, 'records stay while there is room');
    $r->call(SETRANGE => "filler$_", 2_000_000, 'x') for 1 .. 13;
    advance(10);
    tend();
    $r->call(qw/CONFIG SET maxmemory 0/);
    cmp_ok(total(), '<', $before / 2, 'then they give way, without a further ack');
    is(hot($queue, 'fd') + records_of($queue), 40, 'and are counted');
};

for my $letters (qw/fh fx fb fo/) {
    for my $damage (['DEL'], [SET => 'x']) {
        my $queue = fresh_queue();

        run_jobs($queue, 2);
        $r->call($damage->[0], $letters =~ /[hx]/ ? key($letters, $queue, 1) : "$root:$letters",
                 $damage->[1] // ());
        advance(60);

        my (undef, $job) = map { run_jobs($queue, 1) } 1, 2;

        is((records_of($queue))[0], "$job->{id} a 1", "$damage->[0] $letters: records resume");
        sound('consistent');
    }
}

subtest 'progress' => sub {
    my $queue = fresh_queue(fr => 0);
    my ($slow) = start_jobs($queue, 1);

    report_failure($queue, 600, '%7', $slow);

    for (1 .. 30) {
        my @jobs = start_jobs($queue, 10);

        report_failure($queue, 600, '%50', @jobs);
        settle($queue, undef, @jobs);
    }

    cmp_ok($r->call('HLEN', key('pg', $queue, 1)), '<=', 40, 'stale entries are removed');
    is((peek($queue, 'f'))[0][6][0], 'p7', 'that of a running job stays');
    is(count_of($queue)->{failed_attempts}, 0, 'a report is no failure');
};

done_testing;
