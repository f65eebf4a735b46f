#!/usr/bin/perl

# Random histories of a fair queue against a model: the limit is never exceeded,
# a slot is held only during a delivery, the least busy group goes first, none starves,
# retries get half of their group's share, and a receive takes all that it may.  Some
# histories have a rate limit, pauses, push claims or packed messages.  A job key has at
# most one unreceived message.
# Priorities are strict, and every finished job has its record.
# MODEL_HISTORIES sets how many, with consecutive seeds.

use strict;
use warnings;

use List::Util qw/min sum0/;
use Test::More;

use NgxQueues::Check;
use NgxQueues::Functions;
use NgxQueues::GroupOrder;
use NgxQueues::Groups qw/send_to send_keyed receive_from claim_from settle report_failure group_of
                         unpacked priority_of records_of/;
use NgxQueues::Seed;

NgxQueues::Functions::start();

my @TENANTS = qw/a a a a b b c d _/;
my @LEVELS = qw/1p 5p 9p/;
my $MAX_RECEIVES = 3;

my $VISIBILITY = 150;
my $PARKED_PER_RECEIVE = 50;

# Time passes in steps of 300 seconds.  With any jitter, this delay ends between two.
my $POLICY_DELAY = 200;

# A fair coin shows one side so often in a row once in 10^9 times.
my $LONGEST_STREAK = 30;

# %messages has those of the queue by body: sent, due, and once received, id, token,
# count, runs (until when), has_slot (while it runs), ends (when it is visible again) and
# uncounted (its attempt is not yet among the failed ones).  Times are in seconds.
my ($queue, $dead_letters, $limit, $now, $serial, %messages, @dead, $order);
my ($retention, $delay_of_policy, $failed_attempts, %streaks, @log);

# A rate limit adds $RATE tokens per step, up to $BURST.  $tokens is undefined without it.
my ($RATE, $BURST, $tokens, $is_paused) = (10, 15);

# The latest message of each job key, the key of each body since the last purge, and how often
# each outcome of a keyed send occurred.
my @KEYS = qw/k1 k2 k3 k4/;
my (%latest, %key_of, %outcomes);

# By body: the id of its send, and its record.
my (@groups, $finished_retention, %sent_as, %records);

# The deliveries of groups that had more retries and more first attempts.
my %contested = (retry => 0, first => 0);

sub pick { return $_[int rand @_] }
sub all_messages { return @messages{ sort keys %messages } }
sub received { return grep { defined $_->{ends} } all_messages() }
sub retries { return grep { $_->{ends} <= $now } received() }
sub running { return grep { $_->{runs} > $now } received() }
sub waiting_retries { return grep { $_->{runs} <= $now && $_->{ends} > $now } received() }
sub outlives { return $_[0]{sent} + $retention > $now + $_[1] }
sub add_tokens { return defined $tokens && ($tokens = min($BURST, $tokens + $_[0])) }
sub is_limited { return $limit && NgxQueues::GroupOrder::is_tenant(@_) }
sub takes_slot { return $_[0]{id} =~ /\Az/ && NgxQueues::GroupOrder::is_tenant($_[0]{body}) }
sub kind_of { return defined $_[0]{ends} ? 'retry' : 'first' }

# A handle stays valid until the next delivery.

sub some_held {
    return grep { $_->{token} && rand() < ($_->{runs} > $now ? 0.5 : 0.1) } received();
}

sub held_by {
    my ($group) = @_;

    return scalar grep { $_->{has_slot} && group_of($_->{body}) eq $group } running();
}

# The visible messages by turn and kind.  Messages that went to the plain stream share
# the turn of those without a group, until they are retried.

sub visible {
    my %is_plain = map { unpacked($_->[1][1]) => 1 }
        @{ $r->call('XRANGE', key('m', $queue, generation()), '-', '+') };
    my %count;

    for my $message (grep { ($_->{ends} // $_->{due}) <= $now } all_messages()) {
        $message->{turn} = $is_plain{ $message->{body} } && kind_of($message) eq 'first'
                           ? '_' : group_of($message->{body});
        $count{ $message->{turn} }{ kind_of($message) }++;
    }

    return \%count;
}

# How many of them each group may deliver.

sub deliverable {
    my ($visible) = @_;

    my %count = map { $_ => sum0(values %{ $visible->{$_} }) } keys %{$visible};

    for my $group (grep { is_limited($_) } keys %count) {
        $count{$group} = min($count{$group}, $limit - held_by($group));
        delete $count{$group} if $count{$group} <= 0;
    }

    return \%count;
}

sub generation { return (split /:/, hot($queue, 's'))[2] }

sub store {
    my ($delay, @bodies) = @_;

    $messages{$_} = { body => $_, sent => $now, due => $now + $delay } for @bodies;
    delete @records{@bodies};

    return;
}

sub finish {
    my ($state, @bodies) = @_;

    $records{ $_->{body} } = { at => $now, text => "$state " . ($_->{count} // 0) }
        for delete @messages{@bodies};

    return;
}

sub check_records {
    my $stored = join ', ', sort { $a cmp $b } records_of($queue);
    my $expected = join ', ', sort map { "$sent_as{$_} $records{$_}{text}" }
                   grep { $records{$_}{at} + $finished_retention > $now } keys %records;

    die "the records are $stored instead of $expected\n" if $stored ne $expected;

    return;
}

# A redriven message is a new hash, so it is not its key's latest.

sub unfinished_of {
    my $message = $latest{ $_[0] } // return;

    return ($messages{ $message->{body} } // 0) == $message ? $message : ();
}

sub holder_of { return grep { !$_->{count} } unfinished_of(@_) }

# Returns the outcome.

sub store_keyed {
    my ($delay, $body, $line) = @_;

    my ($if_exists, $key) = $line =~ /(.?)(.*)/;
    my ($holder) = holder_of($key);

    return 'duplicate' if $holder && $if_exists =~ /[ku]/;
    return 'duplicate of a received job' if $if_exists eq 'u' && unfinished_of($key);
    return 'duplicate of a redriven job'
        if $if_exists eq 'u' && grep { $_->{is_redriven} && ($key_of{ $_->{body} } // '') eq $key } all_messages();

    store($delay, $body);

    return 'new' if !$key || $holder && $if_exists eq 'i';

    ($latest{$key}, $key_of{$body}) = ($messages{$body}, $key);

    return 'new' if !$holder;

    finish(d => $holder->{body});

    return defined $holder->{ends} ? 'replaced after an undo' : 'replaced';
}

sub check_keys {
    for my $key (@KEYS) {
        my $stored = unpacked(f('key_get', "q$queue", $key)->[7] // '');
        my $expected = join '', map { $_->{body} } holder_of($key);

        die "key $key has '$stored' instead of '$expected'\n" if $stored ne $expected;
    }

    return;
}

# Ends the delivery at a time.  The retry follows after a wait and the policy's delay.

sub plan_retry {
    my ($message, $runs, $wait) = @_;

    $message->{runs} = $runs;
    $message->{ends} = $runs
        + ($message->{count} < $MAX_RECEIVES ? $wait + $delay_of_policy : 0);

    return;
}

sub count_attempt {
    my ($message) = @_;

    $failed_attempts++ if delete $message->{uncounted};

    return;
}

# The model's part of expiry and dead-lettering. Redis does its own when it likes.

sub catch_up {
    delete @messages{ map { $_->{body} }
                      grep { $_->{sent} + $retention <= $now } all_messages() };

    my @exhausted = map { $_->{body} } grep { $_->{count} >= $MAX_RECEIVES } retries();

    count_attempt($_) for @messages{@exhausted};
    finish(l => @exhausted);
    push @dead, @exhausted;

    return scalar @exhausted;
}

# A group that had enough of both kinds divides each turn evenly.  An odd message goes
# to either kind at random, and further rounds follow only groups that ran out.

sub check_shares {
    my ($visible, @got) = @_;

    my %taken;

    $taken{ $_->{turn} }{ kind_of($_) }++ for @got;

    for my $group (sort keys %taken) {
        my ($retries, $firsts) = map { $taken{$group}{$_} // 0 } qw/retry first/;

        next if grep { ($visible->{$group}{$_} // 0) < $retries + $firsts } qw/retry first/;

        die "group $group got $retries retries and $firsts first attempts\n"
            if abs($retries - $firsts) > 2 + keys %{$visible};

        $contested{retry} += $retries;
        $contested{first} += $firsts;
        $streaks{$group}{$_} = $taken{$group}{$_} ? 0 : ($streaks{$group}{$_} // 0) + 1
            for qw/retry first/;

        die "one kind starves in group $group\n"
            if grep { $_ > $LONGEST_STREAK } values %{ $streaks{$group} };
    }

    return;
}

sub receive {
    my ($wanted, $take) = @_;

    my $visible = visible();
    my $deliverable = deliverable($visible);
    my %running = map { $_ => held_by($_) } keys %{$deliverable};
    my $allowed = $is_paused ? 0 : $tokens // $wanted;
    my $expected = min($wanted, $allowed, sum0(values %{$deliverable}));
    my $are_all_parked = retries() <= $PARKED_PER_RECEIVE;
    my @got = ($take // \&receive_from)->($queue, $wanted, $VISIBILITY);

    push @log, "  got @{[ map { $_->{body} } @got ]}";
    die @got . " received instead of $expected\n"
        if @got > $expected || @got < ($are_all_parked ? $expected : min($expected, 1));

    for my $got (@got) {
        my $message = $messages{ $got->{body} } // die "$got->{body} has left\n";

        die "$got->{body} is not visible\n"
            if ($message->{ends} // $message->{due}) > $now;
        die "$got->{body} has the receive count $got->{count}\n"
            if $got->{count} != ($message->{count} // 0) + 1;
    }

    add_tokens(-@got);
    $_->{has_slot} = takes_slot($_) for @got;

    my @delivered = map { +{ %{ $messages{ $_->{body} } }, has_slot => $_->{has_slot} } } @got;

    $order->check_turns($deliverable, \%running, @delivered) if $allowed;

    if ($are_all_parked) {
        $order->check_priorities($deliverable, @delivered);
        $order->check_running($deliverable, \%running, @delivered);
        check_shares($visible, @delivered);
    } else {
        $order->disturb(@groups);
    }

    for my $got (@got) {
        my $message = $messages{ $got->{body} };
        my $group = group_of($got->{body});

        die "group $group exceeds its limit\n"
            if is_limited($group) && held_by($group) >= $limit;

        count_attempt($message);
        %{$message} = (%{$message}, %{$got}, uncounted => 1);
        plan_retry($message, $now + $VISIBILITY, 0);
    }

    return @got;
}

sub check_counts {
    my $counts = count_of($queue);
    my $is = join ' ', @{$counts}{qw/in_flight retrying failed_attempts/};
    my $expected = join ' ', running() + waiting_retries(), scalar waiting_retries(),
                   $failed_attempts;

    die "in flight, retrying and failed are $is instead of $expected\n" if $is ne $expected;

    return;
}

# Messages that are visible again keep their slots until they are parked.

sub check_slots {
    my %slots = @{ $r->call('HGETALL', key('g', $queue, generation())) };

    die "$_->{body} waits and holds a slot\n" for grep { $slots{ $_->{id} } } waiting_retries();
    die "$_->{body} runs without a slot\n"
        for grep { $_->{has_slot} && !$slots{ $_->{id} } } running();

    my %scores = @{ $r->call('ZRANGE', key('o', $queue, generation()), 0, -1, 'WITHSCORES') };

    die "group $_ has a score for more jobs than it runs\n"
        for grep { $scores{$_} - 1000 * ($slots{$_} // 0) > (hot($queue, 'tn') // 0) } keys %scores;

    return;
}

sub acknowledge {
    my (@held) = @_;

    die "an ack fails\n" if @held && settle($queue, undef, @held) =~ /0/;
    finish(a => map { $_->{body} } @held);

    return;
}

sub give_back {
    my ($message, $wait) = @_;

    @{$message}{qw/token uncounted runs ends/} = (undef, 0, $now, $now + $wait);
    $message->{count}--;

    return;
}

# Only maintenance frees the slot of a wait that begins with a timeout.

sub pass_time {
    my ($seconds) = @_;

    advance($seconds);
    $now += $seconds;
    add_tokens($RATE * $seconds / 300);
    tend() if $delay_of_policy;

    return;
}

sub lose {
    my ($letter) = @_;

    $r->call('DEL', key($letter, $queue, generation()));
    $r->call('HDEL', key('h', $queue), 'gr');
    $r->call('ZADD', "$root:t", 0, $queue);
    $order->disturb($letter eq 'g' ? @groups : ());

    return tend();
}

my %steps = (
    send => sub {
        my $delay = pick(0, 0, 0, 0, 150, 1050);
        my @bodies = map { pick(@groups) . ++$serial } 1 .. pick(1, 1, 3, $delay ? 2 : 15);

        push @log, "  @bodies after $delay";
        @sent_as{@bodies} = send_to($queue, $delay, @bodies);
        store($delay, @bodies);
    },
    send_keyed => sub {
        my $delay = pick(0, 0, 150, 1050);
        my @pairs = map { [pick(@groups) . ++$serial, pick('', map { $_ . pick(@KEYS) } qw/r r r k k u u i/)] }
            1 .. pick(1, 1, 4);

        push @log, "  @{[ map { qq(@$_) } @pairs ]} after $delay";

        for my $word (send_keyed($queue, $delay, @pairs)) {
            $sent_as{ $pairs[0][0] } = $word =~ tr/!//dr;

            my $outcome = store_keyed($delay, @{ shift @pairs });

            die "$word instead of $outcome\n"
                if index($outcome, $word =~ /!/ ? 'replaced' : $word =~ /:/ ? 'duplicate' : 'new');
            $outcomes{$outcome}++;
        }
    },
    cancel => sub {
        my $key = pick(@KEYS);
        my ($holder) = holder_of($key);

        die "$key is cancelled wrongly\n" if (f('key_delete', "q$queue", $key)->[1] =~ /\A\+/) != !!$holder;
        finish(d => $holder->{body}) if $holder;
    },
    receive => sub { receive(pick(1, 1, 1, 2, 3, 10)) },

    # Push has its own rules for retry policies, rate limits and pauses.
    push => sub {
        receive(pick(1, 1, 3, 10), \&claim_from) if !($delay_of_policy || defined $tokens || $is_paused);
    },
    ack => sub { acknowledge(some_held()) },
    visibility => sub {
        my $visibility = pick(0, 0, 450);
        my @held = some_held() or return;

        push @log, "  @{[ map { $_->{body} } @held ]} for $visibility";
        die "a visibility change fails\n" if settle($queue, $visibility, @held) =~ /0/;
        plan_retry($_, $now + $visibility, 0) for @held;
        $_->{has_slot} = takes_slot($_) for @held;
    },
    fail => sub {
        my $wait = pick(0, 0, 450);
        my @held = grep { outlives($_, $wait) } some_held() or return;

        push @log, "  @{[ map { $_->{body} } @held ]} for $wait";
        die "a report fails\n" if report_failure($queue, $wait, 'worker: no', @held) =~ /0/;
        count_attempt($_) for @held;
        plan_retry($_, $now, $wait) for @held;
    },
    postpone => sub {
        my $wait = pick(0, 450);
        my ($held) = grep { outlives($_, $wait) } some_held() or return;

        push @log, "  $held->{body} for $wait";
        report_failure($queue, $wait, '-', $held);
        give_back($held, $wait);
    },
    undo => sub {
        my ($held) = some_held() or return;

        push @log, "  $held->{body}";
        f('undo', $queue, generation(), @{$held}{qw/token id/});
        give_back($held, 0);
        add_tokens(1);
    },
    pause => sub { f('queue_update', "q$queue", pa => $is_paused = $is_paused ? 0 : pick(0, 0, 1)) },
    run_now => sub {
        my @waiting = waiting_retries();
        my $due = named('run_now', "q$queue", '', 1000, 0)->{due};

        die "$due made due instead of " . @waiting . "\n" if $due != @waiting;
        $_->{ends} = $now for @waiting;
    },
    pass => sub { pass_time(pick(300, 300, 900)) },
    redrive => sub {
        my ($moved) = moved($dead_letters);

        die "$moved redriven instead of " . @dead . "\n" if $moved != @dead;
        store(0, @dead);
        $_->{is_redriven} = 1 for @messages{ splice @dead };
    },
    limit => sub {
        return if !$limit;

        $limit = pick(1, 2, 5);
        f('queue_update', "q$queue", gl => $limit);
    },
    lose_turns => sub { lose('o') },

    # 0.11.0 also stored running jobs without slots, and grouped ones in the plain stream.
    lose_slots => sub {
        $_->{has_slot} = 0 for received();
        lose('g');
    },
    send_unfair => sub {
        return if $limit || priority_of($groups[-1]);

        my @bodies = map { pick(@groups) . ++$serial } 1 .. 3;

        f('queue_update', "q$queue", fg => 0);
        @sent_as{@bodies} = send_to($queue, 0, @bodies);
        store(0, @bodies);
        f('queue_update', "q$queue", fg => 1);
    },
    purge => sub {
        f('queue_purge', "q$queue");
        ($failed_attempts, $order, %messages, %records, %key_of) = (0, NgxQueues::GroupOrder->new);
        advance(0.002);         # new ids start after the last one's millisecond
    },
);

my %weights = (send => 20, receive => 37, push => 8, ack => 8, visibility => 6, fail => 8, postpone => 2,
               undo => 2, run_now => 2, pass => 5, redrive => 3, limit => 2,
               lose_turns => 1, lose_slots => 0.5, send_unfair => 1, pause => 3,
               send_keyed => 12, cancel => 2, purge => 0.3);
my @weighted = map { ($_) x ($weights{$_} * 10) } sort keys %weights;

sub check_store {
    my @problems = NgxQueues::Check::check($r, $lib);

    die "@problems\n" if @problems;

    return;
}

sub drain {
    f('queue_update', "q$queue", pa => $is_paused = 0);

    for (1 .. 100) {
        last if !%messages;

        pass_time(300);
        tend() if catch_up();
        acknowledge(map { $messages{ $_->{body} } } receive(100));
    }

    tend();
    die 'left: ' . counts($queue) . "\n" if counts($queue) ne '0 0 0';
    die "slots have leaked\n"
        if grep { !/\A[pt]/ } @{ $r->call('HKEYS', key('g', $queue, generation())) };
    pass_time(300);
    tend();
    die "job keys or places have leaked\n"
        if $r->call('EXISTS', map { key($_, $queue, generation()) } qw/jk jp g/);

    return;
}

sub history {
    my ($seed) = @_;

    srand $seed;
    $clock->set(0);
    $r->call('FLUSHALL');
    ($now, $serial, $failed_attempts, $limit) = (0, 0, 0, pick(0, 0, 1, 2, 5));
    ($order, %messages, @dead, %streaks, %latest, %key_of, %records, @log) = (NgxQueues::GroupOrder->new);
    @groups = @{ pick(\@TENANTS, \@TENANTS, [@TENANTS, @LEVELS], [qw/_ _/, @LEVELS]) };
    $finished_retention = pick(0, 1000, 100_000);
    $delay_of_policy = pick(0, $POLICY_DELAY);
    ($tokens, $is_paused) = (pick(undef, $BURST), 0);
    local $NgxQueues::Groups::packs = pick(0, 0, 1);

    # model.t covers retries that would fall after the expiry.
    $retention = $delay_of_policy ? 1_000_000 : 5000;

    $dead_letters = create('dead', ret => 1_000_000);
    $queue = create('jobs', fg => $groups[0] ne '_' ? 1 : 0, gl => $limit, ret => $retention,
                    pr => priority_of($groups[-1]) ? 1 : 0, fr => $finished_retention,
                    dlq => $dead_letters, mrc => $MAX_RECEIVES, oe => 2,
                    rp => $delay_of_policy || '', rl => $tokens ? "$RATE,300,$BURST" : '');

    for (1 .. 120) {
        my $name = pick(@weighted);

        push @log, "$name at $now, limit $limit, policy $delay_of_policy";
        $steps{$name}->();
        tend() if catch_up() || rand() < 0.1;
        check_slots();
        check_keys() if rand() < 0.2;
        check_records() if $finished_retention && rand() < 0.1;
        check_counts() if rand() < 0.2;
        check_store() if rand() < 0.03;
    }

    drain();
    check_store();

    return 1;
}

my $first = seed();
my $histories = $ENV{MODEL_HISTORIES} // 100;
my $failed = 0;

for my $seed ($first .. $first + $histories - 1) {
    next if eval { history($seed) };

    diag(join "\n", @log[ -min(30, scalar @log) .. -1 ],
         "NGX_QUEUES_SEED=$seed MODEL_HISTORIES=1: $@");
    $failed = 1;
    last;
}

ok(!$failed, "$histories histories from seed $first");
cmp_ok(abs($contested{retry} - $contested{first}), '<=', 6 * sqrt sum0(values %contested),
       "retries get half: $contested{retry}, beside $contested{first} first attempts");

note(join ', ', map { "$outcomes{$_} $_" } sort keys %outcomes);

done_testing;
