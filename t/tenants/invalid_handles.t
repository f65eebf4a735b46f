#!/usr/bin/perl

# One client's invalid receipt handles do not stop the other clients at its address.
# t/auth/invalid_limit.t has the limit itself.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::Pubsub;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;

my %options = NgxQueues::Sqs::server_options();
my $timers = NgxQueues::Clock->new(monotonic => 1);

$options{locations} .= <<'END';
location /v1/projects/ { queues_pubsub_api o; queues_auth off; }
location /open/        { rewrite ^/open(.*) $1 break; queues_api; queues_auth off; }
END

my $server = NgxQueues::Server->new(%options, workers => 2, timers => $timers);
my ($with_key, $without_key, $any_header) =
    map { $server->client(key => $_, headers => { Connection => 'close' }) } $server->key, undef, 'unknown';

my $dead = NgxQueues::Queue->new($server);
my $queue = NgxQueues::Queue->new($server, name => 'jobs', visibilityTimeoutSeconds => 600,
                                  redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 });
my $pubsub = NgxQueues::Pubsub->new($server, client => $without_key);
my $sqs = NgxQueues::Sqs->new($server);
my $receive = $queue->path('/messages/receive');

sub handle {
    $queue->send('job');

    return ($queue->receive)[0]{receiptHandle};
}

# The status, and the result of each handle

sub post {
    my ($client, $path, $body) = @_;

    my $response = $client->post($path, $body);
    my $results = $response->{json}{results} // $response->{json}{ackResults} // [];

    return join ' ', $response->{status}, map { $_->{error} // 'ok' } @$results;
}

sub ack { my ($client, @handles) = @_; return post($client, '/v1/receipts/ack', { receiptHandles => \@handles }) }
sub reply { return { receiptHandle => $_[0], status => 200 } }
sub sqs_delete { return $sqs->call(DeleteMessage => QueueUrl => 'jobs', ReceiptHandle => $_[0])->{error} // 'ok' }
sub logged { return scalar(() = $server->error_log =~ /\[error\].*too many invalid receipt handles from 127\.0\.0\.1: .*429/g) }

$pubsub->topic('events');
$pubsub->sub('events', 'events');

subtest 'other routes count no invalid handles' => sub {
    post($with_key, $receive, { ack => [('wrong') x 10] }) for 1 .. 11;
    $pubsub->call('events', acknowledge => { ackIds => [('wrong') x 110] });
    sqs_delete('wrong') for 1 .. 101;

    is(ack($without_key, handle()), '200 ok', 'an ack without a key works');
    is(logged(), 0, 'nothing is logged');
};

ack($with_key, ('wrong') x 10) for 1 .. 15;
is(logged(), 1, 'an address that passes the limit is logged once');

subtest 'rejected requests' => sub {
    my $handle = handle();

    is(ack($with_key, 'wrong'), 429, 'an invalid handle, despite a key');
    is(ack($with_key, $handle, 'wrong'), 429, 'also beside a valid one');
    is(ack($without_key, $handle), 429, 'a valid handle without a key');
    is(post($without_key, "/open$receive", { ack => [$handle] }), 429, 'also in a receive');
    is(post($without_key, "/open$receive", { reply => [reply($handle)] }), 429, 'or with a reply');
    is(post($without_key, "/open$receive", { ack => [] }), 200, 'but not a receive without a handle');
    is(ack($server->client(local => '127.0.0.2'), $handle), '200 ok', 'none of them has changed the message');
};

subtest 'valid handles with an Authorization header' => sub {
    my $handle = handle();

    is(post($with_key, '/v1/receipts/visibility', { entries => [{ receiptHandle => $handle, visibilityTimeoutSeconds => 900 }] }),
       '200 ok', 'a heartbeat');
    is(ack($with_key, $handle), '200 ok', 'an ack');
    is(ack($with_key, $handle), '200 receipt_handle_stale', 'its repeat');
    is(ack($any_header, handle()), '200 ok', "the header's value is not read");
    is(post($with_key, '/v1/receipts/reply', { entries => [reply(handle())] }), '200 ok', 'a reply');
    is(post($with_key, '/v1/receipts/dead-letter', { entries => [{ receiptHandle => handle() }] }), '200 ok', 'a dead letter');
    is(post($with_key, $receive, { ack => [handle(), 'wrong'] }), '200 ok receipt_handle_invalid', 'acks in a receive');
    is(post($with_key, $receive, { reply => [reply(handle())] }), '200 ok', 'a reply in a receive');
};

subtest 'SQS and Pub/Sub have no such limit' => sub {
    is(sqs_delete(handle()), 'ok', 'SQS deletes a message');
    is(sqs_delete('wrong'), 'ReceiptHandleIsInvalid', 'and names an invalid handle');

    $pubsub->publish('events', 'event');

    my @ids = map { $_->{ackId} } $pubsub->pull('events', 1);

    is($pubsub->call('events', acknowledge => { ackIds => \@ids })->{status}, 200, 'Pub/Sub acknowledges, even without a key');
    is($pubsub->call('events', acknowledge => { ackIds => ['wrong'] })->{status}, 400, 'and names an invalid id');
};

$timers->advance(61);
is(ack($without_key, 'wrong'), '200 receipt_handle_invalid', 'the limit ends with its minute');
ack($with_key, ('wrong') x 10) for 1 .. 15;
is(logged(), 2, 'and is logged again in the next');

$server->finish;

done_testing;
