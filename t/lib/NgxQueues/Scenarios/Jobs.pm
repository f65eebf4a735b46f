package NgxQueues::Scenarios::Jobs;

# Retries, groups, priorities and job keys.

use strict;
use warnings;

use JSON::PP 'encode_json';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Messages qw/bodies run_now/;
use NgxQueues::Scenario;

for my $kind (qw/standard fifo/) {
    scenario "$kind-waiting-retries", since => '0.4.0', store => sub {
        my $queue = queue(kind => $kind, retryPolicy => { delaysSeconds => [3600] });

        $queue->send(grouped($kind, qw/a b c/));

        my ($failed, $acked, $running) = $queue->receive(maxMessages => 3);

        $queue->fail(0, 'declined', $failed, $acked);
        view($queue->path, $queue->path('/messages?state=inFlight'));

        return { queue => $queue, failed => $failed, acked => $acked, running => $running };
    }, check => sub {
        my ($note) = @_;
        my $queue = $note->{queue};

        is(bodies($queue->drain), '', 'the retries wait');
        is($queue->ack($note->{acked}), 'ok', 'the handle of a waiting one acknowledges');
        is(run_now($queue)->{due}, 1, 'run-now finds the other');
        is_deeply([map { @$_{qw/body receiveCount/} } $queue->drain], [$note->{failed}{body}, 2],
                  'it gets its second attempt');
        is($queue->visibility(0, $note->{running}), 'ok', 'a running one is released');
        is($queue->counts, '0 2 0', 'and waits as the policy requires');
    };
}

# A body starts with its group.

sub in_groups { my @bodies = @_; return map { +{ body => $_, groupId => substr($_, 0, 1) } } @bodies }

scenario 'fair-groups', since => '0.4.0', store => sub {
    my $fair = queue(fairGroups => \1);
    my $limited = queue(maxInFlightPerGroup => 2);

    # Up to 0.11.0, the first 10 messages join no group. The hashes of their names put c
    # before a and b.

    $fair->send(in_groups(map({ "a$_" } 0 .. 9), qw/b1 b2 c1 c2/));
    $limited->send(in_groups(qw/a1 a2 a3 a4/));
    view(map { ($_->path, $_->path('/messages')) } $fair, $limited);

    return { fair => $fair, first => [map { $fair->receive } 1, 2], limited => $limited, held => [$limited->drain] };
}, check => sub {
    my ($note) = @_;
    my ($fair, $limited) = @$note{qw/fair limited/};
    my @all = (@{ $note->{first} }, map { $fair->receive } 1 .. 6);

    # Stored by 0.11.0 or earlier, and stored later
    my @orders = ('a0 c1 b1 a1 c2 b2 a2 a3', 'c1 a0 b1 c2 a1 b2 a2 a3');

    ok(scalar(grep { $_ eq bodies(@all) } @orders), 'the turns continue: ' . bodies(@all));
    is(join('', map { $_->{attributes}{'ezgh.groupId'} } @all), bodies(@all) =~ tr/a-z//cdr, 'groups');
    is($fair->ack(@all), join(' ', ('ok') x 8), 'handles acknowledge');

    $limited->send(in_groups(qw/a5 b1/));
    is(bodies($limited->drain), 'b1', 'the slots stay taken');
    is($limited->ack($note->{held}[0]), 'ok', 'an ack');
    is(bodies($limited->drain), 'a3', '... frees one slot');
    is($limited->counts, '2 3 0', 'the others wait');
};

sub send_shared_id {
    my ($queue) = @_;

    return [$queue->send(map { +{ %$_, deduplicationId => 'd' } } in_groups(qw/a b/))];
}

scenario 'deduplication-per-group', since => '0.13.0', store => sub {
    my $queue = queue(fairGroups => \1, deduplicationWindowSeconds => 3600);

    return { queue => $queue, ids => send_shared_id($queue) };
}, check => sub {
    my ($note) = @_;

    is_deeply(send_shared_id($note->{queue}), $note->{ids}, 'each repeat finds the job of its group');
    is($note->{queue}->counts, '2 0 0', 'and stores nothing');
};

scenario 'job-keys', since => '0.5.0', store => sub {
    my $queue = queue();

    $queue->send({ body => 'running', key => 'running' });

    my @held = $queue->receive;
    my ($kept) = $queue->send({ body => 'kept', key => 'kept' },
                              map { +{ body => $_, key => $_, delaySeconds => 3600 } } qw/replaced cancelled/);

    view($queue->path, $queue->path('/messages?key=replaced'));

    return { queue => $queue, held => \@held, kept => $kept };
}, check => sub {
    my ($note) = @_;
    my $queue = $note->{queue};

    is(($queue->send({ body => 'dropped', key => 'kept', ifExists => 'keep' }))[0], $note->{kept},
       'a key keeps its job');
    $queue->send({ body => 'replacement', key => 'replaced' }, { body => 'next', key => 'running', ifExists => 'keep' });
    expect($queue->post('/messages/delete', { keys => ['cancelled'] }), 200);
    is($queue->counts, '3 1 0', 'keys replace and cancel the delayed jobs');
    is_deeply([sort map { $_->{body} } $queue->drain], [qw/kept next replacement/], "a running job's key is free");
    is($queue->ack(@{ $note->{held} }), 'ok', 'and its handle acknowledges');
};

scenario 'redriven-job-key', since => '0.13.0', store => sub {
    my $dead = queue();
    my $queue = queue(redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 });
    my ($id) = $queue->send({ body => 'redriven', key => 'k' });

    $queue->dead_letter('declined', $queue->receive);
    expect($dead->post('/redrive', {}), 200);

    return { queue => $queue, id => $id };
}, check => sub {
    my ($queue, $id) = @{ $_[0] }{qw/queue id/};

    is(($queue->send({ body => 'dropped', key => 'k', ifExists => 'keepUnfinished' }))[0], $id, 'the key keeps its job');
    is(bodies($queue->drain), 'redriven', 'which is delivered');
};

scenario 'job-key-taken-from-a-retry', since => '0.5.0', store => sub {
    my $queue = queue();

    $queue->send({ body => 'retry', key => 'k' });
    $queue->fail(3600, 'declined', $queue->receive);
    $queue->send({ body => $_, key => 'k' }) for qw/first second/;

    return { queue => $queue };
}, check => sub {
    my ($note) = @_;
    my $queue = $note->{queue};

    is(expect($queue->post('/messages/delete', { keys => ['k'] }), 200)->{deleted}, 1,
       'a cancel deletes the unreceived job');
    is($queue->counts, '0 1 0', 'and leaves the retry');
};

scenario 'parked-retries', since => '0.5.0', store => sub {
    my $queue = queue(maxInFlightPerGroup => 1, retryPolicy => { delaysSeconds => [3600] });
    my ($id) = $queue->send(map { +{ body => $_, groupId => 'a' } } qw/parked waiting running/);

    $queue->fail(0, 'declined', $queue->receive) for 1, 2;

    my @held = $queue->receive;

    # A receive parks the due retry, because its group has no free slot.

    run_now($queue, $id);
    $queue->receive;
    view($queue->path, $queue->path('/messages?state=retrying'));

    return { queue => $queue, held => \@held };
}, check => sub {
    my ($note) = @_;
    my $queue = $note->{queue};

    is(bodies($queue->drain), '', 'a parked retry waits for the slot');
    is($queue->ack(@{ $note->{held} }), 'ok', 'which an ack frees');

    my @retried = $queue->drain;

    is_deeply([map { @$_{qw/body receiveCount/} } @retried], ['parked', 2], 'it keeps its receive count');
    $queue->ack(@retried);
    $queue->send({ body => 'new', groupId => 'a' });
    is(bodies($queue->drain), 'new', 'a waiting retry holds no slot');
    is($queue->get->{json}{counts}{retrying}, 1, 'and is still counted');
};

scenario 'priorities', since => '0.6.0', store => sub {
    my $queue = queue(priorities => \1);

    $queue->send('plain', { body => 'low', priority => 1 }, { body => 'high', priority => 9 });
    view($queue->path, $queue->path('/messages'));

    return { queue => $queue };
}, check => sub {
    my ($note) = @_;
    my $queue = $note->{queue};

    $queue->send({ body => 'middle', priority => 5 });
    is(bodies($queue->drain), 'high middle low plain', 'the highest goes first');
};

my %UNIQUE = (key => 'k', ifExists => 'keepUnfinished');

scenario 'unique-jobs', since => '0.6.0', store => sub {
    my $queue = queue();

    $queue->send({ body => 'first', %UNIQUE });

    return { queue => $queue, held => [$queue->receive] };
}, check => sub {
    my ($note) = @_;
    my $queue = $note->{queue};

    $queue->post('/messages', { body => 'duplicate', %UNIQUE });
    is($queue->counts, '0 1 0', 'a running job keeps its key');
    $queue->ack(@{ $note->{held} });
    $queue->send({ body => 'next', %UNIQUE });
    is(bodies($queue->drain), 'next', 'until it has finished');
};

scenario 'stacks', since => '0.7.0', store => sub {
    my $dead = queue();
    my $queue = queue(redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 });
    my @ids = $queue->send(qw/retrying dead/);
    my @entries = map {
        +{ receiptHandle => $_->{receiptHandle}, reason => 'declined', stack => "at $_->{body}\nat main" }
    } $queue->drain;
    my @paths = ($queue->path("/messages/$ids[0]"), $dead->path("/messages/$ids[1]"));

    $entries[0]{visibilityTimeoutSeconds} = 3600;
    expect(client->post("/v1/receipts/$_", { entries => [ shift @entries ] }), 200) for qw/visibility dead-letter/;
    view(@paths);

    return { dead => $dead, paths => \@paths };
}, check => sub {
    my ($note) = @_;

    is_deeply([map { client->get($_)->{json}{stack} } @{ $note->{paths} }],
              ["at retrying\nat main", "at dead\nat main"], 'both jobs have their stacks');
    unlike(encode_json(($note->{dead}->receive)[0]), qr/at main/, 'a receive omits the stack');
};

sub run_schedule { my ($queue) = @_; return expect($queue->post('/schedules/a/run-now', {}), 201)->{messages}[0] }

scenario 'extra-run', since => '0.7.0', store => sub {
    my $queue = queue(priorities => \1, schedules => [
        { name => 'a', cron => '0 9 29 2 *', body => 'run', overlap => 'skip', priority => 7 } ]);

    $queue->send({ body => 'job', priority => 5 });
    run_schedule($queue);
    view($queue->path, "$PROJECT/queues?view=schedules&pageSize=1&prefix=" . $queue->name);

    return { queue => $queue };
}, check => sub {
    my ($note) = @_;

    ok(run_schedule($note->{queue})->{duplicate}, 'it skips the next run');
    is(bodies($note->{queue}->drain), 'run job', 'and has its priority');
};

1;
