package NgxQueues::RedisTopology;

# The base class of NgxQueues::RedisCluster and NgxQueues::RedisSentinel. Every
# node is an NgxQueues::RedisServer, so it has kill, stop, start, client, calls.
#
#     my $redis = NgxQueues::RedisCluster->new(replicas => 1);
#     my $server = NgxQueues::Server->new(redis => $redis);
#     ...
#     $server->finish;
#     is_deeply([ $redis->check ], []);
#
# Options:
#
#     replicas       per primary
#     down_after     milliseconds until automatic failover (default: 60000)
#     password, aof, config, no_check, clock
#                    as in NgxQueues::RedisServer, for every data node
#     acl            rules for the user "queues", which nginx then logs in as;
#                    needs password
#     tls            an NgxQueues::Tls; each node's certificate has only the
#                    name or address that the node announces
#     hostnames      1: nodes announce "localhost". In a cluster it can be a
#                    format such as 'node%d.test', for NgxQueues::Dns.
#     relayed        1: $redis->network is an NgxQueues::Network, which makes
#                    partitions
#
# A replica is added in two steps, so that a partition can include it:
#
#     my $spare = $redis->new_spare;       runs, but is unknown to the others
#     $redis->attach($spare, $primary);    does not wait for the first copy

use strict;
use warnings;

use NgxQueues::Clock;
use NgxQueues::Network;
use NgxQueues::Process qw/gone temp_dir spurt/;
use NgxQueues::RedisServer;
use NgxQueues::Wait;

sub new {
    my ($class, %options) = @_;

    my $self = bless { down_after => 60_000, %options, nodes => [],
                       dir => temp_dir() }, $class;

    $self->{network} = NgxQueues::Network->new if $self->{relayed};
    $self->{clock} = NgxQueues::Clock->new if ($self->{clock} || 0) == 1;
    $self->create;

    return $self;
}

# The Redis of a test that works on any topology: the one that the environment
# variable REDIS names. Options that only a single server has select that.

sub selected {
    my ($class, %options) = @_;

    my $name = $ENV{REDIS} || 'standalone';

    return NgxQueues::RedisServer->new(%options)
        if $name eq 'standalone' || grep { $options{$_} } qw/port port_only tls/;

    require NgxQueues::RedisCluster;
    require NgxQueues::RedisSentinel;

    return NgxQueues::RedisCluster->new(%options) if $name eq 'cluster';
    return NgxQueues::RedisSentinel->new(%options) if $name eq 'sentinel';

    die "unknown REDIS=$name. Allowed: standalone, cluster, sentinel\n";
}

sub network { $_[0]{network} }
sub clock { $_[0]{nodes}[0]->clock }
sub advance { $_[0]->clock->advance($_[1]) }
sub nodes { @{ $_[0]{nodes} } }
sub running { grep { $_->running } $_[0]->nodes }

# Returns a server that is not started yet.

sub new_server {
    my ($self, %options) = @_;

    my $format = $self->{hostnames};
    my $number = $self->{servers}++;
    my $host = !$format ? '127.0.0.1'
               : $format eq '1' ? 'localhost' : $format =~ s/%d/$number/r;

    my $server = NgxQueues::RedisServer->new(
        %options, start => 0, host => $host,
        $self->{tls} ? (tls => $self->{tls}->files($host)) : (port => 1),
        config => [ $self->{tls} ? qw/--tls-replication yes/ : (),
                    @{ $options{config} || [] } ]);

    if (my $network = $self->network) {
        push @{ $server->{config} },
            '--bind' => $NgxQueues::Network::SERVER_ADDRESS;
        $network->relay($server->client_port);
    }

    return $server;
}

sub new_node {
    my ($self, @config) = @_;

    my $password = $self->{password};

    push @config, '--masterauth', $password if defined $password;
    push @config, qw/--user queues on/, ">$password", split ' ', $self->{acl}
        if $self->{acl};

    my $node = $self->new_server(%$self{qw/password aof no_check clock/},
        config => [ @config, @{ $self->{config} || [] } ]);

    push @{ $self->{nodes} }, $node;

    return $node;
}

sub new_spare {
    my ($self) = @_;

    my $spare = $self->new_member;

    $spare->start;

    return $spare;
}

# The queues_redis* directives for nginx's http block.

sub directives {
    my ($self) = @_;

    my $text = sprintf "queues_redis %s;\nqueues_redis_mode %s;\n",
        $self->address, $self->mode;

    $text .= "queues_redis_tls on;\nqueues_redis_trusted_certificate "
             . $self->{tls}->ca . ";\n" if $self->{tls};
    $text .= "queues_redis_user queues;\n" if $self->{acl};

    if (defined $self->{password}) {
        spurt("$self->{dir}/password", "$self->{password}\n", 0600);
        $text .= "queues_redis_password_file $self->{dir}/password;\n";
    }

    return $text;
}

sub replicas_of {
    my ($self, $primary) = @_;

    return grep {
        my $role = $_->command('ROLE');
        $role->[0] eq 'slave' && $role->[2] == $primary->client_port
    } $self->running;
}

# Waits until every running replica has all that its primary has at this time.

sub synced {
    my ($self) = @_;

    for my $primary ($self->primaries) {
        my $offset = $primary->command('ROLE')->[1];

        for my $replica ($self->replicas_of($primary)) {
            my $port = $replica->client_port;

            wait_for {
                my $role = $replica->command('ROLE');

                $role->[3] eq 'connected' && $role->[4] >= $offset
                && $primary->command(qw/INFO replication/)
                   =~ /port=$port,state=online/
            } 30 or die "a replica did not catch up:\n", $replica->log;
        }
    }
}

sub check { map { $_->check } $_[0]->primaries }

sub calls {
    my ($self, $command) = @_;

    my $calls = 0;

    $calls += $_->calls($command) for $self->primaries;

    return $calls;
}

# These act on all data nodes.

sub stop { $_->stop for $_[0]->nodes }
sub cont { $_->cont for $_[0]->nodes }
sub kill { $_->kill for $_[0]->nodes }
sub written { $_->written for $_[0]->running }
sub shutdown { !grep { !$_->shutdown } reverse $_[0]->nodes }
sub restart { $_[0]->shutdown; $_[0]->start }

# Starts the nodes that are down and waits until they have rejoined.

sub start {
    my ($self) = @_;

    $_->start for grep { !$_->pid || gone($_->pid) } $self->nodes;
    $self->settle;
}

1;
