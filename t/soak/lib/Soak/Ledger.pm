package Soak::Ledger;

# Checks the journals of Soak::Clients and Soak::Sink. Soak::Judge does not fit
# a failover, which may undo receives and acknowledgements.
#
# A "failover" record spans the time from a fault until Redis can serve again.
# Its items are the affected queues. With "stale", the old primary may serve for
# that many more seconds, and the acknowledgements that it takes are undone.

use strict;
use warnings;

use List::Util qw/any first max/;

use Soak::Journal;

sub new {
    my ($class, @records) = @_;

    my $self = bless { map { $_ => [] } qw/send recv ack push failover/ },
        $class;

    for my $record (@records) {
        $record->{queue} //= $record->{path} =~ s{^/}{}r if $record->{path};
        push @{ $self->{ $record->{event} } }, $record;
    }

    for my $send (grep { $_->{status} eq '201' } @{ $self->{send} }) {
        for my $item (@{ $send->{items} }) {
            my ($key, undef, undef, $group) = split /:/, $item;

            push @{ $self->{accepted} }, { key => $key, send => $send,
                                           group => $group };
        }
    }

    my $position = 0;

    for my $record (@{ $self->{recv} }, @{ $self->{push} }) {
        for my $item (@{ $record->{items} }) {
            my ($key, undef, $exact) = split /:/, $item;

            push @{ $self->{deliveries}{$key} },
                { record => $record, exact => $exact, position => ++$position };
        }
    }

    return $self;
}

sub accepted { @{ $_[0]{accepted} || [] } }
sub deliveries { @{ $_[0]{deliveries}{ $_[1] } || [] } }
sub lost { grep { !$_[0]->deliveries($_->{key}) } $_[0]->accepted }
sub repeated { grep { $_[0]->deliveries($_->{key}) > 1 } $_[0]->accepted }

sub failed {
    my ($self) = @_;

    return grep { $_->{status} !~ /^2\d\d\z/ }
        map { @$_ } @$self{qw/send recv ack/};
}

# Whether the queue's shard was failing over at some time in the interval.

sub failing_over {
    my ($self, $queue, $from, $to) = @_;

    return any { $_ eq $queue } map { @{ $_->{items} } }
        grep { $_->{begin} <= $to && $from <= $_->{end} }
        @{ $self->{failover} };
}

sub may_be_undone {
    my ($self, $ack, $until) = @_;

    return any { $_ eq $ack->{queue} } map { @{ $_->{items} } } grep {
        $_->{begin} <= $until && $ack->{begin} <= $_->{end} + ($_->{stale} // 0)
    } @{ $self->{failover} };
}

# Requests may return 503 until $grace seconds after a promotion.

sub problems {
    my ($self, $grace) = @_;

    my (@problems, %previous);

    my $report = sub {
        my ($kind, $record, $key) = @_;

        push @problems, "$kind: " . Soak::Journal::show($record, $key);
    };

    $report->('lost', @$_{qw/send key/}) for $self->lost;

    for my $message ($self->accepted) {
        my $key = $message->{key};
        my @deliveries = $self->deliveries($key) or next;

        $report->('corrupt', $_->{record}, $key)
            for grep { !$_->{exact} } @deliveries;

        next if !$message->{group};

        my $group = "$message->{send}{queue} $message->{group}";

        $report->('out of order', $deliveries[0]{record}, $key)
            if $deliveries[0]{position} < ($previous{$group} // 0);
        $previous{$group} = $deliveries[0]{position};
    }

    for my $ack (@{ $self->{ack} }) {
        for my $key (@{ $ack->{items} }) {
            $report->('delivered after its ack', $_, $key) for grep {
                $_->{begin} > $ack->{end}
                && !$self->may_be_undone($ack, $_->{end})
            } map { $_->{record} } $self->deliveries($key);
        }
    }

    $report->('failed', $_) for grep {
        $_->{status} ne '503'
        || !$self->failing_over($_->{queue}, $_->{begin} - $grace, $_->{end})
    } $self->failed;

    $report->('unsigned', $_) for grep { !$_->{signed} } @{ $self->{push} };

    return @problems;
}

# Seconds from the promotion until each of the queues had a successful event
# ("send", "recv" or "push") with messages.

sub resumed_after {
    my ($self, $failover, $event, @queues) = @_;

    my @later = grep {
        $_->{end} > $failover->{end} && $_->{status} =~ /^2/ && @{ $_->{items} }
    } @{ $self->{$event} };

    return max map {
        my $queue = $_;
        my $success = first { $_->{queue} eq $queue } @later;

        $success ? $success->{end} - $failover->{end} : 'Inf';
    } @queues;
}

1;
