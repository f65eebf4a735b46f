package NgxQueues::Scenarios::Queues;

# Messages, receipt handles and the settings of standard and FIFO queues.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Messages qw/bodies queue_pair reason/;
use NgxQueues::Scenario;
use NgxQueues::Wait;

my $EXACT_BODY = "\0 \x{20ac} 12345678901234567890";

scenario 'standard', since => '0.1.0', store => sub {
    my $queue = queue();

    $queue->send(qw/a b c d e/);

    my @batch = $queue->receive(maxMessages => 2);
    my ($extended, $released, $acked) = $queue->receive(maxMessages => 3);

    $queue->visibility(900, $extended);
    $queue->visibility(0, $released);
    $queue->ack($acked);

    my ($id) = $queue->send({ body => $EXACT_BODY, attributes => { color => 'red' } },
                            { body => 'later', delaySeconds => 900 });

    view($queue->path, $queue->path('/messages'), "$PROJECT/queues");

    return { queue => $queue, held => [@batch, $extended], released => $released, id => $id };
}, check => sub {
    my ($note) = @_;
    my ($queue, $held) = @$note{qw/queue held/};

    is($queue->counts, '2 3 1', 'counts');
    is($queue->visibility(60, $held->[0]), 'ok', 'a handle extends');
    is($queue->ack(@$held), 'ok ok ok', 'handles acknowledge');

    my %got = map { $_->{body} => $_ } $queue->drain;

    is($got{d}{receiveCount}, 2, 'the receive count continues');
    is($got{$EXACT_BODY}{messageId}, $note->{id}, 'body and id');
    is_deeply($got{$EXACT_BODY}{attributes}, { color => 'red' }, 'attributes');
    isnt($queue->ack($note->{released}), 'ok', 'a stale handle stays stale');
    is($queue->counts, '0 2 1', 'the delay continues');
};

my @FIFO_MESSAGES = (grouped('fifo', qw/a1 a2 a3 b1/), { body => 'b2', groupId => 'b' });

scenario 'fifo', since => '0.1.0', store => sub {
    my $queue = queue(kind => 'fifo', contentBasedDeduplication => \1);
    my @ids = $queue->send(@FIFO_MESSAGES);
    my @held = ($queue->receive(maxMessages => 2), $queue->receive);

    $queue->visibility(900, $held[0]);
    view($queue->path, $queue->path('/messages'));

    return { queue => $queue, held => \@held, ids => \@ids };
}, check => sub {
    my ($note) = @_;
    my ($queue, $held) = @$note{qw/queue held/};

    is_deeply([$queue->send(@FIFO_MESSAGES)], $note->{ids}, 'sends are deduplicated');
    is(bodies($queue->drain), '', 'groups stay locked');
    $queue->send(grouped('fifo', 'a4'));
    is($queue->ack(@$held), 'ok ok ok', 'handles acknowledge');

    my @all = (@$held, $queue->drain);

    is(bodies(grep { $_->{groupId} eq 'a' } @all), 'a1 a2 a3 a4', 'order of a');
    is(bodies(grep { $_->{groupId} eq 'b' } @all), 'b1 b2', 'order of b');
};

# Returns the status of a send, followed by any error code.

sub send_outcome {
    my ($queue, $body) = @_;
    my ($message) = grouped($queue->is('kind'), $body);
    my $response = $queue->post('/messages', ref $message ? $message : { body => $body });

    return join ' ', $response->{status}, $response->{json}{error} // ();
}

my $REASON = qq{a:1,2;"3"\n};

for my $kind (qw/standard fifo/) {
    scenario "$kind-dead-letters", since => '0.1.0', store => sub {
        my ($queue, $dead) = queue_pair(site->serving_node, $kind, client => client, project => 'acme/shop');

        $queue->send(grouped($kind, qw/a1 a2/));
        $queue->visibility(0, $queue->receive);

        my @last_try = $queue->receive;

        wait_for { $dead->counts eq '1 0 0' };
        view($queue->path, $dead->path('/messages'));

        return { queue => $queue, dead => $dead, held => \@last_try };
    }, check => sub {
        my ($note) = @_;
        my ($queue, $dead) = @$note{qw/queue dead/};

        is(client->delete($dead->path)->{status}, 409, 'it is in use');
        $queue->visibility(0, @{ $note->{held} });
        ok(wait_for(sub { $dead->counts eq '2 0 0' }), 'the policy applies');
        is($dead->post('/redrive', {})->{json}{moved}, 2, 'redrive');
        is(bodies($queue->drain), 'a1 a2', 'both return to their source');
    };

    scenario "$kind-short-deadlines", since => '0.1.0', store => sub {
        my $purged = queue(kind => $kind);
        my $delayed = queue(kind => $kind, delaySeconds => 1);

        $purged->send(grouped($kind, 'purged'));
        $purged->post('/purge', {});
        $purged->send(grouped($kind, 'expiring'));
        $purged->receive(visibilityTimeoutSeconds => 1);
        $delayed->send(grouped($kind, 'delayed'));

        return { purged => $purged, delayed => $delayed };
    }, check => sub {
        my ($note) = @_;

        is(bodies($note->{purged}->receive(waitSeconds => 20, maxMessages => 10)), 'expiring',
           'a visibility timeout expires; a purge holds');
        is(bodies($note->{delayed}->receive(waitSeconds => 20)), 'delayed', 'a delay expires');
    };

    scenario "$kind-failure-reasons", since => '0.3.0', store => sub {
        my ($queue, $dead) = queue_pair(site->serving_node, $kind, client => client, project => 'acme/shop');

        $queue->send(grouped($kind, qw/a b/));

        my ($rejected, $failed) = $queue->receive(maxMessages => 2);
        my $limit = sub {
            client->patch($queue->path, { redrivePolicy => {
                deadLetterQueueId => $dead->name, maxReceiveCount => $_[0] } });
        };

        # A last attempt with a reason would be dead-lettered immediately.

        $limit->(2);
        $queue->dead_letter($REASON, $rejected);
        $queue->fail(600, "later $REASON", $failed);
        $limit->(1);
        view($queue->path('/messages'), $dead->path('/messages'));

        return { queue => $queue, dead => $dead, failed => $failed };
    }, check => sub {
        my ($note) = @_;
        my ($queue, $dead) = @$note{qw/queue dead/};

        is(reason($dead->receive), "worker: $REASON", "a dead letter's reason");
        is($queue->visibility(0, $note->{failed}), 'ok', 'a handle with a reason');
        like(reason($dead->receive(waitSeconds => 20)), qr/: later \Q$REASON\E\z/,
             'the reason follows its message to the dead-letter queue');
    };

    scenario "$kind-backlog-limit", since => '0.3.0', store => sub {
        my $queue = queue(kind => $kind, maxBacklog => 3);

        $queue->send(grouped($kind, qw/a b/));
        view($queue->path);

        return { queue => $queue, held => [$queue->receive] };
    }, check => sub {
        my ($note) = @_;
        my $queue = $note->{queue};

        is(send_outcome($queue, 'c'), 201, 'the last message fits');
        is(send_outcome($queue, 'd'), '429 queue_full', 'the limit applies');
        $queue->ack(@{ $note->{held} });
        is(send_outcome($queue, 'd'), 201, 'an ack frees capacity');
    };

    scenario "$kind-pause", since => '0.4.0', store => sub {
        my $queue = queue(kind => $kind);

        $queue->send(grouped($kind, qw/a1 a2/));

        my @held = $queue->receive;

        expect($queue->post('/pause', {}), 200);
        view($queue->path);

        return { queue => $queue, held => \@held };
    }, check => sub {
        my ($note) = @_;
        my $queue = $note->{queue};

        is($queue->ack(@{ $note->{held} }), 'ok', 'a handle acknowledges');
        $queue->send(grouped($kind, 'a3'));
        is(bodies($queue->drain), '', 'the pause holds');
        is($queue->post('/resume', {})->{json}{state}, 'active', 'resume');
        is(bodies($queue->drain), 'a2 a3', 'the messages follow in order');
    };
}

sub create_once {
    my ($queues) = @_;

    return client->post($queues, { name => 'a' }, headers => { 'Idempotency-Key' => 'key' });
}

scenario 'tokens', since => '0.1.0', store => sub {
    my ($name) = @_;
    my $queues = "/v1/organizations/acme/projects/$name/queues";
    my $id = expect(create_once($queues), 201)->{queueId};

    client->post($queues, { name => 'b' });

    return { queues => $queues, id => $id, token => client->get("$queues?pageSize=1")->{json}{nextPageToken} };
}, check => sub {
    my ($note) = @_;

    is(create_once($note->{queues})->{json}{queueId}, $note->{id}, 'an idempotency key replays');
    is(client->get("$note->{queues}?pageToken=$note->{token}")->{json}{queues}[0]{name}, 'b',
       'a page token continues');
};

sub send_duplicates {
    my ($windowed, $plain) = @_;

    return map { expect($_, 201)->{messages}[0] }
        $windowed->post('/messages', { body => 'a', deduplicationId => 'id' }),
        $windowed->post('/messages', { body => 'hashed' }),
        $plain->post('/messages', { body => 'a' }, headers => { 'Idempotency-Key' => 'key' });
}

scenario 'deduplication', since => '0.3.0', store => sub {
    my $windowed = queue(deduplicationWindowSeconds => 3600, contentBasedDeduplication => \1);
    my $plain = queue();
    my @ids = map { $_->{messageId} } send_duplicates($windowed, $plain);

    $windowed->ack($windowed->drain);
    view($windowed->path);

    return { windowed => $windowed, plain => $plain, ids => \@ids };
}, check => sub {
    my ($note) = @_;
    my ($windowed, $plain) = @$note{qw/windowed plain/};

    is_deeply([map { $_->{duplicate} && $_->{messageId} } send_duplicates($windowed, $plain)],
              $note->{ids}, 'an id, a body and an idempotency key are duplicates');
    $windowed->send('new');
    is(bodies($windowed->drain, $plain->drain), 'new a', 'none is stored again');
};

# Returns the ids of a batch, with "=" after a duplicate's, or the status of an error.

sub send_with_key {
    my ($queue, @bodies) = @_;
    my $response = $queue->post('/messages', { messages => [map { { body => $_, groupId => 'g' } } @bodies] },
                                headers => { 'Idempotency-Key' => 'key' });

    return $response->{status} if $response->{status} != 201;

    return join ' ', map { $_->{messageId} . ($_->{duplicate} ? '=' : '') } @{ $response->{json}{messages} };
}

scenario 'idempotency-conflicts', since => '0.12.0', store => sub {
    my @queues = (queue(fairGroups => \1), queue(kind => 'fifo'));

    return { queues => \@queues, ids => [map { send_with_key($_, qw/a b/) } @queues] };
}, check => sub {
    my ($note) = @_;

    while (my ($index, $queue) = each @{ $note->{queues} }) {
        is(send_with_key($queue, qw/a c/), 409, 'a changed retry is rejected');
        is(send_with_key($queue, qw/a b/), $note->{ids}[$index] =~ s/(\S+)/$1=/gr, 'an equal one is a duplicate');
        is($queue->counts, '2 0 0', 'neither is stored');
    }
};

sub send_in_slot {
    my ($queue, $key) = @_;

    return expect($queue->post('/messages?maxMessages=100', { messages => [ ({ body => $key }) x 12 ] },
                               headers => { 'Idempotency-Key' => $key, 'Idempotency-Slot' => 'slot' }), 201)
        ->{messages}[-1]{messageId};
}

scenario 'idempotency-slots', since => '0.7.0', store => sub {
    my $queue = queue(deduplicationWindowSeconds => 3600);

    return { queue => $queue, id => send_in_slot($queue, 'first') };
}, check => sub {
    my ($note) = @_;
    my ($queue, $id) = @$note{qw/queue id/};

    is(send_in_slot($queue, 'first'), $id, "the slot's send is recognized");
    send_in_slot($queue, 'second');
    isnt(send_in_slot($queue, 'first'), $id, 'until the slot is reused');
    is($queue->counts, '36 0 0', 'the duplicate was not stored');
};

# Uncompressed, it fills the project and still keeps a sample's snapshot small.

my $LARGE = 'x' x 200_000;

scenario 'project-limit', since => '0.3.0',
    http => 'queues_project_limit acme/*-project-limit memory=512k queues=1;'
            . 'queues_backlog acme/*-project-limit off;',
store => sub {
    my ($name) = @_;
    my $queue = queue(project => "acme/$name");

    wait_for { send_outcome($queue, $LARGE) eq '201' } for 1, 2;

    return { queue => $queue };
}, check => sub {
    my ($note) = @_;
    my $queue = $note->{queue};

    is(send_outcome($queue, $LARGE), '429 project_limit', 'the memory limit applies');
    is(client->post($queue->path =~ s{/\w+\z}{}r, { name => 'second' })->{json}{error}, 'project_limit',
       'so does the queue limit');
    $queue->post('/purge', {});
    ok(wait_for(sub { send_outcome($queue, $LARGE) eq '201' }), 'a purge frees memory');
};

1;
