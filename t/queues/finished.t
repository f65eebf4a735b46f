#!/usr/bin/perl

# Finished jobs: every end of a job reaches its waiters on another node, also in a worker
# that a reload has replaced. Replies, paging and progress.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Calls;
use NgxQueues::Idle;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(
    redis => { clock => 1 },
    http => 'queues_queue o/p/pushed finished_retention=1h priorities=on push=app;'
            . 'queues_queue o/p/asked finished_retention=1h;',
    server => 'location = /sqs { queues_sqs_api o/p; queues_auth off; }'
              . 'location = /application { internal; queues_push_target app o/p/pushed; return 200 done; }'
              . 'location = /ask { queues_enqueue o/p/asked request reply=20s; }'
              . 'location = /metrics { queues_metrics; }');
my $other = NgxQueues::Server->new(node_of => $server, http => 'queues_push off;');
my $client = $server->client;
my $dead = queue(name => 'dead');
my $monitor = NgxQueues::Calls->new($server->redis);

sub queue { return NgxQueues::Queue->new($server, finishedRetentionSeconds => 3600, @_) }
sub job { return expect($_[0]->get("/messages/$_[1]"), 200) }
sub policy { return redrivePolicy => { deadLetterQueueId => 'dead', maxReceiveCount => 2, @_ } }

sub reads_of {
    my ($id) = @_;

    return grep { $_->{args}[-1] eq $id } $monitor->seen('message_get');
}

sub start_wait {
    my ($queue, $id) = @_;

    my $reads = reads_of($id);
    my $request = $other->client->start(GET => $queue->path("/messages/$id?waitSeconds=20"), undef,
                                        timeout => 60);

    wait_for { reads_of($id) > $reads };

    return $request;
}

sub outcome_of {
    my ($request) = @_;

    within_idle { $client->wait_any([$request], 0.01) } 3 or return 'still waiting';

    my $json = $request->result->{json};

    return join ' ', grep { defined } @$json{qw/error state receiveCount/},
                     ($json->{lastFailure} // '') =~ /^(\w+)/;
}

sub settle {
    my ($route, $message, %entry) = @_;

    return NgxQueues::Queue::words($client->post("/v1/receipts/$route",
        { entries => [{ receiptHandle => $message->{receiptHandle}, %entry }] }));
}

sub delete_through_sqs {
    my $url = '/sqs?QueueUrl=' . shift->name;
    my ($handle) = $client->get("$url&Action=ReceiveMessage")->{body} =~ /<ReceiptHandle>([^<]+)/;

    return $client->get("$url&Action=DeleteMessage&ReceiptHandle=$handle");
}

# nginx's timers do not move with Redis's clock, so a request runs the maintenance.

sub pass_time {
    my ($queue, $seconds) = @_;

    $server->redis->advance($seconds);

    return $queue->counts;
}

my @endings = (
    ['an ack', 'acknowledged 1', sub { $_->ack($_->receive) }],
    ['an ack after a failure', 'acknowledged 2', sub { $_->fail(0, 'no', $_->receive); $_->ack($_->receive) }],
    ['an ack in a receive', 'acknowledged 1', sub { $_->receive(ack => [($_->receive)[0]{receiptHandle}]) }],
    ['a reply', 'acknowledged 1', sub { settle(reply => $_->receive, status => 200) }],
    ['SQS', 'acknowledged 1', sub { delete_through_sqs($_) }],
    ['a dead letter', 'deadLettered 1 worker', sub { $_->dead_letter('no', $_->receive) }, policy()],
    ['the last failure', 'deadLettered 1 worker', sub { $_->fail(0, 'no', $_->receive) },
     policy(maxReceiveCount => 1)],
    ['a delete', 'deleted 1', sub { $_->receive; $client->delete($_->path("/messages/$_[0]")) }],
    ['a delete by key', 'deleted 0', sub { $_->post('/messages/delete', { keys => ['k'] }) }],
    ['a replacement', 'deleted 0', sub { $_->send({ body => 'new', key => 'k' }) }],
    ['a move to another queue', 'message_not_found',
     sub { expect($_->post('/redrive', { destinationQueueId => queue()->name }), 200) }],
    ['a purge', 'message_not_found', sub { $_->post('/purge', {}) }],
    ['the deletion of the queue', 'queue_not_found', sub { $client->delete($_->path) }],
    ['the end of the setting', 'invalid_argument', sub { $client->patch($_->path, { finishedRetentionSeconds => 0 }) }],
    ['the last timeout', 'deadLettered 1 visibility_timeout', sub { $_->receive; pass_time($_, 31) },
     policy(maxReceiveCount => 1)],
    ['expiry', 'message_not_found', sub { pass_time($_, 600) }, retentionSeconds => 600],
    ['dead-lettering at expiry', 'deadLettered 0 expired', sub { pass_time($_, 600) },
     retentionSeconds => 1200, policy(onExpiry => 'deadLetter')],
);

for my $situation ('on another node', 'through a reload') {
    my @cases;

    for (@endings) {
        my ($name, $expected, $finish, @settings) = @$_;
        my $queue = queue(@settings);
        my ($id) = $queue->send({ body => 'x', $name =~ /key|replacement/ ? (key => 'k') : () });

        push @cases, [$name, $expected, $finish, $queue, $id, start_wait($queue, $id)];
    }

    my $pushed = NgxQueues::Queue->existing($server, 'o/p', 'pushed');

    $pushed->post('/pause', {});

    my ($pushed_id) = $pushed->send('x');

    unshift @cases, ['a push', 'acknowledged 1', sub { $_->post('/resume', {}) }, $pushed, $pushed_id,
                     start_wait($pushed, $pushed_id)];

    if ($situation =~ /reload/) {
        $other->signal('HUP');
        wait_for { $other->error_log =~ /gracefully shutting down/ };
    }

    for my $case (@cases) {
        my ($name, $expected, $finish, $queue, $id, $request) = @$case;

        $finish->($id) for $queue;
        is(outcome_of($request), $expected, "$situation: $name");
        cmp_ok(scalar reads_of($id), '<=', 3, 'in three Redis calls') if $situation !~ /reload/;
    }
}

subtest 'a redriven job is unfinished again' => sub {
    my $queue = queue(policy());
    my ($id) = $queue->send('x');

    $queue->dead_letter(qq{a "line"\nand more}, $queue->receive);
    is(job($queue, $id)->{lastFailure}, qq{worker: a "line"\nand more}, 'the failure');
    expect($dead->post('/redrive', { messageIds => [$id] }), 200);
    is_deeply($queue->get('/messages?state=finished')->{json}{messages}, [], 'its record is gone');
    is(job($queue, "$id?waitSeconds=1")->{state}, 'visible', 'a wait that runs out returns the state');

    my @requests = map { start_wait($queue, $id) } 1 .. 3;

    $queue->ack($queue->receive);
    is(outcome_of($_), 'acknowledged 1', 'each waiter gets the new record') for @requests;
};

subtest 'a waiter does not repeat its scan' => sub {
    my ($source, $queue) = (NgxQueues::Queue->new($server), queue());
    my ($id) = reverse $source->send(('x') x 450);

    expect($source->post('/redrive', { destinationQueueId => $queue->name }), 200);
    is(job($queue, "$id?waitSeconds=1")->{state}, 'visible', 'it finds a moved job');

    my @reads = reads_of($id);

    cmp_ok(scalar(grep { $_->{commands} > 40 } @reads), '==', 1, 'with one long step');

    job($queue, $id);
    cmp_ok($reads[-1]{commands}, '<', (reads_of($id))[-1]{commands},
           'and then reads less than a repeated search');
};

subtest 'replies and pages' => sub {
    my $queue = queue();
    my @replies = ({ status => 200, body => qq/{"rows":\0"\x{20ac}"}/ }, { status => 204, body => '' },
                   { status => 500, headers => { 'X-A' => '"b"' }, bodyEncoding => 'base64', body => '/wA=' });
    my @ids = $queue->send(map { +{ body => 'x', attributes => { 'job.name' => "n$_" } } } 0 .. 2);
    my @messages = $queue->drain;

    for (0 .. 2) {
        $server->redis->advance(1);
        settle(reply => $messages[$_], %{ $replies[$_] });
    }

    my @records = map { job($queue, $_) } @ids;
    my $first = $queue->get('/messages?state=finished&limit=2')->{json};
    my $rest = $queue->get("/messages?state=finished&pageToken=$first->{nextPageToken}")->{json};

    is_deeply([map { delete $_->{reply} } @records], \@replies, 'a get returns the reply as it was sent');
    is_deeply([@{ $records[0] }{qw/messageId attributes sentAt/}],
              [@{ $messages[0] }{qw/messageId attributes sentAt/}], 'and describes the message');
    is_deeply([map { @{ $_->{messages} } } $first, $rest], [reverse @records], 'a peek: newest first');
    is($queue->counts, '0 0 0', 'records are not counted');
    $server->redis->advance(3600);
    is($queue->get("/messages/$ids[2]")->{status}, 404, 'they expire');
    like($client->get('/metrics')->{body}, qr/^queues_queue_finished_dropped_total\{.*\} 0$/m, 'the metric');
};

subtest 'the reply of reply= belongs to its sender' => sub {
    my $queue = NgxQueues::Queue->existing($server, 'o/p', 'asked');
    my $request = $server->client->start(POST => '/ask', {});
    my ($message) = $queue->receive(waitSeconds => 20);

    settle(reply => $message, status => 200, body => 'secret');
    is($request->response->{body}, 'secret', 'the sender gets it');

    my $record = $queue->get("/messages/$message->{messageId}");

    is($record->{json}{state}, 'acknowledged', 'there is a record');
    unlike($record->{body}, qr/secret|reply/, 'without it');
};

for my $kind (qw/standard fifo/) {
    my $queue = NgxQueues::Queue->new($server, kind => $kind, retryPolicy => { delaysSeconds => [60] });
    my ($id) = $queue->send(map { +{ body => $_, $kind eq 'fifo' ? (groupId => $_, deduplicationId => $_) : () } }
                            qw/a b/);
    my ($message) = $queue->drain;
    my $report = sub { settle(visibility => $message, visibilityTimeoutSeconds => 30, progress => $_[0]) };

    is($report->($_) . job($queue, $id)->{progress}, "ok$_", "$kind: progress $_") for map { $_ * 50 } 0 .. 2;
    $queue->visibility(60, $message);
    is_deeply({ map { @$_{qw/body progress/} } @{ $queue->get('/messages?state=inFlight')->{json}{messages} } },
              { a => 100, b => undef }, 'a peek has it, also after a plain heartbeat');
    $queue->fail(0, 'no', $message);
    is("@{ job($queue, $id) }{qw/progress lastFailure/}", '100 worker: no', 'a failure keeps it');
    $server->redis->advance(80);
    $queue->drain;
    is($report->(7), 'stale', 'an old handle reports nothing');
    is(job($queue, $id)->{progress}, undef, 'the next receive clears it');
}

my $queue = queue();
my ($id) = $queue->send('x');

start_wait($queue, $id)->reset;

my $request = start_wait($queue, $id);

$other->finish;
is(outcome_of($request), 'visible 0', 'a node that stops returns the current state');
$server->finish;

done_testing;
