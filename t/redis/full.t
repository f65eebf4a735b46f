#!/usr/bin/perl

# queues_enqueue leaves a tenth of Redis to other senders. A full Redis is named
# in every API's error, and takes the updates that free memory.

use strict;
use warnings;

use Test::More;
use Time::HiRes qw/sleep/;

use NgxQueues::Filler 'random_text';
use NgxQueues::Pubsub;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my %options = NgxQueues::Sqs::server_options();
my $server = NgxQueues::Server->new(%options, http => <<"END", server => <<'END');
$options{http}
queues_project_limit o/p memory=1g;
queues_queue o/p/inbox retention=1h;
queues_queue o/p/ordered fifo;
queues_queue o/p/unique deduplication_window=1h;
END
location /v1/projects/ { queues_pubsub_api o; }
location /api/ { queues_queen_api o/p; queues_auth off; }
location = /hook { queues_auth off; queues_enqueue o/p/inbox; }
location = /unique { queues_auth off; queues_enqueue o/p/unique deduplication_id=$arg_id; }
location = /ordered {
    queues_auth off;
    queues_enqueue o/p/ordered group_id=g deduplication_id=$arg_id;
}
END
my $client = $server->client;
my $redis = $server->redis->client;
my $queue = NgxQueues::Queue->new($server);
my $sqs = NgxQueues::Sqs->new($server);
my $pubsub = NgxQueues::Pubsub->new($server);
my $queen = NgxQueues::Queen->new($server);
my @sqs_queue = $sqs->queue('sqs');
my $LIMIT = 32 << 20;

sub full {
    my ($response, $name) = @_;

    return like("$response->{status} " . ($response->{body} // $response->{message}),
                qr/^503 .*Redis is full/s, $name);
}

subtest 'the reserve' => sub {
    my $body = random_text(200_000);
    my $response;

    is($client->post('/ordered?id=1', $body)->{status}, 202, 'a FIFO request');
    is($client->post('/unique?id=1', 'x')->{status}, 202, 'a request with an id');
    $redis->call(qw/CONFIG SET maxmemory/, $LIMIT);

    for (1 .. 300) {
        $response = $client->post('/hook', $body);
        last if $response->{status} != 202;
    }

    full($response, 'a flood is stopped');
    like($response->{json}{message}, qr/90% of maxmemory/, 'by the reserve');
    is($response->{headers}{'retry-after'}, 1, 'with Retry-After');

    my $share = ($redis->call(qw/INFO memory/) =~ /^used_memory:(\d+)/m)[0] / $LIMIT;

    ok($share > 0.8 && $share < 0.92, 'near 90%') or diag($share);
    is($queue->post('/messages', { body => $body })->{status}, 201, "send $_ fits")
        for 1 .. 8;
    full($client->post('/hook', 'x'), 'a small request');
    full($client->post('/ordered?id=2', 'x'), 'a FIFO request');
    ok($client->post('/ordered?id=1', 'x')->{json}{duplicate}, 'a duplicate succeeds');
    full($client->post('/unique?id=2', 'x'), 'a request with an id');
    ok($client->post('/unique?id=1', 'x')->{json}{duplicate}, 'and its duplicate');

    for my $case ([1, 1, 'few requests'], [40, 16, 'a burst']) {
        my ($before, $after, $name) = @$case;

        $redis->call(qw/CONFIG SET maxmemory 0/);
        $client->post('/hook', 'x') for 1 .. $before;
        $redis->call(qw/CONFIG SET maxmemory/, $LIMIT);
        sleep 0.15;             # a reading of free memory lasts 100 ms
        $response = $client->post('/hook', 'x') for 1 .. $after;
        like($response->{body}, qr/90% of maxmemory/, "a reading expires after $name");
    }

    $client->post("$queue->{queues}/inbox/purge");
    ok((wait_for { $client->post('/hook', 'x')->{status} == 202 }), 'it resumes');
};

$pubsub->topic('topic', messageRetentionDuration => '86400s');
$pubsub->sub('sub', 'topic');
$queen->configure('log', leaseTime => 5);

my $dead = NgxQueues::Queue->new($server);

NgxQueues::Queue->new($server, redrivePolicy =>
    { deadLetterQueueId => $dead->name, maxReceiveCount => 1 });

$redis->call(qw/CONFIG SET maxmemory 1/);

subtest 'errors' => sub {
    full($queue->post('/messages', { body => 'x' }), 'send');
    full($client->post($queue->{queues}, { name => 'new' }), 'create');
    full($client->post('/hook', 'x'), 'queues_enqueue');
    full($sqs->call(SendMessage => @sqs_queue, MessageBody => 'x'), 'SQS send');
    full($sqs->call(CreateQueue => QueueName => 'new'), 'SQS create');
    full($client->post('/v1/' . $pubsub->name(topics => 'topic') . ':publish',
                       { messages => [{ data => 'YQ==' }] }), 'publish');
    full($pubsub->put(topics => 'new', {}), 'create a topic');
    full($queen->post('push', { items => [{ queue => 'log', payload => 1 }] }), 'push');
    full($queen->post('configure', { queue => 'new', options => {} }), 'create a log');
};

sub patch {
    my ($kind, $name, %fields) = @_;

    return $client->request(PATCH => '/v1/' . $pubsub->name("${kind}s" => $name),
        { $kind => \%fields, updateMask => join ',', keys %fields });
}

subtest 'updates' => sub {
    my $updated = $client->request(PATCH => $queue->path,
                                   { retentionSeconds => 60, maxBacklog => 5 });

    is("@{ $updated->{json} }{qw/retentionSeconds maxBacklog/}", '60 5', 'a queue');
    ok(!$sqs->error(SetQueueAttributes => @sqs_queue,
                    Attributes => { MessageRetentionPeriod => '60' }), 'SQS');
    is(patch(@$_, messageRetentionDuration => '600s')->{json}{messageRetentionDuration},
       '600s', "a $_->[0]") for [topic => 'topic'], [subscription => 'sub'];
    is($queen->post('configure', { queue => 'log', options =>
           { retentionEnabled => \1, retentionSeconds => 60 } })->{status}, 200, 'a log');

    ok(!$sqs->error(DeleteQueue => QueueUrl => $dead->name),
       'SQS detaches and deletes a dead-letter queue');

    $client->request(PATCH => "$queue->{queues}/inbox", { retentionSeconds => 7200 });
    $server->reload;
    ok((wait_for {
        $client->get("$queue->{queues}/inbox")->{json}{retentionSeconds} == 3600
    }), 'queues_queue');

    my %labels = map { ("key$_" => 'x' x 60) } 1 .. 60;

    full(patch(@$_, labels => \%labels), "a $_->[0] cannot grow")
        for [topic => 'topic'], [subscription => 'sub'];
    full($sqs->as(path => '/store/')->call(SetQueueAttributes => @sqs_queue,
             Attributes => { Policy => '{"Id": "' . 'x' x 4000 . '"}' }),
         'nor can a queue');
};

for my $kind (qw/standard fifo/) {
    subtest "redrives to a $kind queue" => sub {
        $redis->call(qw/CONFIG SET maxmemory 0/);

        my $failed = NgxQueues::Queue->new($server, kind => $kind);
        my $jobs = NgxQueues::Queue->new($server, kind => $kind, redrivePolicy =>
            { deadLetterQueueId => $failed->name, maxReceiveCount => 1 });
        my $arn = $sqs->attributes(QueueUrl => $failed->name)->{QueueArn};
        my ($id) = $jobs->send({ body => 'x',
            $kind eq 'fifo' ? (groupId => 'g', deduplicationId => 'd') : () });
        my %redrives = (
            'all messages' => sub { $failed->post('/redrive', {}) },
            'by id' => sub { $failed->post('/redrive', { messageIds => [$id] }) },
            'an SQS task' => sub { $sqs->call(StartMessageMoveTask => SourceArn => $arn) },
        );

        $redis->call(qw/CONFIG SET maxmemory 1/);

        for my $name (sort keys %redrives) {
            $jobs->visibility(0, $jobs->receive);
            is($jobs->counts . ', ' . $failed->counts, '0 0 0, 1 0 0', 'a dead letter');
            $redrives{$name}->();
            ok((wait_for { $jobs->counts eq '1 0 0' }), $name) or last;
        }
    };
}

$redis->call(qw/CONFIG SET maxmemory 0/);
$server->finish;

done_testing;
