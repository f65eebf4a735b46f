package NgxQueues::Shards;

# Helpers for tests of the cluster and Sentinel modes.

use strict;
use warnings;

use Exporter 'import';
use Test::More;

use NgxQueues::Process 'slurp';
use NgxQueues::Queue;
use NgxQueues::Wait;

our @EXPORT_OK = qw/admin_locations documented_acl queue_on send_status
                    start_send bodies polled subscribed connections metric_is/;

sub admin_locations {
    return 'location = /health { queues_health; }
            location = /metrics { queues_metrics; queues_auth off; }
            location = /node { queues_metrics project=o/none; }';
}

sub metric_is {
    my ($metrics, $name, $value) = @_;

    local $Test::Builder::Level = $Test::Builder::Level + 1;

    return ok($metrics->is($name, $value), "$name is $value");
}

sub documented_acl {
    my ($rules) = slurp('docs/examples/several-nodes/users.acl')
        =~ /^user queues on \S+ (.*)/m;

    return $rules;
}

# Creates a queue in a new project on that primary.

sub queue_on {
    my ($server, $primary, %settings) = @_;

    my $project = 'o/' . $server->redis->project_on($primary);

    $server->wait_for_project($project);

    return NgxQueues::Queue->new($server, %settings, project => $project);
}

sub send_status {
    my ($queue, %message) = @_;

    return $queue->post('/messages',
        { messages => [ { body => 'probe', %message } ] })->{status};
}

sub start_send {
    my ($queue, $body) = @_;

    return $queue->client->start(POST => $queue->path('/messages'),
        { messages => [ { body => "$body" } ] }, timeout => 30);
}

sub bodies { return join ' ', map { $_->{body} } @_ }

# Waits for a long poll, and returns its status and bodies.

sub polled {
    my ($queue, $poll) = @_;

    my ($response) = $queue->client->wait_all([$poll], 30);

    return join ' ', $response->{status},
        map { $_->{body} } @{ $response->{json}{messages} // [] };
}

sub subscribed {
    my ($queue, $node) = @_;

    return wait_for {
        $node->command(qw/PUBSUB SHARDNUMSUB/, $queue->root . ':w')->[1]
    };
}

# The kinds of connections that nginx keeps to the node. The check of a replica is too short to count.

sub connections {
    my ($node) = @_;

    return join ' ',
        sort $node->command(qw/CLIENT LIST/) =~ /name=ngx_queues-(?!checks)(\w+)/g;
}

1;
