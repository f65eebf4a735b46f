#!/usr/bin/perl

# Whatever the order of acks, every snapshot loads in the newest Redis. A seeded workload uses
# all four APIs, with seeks, expiry, purges and deletions. SNAPSHOTS sets its length (default: 30).

use strict;
use warnings;

use List::Util qw/any sample shuffle/;
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Pubsub;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::Seed;
use NgxQueues::Server;
use NgxQueues::Snapshot 'load_problems';
use NgxQueues::Sqs;

my $STEPS_PER_SNAPSHOT = 80;
my $RETENTION = 600;
my $PAST = '2020-01-01T00:00:00Z';

my %sqs = NgxQueues::Sqs::server_options();
my $server = NgxQueues::Server->new(%sqs, redis => { clock => 1 }, locations => <<'END');
location = /           { queues_sqs_api o/p; }
location /             { queues_api; }
location /v1/projects/ { queues_pubsub_api acme; }
location /api/v1/      { queues_queen_api acme/logs; }
END

my ($sqs, $pubsub, $queen) = map { $_->new($server) } qw/NgxQueues::Sqs NgxQueues::Pubsub NgxQueues::Queen/;

sub some_bodies { return map { 'x' x (1 + rand 200) } 0 .. rand 10 }
sub batch_size  { return 1 + int rand 4 }

# Each of these returns a queue's actions. "receive" returns messages, which "ack" and "release" take.

sub native_queue {
    my @settings = @_;

    my $queue = NgxQueues::Queue->new($server, retentionSeconds => $RETENTION, visibilityTimeoutSeconds => 400, @settings);
    my @message = $queue->is('kind') eq 'fifo' ? (groupId => 'g') : ();

    return {
        send    => sub { $queue->send(map { { body => $_, @message } } some_bodies()) },
        receive => sub { $queue->receive(maxMessages => batch_size()) },
        ack     => sub { $queue->ack(@_) },
        release => sub { $queue->visibility(0, @_) },
        delete  => sub { expect($queue->post('/messages/delete', { messageIds => [ $_[-1]{messageId} ] }), 200) },
        rewind  => sub { expect($queue->post('/purge', {}), 202) },
    };
}

sub sqs_queue {
    my @queue = $sqs->queue('sqs', MessageRetentionPeriod => $RETENTION, VisibilityTimeout => 400);
    my $id = 0;
    my $batch = sub {
        my ($action, @entries) = @_;
        my $result = $sqs->call($action, @queue, Entries => [ map { { Id => 'e' . $id++, %$_ } } @entries ]);

        die "$action: $result->{message}\n" if $result->{error};
    };

    return {
        send    => sub { $batch->(SendMessageBatch => map { { MessageBody => $_ } } some_bodies()) },
        receive => sub { $sqs->receive(@queue, MaxNumberOfMessages => batch_size()) },
        ack     => sub { $batch->(DeleteMessageBatch => map { { ReceiptHandle => $_->{ReceiptHandle} } } @_) },
        release => sub { $batch->(ChangeMessageVisibilityBatch =>
                                  map { { ReceiptHandle => $_->{ReceiptHandle}, VisibilityTimeout => 0 } } @_) },
        rewind  => sub { $sqs->call(PurgeQueue => @queue) },
    };
}

# A seek takes several steps only if it replays over 100 messages.

sub subscription {
    my ($name, @settings) = @_;

    $pubsub->topic($name);
    $pubsub->sub($name, $name, messageRetentionDuration => "${RETENTION}s", ackDeadlineSeconds => 400, @settings);

    return {
        send    => sub { $pubsub->publish($name, map { some_bodies() } 0 .. (rand 8 < 1 ? 40 : 0)) },
        receive => sub { $pubsub->pull($name, batch_size() ** 3) },
        ack     => sub { $pubsub->ack($name, @_) },
        release => sub { $pubsub->modify($name, 0, @_) },
        rewind  => sub { expect($pubsub->call($name, seek => { time => $PAST }), 200) },
    };
}

sub queen_log {
    $queen->configure('log', retentionSeconds => $RETENTION);

    return {
        send    => sub { $queen->push(log => map { { payload => $_, partition => 'p' . int rand 4 } } some_bodies()) },
        receive => sub { $queen->messages('log', consumerGroup => 'g', batch => batch_size()) },
        ack     => sub { $queen->ack([@_], 'completed') },
        release => sub { $queen->ack([@_], 'failed') },
        rewind  => sub { $queen->post('consumer-groups/g/queues/log/seek', { timestamp => $PAST }) },
    };
}

my $dead = NgxQueues::Queue->new($server, name => 'dead');
my %queues = (
    plain    => native_queue(),
    finished => native_queue(finishedRetentionSeconds => 60),
    failing  => native_queue(redrivePolicy => { deadLetterQueueId => $dead->is('queueId'), maxReceiveCount => 2 }),
    fifo     => native_queue(kind => 'fifo', contentBasedDeduplication => \1),
    sqs      => sqs_queue(),
    pubsub   => subscription('plain'),
    retained => subscription('retained', retainAckedMessages => \1),
    queen    => queen_log(),
);

my @ACTIONS = (('send') x 8, ('receive') x 24, ('ack') x 20, ('ack_part') x 4, qw/release delete rewind/);
my (%held, %acked);

sub step {
    my ($name) = sample 1, sort keys %queues;
    my ($action) = sample 1, @ACTIONS;
    my ($queue, $batches) = ($queues{$name}, $held{$name} //= []);

    return $queue->{$action}->() if any { $action eq $_ } qw/send rewind/;
    return push @$batches, grep { @$_ } [ $queue->{receive}->() ] if $action eq 'receive';
    return if !@$batches;

    my $index = int rand @$batches;

    return $queue->{delete} && $queue->{delete}->(@{ $batches->[$index] }) if $action eq 'delete';

    my @batch = @{ splice @$batches, $index, 1 };

    return $queue->{release}->(@batch) if $action eq 'release';

    if ($action eq 'ack_part') {
        @batch = shuffle @batch;
        push @$batches, grep { @$_ } [ splice @batch, 1 + rand @batch ];
    }

    $acked{$name} += @batch;

    return $queue->{ack}->(@batch);
}

for my $round (1 .. $ENV{SNAPSHOTS} // 30) {
    step() for 1 .. $STEPS_PER_SNAPSHOT;
    is_deeply([ map { load_problems($_) } $server->redis->primaries ], [], "snapshot $round loads");
    $server->redis->advance($RETENTION / 8);
}

is_deeply([ sort keys %acked ], [ sort keys %queues ], 'each queue has had acks');
$server->finish;

done_testing;
