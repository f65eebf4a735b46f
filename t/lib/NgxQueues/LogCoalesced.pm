package NgxQueues::LogCoalesced;

# An NgxQueues::LogHistory whose pushes, pops and acks run in coalesced calls.
# The model checks each result as if the requests had run one after another.

use strict;
use warnings;

use Exporter 'import';

use parent 'NgxQueues::LogHistory';

our @EXPORT_OK = qw/pack_requests split_replies/;

sub pick { $_[rand @_] }

sub pack_requests {
    return (pack('C*', map { scalar @$_ } @_), map { @$_ } @_);
}

# Returns an array, an error or undef (deferred) for each request.

sub split_replies {
    my @flat = @{ $_[0] };
    my @replies;

    while (@flat) {
        my $head = shift @flat;

        push @replies, ref $head ? $head
                       : $head < 0 ? undef : [splice @flat, 0, $head];
    }

    return @replies;
}

# Runs a method of NgxQueues::LogCalls twice per request: to capture the
# arguments, and to decode that request's part of the coalesced reply.

sub coalesce {
    my ($self, $method, @requests) = @_;

    my $server = $self->{server};
    my $call = \&NgxQueues::LogCalls::f;
    my ($function, @arguments, @replies);

    no warnings 'redefine';

    local *NgxQueues::LogCalls::f = sub {
        return shift @replies if @replies;

        (undef, $function, my @own) = @_;
        push @arguments, \@own;
        die "captured\n";
    };

    for my $request (@requests) {
        eval { $server->$method(@$request) } or $@ eq "captured\n" or die $@;
    }

    $self->note($function, map { substr $_, 0, 40 } @$_) for @arguments;
    @replies = split_replies($call->($server, "${function}_many",
                                     pack_requests(@arguments)));
    $self->{arguments} = \@arguments;

    return map { $server->$method(@$_) } @requests;
}

sub do_push {
    my ($self) = @_;

    local $self->{sizes} = pick([1], [1], $self->{sizes});

    my @pushes = map { $self->batch(0.85, pick(1, 1, 2)) } 1 .. pick(2, 3, 8);

    push @pushes, pick(@pushes) if rand() < 0.2;

    my @results = $self->coalesce(push_ => map { [$_] } @pushes);

    $self->{model}->push_({ groups => $_ }, shift @results) for @pushes;
}

sub do_pop {
    my ($self) = @_;

    my @kinds = map {
        my $group = $self->group;

        +{ queue => pick(@{ $self->{queues} }), group => $group,
           mode => $self->{modes}{$group}, from => $self->{model}{now} - 5000,
           batch => pick(1, 1, 3, 10), partitions => pick(1, 1, 3),
           auto => rand() < 0.2, seconds => pick('', 15),
           rand() < 0.2 ? (lane => pick(@{ $self->{lanes} })) : () }
    } 1 .. pick(1, 1, 3);

    $_->{wait} = pick(0, 1) for @kinds;

    my @pops = map { pick(@kinds) } 1 .. pick(2, 3, 8);
    my @results = $self->coalesce(pop_ => map { [$_] } @pops);

    for my $index (0 .. $#pops) {
        my $result = $results[$index];

        if ($result->{lease} ne '') {
            $result->{lease} = $self->{arguments}[$index][-1];
            push @{ $self->{old} }, $result->{lease};
        }

        $self->{model}->pop_($pops[$index], $result) if $result->{next} != 0;
    }
}

sub do_ack {
    my ($self) = @_;

    my @acks = ($self->acks(8), $self->acks(pick(0, 1))) or return;
    my @results = $self->coalesce(ack => map { [$_->{group}, [$_]] } @acks);

    $self->{model}->ack({ groups => [$_], group => $_->{group} },
                        shift @results, '') for @acks;
}

1;
