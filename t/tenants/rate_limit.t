#!/usr/bin/perl

# queues_rate_limit: strangers cannot use up a tenant's requests, and its sends and
# receives cannot block its acks.

use strict;
use warnings;

use List::Util 'uniq';
use Test::More;

use NgxQueues::Pubsub;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;

my $BURST = 10;
my %sqs = NgxQueues::Sqs::server_options();

# Runs the steps on a new node, whose buckets are full. Each request has its own connection.

sub with_limit {
    my ($name, $directives, $steps) = @_;
    my ($limit, $auth) = $directives =~ /\A(.*?)(queues_auth off;|)\z/s;

    return subtest "$name: $directives" => sub {
        my $server = NgxQueues::Server->new(workers => 2, http => $sqs{http}, locations => <<"END");
$limit
location = /           { queues_sqs_api acme/shop; $auth }
location /v1/          { queues_api; $auth }
location /v1/projects/ { queues_pubsub_api acme; $auth }
location /             { queues_queen_api acme/shop; $auth }
END
        $steps->($server, $server->client(headers => { Connection => 'close' }));
        $server->finish;
    };
}

# How many of these requests get no 429

sub admitted {
    my ($request) = @_;

    return scalar grep { $request->()->{status} != 429 } 0 .. $BURST;
}

for my $limit (map { "queues_rate_limit $_=1/m burst=$BURST;" } qw/organization queue/) {
    with_limit 'routes without a permission', $limit, sub {
        my ($server, $client) = @_;

        my $stranger = $server->client(key => undef, headers => { Connection => 'close' });
        my @paths = qw{/v1/projects/shop/schemas /v1/projects/shop/topics/jobs:getIamPolicy
                       /health /status /metrics /metrics/prometheus};
        my $statuses = sub { join ' ', map { $stranger->get($_)->{status} } @paths };

        is_deeply([uniq map { $statuses->() } 0 .. $BURST], ['501 501 200 200 200 200'], 'are not limited');
        is(admitted(sub { $client->get('/v1/organizations/acme/projects/shop/queues/jobs') }), $BURST, 'and do not count');
        is($statuses->(), '501 501 200 200 200 200', 'they work while the tenant is limited');
    };

    with_limit "Pub/Sub's acks", "$limit queues_auth off;", sub {
        my ($server, $client) = @_;

        my $pubsub = NgxQueues::Pubsub->new($server, client => $client);
        my $pull = sub { $pubsub->call(billing => pull => { maxMessages => 1, returnImmediately => \1 }) };

        $pubsub->topic('orders');
        $pubsub->sub('billing', 'orders');
        $pubsub->publish('orders', 'order');

        my %ids = (ackIds => [map { $_->{ackId} } $pubsub->pull('billing', 1)]);
        my $extend = sub { $pubsub->call(billing => modifyAckDeadline => { %ids, ackDeadlineSeconds => 60 }) };
        my $ack = sub { $pubsub->call(billing => acknowledge => \%ids) };

        cmp_ok(admitted($pull), '<', $BURST, 'pulls count without authentication');
        is($extend->()->{status}, 200, 'an extension works at the limit');
        is($ack->()->{status}, 200, 'and so does an ack');
        is(admitted($ack), $BURST - 2, 'they share buckets of the same size');
        is($extend->()->{status}, 429, 'which limit both');
    };
}

my $limit = "queues_rate_limit organization=1/m burst=$BURST;";

with_limit "Queen's acks", $limit, sub {
    my ($server, $client) = @_;

    my $queen = NgxQueues::Queen->new($server, client => $client);

    $queen->push('orders', 1, 2);

    my @acks = map { +{ %$_{qw/transactionId partitionId leaseId/}, status => 'completed' } }
               $queen->messages('orders', batch => 2);
    my $batch = sub { $queen->post('ack/batch', { acknowledgments => [$acks[1]] }) };

    is($queen->post("lease/$acks[0]{leaseId}/extend", { seconds => 60 })->{status}, 200, 'an extension');
    is(admitted(sub { $queen->pop('orders') }), $BURST - 2, 'takes nothing from the pops');
    is($queen->post('transaction', { operations => [{ type => 'ack', %{ $acks[0] } }] })->{status}, 429,
       'a transaction counts with them');
    is($queen->post('ack', $acks[0])->{status}, 200, 'an ack works at the limit');
    is($batch->()->{status}, 200, 'and so does a batch');
    is(admitted($batch), $BURST - 3, 'until their own bucket is empty');
};

with_limit 'the Queues and SQS APIs', $limit, sub {
    my ($server, $client) = @_;

    my $queue = NgxQueues::Queue->new($server, client => $client, project => 'acme/shop', name => 'jobs');
    my $sqs = NgxQueues::Sqs->new($server);

    $queue->send('job');

    my ($handle) = map { $_->{receiptHandle} } $queue->receive;

    is(admitted(sub { $queue->post('/messages/receive', { ack => [$handle] }) }), $BURST - 3, 'a receive with an ack counts');
    is(admitted(sub { $client->post('/v1/receipts/ack', { receiptHandles => [$handle] }) }), $BURST + 1, 'an ack does not');
    is_deeply([map { $sqs->call(DeleteMessage => QueueUrl => 'jobs', ReceiptHandle => $handle)->{error} // () } 0 .. $BURST],
              [], "nor does SQS's");
};

done_testing;
