#!/usr/bin/perl

# Random histories in which each call goes to the library of version 0.4.0 or to the
# current one.  No message is lost or with two receivers.  After the current library's
# maintenance, no slot has leaked, each group has its turn, and the counts are exact.
# MODEL_HISTORIES sets how many, with consecutive seeds.

use strict;
use warnings;

use List::Util qw/first min/;
use Test::More;

use NgxQueues::Check;
use NgxQueues::Functions;
use NgxQueues::Groups qw/send_to settle report_failure group_of/;
use NgxQueues::Process ();
use NgxQueues::Seed;

NgxQueues::Functions::start();

my %LIBRARIES = (
    new => $lib,
    old => $r->load_library("$NgxQueues::Process::top/build/release-0.4.0/redis"));

my @KINDS = ({}, { fg => 1 }, { fg => 1, gl => 1 }, { fg => 1, gl => 2 },
             { kind => 'fifo' });
my @GROUPS = qw/a a a b b c _/;
my $MAX_RECEIVES = 4;
my $POLICY = '20,150';
my $REPAIR_PERIOD = 60;
my $SAMPLE = 20;                # records that an audit is sure to compare

# %messages has the unacknowledged ones by body: serial, and once received, id, token,
# count, runs (until when) and hidden (until when at least).  Times are in seconds.
my ($queue, $dead_letters, %settings, $now, $serial, %messages, @log);

# Whether no call has gone to the release since the last repair.
my $is_repaired;

# Some histories have more messages than a step of maintenance handles.
my $scale;

sub pick { return $_[int rand @_] }
sub is_fifo { return $settings{kind} }
sub use_library { return $lib = $LIBRARIES{ $_[0] } }
sub is_old { return $lib eq $LIBRARIES{old} }
sub generation { return (split /:/, hot($queue, 's'))[2] }
sub is_running { return $_[0]{runs} > $now }
sub is_last { return $_[0]{count} >= $MAX_RECEIVES }
sub note_step { return push @log, join ' ', ' ', map { ref ? $_->{body} : $_ } @_ }

sub all_messages {
    my @sorted = sort { $a->{serial} <=> $b->{serial} } values %messages;

    return @sorted;
}

# For functions whose arguments or reply differ in the release.

sub call_unchecked {
    my ($name, @arguments) = @_;

    my $reply = $r->call('FCALL', "${lib}_$name", 1, $root, "q$queue", @arguments);

    die "$name: $reply\n" if ref $reply && ref $reply ne 'ARRAY';

    return $reply;
}

sub send_bodies {
    my (@bodies) = @_;

    my @rows = map { (group_of($_), $_, $_, '') } @bodies;

    return is_old() ? call_unchecked('send_fifo', 0, @rows) : send_fifo("q$queue", 0, @rows)
        if is_fifo();
    return send_to($queue, 0, @bodies) if !is_old();
    return call_unchecked('send_each', 0,
                          map { (0, $_, NgxQueues::Groups::attributes_of($_)) } @bodies);
}

# Returns a hash for each message, with body, id and count.

sub take_from {
    my ($source, $wanted, $visibility) = @_;

    my (undef, @got) = (is_fifo() ? \&take_fifo : \&take)->($source, $wanted, $visibility, 0);

    return is_fifo() ? @got : map { +{ id => $_->[0], body => $_->[1], count => $_->[3] } } @got;
}

# A handle stays valid until the next delivery, unless the message is a dead letter.

sub some_held {
    return grep { $_->{token} && (is_running($_) ? rand() < 0.6 : !is_last($_) && rand() < 0.1) }
        all_messages();
}

# A FIFO group delivers only what follows its dead letters and this receive's messages.

sub check_order {
    my ($message) = @_;

    my $earlier = first {
        group_of($_->{body}) eq group_of($message->{body})
        && $_->{serial} < $message->{serial} && ($_->{token} // 0) != token()
        && (is_running($_) || !is_last($_))
    } all_messages();

    die "$message->{body} overtakes $earlier->{body}\n" if $earlier;

    return;
}

sub receive {
    my ($wanted, $visibility) = @_;

    my @got = take_from($queue, $wanted, $visibility);

    note_step("$wanted for $visibility:", @got);

    for my $got (@got) {
        my $message = $messages{ $got->{body} } // die "$got->{body} has left\n";

        die "$got->{body} is delivered before $message->{hidden}\n"
            if $message->{hidden} > $now;
        die "$got->{body} has the receive count $got->{count} after $message->{count}\n"
            if is_last($message) || $got->{count} != $message->{count} + 1;
        check_order($message) if is_fifo();

        @{$message}{qw/id count token/} = (@{$got}{qw/id count/}, token());
        $message->{runs} = $message->{hidden} = $now + $visibility;
    }

    return @messages{ map { $_->{body} } @got };
}

sub acknowledge {
    my (@held) = @_;

    note_step(@held);
    die "an ack fails\n" if @held && settle($queue, undef, @held) =~ /0/;
    delete @messages{ map { $_->{body} } @held };

    return;
}

sub give_back {
    my ($message, $wait) = @_;

    @{$message}{qw/token runs hidden/} = (undef, $now, $now + $wait);
    $message->{count}--;

    return;
}

sub pass_time {
    my ($seconds) = @_;

    advance($seconds);
    $now += $seconds;

    return;
}

sub check_store {
    my @problems = NgxQueues::Check::check($r, $lib);

    die "@problems\n" if @problems;

    return;
}

sub check_slots {
    my %slots = @{ $r->call('HGETALL', key('g', $queue, generation())) };
    my %deadlines = @{ $r->call('ZRANGE', key('f', $queue, generation()), 0, -1, 'WITHSCORES') };

    return if !(split /:/, hot($queue, 'op') // '')[2];     # slots count only if it is fair

    # A message that is due keeps its slot until a receive parks it.  Version 0.4.0
    # records no wait for a last attempt.
    die "$_->{body} has leaked a slot\n"
        for grep { $_->{id} && $slots{ $_->{id} } && !is_running($_) && !is_last($_)
                   && $deadlines{ $_->{id} } > now_ms() } all_messages();

    return;
}

sub check_counts {
    my ($counts, $dead) = map { count_of($_) } $queue, $dead_letters;
    my $stored = $counts->{visible} + $counts->{in_flight} + $dead->{visible};
    my $running = $counts->{in_flight} - $counts->{retrying};
    my $least = grep { is_running($_) } all_messages();
    my $most = grep { is_running($_) || is_last($_) && $_->{hidden} > $now } all_messages();

    die "$stored are stored instead of " . keys(%messages) . "\n" if $stored != keys %messages;
    die "$running run instead of $least to $most\n" if $running < $least || $running > $most;

    return;
}

# The older nodes have gone, and something reads the queue's counts.  The first minute
# can go to a pass that they have interrupted.

sub upgrade {
    use_library('new');

    for (1 .. 2) {
        pass_time($REPAIR_PERIOD);

        # A sample can miss a mismatch, so this starts the full pass.
        $r->call('HSET', key('h', $queue), wa => 'records 0')
            if $r->call('HLEN', key('d', $queue, generation())) > $SAMPLE;

        count_of($queue);
        tend();
    }

    # If all parked retries are in the plain stream, 0.4.0 drops their turns and the
    # visit.  The next receive would schedule it again.
    if (!is_fifo() && !$r->call('XLEN', key('z', $queue, generation()))) {
        $r->call('ZADD', "$root:t", 0, $queue);
        tend();
    }

    check_store();
    check_slots() if !is_fifo();
    check_counts();
    $is_repaired = 1;

    return;
}

my %steps = (
    send => sub {
        my @bodies = map { pick(@GROUPS) . ++$serial } 1 .. $scale * pick(1, 1, 3, 12);

        note_step(@bodies);
        send_bodies(@bodies);
        $messages{$_} = { body => $_, serial => s/\D//r, count => 0, runs => 0, hidden => 0 }
            for @bodies;
    },
    receive => sub { receive($scale * pick(1, 1, 2, 3, 10), pick(5, 30, 200)) },
    ack => sub { acknowledge(some_held()) },
    visibility => sub {
        my $visibility = pick(0, 0, 30, 200);
        my @held = some_held() or return;

        note_step(@held, "for $visibility");
        die "a visibility change fails\n" if settle($queue, $visibility, @held) =~ /0/;
        $_->{runs} = $_->{hidden} = $now + $visibility for @held;
    },
    fail => sub {
        my $wait = pick(0, 30, 200);
        my @held = some_held() or return;

        note_step(@held, "for $wait");
        die "a report fails\n" if report_failure($queue, $wait, 'worker: no', @held) =~ /0/;
        @{$_}{qw/runs hidden/} = ($now, $now + $wait) for @held;
    },
    postpone => sub {
        my $wait = pick(0, 30, 200);
        my ($held) = some_held() or return;

        note_step($held, "for $wait");
        die "a postponement fails\n" if report_failure($queue, $wait, '-', $held) ne '1';
        give_back($held, $wait);
    },
    undo => sub {
        my ($held) = some_held() or return;

        note_step($held);
        die "an undo fails\n" if !f('undo', $queue, generation(), @{$held}{qw/token id/});
        give_back($held, 0);
    },
    run_now => sub {
        f('run_now', "q$queue", '', 1000, 0);
        $_->{hidden} = min($_->{hidden}, $_->{runs}) for grep { !is_last($_) } all_messages();
    },
    update => sub {
        my $limit = pick(0, 0, 1, 2);
        my @change = is_fifo() || pick(0, 1) ? (rp => pick('', $POLICY))
                                             : (gl => $limit, fg => $limit ? 1 : pick(0, 1));

        note_step(@change);
        call_unchecked('queue_update', @change);
    },
    pass => sub { pass_time(pick(1, 10, 10, 40, 100)) },
    count => sub { call_unchecked('queue_count') },
    maintain => sub { tend() },
    upgrade => \&upgrade,
    purge => sub {
        f('queue_purge', "q$_") for $queue, $dead_letters;
        %messages = ();
        pass_time(1);           # new ids start after the last one's millisecond

        # What 0.4.0 leaves behind can outlast the test.
        $r->call('DEL', key('rw', $queue, generation() - 1)) if is_old();
    },
);

my %weights = (send => 14, receive => 34, ack => 6, visibility => 6, fail => 12, postpone => 3,
               undo => 2, run_now => 2, pass => 10, count => 3, maintain => 6, upgrade => 2,
               update => 2, purge => 0.3);
my @weighted = map { ($_) x ($weights{$_} * 10) } sort keys %weights;

# Either library must be able to finish the work alone.

sub drain {
    for (1 .. 3) {
        pass_time(1000);
        tend();

        while (my @got = receive(100, 30)) {
            acknowledge(@got);
        }
    }

    while (my @got = take_from($dead_letters, 100, 30)) {
        for my $got (@got) {
            my $message = delete $messages{ $got->{body} };

            die "$got->{body} is a dead letter without cause\n"
                if !$message || !is_last($message);
        }

        settle($dead_letters, undef, map { +{ %{$_}, token => token() } } @got);
    }

    die "lost or stuck: @{[ sort keys %messages ]}\n" if %messages;

    return;
}

sub start_queue {
    (%settings) = @_;

    use_library('new');
    $clock->set(0);
    $r->call('FLUSHALL');
    ($now, $serial, $is_repaired, %messages) = (0, 0, 1);
    @log = (join ' ', map { "$_=$settings{$_}" } sort keys %settings);

    $dead_letters = create('dead', ret => 1_000_000, is_fifo() ? (kind => 'fifo') : ());
    $queue = create('jobs', %settings, ret => 1_000_000, dlq => $dead_letters,
                    mrc => $MAX_RECEIVES);

    return;
}

sub history {
    my ($seed) = @_;

    srand $seed;
    start_queue(%{ $KINDS[ $seed % @KINDS ] }, rp => $seed % 2 ? $POLICY : '');

    my $old_share = pick(0.5, 0.5, 0.9, 0.03);

    $scale = $seed % 11 ? 1 : 8;

    for (1 .. 100) {
        my ($version, $name) = (rand() < $old_share ? 'old' : 'new', pick(@weighted));

        use_library($version);
        push @log, "$version: $name at $now";
        $is_repaired = 0 if is_old();
        $steps{$name}->();
        check_store() if $is_repaired && rand() < 0.2;
    }

    my $last_version = pick(qw/old new/);

    push @log, "$last_version: the end";
    upgrade() if $last_version eq 'new';
    use_library($last_version);
    drain();
    upgrade();
    die "slots have leaked\n" if $r->call('EXISTS', key('g', $queue, generation()));

    return 1;
}

# Entries that are overdue look harmless, but here each hides a new wait.

subtest 'the audit finds the waits that follow indexed ones' => sub {
    start_queue();
    send_bodies(map { "_$_" } 1 .. 400);

    for my $version (qw/new old/) {
        use_library($version);
        for (1 .. 4) {
            my @got = take_from($queue, 100, 30);

            report_failure($queue, $version eq 'new' ? 30 : 600, 'worker: no',
                           map { +{ %{$_}, token => token() } } @got);
        }

        pass_time($REPAIR_PERIOD);
    }

    use_library('new');
    count_of($queue);
    tend();
    is(count_of($queue)->{retrying}, 400, 'all are counted after one period');
};

my $first = seed();
my $histories = $ENV{MODEL_HISTORIES} // 60;
my $failed = 0;

for my $seed ($first .. $first + $histories - 1) {
    next if eval { history($seed) };

    diag(join "\n", $log[0], @log[ -min(40, $#log) .. -1 ],
         "NGX_QUEUES_SEED=$seed MODEL_HISTORIES=1: $@");
    last if ++$failed > 2;
}

ok(!$failed, "$histories histories from seed $first");

done_testing;
