package NgxQueues::RedisSentinel;

# A private primary with replicas (default: 1) and sentinels, which know it as
# "queues". It has the options and methods of NgxQueues::RedisTopology, and:
#
#     sentinels            how many (default: 3)
#     quorum               (default: a majority)
#     sentinel_password    the sentinels' own password
#     guarded              1: start runs queues-await-failover for each server
#
#     $redis->primary;                   according to the sentinels
#     $redis->sentinels;                 NgxQueues::RedisServer objects
#     $redis->fail_over;                 SENTINEL FAILOVER, whether the primary
#                                        runs or not; returns the new primary
#     $redis->await_promotion($replica, @sentinels);
#                                        lets these sentinels notice that they
#                                        have lost the primary
#     $redis->reset_sentinel($sentinel); SENTINEL RESET; waits until it has
#                                        found replicas again
#     $redis->guard($node, %env);        runs queues-await-failover for that
#                                        server: an NgxQueues::AwaitFailover
#     $redis->start_after($run, $node, @options);
#                                        starts it when that run has succeeded

use strict;
use warnings;

use parent 'NgxQueues::RedisTopology';

use Digest::SHA 'sha1_hex';
use List::Util qw/all first/;

use NgxQueues::AwaitFailover;
use NgxQueues::Process 'spurt';
use NgxQueues::Wait;

sub mode { 'sentinel=queues' }
sub sentinels { @{ $_[0]{monitors} } }
sub running_sentinels { grep { $_->running } $_[0]->sentinels }
sub address { join ' ', map { $_->tcp_address } $_[0]->sentinels }
sub primaries { grep { $_->running } $_[0]->primary }
sub client { shift->primary->client(@_) }
sub cli { shift->primary->cli(@_) }

sub create {
    my ($self) = @_;

    my ($primary, @replicas) = map { $self->new_member }
        0 .. $self->{replicas} // 1;

    $self->{primary} = $primary;
    $self->{monitors} = [ map {
        $self->new_server(password => $self->{sentinel_password},
                          config => ['--sentinel'])
    } 1 .. $self->{sentinels} // 3 ];

    $primary->start;
    $_->start('--replicaof', endpoint($primary)) for @replicas;
    $self->synced;

    for my $sentinel ($self->sentinels) {
        $sentinel->{file} = $sentinel->dir . '/sentinel.conf';
        spurt($sentinel->{file}, $self->sentinel_config($sentinel, @replicas));
        $sentinel->start;
    }

    $self->settle;
}

sub new_member {
    my ($self) = @_;

    return $self->new_node($self->{hostnames}
                           ? qw/--replica-announce-ip localhost/ : ());
}

sub endpoint { ($_[0]{host}, $_[0]->client_port) }

# Listing the replicas and the other sentinels saves seconds of discovery.

sub sentinel_config {
    my ($self, $sentinel, @replicas) = @_;

    my $quorum = $self->{quorum} // 1 + int($self->sentinels / 2);

    return join '', map { "sentinel @$_\n" }
        [ 'myid', sha1_hex($sentinel->dir) ],
        $self->{hostnames}
            ? (['resolve-hostnames yes'], ['announce-hostnames yes']) : (),
        [ 'monitor queues', endpoint($self->{primary}), $quorum ],
        [ 'down-after-milliseconds queues', $self->{down_after} ],
        ['failover-timeout queues 5000'],
        defined $self->{password} ? ["auth-pass queues $self->{password}"] : (),
        (map { [ 'known-replica queues', endpoint($_) ] } @replicas),
        map { [ 'known-sentinel queues 127.0.0.1', $_->client_port,
                sha1_hex($_->dir) ] } grep { $_ != $sentinel } $self->sentinels;
}

sub primary_port {
    my ($sentinel) = @_;

    return $sentinel->command(qw/SENTINEL GET-MASTER-ADDR-BY-NAME queues/)->[1];
}

sub primary {
    my ($self) = @_;

    if (my ($sentinel) = $self->running_sentinels) {
        my $port = primary_port($sentinel);

        $self->{primary} = first { $_->client_port == $port } $self->nodes;
    }

    return $self->{primary};
}

# Waits until the sentinels agree on a running primary.

sub settle {
    my ($self) = @_;

    wait_for {
        my $primary = $self->primary;

        $primary->running && all { primary_port($_) == $primary->client_port }
            $self->running_sentinels
    } 60 or die "the sentinels do not agree:\n",
        map { $_->log } $self->sentinels;

    $self->synced;
}

# A former primary comes back as a replica. The sentinels would take 8 s for it.

sub start {
    my ($self) = @_;

    my $primary = $self->primary;

    for my $node (grep { !$_->running } $self->nodes) {
        my @role = $node == $primary ? () : ('--replicaof', endpoint($primary));

        $self->{guarded} ? $self->start_after($self->guard($node), $node, @role)
                         : $node->start(@role);
    }

    $self->settle;
}

sub guard {
    my ($self, $node, %env) = @_;

    return NgxQueues::AwaitFailover->new(
        [ $node, grep { $_ != $node } $self->nodes ], %env);
}

sub start_after {
    my ($self, $run, $node, @options) = @_;

    $run->status == 0 or die "the server may not start:\n", $run->log, "\n";

    return $node->start(@options);
}

sub fail_over {
    my ($self) = @_;

    my $old = $self->primary;
    my ($sentinel) = $self->running_sentinels;

    # rejected until the sentinel has a replica's state, and while in progress

    wait_for {
        return 1 if $self->primary != $old;

        $sentinel->client->call(qw/SENTINEL FAILOVER queues/);
        return 0;
    } 60 or die "no failover:\n", $sentinel->log;

    $self->settle;

    return $self->primary;
}

# The timeout is short only meanwhile, so that a stall causes no other failover.

sub await_promotion {
    my ($self, $replica, @sentinels) = @_;

    my @down_after = qw/SENTINEL SET queues down-after-milliseconds/;

    $_->command(@down_after, 3000) for @sentinels;

    my $promoted = wait_for { $replica->is_primary } 90;

    $_->command(@down_after, $self->{down_after}) for @sentinels;

    return $promoted;
}

sub reset_sentinel {
    my ($self, $sentinel) = @_;

    $sentinel->command(qw/SENTINEL RESET queues/);

    wait_for { @{ $sentinel->command(qw/SENTINEL REPLICAS queues/) } } 60
        or die "the sentinel finds no replica:\n", $sentinel->log;
}

sub attach {
    my ($self, $spare, $primary) = @_;

    $spare->command(REPLICAOF => endpoint($primary));
}

1;
