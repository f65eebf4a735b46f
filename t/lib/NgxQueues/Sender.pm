package NgxQueues::Sender;

# Sends numbered messages to an NgxQueues::Queue and records the accepted ones,
# to look for them after a failover.

use strict;
use warnings;

use List::Util 'max';
use Test::More;
use Time::HiRes qw/time sleep/;

use NgxQueues::Shards qw/send_status start_send/;
use NgxQueues::Wait;

# Longer than a worker needs to count a new replica, or to release a missing one.

my $REACTION_SECONDS = 5;

sub new {
    my ($class, $queue) = @_;

    return bless { queue => $queue, sent => 0, accepted => [] }, $class;
}

sub queue { return $_[0]{queue} }
sub accepted { return scalar @{ $_[0]{accepted} } }

# Sends one message and returns the status.

sub attempt {
    my ($self) = @_;

    my $body = 'message ' . ++$self->{sent};
    my $status = send_status($self->{queue}, body => $body);

    push @{ $self->{accepted} }, $body if $status == 201;

    return $status;
}

# Each sender sends ten messages a second that do not wait for each other, until
# the function returns true. It gets the seconds so far. Returns the numbers of
# "accepted" and "failed" sends and the "longest" response time, by sender.

sub steadily {
    my ($senders, $is_done) = @_;

    my $start = time;
    my @results = map { +{ accepted => 0, failed => 0, longest => 0 } } @$senders;
    my (@pending, $has_ended);

    while (!$has_ended || @pending) {
        $has_ended ||= $is_done->(time - $start);
        die "the traffic does not end\n" if time - $start > scaled(120);

        for my $i ($has_ended ? () : keys @$senders) {
            my $body = 'message ' . ++$senders->[$i]{sent};

            push @pending, [ $i, $body, time, start_send($senders->[$i]{queue}, $body) ];
        }

        sleep 0.1;

        for my $send (splice @pending) {
            my ($i, $body, $sent_at, $request) = @$send;

            if (!$request->answered) {
                push @pending, $send;
                next;
            }

            my $is_accepted = $request->result->{status} == 201;

            push @{ $senders->[$i]{accepted} }, $body if $is_accepted;
            $results[$i]{ $is_accepted ? 'accepted' : 'failed' }++;
            $results[$i]{longest} = max $results[$i]{longest}, time - $sent_at;
        }
    }

    return @results;
}

sub is_accepted {
    my ($self, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    return ok(wait_for(sub { $self->attempt == 201 }, 60), $name);
}

sub stays_rejected {
    my ($self, $name) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    my $end = time + $REACTION_SECONDS;
    my %statuses;

    while (!%statuses || time < $end) {
        $statuses{ $self->attempt }++;
        sleep 0.2;
    }

    return is(join(' ', sort keys %statuses), 503, $name);
}

# Once the old primary is a replica, whatever can be received is on the new one.

sub lost_nothing {
    my ($self, $old_primary) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    wait_for { !$old_primary->is_primary } 60;

    return $self->has_everything;
}

sub has_everything {
    my ($self) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    $self->is_accepted('sends resume on the new primary');

    my %stored = map { $_->{body} => 1 } $self->{queue}->drain;

    return is(join(', ', grep { !$stored{$_} } @{ $self->{accepted} }), '',
              'which has every accepted message');
}

1;
