package NgxQueues::StreamRepair;

# For tests of src/systemd/queues-repair-streams.
#
#     my ($status, $output) = repair($redis);      further arguments are redis-cli's options
#     my $run = start_repair($redis);  ...  my ($status, $output) = finish_repair($run);
#     plant_empty_node($queue, $primary);          in an empty NgxQueues::Queue, which then has "kept"
#     trims_leave_nodes();                         false from Redis 8.12 on, where that plants nothing

use strict;
use warnings;

use Exporter 'import';

use NgxQueues::Process qw/reap slurp spawn temp_dir/;
use NgxQueues::RedisServer;
use NgxQueues::Snapshot 'load_problems';

our @EXPORT_OK = qw/repair start_repair finish_repair plant_empty_node trims_leave_nodes/;

sub start_repair {
    my ($redis, @options) = @_;

    my $out = temp_dir() . '/out';
    my %env = defined $redis->{password} ? (REDISCLI_AUTH => $redis->{password}) : ();

    return { out => $out, pid => spawn({ out => $out, env => \%env },
                                       "$NgxQueues::Process::top/src/systemd/queues-repair-streams", $redis->where, @options) };
}

sub finish_repair {
    my ($run) = @_;

    my $status = reap($run->{pid}, 120) // die "the repair does not end\n";

    return ($status >> 8, slurp($run->{out}));
}

sub repair { my @arguments = @_; return finish_repair(start_repair(@arguments)) }

# A node has 100 entries. The trim is that of an ack up to 0.12.0.

sub plant_empty_node {
    my ($queue, $primary) = @_;

    $queue->send(('gone') x 100, 'kept');

    my ($first, @later) = map { [ $queue->receive(maxMessages => 10) ] } 1 .. 10;
    my $client = $primary->client;

    $queue->ack(@$_) for @later;
    $client->call('SELECT', $queue->{database}) if $queue->{database};

    my $stream = $queue->key =~ s/:h:/:m:/r . ':1';
    my $last_id = $client->call(XRANGE => $stream, qw/- + COUNT 10/)->[-1][0];

    $client->call(XTRIM => $stream, MINID => $last_id =~ s/(\d+)\z/$1 + 1/er);

    return $queue->ack(@$first);
}

sub trims_leave_nodes {
    my $redis = NgxQueues::RedisServer->new;

    $redis->command(split ' ') for 'XADD s 1 a b', 'XADD s 2 a b', 'XDEL s 2', 'XTRIM s MINID 2';

    return !!(() = load_problems($redis));
}

1;
