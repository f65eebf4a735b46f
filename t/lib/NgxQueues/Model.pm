package NgxQueues::Model;

# A small model of the contract: what queues with dead-letter queues have to do,
# whatever Redis does.  Time is in seconds since the model began, and passes by
# whole 5 minutes; visibility ends between two of these.
#
# A message is known by its body.  sent, due, ends, last: moments; count,
# token; group and seq on FIFO queues; source: the queue it was dead-lettered
# from; first: when it was first received, as Redis says it; reason: what a
# worker reported of this delivery; fatal: a worker dead-lettered it; cause: its
# reason as a dead letter; failure: its last reason; final: it would expire before
# its retry; waits: when its wait for a retry starts; jitter: how far the real
# end can be from ends; is_last: no retry follows; uncounted: its attempt is not
# yet among the failed ones; timeout: when the timeout of a receive under a policy ends;
# overruns: it is past its retention.
#
# A queue's policy has delays that stay between two steps of time with any jitter.

use strict;
use warnings;

use constant HOLD => 43200;


sub new { bless { now => 0, queues => {}, order => 0, gone => [] }, shift }

sub queue {
    my ($self, $name, %o) = @_;

    return $self->{queues}{$name} if !%o;
    return $self->{queues}{$name} = { name => $name, list => [], seq => {},
                                      keys => {}, gen => 1, delay => 0,
                                      mrc => 0, dlq => undef, %o };
}


sub pass {
    my ($self, $seconds) = @_;

    $self->{now} += $seconds;
    $self->expire($_) for values %{ $self->{queues} };
}

sub expire {
    my ($self, $q) = @_;

    my $dead_letters = $q->{dlq} && ($q->{policy} || !$q->{follows_sqs});
    my (@left, @expired);

    # In a standard queue that dead-letters at expiry, a running attempt may finish.
    for my $m (@{ $q->{list} }) {
        $m->{overruns} = $m->{sent} + $q->{ret} <= $self->{now};

        my $may_finish = $dead_letters && !$q->{fifo}
                         && $self->state($q, $m) eq 'flying' && !$self->is_waiting($m);

        push @{ $m->{overruns} && !$may_finish ? \@expired : \@left }, $m;
    }

    # bury() moves these
    $q->{expiring} = [ grep { $dead_letters && !$_->{source} } @expired ];

    $q->{totals}{expired} += @{ $q->{list} } - @left - @{ $q->{expiring} };
    @{ $q->{list} } = @left;
}


# what became of its messages since it was made or purged
sub totals {
    my ($self, $q) = @_;

    return join ' ', map { $_ // 0 }
                     @{ $q->{totals} }{qw(sent acknowledged expired dead failed)};
}


sub is_exhausted {
    my ($q, $m) = @_;

    return $q->{dlq} && ($m->{fatal} || $m->{final} || $m->{count} >= $q->{mrc});
}


# what state a message is in: delayed, flying, visible, dead (it has to go)
sub state {
    my ($self, $q, $m) = @_;
    my $now = $self->{now};

    return 'flying' if defined $m->{ends} && $m->{ends} > $now;
    return 'delayed' if !$m->{taken} && $m->{due} > $now;
    return 'visible' unless is_exhausted($q, $m);

    # a FIFO dead letter waits for the earlier messages of its group
    for my $other ($q->{fifo} ? @{ $q->{list} } : ()) {
        last if $other == $m;
        return 'visible' if $other->{group} eq $m->{group}
            && (!is_exhausted($q, $other) || ($other->{ends} // 0) > $now);
    }

    return 'dead';
}

sub in {
    my ($self, $q, $state) = @_;

    return grep { $self->state($q, $_) eq $state } @{ $q->{list} };
}

sub counts {
    my ($self, $q) = @_;

    return join ' ', map({ my @l = $self->in($q, $_); scalar @l }
                         qw(visible flying delayed)), scalar $self->retrying($q);
}

sub retrying {
    my ($self, $q) = @_;

    return grep { $self->is_waiting($_) } @{ $q->{list} };
}

# A failed attempt counts once: with its reason, or else when the message is
# redelivered or dead-lettered.
sub count_attempt {
    my ($self, $q, $m) = @_;

    $q->{totals}{failed}++ if delete $m->{uncounted};
}


# The bounds of the oldest message's age; -1: none.  While a queue has scheduled
# messages, a delayed one counts from its due time or its first receive.  That is
# sampled among many in flight, and may go on after the last scheduled one left.
sub age {
    my ($self, $q) = @_;
    my ($least, $most, $now) = (-1, -1, $self->{now});
    my $has_scheduled = grep { $_->{due} - $_->{sent} > 900 } @{ $q->{list} };
    my $is_sampled = (grep { $_->{taken} } @{ $q->{list} }) > 100;

    for my $m (@{ $q->{list} }) {
        my ($low, $high) = ($now - $m->{sent}) x 2;

        if ($m->{due} && $q->{had_scheduled}) {
            $low = !$m->{taken} ? $now - $m->{due}
                 : $is_sampled  ? -1
                 : $m->{count}  ? $now - $m->{first_taken} : 0;
            $high = $low if $has_scheduled && !($m->{taken} && $is_sampled);

            # joining a group replaces the due time, so a fair queue estimates
            ($low, $high) = (-1, $now - $m->{sent}) if $q->{fair};
        }

        $least = $low if $low > $least;
        $most = $high if $high > $most;
    }

    return ($least, $most);
}


sub store {
    my ($self, $q, %m) = @_;

    my $m = { sent => $self->{now}, due => 0, count => 0, token => '',
              taken => 0, order => ++$self->{order}, %m };
    $m->{seq} = ++$q->{seq}{ $m->{group} } if $q->{fifo};
    push @{ $q->{list} }, $m;
    $q->{totals}{sent}++;

    return $m;
}

# the message that a key of deduplication stands for, if it is known
sub known {
    my ($self, $q, $key) = @_;
    my $known = $q->{keys}{$key};

    return $known && $self->{now} - $known->{at} < 300 ? $known : undef;
}

sub remember {
    my ($self, $q, $key, $m, $id) = @_;

    $q->{keys}{$key} = { at => $self->{now}, seq => $m->{seq}, id => $id,
                         gen => $q->{gen} };
}


# moves a message to another queue, where it is new; gone has those of which
# there was a handle
sub move {
    my ($self, $q, $m, $to, %more) = @_;

    push @{ $self->{gone} }, $m if $m->{token} ne '';
    $self->remove($q, $m, $more{source} ? 'dead' : 'moved');
    $self->store($to, body => $m->{body}, group => $m->{group}, %more,
                 cause => $more{source} && ($m->{reason}
                     // 'visibility_timeout' . ($m->{failure} // '')));
}

# it went that way: acknowledged, or as above
sub remove {
    my ($self, $q, $m, $way) = @_;

    $q->{totals}{$way}++;
    @{ $q->{list} } = grep { $_ != $m } @{ $q->{list} };
}

# dead letters go
sub bury {
    my ($self, $q) = @_;

    for my $m (splice @{ $q->{expiring} //= [] }) {
        $self->count_attempt($q, $m) if ($m->{waits} // 0) <= $self->{now};
        $m->{reason} = 'expired' . ($m->{failure} // '');
        $self->move($q, $m, $q->{dlq}, source => $q->{name});
    }

    for my $m (sort { $a->{seq} <=> $b->{seq} } map { $_->{seq} //= 0; $_ }
               $self->in($q, 'dead'))
    {
        $self->count_attempt($q, $m);

        $m->{reason} = 'expired' . ($m->{failure} // '')
            if $m->{overruns} && $m->{token} eq '' && !$m->{fatal};

        if ($m->{overruns} && $m->{source}) {
            push @{ $self->{gone} }, $m if $m->{token} ne '';
            $self->remove($q, $m, 'expired');
        } else {
            $self->move($q, $m, $q->{dlq}, source => $q->{name});
        }
    }
}


sub groups {
    my ($self, $q) = @_;
    my %groups;

    push @{ $groups{ $_->{group} } }, $_ for @{ $q->{list} };
    return map { [ sort { $a->{seq} <=> $b->{seq} } @$_ ] }
           @groups{ sort keys %groups };
}

# per group that has nothing in flight: the messages that may be received, in
# order
sub ready {
    my ($self, $q, $to_receive) = @_;
    my @ready;

    for my $group ($self->groups($q)) {
        next if grep { $self->state($q, $_) eq 'flying' } @$group;

        my @next;

        for my $m (@$group) {
            my $state = $self->state($q, $m);
            last if $state eq 'delayed';
            last if $to_receive && @next && is_exhausted($q, $m);
            push @next, $m if $state eq 'visible';
        }

        push @ready, \@next if @next;
    }

    return @ready;
}


sub take {
    my ($self, $q, $m, $vt, $token) = @_;

    $self->count_attempt($q, $m);
    @$m{qw(taken token last uncounted)} = (1, $token, $self->{now}, 1);
    delete @$m{qw(reason fatal)};
    $m->{first_taken} = $self->{now} if !$m->{count}++;
    $self->extend($q, $m, $vt);
    $m->{timeout} = $self->{now} + $vt if $q->{policy};
}

# A batch of a standard queue gets its delays by the settings at its split.
sub plan_again {
    my ($self, $q, $m) = @_;
    my $timeout = $m->{timeout} // return;

    $self->extend($q, $m, $timeout - $self->{now});
    $m->{timeout} = $timeout;
}

sub extend {
    my ($self, $q, $m, $vt, $has_failed) = @_;
    my $end = $m->{last} + HOLD;

    $m->{ends} = $self->{now} + $vt;
    $m->{ends} = $end if $m->{ends} > $end;
    @$m{qw(waits final jitter)} = ($has_failed ? $self->{now} : $m->{ends}, 0, 0);
    $m->{is_last} = is_exhausted($q, $m);
    $m->{ends} = $self->{now} if $has_failed && $m->{is_last};
    $self->count_attempt($q, $m) if $has_failed;
    delete $m->{timeout};

    if ($q->{policy} && !$m->{is_last}) {
        my $delay = $q->{policy}[ $m->{count} - 1 ] // $q->{policy}[-1];

        $m->{ends} += $delay;
        $m->{jitter} = $delay / 5;
    }

    if ($q->{dlq} && $m->{ends} > $m->{waits}
        && $m->{ends} >= $m->{sent} + $q->{ret})
    {
        @$m{qw(ends final)} = ($m->{waits}, !$m->{is_last});
    }
}

sub is_waiting {
    my ($self, $m) = @_;

    return defined $m->{ends} && $m->{ends} > $self->{now}
           && $m->{waits} <= $self->{now} && !$m->{is_last};
}

sub postpone {
    my ($self, $q, $m, $seconds) = @_;

    $self->give_back($m);
    @$m{qw(waits ends jitter is_last)} = ($self->{now}, $self->{now} + $seconds, 0, 0);
    @$m{qw(ends final)} = ($self->{now}, 1)
        if $q->{dlq} && $m->{ends} >= $m->{sent} + $q->{ret};
}

sub give_back {
    my ($self, $m) = @_;

    $m->{count}--;
    @$m{qw(token ends final reason)} = ('', undef, $m->{overruns}, undef);
    delete @$m{qw(uncounted timeout)};
}


# redrives; returns how many messages move
sub redrive {
    my ($self, $q, $dest) = @_;
    my $n = 0;

    my $to = sub {
        my ($m) = @_;
        return $dest // ($m->{source} && $self->{queues}{ $m->{source} });
    };

    if (!$q->{fifo}) {
        for my $m ($self->in($q, 'visible')) {
            my $where = $to->($m) or next;
            $self->move($q, $m, $where);
            $n++;
        }

        return $n;
    }

    for my $group ($self->ready($q)) {
        for my $m (@$group) {
            my $where = $to->($m) or last;
            $self->move($q, $m, $where);
            $n++;
        }
    }

    return $n;
}


1;
