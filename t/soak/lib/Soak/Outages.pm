package Soak::Outages;

# Soak::Faults for the spool. An outage lasts until every affected sender is spooled,
# and the other shards' senders must reach Redis meanwhile. Further kinds:
#
#     crash      a primary is killed, and restarts from its AOF
#     stall      a primary is paused, and then runs the calls that have timed out
#     failover   a primary that is ahead of its replicas is killed, and one is promoted
#
# Each takes a fault of nginx, which happens in the outage and again when the replay
# begins. Further options: webhooks (Soak::Webhooks), flows, and on_outage (a function).

use strict;
use warnings;

use parent 'Soak::Faults';

use NgxQueues::Wait;

use Soak::Failover;
use Soak::Journal 'now';

sub expect_all {
    my ($self, $outcome, @flows) = @_;

    return wait_for(sub { $self->{webhooks}->all_are($outcome, @flows) }, 60)
           || die "not all requests are $outcome: @{[ map { $_->{name} } @flows ]}\n";
}

sub primary_of {
    my ($self, $flow) = @_;

    my $redis = $self->{server}->redis;

    return $redis->can('owner') ? $redis->owner("ngxq:{$flow->{project}}") : ($redis->primaries)[0];
}

sub outage {
    my ($self, $kind, $fault, $break, $repair) = @_;

    my @flows = @{ $self->{flows} };
    my $primary = $self->primary_of($flows[rand @flows]);
    my $begin = now;
    my (@affected, @others);

    push @{ $self->primary_of($_) == $primary ? \@affected : \@others }, $_ for @flows;

    $break->($primary);
    $self->expect_all(spooled => @affected);
    $self->{on_outage}->(@affected);
    $self->$fault;
    $self->rest(1 + rand 2);
    $self->expect_all(spooled => @affected);
    $self->expect_all(stored => @others);

    my ($oldest) = glob "$affected[rand @affected]{folder}/*";

    $repair->($primary);
    wait_for { !-e $oldest } 60 or die "the replay does not begin\n";
    $self->$fault;
    $self->expect_all(stored => @flows);

    return $self->done($kind => $begin);
}

sub crash {
    my ($self, $fault) = @_;

    return $self->outage(crash => $fault, sub { shift->kill }, sub { shift->start });
}

sub stall {
    my ($self, $fault) = @_;

    return $self->outage(stall => $fault, sub { shift->stop }, sub { shift->cont });
}

sub failover {
    my ($self, $fault) = @_;

    my $redis = $self->{server}->redis;

    $self->outage(failover => $fault, sub {
        my ($primary) = @_;
        my @replicas = $redis->replicas_of($primary);

        cut_replication($redis, $primary, @replicas);
        $self->rest(0.5);
        $primary->kill;
        allow_replication(@replicas);
    }, sub { $redis->fail_over(shift); $redis->start });

    return restore($redis);
}

1;
