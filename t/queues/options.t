#!/usr/bin/perl

# Options in the query string of a send or receive, and delays that are not
# shorter than the retention.

use strict;
use warnings;

use Test::More;

use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(http => <<'HTTP', server => <<'SERVER');
queues_queue o/p/late retention=60s delay=60s;
queues_queue o/p/late.fifo retention=60s delay=65s content_deduplication=on;
queues_queue o/p/timely retention=61s delay=60s;
HTTP
location = /in { queues_enqueue o/p/late; queues_auth off; }
location = /sqs { queues_sqs_api o/p; queues_auth off; }
SERVER
my $client = $server->client;
my $queues = '/v1/organizations/o/projects/p/queues';

sub received {
    my ($queue, $query, $body) = @_;

    return scalar @{ $queue->post("/messages/receive?$query", $body)->{json}{messages} };
}

sub rejected {
    my ($response, $delay, $retention, $field, $name) = @_;

    return like("$response->{status} " . ($response->{json}{field} // '-')
                . " $response->{body}",
                qr/\A400 \Q$field\E .*delay\w* of $delay\b.*retention\w* of $retention\b/s,
                $name);
}

subtest 'a delay in the query' => sub {
    my $queue = NgxQueues::Queue->new($server, retentionSeconds => 345_600);

    $queue->post('/messages?x=%zz&delaySeconds=600', { body => 'a' });
    is($queue->counts, '0 0 1', 'is applied');
    $queue->post('/messages?delaySeconds=600',
                 { messages => [{ body => 'b', delaySeconds => 0 }, { body => 'c' }] });
    is($queue->counts, '1 0 2', 'to the messages without their own');
    $queue->post("/messages?$_", { body => 'd' }) for qw/delaySeconds=345540 delayseconds=600 xdelaySeconds=x/;
    is($queue->counts, '2 0 4', 'up to the retention, and whatever the case of its name');

    for my $path ('/messages', '/messages/import') {
        my $response = $queue->post("$path?delaySeconds=345541", { messages => [{ body => 'e' }] });

        like("$response->{status} $response->{json}{field} $response->{body}",
             qr/\A400 delaySeconds .*The delay is 345541 seconds.*retentionSeconds is 345600/, "$path: beyond it");
    }

    is($queue->counts, '2 0 4', 'nothing is stored');
};

subtest 'a delay in the query of a send with groups' => sub {
    my $fifo = NgxQueues::Queue->new($server, kind => 'fifo');
    my $fair = NgxQueues::Queue->new($server, fairGroups => \1);
    my $batch = { messages => [{ body => 'a', groupId => 'g', deduplicationId => 'a' }] };

    # The second request finds the queue's kind in the worker's cache.
    for my $path (qw{/messages /messages /messages/import}) {
        like($fifo->post("$path?delaySeconds=5", $batch)->{body},
             qr/query parameter \\"delaySeconds\\" cannot be set per message in a FIFO queue/, "$path: FIFO");
    }

    $fair->post('/messages?delaySeconds=600', { body => 'a', groupId => 'g' });
    is($fifo->counts . ', ' . $fair->counts, '0 0 0, 0 0 1', 'only a standard queue takes it');
};

subtest 'receive options in the query' => sub {
    my $queue = NgxQueues::Queue->new($server, visibilityTimeoutSeconds => 600);

    $queue->send('a' .. 'h') for 1, 2;
    is(received($queue, 'maxMessages=3&visibilityTimeoutSeconds=0'), 3, 'maxMessages');
    is($queue->counts, '16 0 0', 'visibilityTimeoutSeconds');
    is(received($queue, 'maxMessages=3', { maxMessages => 2 }), 2, 'the body wins');

    my ($message) = $queue->receive;

    is($queue->post('/messages/receive?visibilityTimeoutSeconds=10m', { ack => [$message->{receiptHandle}] })->{status},
       400, 'an invalid value is rejected');
    is($queue->counts, '13 3 0', 'before anything is acknowledged or received');

    $queue = NgxQueues::Queue->new($server);
    $queue->send({ body => 'a', delaySeconds => 1 });
    is(received($queue, 'waitSeconds=9'), 1, 'waitSeconds');
};

subtest 'the delay of a message' => sub {
    my $queue = NgxQueues::Queue->new($server, retentionSeconds => 60);

    rejected($queue->post('/messages', { body => 'a', delaySeconds => $_ }),
             $_, 60, 'delaySeconds', "$_ seconds") for 60, 65;
    rejected($queue->post('/messages', { messages =>
                 [map { +{ body => 'a', delaySeconds => $_ } } 0, 70, 65] }),
             70, 60, 'messages[1].delaySeconds', 'in a batch');
    rejected($client->get('/sqs?Action=SendMessage&MessageBody=a&DelaySeconds=65'
                          . '&QueueUrl=' . $queue->name), 65, 60, '-', 'in SQS');
    $queue->send({ body => 'a', delaySeconds => 59 });
    is($queue->counts, '0 0 1', 'only a shorter one is stored');
    rejected($queue->post('/messages?delaySeconds=60', { messages => [{ body => 'a', delaySeconds => 5 }, { body => 'b' }] }),
             60, 60, 'delaySeconds', 'in the query');
    $queue->post('/messages?delaySeconds=59', { body => 'a' });
    is($queue->counts, '0 0 2', 'which also takes only a shorter one');
};

subtest 'the delay of a queue' => sub {
    my %late = (delaySeconds => 100, retentionSeconds => 100);
    my $queue = NgxQueues::Queue->new($server, delaySeconds => 90,
                                      retentionSeconds => 120);

    rejected($client->post($queues, { name => 'new', %late }),
             100, 100, 'delaySeconds', 'create');
    rejected($client->patch($queue->path, \%late), 100, 100, 'delaySeconds', 'update');
    rejected($client->patch($queue->path, { delaySeconds => 120 }),
             120, 120, 'delaySeconds', 'a longer delay');
    rejected($client->patch($queue->path, { retentionSeconds => 90 }),
             90, 90, 'retentionSeconds', 'a shorter retention');
    is($client->patch($queue->path, { delaySeconds => 0, retentionSeconds => 60 })
           ->{status}, 200, 'both can change together');
};

subtest 'a queue that already has such a delay' => sub {
    my $late = "$queues/late";
    my $output = $server->test_configuration;

    like($server->error_log . $output,
         qr{\[warn\].*"o/p/late.fifo" \(65s\).*retention \(1m\)},
         'nginx.conf gets a warning');
    unlike($server->error_log . $output, qr{"o/p/timely"}, 'only for such a queue');
    wait_for { $client->get($_)->{status} == 200 } for $late, "$late.fifo";

    rejected($client->post("$late/messages", $_), 60, 60, '-', 'a send')
        for { body => 'a' }, { body => 'a', attributes => { a => 'b' } },
            { messages => [{ body => 'a', delaySeconds => 0 }, { body => 'b' }] };
    rejected($client->post("$late.fifo/messages", { body => 'a', groupId => 'g' }),
             65, 60, '-', 'a FIFO send');
    is($client->post('/in', 'a')->{status}, 503, 'queues_enqueue makes the sender retry');
    like($server->error_log, qr/cannot enqueue to .*: its delay/, 'which logs it');

    is($client->post("$late/messages", { body => 'a', delaySeconds => 0 })->{status},
       201, 'a shorter delay works');
    is($client->patch($late, $_)->{status}, 200, 'an update: ' . join ' ', sort keys %$_)
        for { receiveWaitSeconds => 1 }, { delaySeconds => 60, retentionSeconds => 60 },
            { retentionSeconds => 61 };
    is($client->post('/in', 'a')->{status}, 202, 'and the corrected queue works');
};

$server->finish(allow => [qr/not shorter than its retention/]);

done_testing;
