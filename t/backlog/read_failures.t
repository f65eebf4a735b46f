#!/usr/bin/perl

# Receives, peeks and lookups of packed messages that cannot be read.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Burst;
use NgxQueues::Metrics;
use NgxQueues::PackedQueue qw/directives labels/;
use NgxQueues::Process qw/slurp spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $dir = temp_dir() . '/backlog';
my %options = NgxQueues::Sqs::server_options();
my $server = NgxQueues::Server->new(%options, redis => { clock => 1 },
                                    http => $options{http} . directives($dir));
my $sqs = NgxQueues::Sqs->new($server);
my $serial = 0;

sub queue {
    my ($suffix, %settings) = @_;

    return NgxQueues::PackedQueue->new($server, $dir, name => 'q' . ++$serial . $suffix,
                                       visibilityTimeoutSeconds => 600, %settings);
}

# Returns a queue and its dead-letter queue.

sub queues {
    my ($suffix, %settings) = @_;

    my $count = delete $settings{maxReceiveCount} // 5;
    my $dead = queue($suffix, project => $settings{project} // 'o/p');

    return (queue($suffix, %settings, redrivePolicy =>
                  { deadLetterQueueId => $dead->is('queueId'), maxReceiveCount => $count }),
            $dead);
}

sub take { return $_[0]->receive(maxMessages => 10) }
sub receives { return join ' ', map { $_->{receiveCount} } @_ }

# A receive responds before Redis has hidden its messages. A request follows that.

sub advance {
    my ($queue, $seconds) = @_;

    $queue->counts;

    return $server->redis->advance($seconds);
}

sub check_lost_with_dead_letter_queue {
    my ($queue, $dead) = @_;

    $queue->add(qw/a1 b1 c1/)->lose('b1');

    my $id = $queue->id('b1');

    is(labels(grep { !$_->{bodyLost} } $queue->peek), 'a1 c1', 'peek marks one');
    like($queue->get("/messages/$id")->{body}, qr/"body":"",.*"bodyLost":true/,
         'get by id shows an empty body');
    is($queue->counts, '3 0 0', 'neither changes anything');

    is(labels(take($queue)), 'a1 c1', 'the other messages are delivered');
    is($queue->counts, '0 2 0', 'the lost one has left');
    like($server->error_log, qr/\[error\].*could not deliver message $id .*: body_lost: /,
         'and is logged');

    my ($letter) = $dead->peek;

    is_deeply([@$letter{qw/messageId body/}, !!$letter->{bodyLost}], [$id, '', 1],
              'it is a dead letter');
    like($letter->{attributes}{'ezgh.deadLetterReason'}, qr/^body_lost: \w/, 'reason');
    is($letter->{attributes}{'ezgh.deadLetterSourceQueue'}, $queue->is('queue'), 'origin');

    is(expect($dead->post('/redrive', { messageIds => [$id] }), 200)->{moved}, 1,
       'it can be redriven');
    is(labels(take($queue)) . $dead->counts, '1 0 0', 'and is dead-lettered again');

    is(labels(take($dead)) . $dead->counts, '0 1 0',
       'in the dead-letter queue, it stays in flight');
    is($dead->client->delete($dead->path("/messages/$id"))->{status}, 204,
       'until it is deleted');

    return;
}

sub check_lost_without_dead_letter_queue {
    my ($queue) = @_;

    $queue->add(qw/a1 b1/)->lose('a1');

    my @messages = $queue->receive(visibilityTimeoutSeconds => 0);

    is(labels(@messages), 'b1', 'a receive for one message gets the next one');
    $queue->ack(@messages);
    is($queue->counts, '0 1 0', 'the lost one stays in flight, even with a timeout of 0');
    like($queue->message('a1')->{lastFailure}, qr/^body_lost: /, 'lastFailure');

    advance($queue, 601);
    is(labels(take($queue)) . receives($queue->message('a1')), '2', 'it is tried again');

    return;
}

sub check_read_error {
    my ($queue, $dead) = @_;

    $queue->add(qw/a1 b1 c1/)->obstruct('a1')->obstruct('c1');

    my $response = $queue->get('/messages');

    is($response->{status}, 503, 'peek does not present the message as lost');
    like($response->{body}, qr/Message ${\ $queue->id('a1') } cannot be read: \w/,
         'and names it');

    my @messages = take($queue);

    is(labels(@messages), 'b1', 'the other message is delivered');
    $queue->ack(@messages);
    $queue->repair('a1');

    like($queue->message('a1')->{lastFailure}, qr/^body_unreadable: /, 'lastFailure');

    advance($queue, 10);
    is($queue->counts, '0 2 0', 'they are hidden');

    advance($queue, 21);
    @messages = take($queue);
    is(labels(@messages) . ' ' . receives(@messages), 'a1 1',
       'for 30 seconds, and the receive does not count');

    for (1, 2) {
        advance($queue, 31);
        take($queue);
    }

    $queue->repair('c1');
    advance($queue, 31);
    @messages = take($queue);

    is(labels(@messages) . ' ' . receives(@messages) . ', ' . $dead->counts,
       'c1 1, 0 0 0', 'more errors than maxReceiveCount make no dead letter');

    return;
}

sub check_directory {
    my ($queue) = @_;

    $queue->add(qw/a1 a2 b1 c1/);

    my $id = slurp("$dir/id");

    spurt("$dir/id", "00000000\n");

    my $response = $queue->post('/messages/receive', { maxMessages => 10 });

    is($response->{status}, 503, 'receive');
    like($response->{body}, qr/This node cannot read the queue's packed messages: \w/,
         'with the cause');
    is($sqs->call(ReceiveMessage => QueueUrl => $queue->name, @$_)->{status}, 503, 'SQS')
        for [], [ReceiveRequestAttemptId => 'try'];
    is($queue->get($_)->{status}, 503, 'peek and get by id')
        for '/messages', '/messages/' . $queue->id('a1');
    is($queue->client->delete($queue->path('/messages/' . $queue->id('c1')))->{status},
       204, 'a delete by id reads no file');
    is($queue->counts, '3 0 0', 'the messages are released');

    spurt("$dir/id", $id);

    my @messages = take($queue);

    is(join(' ', sort(split / /, labels(@messages)), receives(@messages)),
       'a1 a2 b1 1 1 1', 'and no receive has counted');

    return;
}

my @policy = (retryPolicy => { delaysSeconds => [3000] });

for my $suffix ('', '.fifo') {
    subtest "queue$suffix: a missing file" => sub {
        check_lost_with_dead_letter_queue(queues($suffix));
        check_lost_with_dead_letter_queue(queues($suffix, @policy));
        check_lost_without_dead_letter_queue(queue($suffix));
        check_lost_without_dead_letter_queue(queue($suffix, @policy));
    };

    subtest "queue$suffix: a damaged record" => sub {
        my $metrics = NgxQueues::Metrics->new($server->client, '/metrics');
        my $lost = 'queues_backlog_errors_total{reason="lost"}';
        my $before = $metrics->value($lost);

        check_lost_with_dead_letter_queue(queues($suffix, project => 'o/records'));
        cmp_ok($metrics->value($lost), '>', $before, 'the metric counts it');
    };

    subtest "queue$suffix: a read error" => sub {
        check_read_error(queues($suffix, maxReceiveCount => 2, @$_)) for [], \@policy;
    };

    subtest "queue$suffix: another directory" => sub {
        check_directory((queues($suffix, maxReceiveCount => 1, @$_))[0]) for [], \@policy;
    };
}

subtest 'a FIFO group keeps its order' => sub {
    my ($queue, $dead) = queues('.fifo');

    $queue->add(qw/a1 a2 a3 b1 b2 c1/)->lose('a2')->obstruct('b1');

    my @messages = take($queue);

    is(labels(@messages), 'a1 c1', 'a group ends before a message that is withheld');
    is(labels(take($queue)), '', 'and stays blocked');

    $queue->ack(@messages);
    @messages = take($queue);

    is(labels(@messages) . ' ' . receives(@messages), 'a3 1',
       'it continues after the dead letter, without a used receive');
    is($dead->counts, '1 0 0', 'which has moved');

    $queue->repair('b1');
    advance($queue, 31);
    @messages = take($queue);

    is(labels(@messages) . ' ' . receives(@messages), 'b1 b2 1 1',
       'the other group resumes with its hidden message');

    $queue = queue('.fifo')->add(qw/a1 a2/)->lose('a1');

    is(labels(take($queue), take($queue)), '',
       'without a dead-letter queue, a lost message blocks its group');
    $queue->client->delete($queue->path('/messages/' . $queue->id('a1')));
    is(labels(take($queue)), 'a2', 'until it is deleted');
};

subtest 'lost messages leave the others their turns' => sub {
    my @lost = map { "a$_" } 1 .. 300;
    my $queue = queue('', visibilityTimeoutSeconds => 30)->add(@lost)->lose(@lost);
    my %consumers = (poll => sub { $queue->receive },
                     sqs => sub { $sqs->receive(QueueUrl => $queue->name) });
    my $tried = sub { return $queue->message('a300')->{receiveCount} };

    for my $label (sort keys %consumers) {
        my $before = $tried->();
        my @messages;

        advance($queue, 121);
        $queue->add($label);
        wait_for { @messages = $consumers{$label}->() } 60;

        is(labels(@messages) . ' ' . ($tried->() - $before), $before ? "$label 0" : "$label 1",
           "$label: the intact message waits for their first attempts, but not their retries");
        $queue->client->delete($queue->path('/messages/' . $queue->id($label)));
    }

    wait_for { $queue->receive; $queue->counts eq '0 300 0' } 60;
    advance($queue, 60);
    is($queue->counts, '0 300 0', 'they stay hidden for longer after each receive');

    $queue = queue('', maxInFlightPerGroup => 2);
    $queue->add({ groupId => 'g' }, qw/a1 a2 a3 a4 a5/)->lose(qw/a1 a2/);

    is(labels(take($queue)), 'a3 a4', 'they take no slot of their group');
};

subtest 'merged receives fail separately' => sub {
    my ($queue, $dead) = queues('');

    $queue->add(qw/a1 b1 c1 d1/)->lose('b1');

    my @messages = map { @{ expect($_, 200)->{messages} } }
        NgxQueues::Burst->new($server)->run(([$queue->path('/messages/receive'), {}]) x 3);

    is(join(' ', sort split / /, labels(@messages)), 'a1 c1 d1', 'each gets a message');
    is($queue->ack(@messages) . ', ' . $dead->counts, 'ok ok ok, 1 0 0', 'and keeps it');
};

subtest 'long polls' => sub {
    my ($queue, $dead) = queues('');

    $queue->add({ delaySeconds => 900 }, qw/a1 b1 c1/)->lose('a1');

    my $run = sub {
        expect($queue->post('/messages/run-now', { messageIds => [$queue->id($_[0])] }),
               200);
    };
    my $poll = $queue->park;

    $queue->parked;
    $run->('a1');
    ok(wait_for { $dead->counts eq '1 0 0' }, 'the only message is lost');

    $queue->parked;
    $run->('b1');
    is(labels(@{ expect($queue->response($poll), 200)->{messages} }), 'b1', 'the poll kept waiting');

    $poll = $queue->park;
    $queue->parked;
    rename "$dir/id", "$dir/id.saved" or die "rename: $!\n";
    $run->('c1');
    is($queue->response($poll)->{status}, 503, 'without the directory, a waiting poll gets 503');
    rename "$dir/id.saved", "$dir/id" or die "rename: $!\n";
};

subtest 'SQS attempt ids' => sub {
    my ($queue, $dead) = queues('.fifo');
    my @attempt = (QueueUrl => $queue->name, ReceiveRequestAttemptId => 'try');

    $queue->add(qw/a1 b1 c1/)->lose('b1');

    is(labels($sqs->receive(@attempt)), 'a1 c1', 'the first attempt');
    is(labels($sqs->receive(@attempt)), 'a1 c1', 'a retry gets the same messages');
    is($dead->counts, '1 0 0', 'the lost one is a dead letter');

    rename "$dir/id", "$dir/id.saved" or die "rename: $!\n";
    is($sqs->call(ReceiveMessage => @attempt)->{status}, 503, 'a retry that fails');
    rename "$dir/id.saved", "$dir/id" or die "rename: $!\n";

    is($queue->counts, '0 2 0', 'does not release what an earlier attempt delivered');
};

subtest 'a node without queues_backlog_path' => sub {
    my $node = NgxQueues::Server->new(node_of => $server, redis => $server->redis);
    my $queue = queue('')->add('a1');
    my $response = $queue->post('/messages/receive', {}, at => $node->client);

    is($response->{status}, 503, 'returns 503');
    like($response->{body}, qr/it has no \\"queues_backlog_path\\"/, 'with the cause');
    like($node->error_log, qr/\[error\].*could not unpack messages of que_/, 'and logs it');
    is(receives($queue->receive(waitSeconds => 20)), '1', 'the message is released');

    $queue = queue('', project => 'o/records')->add('a1');
    is(labels($queue->receive(at => $node->client)), 'a1', 'it reads records');

    $node->finish;
};

$server->finish;

done_testing;
