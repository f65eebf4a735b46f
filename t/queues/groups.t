#!/usr/bin/perl

# Fair groups through the Queues API.

use strict;
use warnings;

use POSIX 'strftime';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Idle;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Stored 'forms';
use NgxQueues::Wait;

my $dir = temp_dir() . '/backlog';
my $server = NgxQueues::Server->new(http => <<"END");
queues_redis_timeout 60s;
queues_backlog_path $dir min_free=0;
queues_backlog o/compress compress after=0;
queues_backlog o/disk disk after=0;
END

sub queue { return NgxQueues::Queue->new($server, visibilityTimeoutSeconds => 600, @_) }
sub group_of { return $_[0]{attributes}{'ezgh.groupId'} // '-' }
sub groups { return join ' ', sort map { group_of($_) } @_ }
sub message { return { body => 'x', groupId => @_ } }

sub run_now {
    my ($queue, @ids) = @_;

    return expect($queue->post('/messages/run-now', @ids ? { messageIds => \@ids } : {}), 200);
}

sub rejected_calls {
    my ($queue) = @_;

    return $queue->redis->call(qw/INFO errorstats/) =~ /^errorstat_QUEUES:count=(\d+)/m ? $1 : 0;
}

for my $form (['o/p', 'plain'], ['o/compress', 'record'], ['o/disk', 'reference']) {
    my ($project, $name) = @$form;
    my @body = (body => 'x' x 2000);

    subtest "$name: turns and limits" => sub {
        my $queue = queue(project => $project, fairGroups => \1);

        $queue->send((message('busy', @body)) x 40);
        $queue->send(message('quiet', @body));
        is(forms($queue), join(' ', ($name) x 41), 'the stored form');
        like(groups(map { $queue->receive } 1 .. 3), qr/quiet/, 'the quiet group is among the next 3');
        is(groups($queue->drain), join(' ', ('busy') x 38), 'a lone group gets everything');

        $queue = queue(project => $project, maxInFlightPerGroup => 2);
        $queue->send((message('a', @body)) x 3, (message('b', @body)) x 3, ('none') x 3);

        my @first = $queue->drain;

        is(groups(@first), '- - - a a b b', 'only groups have the limit');
        is($queue->counts, '2 7 0', 'the others are visible');
        $queue->ack(grep { group_of($_) eq 'a' } @first);
        is_deeply([map { group_of($_), body => $_->{body} } $queue->drain], ['a', @body],
                  'an ack frees a slot of its group');
    };
}

subtest 'one name is one group, however it arrives' => sub {
    my $queue = queue(maxInFlightPerGroup => 1);
    my $name = q{a"\\/b};

    expect($queue->post('/messages', qq({"body":"x","groupId":"$_","attributes":{ "k" : "v" }})), 201)
        for q{a\\"\\\\/b}, q{\\u0061\\u0022\\u005C\\/b};
    expect($queue->post('/messages/import', { messages => [
        message($name), { body => 'x', attributes => { 'ezgh.groupId' => $name } },
        message($name, attributes => { 'ezgh.groupId' => $name })] }), 201);
    $queue->send(message(q{a"other}));

    my $peeked = $queue->get('/messages');

    is(scalar(() = $peeked->{body} =~ /ezgh\.groupId/g), 6, 'each message has the attribute once');
    is(scalar(grep { $_->{attributes}{k} } @{ $peeked->{json}{messages} }), 2, 'and keeps its own');
    is(scalar(grep { $_->{groupId} } @{ $peeked->{json}{messages} }), 0, 'the field is for FIFO');
    is(groups($queue->drain), qq{$name a"other}, 'the limit applies to all five');

    my $copy = queue(maxInFlightPerGroup => 2);

    expect($copy->post('/messages/import', { messages => $peeked->{json}{messages} }), 201);
    is(groups($copy->drain), qq{$name $name a"other}, 'an export keeps the groups');
};

subtest 'deduplication' => sub {
    my $queue = queue(maxInFlightPerGroup => 1, deduplicationWindowSeconds => 600);
    my @batch = ((map { message($_, deduplicationId => 'd') } qw/a b b/), { body => 'x' });
    my $duplicates = sub {
        return join '', map { $_->{duplicate} ? 1 : 0 }
                            @{ expect($queue->post('/messages', @_), 201)->{messages} };
    };

    is($duplicates->({ messages => \@batch }), '0010', 'by id, within a group');
    is($duplicates->(message('a'), headers => { 'Idempotency-Key' => 'k' }), $_, 'by key') for 0, 1;
    is(groups($queue->drain) . ', ' . $queue->counts, '- a b, 1 3 0', 'the stored ones have their group');
};

subtest 'delayed messages obey the limit' => sub {
    my $queue = queue(maxInFlightPerGroup => 1);
    my $later = strftime('%FT%TZ', gmtime(time + 7200));
    my @ids = $queue->send(message('a', delaySeconds => 600), message('a', deliverAt => $later));

    push @ids, map { $_->{messageId} }
        @{ expect($queue->post('/messages?delaySeconds=600', message('b')), 201)->{messages} },
        @{ expect($queue->post('/messages/import',
                               { messages => [message('b', deliverAt => $later)] }), 201)->{messages} };

    is($queue->counts, '0 0 4', 'they wait');
    is(run_now($queue, @ids)->{due}, 4, 'until they are run');
    is(groups($queue->drain) . ', ' . $queue->counts, 'a b, 2 2 0', 'then one per group is delivered');
    is(join(' ', sort map { $queue->get("/messages/$_")->{json}{state} } @ids),
       'inFlight inFlight visible visible', 'all are found by id');
};

subtest 'retries, dead letters and redrives' => sub {
    my $dead = queue();
    my $queue = queue(maxInFlightPerGroup => 1, retryPolicy => { delaysSeconds => [600] },
                      redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 2 });

    $queue->send(map { message('a', body => $_) } qw/1 2/);

    my ($first) = $queue->drain;

    $queue->fail(0, 'once', $first);

    my @next = $queue->drain;

    is(join(' ', map { $_->{body} } @next), '2', 'a waiting retry holds no slot');
    is(run_now($queue)->{due}, 1, 'run-now');
    is(groups($queue->drain), '', 'a due retry needs one');
    $queue->ack(@next);

    my @retried = $queue->drain;

    $queue->send(message('a', body => '3'));

    is(join(' ', map { @$_{qw/body receiveCount/} } @retried), '1 2', 'delivers only the retry');
    $queue->fail(0, 'twice', @retried);

    my @second = $queue->receive(waitSeconds => 20, maxMessages => 10);

    is(join(' ', map { $_->{body} } @second), '3', 'its move frees the slot');
    is(groups(@{ $dead->get('/messages')->{json}{messages} }), 'a', 'the dead letter has its group');
    is($dead->post('/redrive', {})->{json}{moved}, 1, 'it is redriven');
    is(groups($queue->drain), '', 'and waits for the slot');
    is(groups($queue->receive(ack => [$second[0]{receiptHandle}])), 'a', 'until an ack');
};

subtest 'a redriven message is found without a scan of the backlog' => sub {
    my ($dead, $queue) = (queue(fairGroups => \1), queue(maxInFlightPerGroup => 1));
    my $redriven = sub {
        my ($id) = $dead->send(message('a'));

        expect($dead->post('/redrive', { destinationQueueId => $queue->name }), 200);

        return $id;
    };
    my ($first, $late) = ($redriven->(), $dead->send(message('a')));

    $queue->send((message('busy')) x 1000);

    my $last = $redriven->();
    my $calls = $queue->calls;

    is($queue->get("/messages/$last")->{json}{state}, 'visible', 'if it was sent after that');
    is($queue->calls - $calls, 1, 'in one call');
    is($queue->get("/messages/$_")->{json}{state}, 'visible', 'earlier ones are found too')
        for $first, $late;
};

subtest 'a freed slot wakes a long poll, which does not poll' => sub {
    my %free = (
        ack => sub { $_[0]->ack($_[1]) },
        delete => sub { $_[0]->client->delete($_[0]->path("/messages/$_[1]{messageId}")) },
        'dead letter' => sub { $_[0]->dead_letter('bad', $_[1]) },
        'higher limit' => sub { $_[0]->client->patch($_[0]->path, { maxInFlightPerGroup => 2 }) },
        'no fair groups' => sub {
            $_[0]->client->patch($_[0]->path, { maxInFlightPerGroup => 0, fairGroups => \0 });
        },
    );
    my $dead = queue();

    for my $way (sort keys %free) {
        my $queue = queue(maxInFlightPerGroup => 1, redrivePolicy =>
                          { deadLetterQueueId => $dead->name, maxReceiveCount => 5 });

        $queue->send((message('a')) x 2);

        my ($running) = $queue->drain;
        my $poll = $queue->park;

        $queue->parked;

        if ($way eq 'ack') {
            sleep_idle(0.1);

            my $calls = $queue->calls;

            sleep_idle(0.5);
            cmp_ok($queue->calls - $calls, '<=', 1, 'no receives while the group is at its limit');
        }

        $free{$way}->($queue, $running);

        my ($response) = responses_within(2, $poll);

        is(groups(@{ $response->{json}{messages} // [] }), 'a', $way);
    }
};

subtest "a worker learns the queue's kind" => sub {
    for my $kind (qw/fifo standard fifo/) {
        my $queue = queue(name => 'changing', kind => $kind, $kind eq 'fifo'
                          ? () : (fairGroups => \1, deduplicationWindowSeconds => 600));

        $queue->send(message('a', deduplicationId => 'first'));

        my $rejected = rejected_calls($queue);

        $queue->send(message('a', deduplicationId => "d$_")) for 1 .. 3;
        is(rejected_calls($queue), $rejected, "$kind: later sends need no second call");
        is(join(' ', map { ($_->{groupId} // '-') . group_of($_) } $queue->drain),
           join(' ', ($kind eq 'fifo' ? 'a-' : '-a') x 4), 'all have the form of that kind');
        $queue->client->delete($queue->path);
    }
};

$server->finish;

done_testing;
