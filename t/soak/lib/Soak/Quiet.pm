package Soak::Quiet;

# Endpoints that get an event every 5 to 60 seconds. Each keeps its idle
# connections, closes them in one of several ways, or drops them silently as a
# firewall does. Every event must arrive once, in its first attempt. A part of
# t/soak/push.

use strict;
use warnings;

use List::Util qw/all max/;
use Time::HiRes qw/sleep time/;

use NgxQueues::Wait qw/scaled wait_for/;

my @ENDS = qw/keep close fin reset 408 drop/;
my $HOSTS_EACH = 12;

# In seconds
my @IDLE_LIMITS = (5, 15, 30);
my $CLOSE_DELAY = 0.3;      # a request within it crosses the endpoint's close
my $PROBATION = 2;          # until nginx gives up on a dropped connection
my $SLACK = 2;              # for TCP's timers, which are coarse
my $KEPT = 55;              # nginx's own idle limit
my $KEPT_TUNNEL = 4;        # the same through a proxy

sub new {
    my ($class, %options) = @_;

    return bless { %options }, $class;
}

sub run {
    my ($self) = @_;

    my @hosts;

    for my $end (@ENDS) {
        push @hosts, map { $self->add_host($end, $_) } (@IDLE_LIMITS) x $HOSTS_EACH;
    }

    my @events = sort { $a->{due} <=> $b->{due} } map { $self->schedule($_) } @hosts;

    $self->{say}->(sprintf '%d events for %d quiet endpoints', scalar @events, scalar @hosts);

    for my $event (@events) {
        sleep max 0, $event->{due} - time;
        $event->{sent} = time;
        ($event->{id}) = $event->{host}{subscription}->send('x' x 200);
    }

    wait_for { all { $_->{subscription}->counts eq '0 0 0' } @hosts } 60
        or $self->{problem}->(rest => 'messages for the quiet endpoints stay in their queues');

    $self->judge(@events);
    $_->{subscription}->delete for @hosts;

    return;
}

sub add_host {
    my ($self, $end, $limit) = @_;

    my $name = 'quiet' . ++$self->{serial} . '.example.com';
    my $subscription = $self->{push}->subscribe(host => $name,
        queue => { client => $self->{push}->client });

    $subscription->on({ idle => $limit, idle_end => $end, idle_delay => $CLOSE_DELAY })
        if $end ne 'keep';

    return { name => $name, end => $end, limit => $limit, subscription => $subscription };
}

# Every third pause, on average, ends just as the endpoint closes.

sub schedule {
    my ($self, $host) = @_;

    my $begin = time;
    my @events;

    for (my $offset = rand 10; $offset < $self->{seconds}; ) {
        push @events, { host => $host, due => $begin + $offset };
        $offset += rand(3) < 1 ? $host->{limit} + rand $CLOSE_DELAY : 5 + rand 55;
    }

    return @events;
}

sub judge {
    my ($self, @events) = @_;

    my $endpoint = $self->{push}->endpoint;
    my (%arrivals, %last_use, %connections);

    for my $request ($endpoint->requests) {
        my $idle = $request->{time} - ($last_use{ $request->{connection} } // $request->{time});

        $last_use{ $request->{connection} } = $request->{time};
        push @{ $arrivals{ $_->{messageId} } },
            { time => $request->{time}, idle => $idle, attempt => $_->{receiveCount} }
            for @{ $request->{json}{messages} };
    }

    $_->{arrivals} = $arrivals{ $_->{id} } // [] for @events;

    my %end_of = map { $_->{host}{name} => $_->{host}{end} } @events;

    push @{ $connections{ $end_of{ $_->{sni} } } }, $_ for grep { $_->{sni} } $endpoint->connections;

    printf "\n%-8s %7s %11s %12s %14s %10s\n",
        'idle end', 'events', 'handshakes', 'old, reused', 'had to resend', 'slowest';

    for my $end (@ENDS) {
        $self->judge_end($end, [grep { $_->{host}{end} eq $end } @events], $connections{$end} // []);
    }

    print "\n";

    return;
}

sub judge_end {
    my ($self, $end, $events, $connections) = @_;

    my $problem = $self->{problem};
    my $kept = $self->{proxy} ? $KEPT_TUNNEL : $KEPT;
    my $reused = 0;
    my @delays;

    for my $event (@$events) {
        my ($arrival, @repeats) = @{ $event->{arrivals} };
        my $name = "$event->{id} for $event->{host}{name} ($end after $event->{host}{limit} s)";

        if (!$arrival) {
            $problem->(lost => "$name did not arrive");
            next;
        }

        $problem->(doubled => "$name arrived again") if @repeats;
        $problem->(attempt => "$name took $arrival->{attempt} attempts") if $arrival->{attempt} > 1;
        $problem->(idle => "$name came on a connection that was idle for $arrival->{idle} s")
            if $arrival->{idle} > $kept + scaled(1);

        $reused++ if $arrival->{idle} >= 5;
        push @delays, $arrival->{time} - $event->{sent};
    }

    # Requests that crossed a close, or that waited on a dropped connection

    my $resent = $end eq 'drop' ? grep { $_ >= $PROBATION } @delays
                                : grep { $_->{discarded} } @$connections;
    my $slowest = max 0, @delays;

    printf "%-8s %7d %11d %12d %14d %8.2f s\n",
        $end, scalar @$events, scalar @$connections, $reused, $resent, $slowest;

    $problem->(slow => "$end: an event took $slowest s")
        if $slowest > ($end eq 'drop' ? $PROBATION : $CLOSE_DELAY) + scaled($SLACK);

    # nginx closes a tunnel before any of these endpoints would.

    return if $self->{proxy};

    $problem->(untested => "$end: no old connection was reused") if !$reused;
    $problem->(untested => "$end: no request had to be resent")
        if $end ne 'keep' && !$resent;

    return;
}

1;
