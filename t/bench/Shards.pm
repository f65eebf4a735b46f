package Shards;

# How a cluster of three shards divides the work of equally busy projects.

use strict;
use warnings;

use List::Util qw/max sum/;

use NgxQueues::Queue;
use NgxQueues::RedisCluster;

use Bench;
use Figures;

my $PROJECTS = 30;
my $MESSAGES = 6000;            # per round
my $MAX_SHARE = 0.45;

sub shares {
    my @projects = map { sprintf 'o/p%04d', $_ } 0 .. $PROJECTS - 1;

    # Cluster nodes are reached over TCP, so the single server is too.

    my $cluster = NgxQueues::RedisCluster->new(Bench::synced_redis());
    my ($single, $sharded) = map { instance($_, @projects) }
        NgxQueues::RedisServer->new(Bench::synced_redis(), port_only => 1), $cluster;
    my (@single, @sharded, %placed);

    for (1 .. rounds) {
        push @single, Bench::on($single, \&round);
        push @sharded, Bench::on($sharded, \&round);
    }

    $placed{ $cluster->owner("ngxq:{$_}") }++ for @projects;

    my $share = median(map { $_->{busiest} / $_->{redis} } @sharded);
    my $relative = median(map { $sharded[$_]{busiest} / $single[$_]{redis} }
                          keys @single);

    row("Send, receive + ack 1, $PROJECTS projects, standalone",
        cpu => [ cpu(1, '', @single) ]);
    row("Send, receive + ack 1, $PROJECTS projects, 3 shards",
        cpu => [ cpu(1, '', @sharded) ]);
    row('Busiest shard, ' . max(values %placed) . ' projects', values => [
        share($share, 'all shards', $MAX_SHARE),
        share($relative, 'standalone Redis') ]);
}

sub instance {
    my ($redis, @projects) = @_;

    my $server = NgxQueues::Server->new(redis => $redis, accept => Bench::RISKS, log_level => 'warn',
        server => 'access_log off; keepalive_requests 1000000000;');

    NgxQueues::Queue->new($server, project => $_, name => 'jobs') for @projects;

    return $server;
}

sub round {
    my @shards = redis()->primaries;
    my @before = map { Bench::cpu_time($_->pid) } @shards;

    local $Bench::redis = $shards[0];

    my $send = load('blast', c => connections, n => $MESSAGES, g => $PROJECTS,
                    r => request('p%%%%', 'jobs/messages', one()));
    my $cycle = cycle('jobs', $MESSAGES, g => $PROJECTS,
                      r => request('p%%%%', 'jobs/messages/receive', {}));

    die "$cycle->{empty} receives found nothing\n" if $cycle->{empty};

    my @seconds = map { Bench::cpu_time($_->pid) - shift @before } @shards;

    return { answers => $MESSAGES, nginx => $send->{nginx} + $cycle->{nginx},
             redis => sum(@seconds), busiest => max(@seconds) };
}

1;
