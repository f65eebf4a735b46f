#!/usr/bin/perl

# Random histories of gate_sync against a model that keeps plain lists: new and
# finished requests, changed limits, pauses, failed connects, idle times, lost
# calls and workers that die.
# MODEL_HISTORIES sets their number, of which this runs a fifth.

use strict;
use warnings;

use FindBin;
use List::Util qw/shuffle/;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::GateWorker;
use NgxQueues::Seed;

NgxQueues::Functions::start();

my (%gate, @tickets, %served, %seen, $last_id);

sub pick { my (@choices) = @_; return $choices[ rand @choices ] }

sub number_of {
    my ($state, $group) = @_;

    return scalar grep { $_->{state} eq $state && (!$group || $_->{group} eq $group) } @tickets;
}

sub grant {
    while ($gate{is_open} && number_of('running') < $gate{limit}) {
        my ($next) = sort {
            number_of(running => $a->{group}) <=> number_of(running => $b->{group})
            || $served{ $a->{group} } <=> $served{ $b->{group} } || $a->{id} <=> $b->{id}
        } grep {
            $_->{state} eq 'waiting'
            && (!$gate{group_limit} || number_of(running => $_->{group}) < $gate{group_limit})
        } @tickets or return;

        $next->{state} = 'running';
        $served{ $next->{group} } = ++$gate{turn};
        push @{ $next->{worker}{expected} }, $next->{id};
    }

    return;
}

# Returns false if the ticket gets no place.

sub add {
    my ($ticket, $kind) = @_;

    $served{ $ticket->{group} } //= ++$gate{turn};

    if ($kind eq 'n' && number_of('waiting') >= $gate{places}) {
        grant();

        return 0 if number_of('waiting')
                    >= $gate{places} * (number_of(waiting => $ticket->{group}) ? 1 : 2);
    }

    my $is_alone = !number_of('waiting');

    push @tickets, $ticket;
    grant() if $is_alone && $kind ne 'r';

    return 1;
}

sub expire {
    my ($now) = @_;

    for my $worker (grep { $_->{lease} && $_->{lease} <= $now } @{ $gate{workers} }) {
        @tickets = grep { $_->{worker} != $worker } @tickets;
        @$worker{qw/lease expected/} = (0, []);
        $seen{expiry}++;
    }

    return;
}

sub hold {
    my ($now) = @_;

    $gate{hold} = $now + 1500 if $gate{hold} <= $now;

    return;
}

sub interrupt {
    my ($now, $connect_failed) = @_;

    $gate{failed} = $now if $connect_failed;

    if ($connect_failed || $gate{hold} > $now || $gate{pause} > $now) {
        $gate{interrupted} = $now;

    } elsif (!number_of('waiting') && number_of('running') < $gate{limit}
             && $now - $gate{failed} >= 1500)
    {
        $seen{recovery}++ if $gate{interrupted};
        $gate{interrupted} = 0;
    }

    return;
}

# Returns whether the worker is idle.

sub renew {
    my ($worker, $now, $has_changes) = @_;

    my $is_idle = !$has_changes && !@tickets && $gate{hold} <= $now;

    @$worker{qw/renewed lease/} = $is_idle ? (0, $now + 90_000) : ($now, $now + 6000);
    expire($now) if $gate{hold} <= $now;
    $seen{idleness} += $is_idle;

    return $is_idle;
}

sub new_ticket {
    my ($worker, $state, $group) = @_;

    return { worker => $worker, state => $state, id => ++$last_id,
             group => $group // pick(qw/a a a b b c d e/) };
}

sub name_of { my ($ticket) = @_; return ticket(@$ticket{qw/group id/}) }

# One call.  Returns what differs from the model, or nothing.

sub call {
    my ($worker) = @_;

    my $now = now_ms();
    my $replaces = !$worker->{lease} || rand() < 0.05;
    my @own = shuffle grep { $_->{worker} == $worker } @tickets;
    my @finished = $replaces ? () : grep { rand() < ($_->{state} eq 'running' ? 0.4 : 0.05) } @own;
    my @kept = $replaces ? map { new_ticket($worker, @$_{qw/state group/}) } @own : ();
    my @added = ((map { [ $_, 'r' ] } grep { $_->{state} eq 'running' } @kept),
                 (map { [ $_, 'w' ] } grep { $_->{state} eq 'waiting' } @kept),
                 map { [ new_ticket($worker, 'waiting'), 'n' ] } 1 .. $gate{load} * pick(0, 1, 1, 2, 5));
    my $connect_failed = rand() < 0.03 ? 1 : 0;

    my $reply = $worker->sync(replaces => $replaces ? 1 : 0, finish => [ map { name_of($_) } @finished ],
                              add => [ map { $_->[1] . name_of($_->[0]) } @added ],
                              connect_failed => $connect_failed);

    hold($now) if $now - $gate{seen} >= 3000
                  && ($replaces && $worker->{has_called} || number_of('running'));
    interrupt($now, $connect_failed);
    $worker->{expected} = [] if $replaces;

    my $is_idle = ($replaces || $now - $worker->{renewed} >= 500)
                  && renew($worker, $now, @finished + @added);
    my %gone = map { $_ => 1 } $replaces ? @own : @finished;

    @tickets = grep { !$gone{$_} } @tickets;
    $gate{seen} = $now if !$is_idle;
    $gate{is_open} = $gate{hold} <= $now && $gate{pause} <= $now;
    $worker->{has_called} = 1;

    my @rejected = map { $_->[0]{id} } grep { !add(@$_) } @added;

    grant();
    delete @served{ grep { !number_of(running => $_) && !number_of(waiting => $_) } keys %served };

    my @granted = splice @{ $worker->{expected} };
    my $expected = "1, granted @granted, rejected @rejected, counts "
                   . join ' ', map { number_of($_) } qw/running waiting/;
    my $got = "$reply->{accepted}, granted @{ $reply->{granted} }, rejected @{ $reply->{rejected} }, "
              . "counts @{ f('gate_list', 'app') }[5, 6]";

    $expected .= ", interrupted $gate{interrupted}, idle " . !!$is_idle;
    $got .= ", interrupted $reply->{interrupted_at}, idle " . ($reply->{next} == 30_000);
    $seen{grant} += @granted;
    $seen{rejection} += @rejected;

    return $got eq $expected ? () : "got $got; expected $expected";
}

sub change {
    my $pause = pick('', '', 0, 0, 700);

    @gate{qw/limit group_limit places/} = (pick(1, 2, 3, 8), pick(0, 0, 1, 2), pick(1, 3, 20));
    $gate{pause} = $pause && now_ms() + $pause if length $pause;
    hold(now_ms()) if $pause && now_ms() - $gate{seen} >= 1500;

    return f('gate_update', 'app', @gate{qw/limit group_limit places/}, $pause);
}

sub history {
    my @workers = map { NgxQueues::GateWorker->new($_, expected => []) } qw/a b c/;

    $r->call('FLUSHALL');
    @tickets = %served = ();
    %gate = (workers => \@workers, limit => 2, group_limit => 0, places => 1000, pause => 0,
             turn => 0, seen => now_ms(), hold => now_ms() + 1500, failed => 0, load => 1);

    my @alive = @workers;

    for my $step (1 .. 200) {
        my ($problem) = call(pick(@alive));

        ($problem) = NgxQueues::Check::check($r) if !$problem && $step % 50 == 0;

        return "step $step: $problem" if $problem;

        $gate{load} = pick(0, 1, 1) if rand() < 0.04;
        change() if rand() < 0.05;
        @alive = (shuffle @workers)[ 0 .. pick(0, 1, 2, 2) ] if rand() < 0.04;
        advance(rand() < 0.01 ? 7 : pick(0, 0, 0.125, 0.25, 1));
    }

    return '';
}

is(history(), '', "history $_") for 1 .. (($ENV{MODEL_HISTORIES} // 100) + 4) / 5;
ok($seen{$_}, "the histories include: $_") for qw/grant rejection expiry idleness recovery/;

done_testing;
