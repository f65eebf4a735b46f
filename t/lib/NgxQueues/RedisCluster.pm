package NgxQueues::RedisCluster;

# A private Redis Cluster. It has the options and methods of
# NgxQueues::RedisTopology, and the option "shards" (default: 3). Starting takes
# 2 s, for which Redis keeps a new primary down.
#
# A KEY is a slot number or a key, such as a project's 'ngxq:{org/project}'.
#
#     $cluster->primaries;               running primaries that have slots
#     $cluster->owner(KEY);              the primary of that slot
#     $cluster->project_on($node);       a new project name of organization "o"
#     $cluster->fail_over($primary);     promotes a replica and returns it
#     $cluster->await_promotion($replica, @primaries);
#                                        lets these nodes notice that they have
#                                        lost the replica's primary
#     $cluster->add_shard;               returns a new primary without slots
#     $cluster->move(KEY, $target);      classic migration
#     my $finish = $cluster->begin_move(KEY, $target);
#                                        moves half of the keys
#     $cluster->move_atomically(KEY, $target) if $cluster->has_atomic_move;
#     $cluster->client;                  follows redirects

use strict;
use warnings;
use feature 'state';

use parent 'NgxQueues::RedisTopology';

use Digest::SHA 'sha1_hex';
use List::Util qw/all first uniq/;

use NgxQueues::Process qw/free_port spurt/;
use NgxQueues::RedisClusterClient;
use NgxQueues::Wait;

my $SLOTS = 16384;

sub mode { 'cluster' }
sub address { join ' ', map { $_->tcp_address } @{ $_[0]{seeds} } }

sub client {
    my ($self, %options) = @_;

    return NgxQueues::RedisClusterClient->new($self, %options);
}

# The output of redis-cli, in which the elements of a list are lines.

sub cli {
    my ($self, @command) = @_;

    my $reply = $self->client->call(@command);

    return join("\n", map { $_ // '' } ref $reply eq 'ARRAY' ? @$reply : $reply)
           . "\n";
}

sub create {
    my ($self) = @_;

    my $shards = $self->{shards} // 3;

    my @lines = map {
        $self->new_shard($_, int($SLOTS * ($_ - 1) / $shards) . '-'
                             . (int($SLOTS * $_ / $shards) - 1))
    } 1 .. $shards;

    $self->{seeds} = [ $self->nodes ];
    $self->write_membership($shards, @lines);
    $self->start;
}

sub new_member {
    my ($self) = @_;

    my $bus_port = free_port();

    my $node = $self->new_node(
        qw/--cluster-enabled yes --cluster-require-full-coverage no
           --cluster-allow-replica-migration no
           --cluster-replica-validity-factor 0/,
        '--cluster-port' => $bus_port,
        '--cluster-node-timeout' => $self->{down_after},
        $self->{tls} ? qw/--tls-cluster yes/ : ());

    push @{ $node->{config} }, '--cluster-announce-hostname', $node->{host},
        qw/--cluster-preferred-endpoint-type hostname/
        if $self->{hostnames};

    if (my $network = $self->network) {
        push @{ $node->{config} }, qw/--cluster-announce-ip 127.0.0.1/;
        $network->relay($bus_port);
    }

    $node->{id} = sha1_hex($node->dir);
    $node->{bus_port} = $bus_port;

    return $node;
}

# Creates a primary and its replicas, and returns their lines of nodes.conf.

sub new_shard {
    my ($self, $epoch, @slots) = @_;

    my ($primary, @lines);

    for (0 .. $self->{replicas} // 0) {
        my $node = $self->new_member;

        push @lines, join ' ', $node->{id},
            '127.0.0.1:' . $node->client_port . "\@$node->{bus_port}"
            . shard_id_field($primary // $node),
            $primary ? "slave $primary->{id}" : 'master -',
            "0 0 $epoch connected", $primary ? () : @slots;

        $primary //= $node;
    }

    return @lines;
}

# Redis 7.0 has no shard ids. Valkey 8.0.1 crashes in SPUBLISH without them.

sub shard_id_field {
    my ($primary) = @_;

    my $program = $ENV{REDIS_SERVER} || 'redis-server';

    state $version = `$program --version`;

    return $version =~ /v=7\.0\./ ? '' : ",,shard-id=$primary->{id}";
}

# Nodes that know each other from the start need no gossip, which takes seconds.

sub write_membership {
    my ($self, $epoch, @lines) = @_;

    for my $node (grep { !$_->pid } $self->nodes) {
        spurt($node->dir . '/nodes.conf', join "\n",
              (map { s/^($node->{id} \S+ )/$1myself,/r } @lines),
              "vars currentEpoch $epoch lastVoteEpoch 0\n");
    }
}

sub add_shard {
    my ($self) = @_;

    my @old = $self->running;

    $self->write_membership(0, $self->new_shard(0));

    my @new = grep { !$_->pid } $self->nodes;

    for my $node (@new) {
        $node->start;

        # in both directions, again to save the gossip

        for my $pair (map { [ $_, $node ], [ $node, $_ ] } @old) {
            my ($from, $to) = @$pair;

            $from->command(qw/CLUSTER MEET 127.0.0.1/, $to->client_port,
                           $to->{bus_port});
        }
    }

    $self->settle;

    return $new[0];
}

sub attach {
    my ($self, $spare, $primary) = @_;

    $spare->command(qw/CLUSTER MEET 127.0.0.1/, $primary->client_port,
                    $primary->{bus_port});

    wait_for { $spare->command(qw/CLUSTER NODES/) =~ /^$primary->{id} /m } 60
        or die "the new node does not meet the primary:\n", $spare->log;

    $spare->{id} = $spare->command(qw/CLUSTER MYID/);
    $spare->command(qw/CLUSTER REPLICATE/, $primary->{id});
}

# Waits until all running nodes are up and agree on the members and the slots.

sub agree {
    my ($self) = @_;

    wait_for {
        my @nodes = $self->running;

        # A new primary accepts writes only after a few seconds.
        $self->advance(1) if $self->{clock} && $self->{clock}{stopped_at};

        (all { $_->command(qw/CLUSTER INFO/) =~ /cluster_state:ok/ } @nodes)
        && 1 == uniq map { view($_) } @nodes
    } 60 or die "the cluster did not settle:\n",
        map { $_->command(qw/CLUSTER NODES/) . "\n" } $self->running;
}

sub settle {
    my ($self) = @_;

    $self->agree;
    $self->reattach_chained_replicas;
    $self->synced;
}

# In Redis 8.8, a replica that hears of a failover from the old primary first
# keeps following that node. This is the repair in docs/operate/availability.md.

sub reattach_chained_replicas {
    my ($self) = @_;

    for my $primary ($self->primaries) {
        $_->command(qw/CLUSTER REPLICATE/, $primary->{id})
            for map { $self->replicas_of($_) } $self->replicas_of($primary);
    }
}

sub view {
    my ($node) = @_;

    return join ' ', sort($node->command(qw/CLUSTER NODES/) =~ /^(\w+)/mg),
        map { "@$_[0, 1] $_->[2][2]" } @{ $node->command(qw/CLUSTER SLOTS/) };
}

# [first slot, last slot, primary] for each range of slots

sub ranges {
    my ($self) = @_;

    my ($node) = $self->running or return;
    my %by_id = map { $_->{id} => $_ } $self->nodes;

    return map { [ @$_[0, 1], $by_id{ $_->[2][2] } ] }
        @{ $node->command(qw/CLUSTER SLOTS/) };
}

sub primaries { grep { $_->running } uniq map { $_->[2] } $_[0]->ranges }

sub slot {
    my ($self, $key) = @_;

    return $key if $key =~ /^\d+\z/;
    return ($self->running)[0]->command(qw/CLUSTER KEYSLOT/, $key);
}

sub owner {
    my ($self, $key) = @_;

    my $slot = $self->slot($key);

    return (first { $_->[0] <= $slot && $slot <= $_->[1] } $self->ranges)->[2];
}

sub project_on {
    my ($self, $primary, $organization) = @_;

    $organization //= 'o';

    for (1 .. 1000) {
        my $project = 'p' . ++$self->{projects};

        return $project
            if $self->owner("ngxq:{$organization/$project}") == $primary;
    }

    die "no project name maps to that node\n";
}

# If the primary is running, it hands over. If not, the replica takes over
# without waiting for the failure to be detected.

sub fail_over {
    my ($self, $primary) = @_;

    my ($replica) = sort { $b->offset <=> $a->offset }
        $self->replicas_of($primary);

    die "the primary has no replica\n" if !$replica;

    # A primary ignores the request until gossip has told it the replica's role.

    wait_for {
        !$primary->running
        || $primary->command(qw/CLUSTER NODES/)
           =~ /^$replica->{id} \S+ slave $primary->{id} /m
    } 60 or die "the primary does not know its replica\n";

    $replica->command(qw/CLUSTER FAILOVER/,
                      $primary->running ? () : 'TAKEOVER');

    wait_for { $replica->is_primary }
        or die "the replica was not promoted:\n", $replica->log;

    $self->settle;

    return $replica;
}

# The timeout is short only meanwhile, so that a stall causes no other failover.

sub await_promotion {
    my ($self, $replica, @primaries) = @_;

    my @timeout = qw/CONFIG SET cluster-node-timeout/;

    $_->command(@timeout, 3000) for $replica, @primaries;

    my $promoted = wait_for { $replica->is_primary } 90;

    $_->command(@timeout, $self->{down_after}) for $replica, @primaries;

    return $promoted;
}

sub move {
    my ($self, $key, $target) = @_;

    $self->begin_move($key, $target)->();
    $self->synced;
}

# Returns a function that finishes the migration.

sub begin_move {
    my ($self, $key, $target) = @_;

    my $slot = $self->slot($key);
    my $source = $self->owner($slot);
    my @setslot = (qw/CLUSTER SETSLOT/, $slot);

    my $migrate = sub {
        my $keys = $source->command(qw/CLUSTER GETKEYSINSLOT/, $slot, shift);

        return @$keys && $source->command('MIGRATE', '127.0.0.1',
            $target->client_port, '', 0, 30_000,
            defined $self->{password} ? (AUTH => $self->{password}) : (),
            KEYS => @$keys);
    };

    $target->command(@setslot, IMPORTING => $source->{id});
    $source->command(@setslot, MIGRATING => $target->{id});
    $migrate->($source->command(qw/CLUSTER COUNTKEYSINSLOT/, $slot) >> 1);

    return sub {
        1 while $migrate->(10);

        $_->command(@setslot, NODE => $target->{id})
            for uniq $target, $source, $self->primaries;

        $self->agree;
    };
}

sub has_command {
    my ($self, $name) = @_;

    return !!($self->running)[0]->command(qw/COMMAND INFO/, $name)->[0];
}

sub has_atomic_move {
    my ($self) = @_;

    return $self->has_command('cluster|migration')
           || $self->has_command('cluster|migrateslots');
}

sub move_atomically {
    my ($self, $key, $target) = @_;

    my $slot = $self->slot($key);

    if ($self->has_command('cluster|migration')) {
        $target->command(qw/CLUSTER MIGRATION IMPORT/, $slot, $slot);

    } else {
        $self->owner($slot)->command(qw/CLUSTER MIGRATESLOTS SLOTSRANGE/,
                                     $slot, $slot, NODE => $target->{id});
    }

    wait_for { $self->owner($slot) == $target } 60
        or die "slot $slot did not move:\n", $target->log;

    $self->settle;
}

1;
