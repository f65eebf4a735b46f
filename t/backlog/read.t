#!/usr/bin/perl

# Every way to read a message returns the original, from a file and from a record.

use strict;
use warnings;

use Digest::MD5 'md5_hex';
use Encode 'encode_utf8';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Burst;
use NgxQueues::PackedQueue qw/directives content labels/;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $dir = temp_dir() . '/backlog';
my %options = NgxQueues::Sqs::server_options();
my $server = NgxQueues::Server->new(%options, redis => { clock => 1 },
                                    http => $options{http} . directives($dir));
my $serial = 0;

sub queue {
    my ($project, $suffix, %settings) = @_;

    return NgxQueues::PackedQueue->new($server, $dir, project => $project,
        name => 'q' . ++$serial . $suffix, visibilityTimeoutSeconds => 600, %settings);
}

sub check_receives {
    my ($queue) = @_;

    $queue->add(qw/a1 a2 b1/);
    $queue->send({ body => 'small',
                   $queue->is_fifo ? (groupId => 'c', deduplicationId => 'c') : () });

    my $expected = 'a1 a2 b1 small!';

    is(labels($queue->peek), $expected, 'peek, beside a message that is not packed');
    is_deeply([@{ $queue->message('b1') }{qw/body attributes bodyLost/}],
              [content('b1'), { label => 'b1' }, undef], 'get by id');

    my @messages = $queue->receive(maxMessages => 10);

    is(labels(@messages), $expected, 'receive');
    is_deeply([map { $_->{attributes} } @messages],
              [(map { +{ label => $_ } } qw/a1 a2 b1/), {}], 'attributes');
    is(labels($queue->peek('inFlight')), $expected, 'peek in flight');

    $queue->visibility(0, @messages);
    @messages = $queue->receive(maxMessages => 10);

    is(join(' ', sort split / /, labels(@messages)), $expected, 'redelivery');

    $queue->add('d1');

    my $response = expect($queue->post('/messages/receive',
        { ack => [map { $_->{receiptHandle} } @messages] }), 200);

    is(labels(@{ $response->{messages} }), 'd1', 'a receive with acks');
    is($queue->counts, '0 1 0', 'which are applied');

    return;
}

# Requests for one message are merged, and others only share the call.

sub check_concurrent_receives {
    my ($queue) = @_;

    my @labels = map { "${_}1" } 'a' .. 'j';

    $queue->add(@labels);

    my @responses = NgxQueues::Burst->new($server)->run(
        map { [$queue->path('/messages/receive'), { maxMessages => $_ }] }
            1, 1, 1, 1, 3, 3);
    my @messages = map { @{ expect($_, 200)->{messages} } } @responses;

    is(join(' ', sort split / /, labels(@messages)), "@labels", 'concurrent receives');
    is($queue->ack(@messages), join(' ', ('ok') x 10), 'each has its own handles');

    return;
}

sub check_dead_letters {
    my ($project, $suffix) = @_;

    my $last = queue($project, $suffix);
    my $dead = queue($project, $suffix, redrivePolicy =>
        { deadLetterQueueId => $last->is('queueId'), maxReceiveCount => 5 });
    my $queue = queue($project, $suffix, redrivePolicy =>
        { deadLetterQueueId => $dead->is('queueId'), maxReceiveCount => 5 });

    $queue->add(qw/a1 b1/);
    $queue->dead_letter('first', $queue->receive(maxMessages => 2));

    my @messages = $dead->receive(maxMessages => 2);

    is(labels(@messages), 'a1 b1', 'dead letters');
    is_deeply([@{ $messages[0]{attributes} }{qw/label ezgh.deadLetterReason/}],
              ['a1', 'worker: first'], 'have their attributes and the reason');

    $dead->dead_letter('second', @messages);

    my $page = $last->get('/messages');

    is_deeply([$page->{body} =~ /"ezgh\.deadLetterReason":"([^"]*)"/g],
              [('worker: second') x 2], 'another move replaces the reason');

    my $to = { destinationQueueId => $queue->is('queueId') };

    expect($last->post('/redrive', { %$to, messageIds => [$queue->id('a1')] }), 200);
    expect($last->post('/redrive', $to), 200);
    @messages = $queue->receive(maxMessages => 2);

    is(labels(@messages), 'a1 b1', 'redrive by id, and of the queue');
    is_deeply([map { $_->{attributes} } @messages],
              [{ label => 'a1' }, { label => 'b1' }], 'removes the reason');

    return;
}

for my $project (qw{o/p o/records}) {
    for my $suffix ('', '.fifo') {
        subtest "$project, queue$suffix" => sub {
            check_receives(queue($project, $suffix));
            check_concurrent_receives(queue($project, $suffix));
            check_dead_letters($project, $suffix);
        };
    }
}

subtest 'delays and long polls' => sub {
    my $queue = queue('o/p', '');

    $queue->add({ delaySeconds => 600 }, 'a1');
    is(labels($queue->peek('delayed')), 'a1', 'peek shows a delayed message');

    my $poll = $queue->park;

    $queue->parked;
    expect($queue->post('/messages/run-now', { messageIds => [$queue->id('a1')] }), 200);
    is(labels(@{ expect($queue->response($poll), 200)->{messages} }), 'a1',
       'run-now gives it to a long poll');
};

subtest 'SQS' => sub {
    my $sqs = NgxQueues::Sqs->new($server);
    my $queue = queue('o/p', '')->add('a1');
    my ($message) = $sqs->receive(QueueUrl => $queue->name);

    is(labels($message), 'a1', 'body');
    is($message->{MD5OfBody}, md5_hex(encode_utf8(content('a1'))), 'its digest');
    is($message->{MessageAttributes}{label}{StringValue}, 'a1', 'attributes');

    $queue = queue('o/p', '.fifo')->add(qw/a1 a2/);

    my @attempt = (QueueUrl => $queue->name, ReceiveRequestAttemptId => 'try');

    is(labels($sqs->receive(@attempt)), 'a1 a2', "attempt $_ with one id") for 1 .. 3;
};

subtest 'a receive that times out in Redis' => sub {
    my $queue = queue('o/p', '')->add('a1');
    my $node = NgxQueues::Server->new(
        node_of => $server, redis => $server->redis,
        http => directives($dir) . 'queues_redis_timeout 300ms;');
    my $client = $node->client;

    ok(wait_for { $client->get($queue->path)->{status} == 200 }, 'the node is ready');

    $server->redis->stop;
    is($queue->post('/messages/receive', {}, at => $client)->{status}, 503,
       'the receive fails');
    $server->redis->cont;

    ok(wait_for { $queue->redis->call('HGET', $queue->key, 'cur') ne '0-0' },
       'Redis runs it late');

    my @messages = $queue->receive(waitSeconds => 20);

    is(labels(@messages) . " $messages[0]{receiveCount}", 'a1 1',
       'its message is released');

    $node->finish;
};

$server->finish;

done_testing;
