#!/usr/bin/perl

# Random histories of a fair queue against a model: the limit is never exceeded,
# no slot leaks, no group starves, and a receive takes all that it may.
# MODEL_HISTORIES sets how many, with consecutive seeds.

use strict;
use warnings;

use List::Util qw/min sum0/;
use Test::More;

use NgxQueues::Check;
use NgxQueues::Functions;
use NgxQueues::Groups qw/send_to receive_from settle group_of/;
use NgxQueues::Seed;

NgxQueues::Functions::start();

my @GROUPS = qw/a a a a b b c d _/;
my $MAX_RECEIVES = 3;
my $RETENTION = 5000;

# Receives after which a group must have had a turn: there are five, and retries
# take every second message.
my $PATIENCE = 12;

# %messages has those of the queue by body: sent, due, and once received, id,
# token, count and ends. Times are in seconds.
my ($queue, $dead_letters, $limit, $now, $serial, %messages, @dead, %passed_over);
my ($retry_lead, @log);

sub pick { return $_[int rand @_] }
sub all_messages { return @messages{ sort keys %messages } }
sub received { return grep { defined $_->{ends} } all_messages() }
sub retries { return grep { $_->{ends} <= $now } received() }

sub some_held {
    my @held = grep { $_->{token} && $_->{ends} > $now } received();

    return grep { rand() < 0.5 } @held;
}

sub held_by {
    my ($group) = @_;

    return scalar grep { group_of($_->{body}) eq $group } received();
}

# How many untried messages each group may deliver. Messages that went to the
# plain stream share the turn of those without a group.

sub deliverable {
    my %is_plain = map { $_->[1][1] => 1 }
        @{ $r->call('XRANGE', key('m', $queue, generation()), '-', '+') };
    my %count;

    for my $message (grep { !defined $_->{ends} && $_->{due} <= $now } all_messages()) {
        $message->{turn} = $is_plain{ $message->{body} } ? '_' : group_of($message->{body});
        $count{ $message->{turn} }++;
    }

    for my $group ($limit ? grep { $_ ne '_' } keys %count : ()) {
        $count{$group} = min($count{$group}, $limit - held_by($group));
        delete $count{$group} if $count{$group} <= 0;
    }

    return \%count;
}

sub generation { return (split /:/, hot($queue, 's'))[2] }

sub store {
    my ($delay, @bodies) = @_;

    $messages{$_} = { body => $_, sent => $now, due => $now + $delay } for @bodies;

    return;
}

# The model's part of expiry and dead-lettering. Redis does its own when it likes.

sub catch_up {
    delete @messages{ map { $_->{body} }
                      grep { $_->{sent} + $RETENTION <= $now } all_messages() };

    my @exhausted = map { $_->{body} } grep { $_->{count} >= $MAX_RECEIVES } retries();

    delete @messages{@exhausted};
    push @dead, @exhausted;

    return scalar @exhausted;
}

sub check_turns {
    my ($before, @got) = @_;

    my %served = map { $messages{ $_->{body} }{turn} => 1 }
        grep { !defined $messages{ $_->{body} }{ends} } @got;

    %passed_over = map { $_ => $served{$_} ? 0 : ($passed_over{$_} // 0) + 1 }
        keys %{$before};

    die "group $_ starves\n" for grep { $passed_over{$_} > $PATIENCE } keys %passed_over;

    my $retries = grep { defined $messages{ $_->{body} }{ends} } @got;
    my $are_waiting = sum0(values %{$before}) > @got - $retries;

    $retry_lead = $are_waiting ? ($retry_lead + 2 * $retries - @got) : 0;
    $retry_lead = 0 if $retry_lead < 0;

    die "retries got more than half\n" if $retry_lead > 1;

    return;
}

sub receive {
    my ($wanted) = @_;

    my $before = deliverable();
    my $expected = min($wanted, sum0(values %{$before}) + scalar(my @due = retries()));
    my @got = receive_from($queue, $wanted, 150);

    push @log, "  got @{[ map { $_->{body} } @got ]}";
    die @got . " received instead of $expected\n" if @got != $expected;

    for my $got (@got) {
        my $message = $messages{ $got->{body} } // die "$got->{body} has left\n";

        die "$got->{body} is not visible\n"
            if ($message->{ends} // $message->{due}) > $now;
    }

    check_turns($before, @got);

    for my $got (@got) {
        my $message = $messages{ $got->{body} };
        my $group = group_of($got->{body});

        die "group $group exceeds its limit\n"
            if $limit && $group ne '_' && !defined $message->{ends}
               && held_by($group) >= $limit;

        %{$message} = (%{$message}, %{$got}, ends => $now + 150);
    }

    return @got;
}

sub acknowledge {
    my (@held) = @_;

    die "an ack fails\n" if @held && settle($queue, undef, @held) =~ /0/;
    delete @messages{ map { $_->{body} } @held };

    return;
}

my %steps = (
    send => sub {
        my $delay = pick(0, 0, 0, 0, 150, 1050);
        my @bodies = map { pick(@GROUPS) . ++$serial } 1 .. pick(1, 1, 3, $delay ? 2 : 15);

        push @log, "  @bodies after $delay";
        send_to($queue, $delay, @bodies);
        store($delay, @bodies);
    },
    receive => sub { receive(pick(1, 1, 1, 2, 3, 10)) },
    ack => sub { acknowledge(some_held()) },
    fail => sub {
        my $visibility = pick(0, 0, 450);
        my @held = some_held() or return;

        settle($queue, $visibility, @held);
        $_->{ends} = $now + $visibility for @held;
    },
    undo => sub {
        my ($held) = some_held() or return;

        f('undo', $queue, generation(), @{$held}{qw/token id/});
        @{$held}{qw/token ends count/} = (undef, $now, $held->{count} - 1);
    },
    pass => sub {
        my $seconds = pick(300, 300, 900);

        advance($seconds);
        $now += $seconds;
    },
    redrive => sub {
        my ($moved) = moved($dead_letters);

        die "$moved redriven instead of " . @dead . "\n" if $moved != @dead;
        store(0, splice @dead);
    },
    limit => sub {
        return if !$limit;

        $limit = pick(1, 2, 5);
        f('queue_update', "q$queue", gl => $limit);
    },
    lose_turns => sub {
        $r->call('DEL', key('o', $queue, generation()));
        $r->call('HDEL', key('h', $queue), 'gr');
        $r->call('ZADD', "$root:t", 0, $queue);
        %passed_over = ();
        tend();
    },
    purge => sub {
        f('queue_purge', "q$queue");
        %messages = ();
        advance(0.002);         # new ids start after the last one's millisecond
    },
);

my %weights = (send => 20, receive => 45, ack => 12, fail => 10, undo => 2, pass => 4,
               redrive => 3, limit => 2, lose_turns => 1, purge => 0.3);
my @weighted = map { ($_) x ($weights{$_} * 10) } sort keys %weights;

sub check_store {
    my @problems = NgxQueues::Check::check($r, $lib);

    die "@problems\n" if @problems;

    return;
}

sub drain {
    for (1 .. 100) {
        last if !%messages;

        advance(300);
        $now += 300;
        tend() if catch_up();
        acknowledge(map { $messages{ $_->{body} } } receive(100));
    }

    tend();
    die 'left: ' . counts($queue) . "\n" if counts($queue) ne '0 0 0';
    die "slots have leaked\n" if $r->call('EXISTS', key('g', $queue, generation()));

    return;
}

sub history {
    my ($seed) = @_;

    srand $seed;
    $clock->set(0);
    $r->call('FLUSHALL');
    ($now, $serial, $retry_lead, $limit) = (0, 0, 0, pick(0, 0, 1, 2, 5));
    (%messages, @dead, %passed_over, @log) = ();

    $dead_letters = create('dead', ret => 1_000_000);
    $queue = create('jobs', fg => 1, gl => $limit, ret => $RETENTION,
                    dlq => $dead_letters, mrc => $MAX_RECEIVES);

    for (1 .. 120) {
        my $name = pick(@weighted);

        push @log, "$name at $now, limit $limit";
        $steps{$name}->();
        tend() if catch_up() || rand() < 0.1;
        check_store() if rand() < 0.03;
    }

    drain();
    check_store();

    return 1;
}

my $first = seed();
my $histories = $ENV{MODEL_HISTORIES} // 40;
my $failed = 0;

for my $seed ($first .. $first + $histories - 1) {
    next if eval { history($seed) };

    diag(join "\n", @log[ -min(30, scalar @log) .. -1 ],
         "NGX_QUEUES_SEED=$seed MODEL_HISTORIES=1: $@");
    $failed = 1;
    last;
}

ok(!$failed, "$histories histories from seed $first");

done_testing;
