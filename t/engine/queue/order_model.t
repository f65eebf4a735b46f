#!/usr/bin/perl

# Random mixes of plain, keyed, delayed, failing and grouped jobs, against a bound on how
# often a ready job is overtaken.  MODEL_HISTORIES sets how many, with consecutive seeds.

use strict;
use warnings;

use List::Util qw/min/;
use Test::More;

use NgxQueues::Check;
use NgxQueues::Functions;
use NgxQueues::Groups qw/send_to send_keyed settle report_failure group_of/;
use NgxQueues::Seed;

NgxQueues::Functions::start();

my $VISIBILITY = 5;

# In a fair queue, each of the three groups has a turn within four receives.  A coin then
# chooses between retries and first attempts, and shows one side 40 times once in 10^12.
my $FAIR_PATIENCE = 4 * 40;

# %jobs has the unfinished jobs by body: sent, ready (ms), fails, and once received, count.
my ($queue, $is_fair, $serial, $has_overtaken, %jobs, %covered, @log);

sub pick { return $_[int rand @_] }

sub ready_jobs {
    my $now = now_ms();

    return grep { $_->{ready} <= $now } @jobs{ sort keys %jobs };
}

sub send_job {
    my ($kind) = @_;

    my $body = ($kind eq 'grouped' ? pick(qw/a b/) : '_') . ++$serial;
    my $delay = $kind eq 'delayed' ? pick(1, 2) : 0;
    my ($id) = $kind eq 'keyed' ? send_keyed($queue, 0, [$body, "r$body"])
                                : send_to($queue, $delay, $body);
    my $now = now_ms();

    push @log, "$kind $body at $now";
    $jobs{$body} = { body => $body, sent => $now, ready => $now + 1000 * $delay, count => 0,
                     fails => $kind eq 'failing',
                     turn => $is_fair && $id =~ /\Az/ ? group_of($body) : '_' };
    advance(0.002);

    return;
}

# Makes one call for requests of these sizes, of which equal ones for one message are
# merged.  Returns the messages of each request.

sub receive_together {
    my (@sizes) = @_;

    my ($counts, @args, @tokens, @results, @shared, $token) = ('');

    for my $index (0 .. $#sizes) {
        my $is_merged = $index && $sizes[$index] == 1 && $sizes[ $index - 1 ] == 1;

        push @tokens, ++$serial;
        $counts .= chr($is_merged ? 0 : 5);

        if ($is_merged) { $args[-1] .= " $serial" }
        else { push @args, "q$queue", $sizes[$index], $VISIBILITY, 0, $serial }
    }

    my $flat = f('receive_many', $counts, @args);

    for my $index (0 .. $#sizes) {
        my $length = shift @{$flat};

        if ($length != -3) {
            @shared = messages_of([ splice @{$flat}, 0, $length ]);
            $token = $tokens[$index];
        }

        push @results, [ map { +{ id => $_->[0], body => $_->[1], count => $_->[3], token => $token } }
                         splice @shared, 0, $sizes[$index] ];
    }

    return @results;
}

# No first attempt overtakes an earlier one, or in a fair queue, one of its own group.

sub check_first_attempts {
    my ($taken, $waiting) = @_;

    my $time = $is_fair ? 'sent' : 'ready';

    for my $job (@{$waiting}) {
        my @same_turn = grep { $_->{turn} eq $job->{turn} } @{$taken};

        die "$_->{body} overtook $job->{body}\n"
            for grep { $_->{$time} > $job->{$time} } @same_turn;

        $job->{stalled} = @same_turn ? 0 : ($job->{stalled} // 0) + 1;

        die "$job->{body} came no closer in $job->{stalled} receives\n"
            if $job->{stalled} > ($is_fair ? $FAIR_PATIENCE : 1);
    }

    return;
}

# Redeliveries go first, unless they have just overtaken a job that still waits.

sub check_redeliveries {
    my ($size, $ready, $got, $waiting) = @_;

    my $due = grep { $_->{count} } @{$ready};
    my $taken = grep { $_->{count} } @{$got};
    my $expected = min($due, $has_overtaken ? $size - min($size, @{$ready} - $due) : $size);

    die "$taken redeliveries instead of $expected\n" if $taken != $expected;

    $covered{'redeliveries that had to wait'}++ if $has_overtaken && $taken < $due;
    $has_overtaken = $taken && @{$waiting};

    return;
}

sub check_request {
    my ($size, @messages) = @_;

    my @ready = ready_jobs();
    my %unserved = map { $_->{body} => $_ } @ready;
    my @got = map { delete $unserved{ $_->{body} } // die "$_->{body} is not ready\n" } @messages;
    my @waiting = grep { !$_->{count} } values %unserved;

    push @log, "receive $size: @{[ map { qq($_->{body}/$_->{count}) } @messages ]}";
    die "the receive is short\n" if @got != min($size, scalar @ready);

    check_first_attempts([ grep { !$_->{count} } @got ], \@waiting);
    check_redeliveries($size, \@ready, \@got, \@waiting) if !$is_fair;

    for my $index (0 .. $#got) {
        die "a wrong receive count\n" if ++$got[$index]{count} != $messages[$index]{count};
        $got[$index]{ready} = now_ms() + 1000 * $VISIBILITY;
    }

    return;
}

sub finish {
    my ($message) = @_;

    my $job = $jobs{ $message->{body} };
    my $way = $job->{fails} ? pick(qw/release release report timeout/)
                            : pick(('ack') x 19, 'timeout');

    return if $way eq 'timeout';

    my $result = $way eq 'report' ? report_failure($queue, 0, 'worker: no', $message)
                                  : settle($queue, $way eq 'ack' ? undef : 0, $message);

    die "$way of $job->{body}: $result\n" if $result ne '1';

    if ($way eq 'ack') { delete $jobs{ $job->{body} } }
    else { $job->{ready} = now_ms() }

    return;
}

sub history {
    my ($seed) = @_;

    srand $seed;
    $r->call('FLUSHALL');
    ($is_fair, $serial, $has_overtaken, %jobs, @log) = ($seed % 3 == 0, 0, 0);
    $queue = create('jobs', fg => 0 + $is_fair);

    my @kinds = map { ($_) x pick(1, 6) } qw/plain keyed delayed grouped/;
    my @sizes = @{ pick([1], [1], [1, 1, 1, 2, 5]) };

    send_job($_) for ('failing') x pick(1, 4), ('plain') x 5;

    for (1 .. ($is_fair ? 120 : 50)) {
        send_job(pick(@kinds)) for 1 .. pick(0, 1, 2, 4);

        my @requests = map { pick(@sizes) } 1 .. pick(1, 1, 4);
        my @results = receive_together(@requests);

        check_request($requests[$_], @{ $results[$_] }) for 0 .. $#requests;

        # Sometimes a whole batch times out.
        if (rand() < 0.95) { finish($_) for map { @{$_} } @results }

        advance(pick(0.002, 0.5));
    }

    my @problems = NgxQueues::Check::check($r, $lib);

    die "@problems\n" if @problems;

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
note("$covered{$_} $_") for keys %covered;

done_testing;
