package NgxQueues::GroupOrder;

# The rules for the order of a fair queue's groups, for a model. A history has fewer than
# 1,000 turns, so the group with the fewest running jobs goes first.
#
# $deliverable and $running are counts by group, before the receive. Each received message has
# its body, turn (its group, or "_" if it shares the turn of those without one) and has_slot.

use strict;
use warnings;

use List::Util qw/max min/;

use NgxQueues::Groups 'priority_of';

# Receives after which a group that is not busier than the others must have had a turn. There
# are five groups, and one that joins can tie with the last.
my $PATIENCE = 6;

sub new { return bless { passed_over => {}, may_lead => {} }, shift }
sub is_tenant { return $_[0] !~ /\A_/ && !priority_of($_[0]) }

# After a change of the scores that is no turn, each of these groups may go first once.

sub disturb {
    my ($self, @groups) = @_;

    $self->{passed_over} = {};
    $self->{may_lead}{$_} = 1 for @groups;

    return;
}

sub check_priorities {
    my ($self, $deliverable, @got) = @_;

    my %left = %{$deliverable};

    for my $message (@got) {
        my $highest = max(map { priority_of($_) } grep { $left{$_} } keys %left);

        die "$message->{body} overtakes priority $highest\n" if priority_of($message->{body}) < $highest;
        die "$message->{body} has skipped its level\n" if priority_of($message->{body}) > $highest;
        $left{ $message->{turn} }--;
    }

    return;
}

sub check_turns {
    my ($self, $deliverable, $running, @got) = @_;

    my %served = map { $_->{turn} => 1 } @got;
    my $had_turn = !@got || !priority_of($got[-1]{body});
    my $fewest = min(map { $running->{$_} } grep { is_tenant($_) } keys %{$deliverable});
    my %passed_over;

    for my $group (grep { !$served{$_} } keys %{$deliverable}) {
        $passed_over{$group} = ($self->{passed_over}{$group} // 0)
                               + ($had_turn && (!is_tenant($group) || $running->{$group} == $fewest));

        die "group $group starves\n" if $passed_over{$group} > $PATIENCE;
    }

    $self->{passed_over} = \%passed_over;

    return;
}

# No tenant gets a job while another one with fewer running jobs waits.

sub check_running {
    my ($self, $deliverable, $running, @got) = @_;

    my (%taken, %slots);

    for my $message (grep { is_tenant($_->{turn}) } @got) {
        $taken{ $message->{turn} }++;
        $slots{ $message->{turn} }++ if $message->{has_slot};
    }

    my @waiting = grep { is_tenant($_) && $deliverable->{$_} > ($taken{$_} // 0) } sort keys %{$deliverable};

    for my $group (sort keys %taken) {
        next if delete $self->{may_lead}{$group} && $taken{$group} == 1;

        my $before_last = $running->{$group} + ($slots{$group} // 0) - 1;

        die "group $group gets a job with $before_last running, ahead of $_\n"
            for grep { $running->{$_} + ($taken{$_} // 0) < $before_last } @waiting;
    }

    return;
}

1;
