#!/usr/bin/perl

# queues_project_limit in every API: what it rejects, what keeps working, and
# that sends resume.

use strict;
use warnings;

use Test::More;

use NgxQueues::Filler 'random_text';
use NgxQueues::Messages 'consume_all';
use NgxQueues::Pubsub;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my %options = NgxQueues::Sqs::server_options();
my $credentials = $options{http};

sub http {
    my ($limit) = @_;

    return (http => "$credentials queues_project_limit acme/few queues=5; "
                    . 'queues_project_limit acme/ids memory=256k; '
                    . ($limit ? "queues_project_limit acme/* $limit;" : ''));
}

my $server = NgxQueues::Server->new(http('memory=2m'), locations => <<'END');
location /              { queues_sqs_api acme/shop; }
location /v1/           { queues_api; }
location /v1/projects/  { queues_pubsub_api acme; }
location /api/v1/       { queues_queen_api acme/shop; }
location /few/api/v1/   { rewrite ^/few(.*) $1 break; queues_queen_api acme/few; }
location /ids/          { queues_sqs_api acme/ids; }
location /ids/api/v1/   { rewrite ^/ids(.*) $1 break; queues_queen_api acme/ids; }
location /hook          { queues_enqueue acme/shop/bulk; }
END

my $client = $server->client;
my $queen = NgxQueues::Queen->new($server);
my $pubsub = NgxQueues::Pubsub->new($server);
my $sqs = NgxQueues::Sqs->new($server);
my $large = random_text(50_000);
my $start = { time => '2000-01-01T00:00:00Z' };

sub queue { return NgxQueues::Queue->new($server, project => 'acme/shop', @_) }

sub create {
    my ($project, $name) = @_;

    return $client->post("/v1/organizations/acme/projects/$project/queues",
                         { name => $name });
}

sub try_send {
    my ($queue, %message) = @_;

    return $queue->post('/messages',
                        { messages => [{ body => 'x', %message }] });
}

sub try_push {
    my ($log, %item) = @_;

    return $queen->post('push',
                        { items => [{ queue => $log, payload => 1, %item }] });
}

# Returns the number of large messages that were accepted.

sub fill {
    my ($queue) = @_;

    my $count = 0;

    $count++ while $count < 200
                   && try_send($queue, body => random_text(60_000))->{status} == 201;

    return $count;
}

sub rejected {
    my ($response, $name) = @_;

    my $json = $response->{json};
    my $code = ref $json->{error} ? $json->{error}{status}
                                  : $json->{code} // $json->{error};

    return like("$response->{status} $code $response->{headers}{'retry-after'} "
                . $response->{body},
                qr/^429 (project_limit|RESOURCE_EXHAUSTED) 1 .*queues_project/s,
                $name);
}

my $bulk = queue(name => 'bulk');
my $fifo = queue(kind => 'fifo');
my $dead = queue(name => 'dead');
my $work = queue(name => 'work', redrivePolicy => {
    deadLetterQueueId => 'dead', maxReceiveCount => 1 });
my %first = (groupId => 'g', deduplicationId => 'first');

$work->send('failing');
$fifo->send({ body => 'x', %first });
$queen->push('log', { payload => 1, transactionId => 'first' }, 2, 3);
$pubsub->topic('topic', messageRetentionDuration => '3600s');
$pubsub->sub('sub', 'topic');
$pubsub->publish('topic', 'a', 'b');
$pubsub->put('snapshots', 'snap', { subscription => $pubsub->name(
    'subscriptions', 'sub') });

subtest 'an oversized message is not charged' => sub {
    my $small = queue(project => 'acme/small', maxMessageBytes => 1024);
    my @added = ('HGET', $small->root . ':u', 'added');
    my $before = $small->redis->call(@added);

    like(try_send($small, body => $large)->{body}, qr/1024/, 'it is rejected');
    is($small->redis->call(@added), $before, 'the estimate stays');
};

subtest 'a full project rejects new messages and resources' => sub {
    my $count = fill($bulk);

    ok($count >= 30 && $count <= 46, "2 MiB hold $count messages of 60 kB");

    rejected(try_send($bulk), 'send');
    like(try_send($bulk)->{body}, qr/Consume or delete messages/, 'with advice');
    rejected(try_send($bulk, delaySeconds => 1), 'delayed send');
    rejected(try_send($fifo, %first, deduplicationId => 'new'), 'FIFO send');
    rejected(create(shop => 'new'), 'queue');
    is($client->post('/hook', {})->{status}, 503, 'queues_enqueue');
    is($sqs->call(SendMessage => QueueUrl => 'bulk', MessageBody => 'x')->{error},
       'RequestThrottled', 'SQS send');
    is($sqs->call(CreateQueue => QueueName => 'new')->{error},
       'RequestThrottled', 'SQS queue');

    rejected($pubsub->publish_answer('topic', 'c'), 'publish');
    rejected($pubsub->put('topics', 'new', {}), 'topic');
    rejected($pubsub->put('subscriptions', 'new',
             { topic => $pubsub->name('topics', 'topic') }), 'subscription');
    rejected($pubsub->put('snapshots', 'new', { subscription =>
             $pubsub->name('subscriptions', 'sub') }), 'snapshot');
    rejected($pubsub->call('sub', 'seek', $start), 'seek to the past');
    rejected($pubsub->call('sub', 'seek', { snapshot =>
             $pubsub->name('snapshots', 'snap') }), 'seek to a snapshot');

    rejected(try_push('log'), 'push');
    rejected(try_push('new'), 'push to a new log');
    rejected($queen->post('configure', { queue => 'new' }), 'log');
    rejected($queen->post('transaction', { operations =>
             [{ type => 'push', queue => 'log' }] }), 'transaction');
    rejected($queen->pop('new', consumerGroup => 'g', subscriptionMode => 'new'),
             'a group for the new messages of a missing log');
    is($queen->pop('new')->{status}, 204, 'a missing log is empty');
    is($queen->get('resources/queues/new')->{status}, 404, 'and not created');

    is($bulk->counts, "$count 0 0", 'nothing else was stored');
    is(try_send(queue(project => 'acme/other'))->{status}, 201,
       'each matching project has its own limit');
};

subtest 'everything else works' => sub {
    is(try_send($fifo, %first)->{status}, 201, 'FIFO duplicate');
    is(try_push('log', transactionId => 'first')->{status}, 201, 'log duplicate');
    is(create(shop => 'bulk')->{status}, 409, 'an existing queue is reported');
    is($fifo->ack($fifo->receive), 'ok', 'receive and ack');

    $work->visibility(0, $work->receive);
    ok((wait_for { $work->receive; $dead->counts eq '1 0 0' }), 'dead letter');
    is($dead->post('/redrive', {})->{status}, 200, 'redrive');
    is($work->counts, '1 0 0', 'which moved the message');

    my ($message) = $queen->messages('log');
    my %id = %$message{qw(transactionId partitionId)};

    rejected($queen->post('traces', { %id, data => {} }), 'but no trace');
    $queen->ack([$message], 'dlq');
    is($queen->post("messages/$id{partitionId}/$id{transactionId}/retry",
                    {})->{status}, 200, 'retry of a dead letter');

    ($message) = $queen->messages('log');
    ok($queen->post('transaction', { operations => [{ type => 'ack',
       %$message{qw(transactionId partitionId)} }] })->{json}{success},
       'a transaction of acks');

    $pubsub->ack('sub', $pubsub->pull('sub', 1));
    is($pubsub->call('sub', 'seek', { time => '2100-01-01T00:00:00Z' })->{status},
       200, 'a seek that purges');
    rejected(try_send($bulk), 'the project is still full');
};

subtest 'sends resume' => sub {
    $bulk->ack($bulk->receive(maxMessages => 10));
    ok((wait_for { try_send($bulk)->{status} == 201 }), 'after acks');

    fill($bulk);
    is($bulk->post('/purge', {})->{status}, 202, 'purge');
    ok((wait_for { try_push('log')->{status} == 201 }), 'after a purge');

    my $accepted = grep {
        try_send($bulk, body => $large)->{status} == 201
        && $bulk->ack($bulk->receive) eq 'ok'
    } 1 .. 100;

    is($accepted, 100, 'consumed traffic above the limit is never rejected');
};

subtest 'the error names the records that outlast their messages' => sub {
    my $groups = queue(project => 'acme/ids', kind => 'fifo');
    my $plain = queue(project => 'acme/ids', name => 'plain');
    my $topics = NgxQueues::Pubsub->new($server, project => 'ids');
    my $advice = join '.*', 'Deduplication records hold [1-9]\d{4,} bytes',
        'group names or ordering keys hold [1-9]\d{4,}', 'raise the limit';
    my $serial = 0;
    my $new_group = sub {
        my $name = sprintf '%0128d', ++$serial;

        return { body => 'x', groupId => $name, deduplicationId => $name };
    };

    $topics->topic('topic');
    $topics->sub('sub', 'topic');

    # Sends succeed until the records alone fill the project.
    wait_for {
        my $response = $groups->post('/messages',
                                     { messages => [map { $new_group->() } 1 .. 10] });

        consume_all($groups);
        $response->{status} == 429
            && try_send($plain, body => $large)->{body} =~ /Deduplication/;
    } 60;

    is($groups->post('/purge', {})->{status}, 202, 'purge');
    like(try_send($plain, body => $large)->{body}, qr/$advice/, 'Queues');
    like($sqs->as(path => '/ids/')->call(SendMessage => QueueUrl => 'plain',
         MessageBody => $large)->{message}, qr/$advice/, 'SQS');
    like($topics->publish_answer('topic', $large)->{body}, qr/$advice/, 'Pub/Sub');
    like($client->post('/ids/api/v1/push', { items => [{ queue => 'log',
         payload => $large }] })->{body}, qr/$advice/, 'Queen');

    $client->delete($groups->path);
    ok((wait_for { try_send($plain, body => $large)->{status} == 201 }),
       'deleting the queue frees them');
};

subtest 'copies count' => sub {
    my $copies = NgxQueues::Pubsub->new($server, project => 'copies');

    $copies->topic('topic', messageRetentionDuration => '3600s');
    $copies->sub('sub', 'topic');
    $copies->topic('wide');
    $copies->sub("wide$_", 'wide') for 1 .. 10;
    rejected($copies->publish_answer('wide', $large x 4), 'fan-out');

    $copies->publish('topic', $large) for 1 .. 12;
    rejected($copies->put('snapshots', 'snap', { subscription =>
             $copies->name('subscriptions', 'sub') }), 'a large snapshot');
};

subtest 'a seek replays only as far as it fits' => sub {
    my $replay = NgxQueues::Pubsub->new($server, project => 'replay');
    my %seen;

    $replay->topic('topic', messageRetentionDuration => '3600s');
    $replay->publish('topic', ('x' x 2000) x 50) for 1 .. 10;
    $replay->sub('sub', 'topic');
    is($replay->call('sub', 'seek', $start)->{status}, 200, 'it starts');
    $replay->modify('sub', 0, $replay->pull('sub', 1)) for 1 .. 6;

    my @held = $replay->pull('sub', 1000);

    cmp_ok(scalar @held, '<', 400, 'it pauses');
    wait_for {
        $seen{ $_->{message}{messageId} }++ for @held;
        $replay->ack('sub', @held) if @held;
        @held = $replay->pull('sub', 1000);
        keys %seen == 500;
    };
};

subtest 'queues=N counts all kinds together' => sub {
    my $few = NgxQueues::Pubsub->new($server, project => 'few');
    my $push = sub {
        $client->post('/few/api/v1/push', { items =>
                      [map { +{ queue => $_, payload => 1 } } @_] });
    };

    create(few => 'queue');
    $few->topic('topic');
    $few->sub('sub', 'topic');
    $few->put('snapshots', 'snap',
              { subscription => $few->name('subscriptions', 'sub') });
    rejected($push->('a', 'b'), 'two logs for one place');
    is($push->('a')->{status}, 201, 'the fifth resource');
    rejected(create(few => 'sixth'), 'the sixth');
    is($push->('a')->{status}, 201, 'messages are not limited');

    $server->configure(locations => $server->{locations} . <<'END');
location /declared { queues_enqueue acme/few/declared; }
END
    $server->configure(http => $server->{http} . 'queues_queue acme/few/declared;');
    $server->reload(drained => 20);
    wait_for { $server->error_log =~ /cannot apply .*declared.* its limit/ };
    is($client->post('/declared', {})->{status}, 503, 'a declared queue');

    $few->delete('snapshots', 'snap');
    ok((wait_for { $client->post('/declared', {})->{status} == 202 }),
       'is created when there is room');
};

subtest 'maintenance finishes the measurement of a large project' => sub {
    my @queues = map { queue(project => 'acme/large') } 1 .. 400;

    ok(fill($queues[0]) < 46, 'it becomes full');
    $queues[0]->post('/purge', {});

    my $is_measuring = sub {
        $queues[0]->redis->call('HEXISTS', $queues[0]->root . ':u', 'pass');
    };

    # Each rejected send runs one step at most, and maintenance the others.
    ok((wait_for {
        wait_for { !$is_measuring->() };
        try_send($queues[0])->{status} == 201;
    }), 'sends resume');
};

subtest 'reload' => sub {
    fill($bulk);

    for my $case (['memory=4m', 201], ['memory=1m', 429], ['', 201],
                  ['memory=1m', 429])
    {
        $server->configure(http($case->[0]));
        $server->reload(drained => 20);
        is(try_send($bulk)->{status}, $case->[1], $case->[0] || 'no limit');
    }
};

$server->finish;

done_testing;
