#!/usr/bin/perl

# Generated Go clients send null if they have no body. It must not select every message.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Queue;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(http => 'queues_push off; queues_gate o/p/app;');
my $client = $server->client;
my $queue = NgxQueues::Queue->new($server, project => 'o/p', name => 'jobs');
my $project = '/v1/organizations/o/projects/p';

sub post_null {
    my ($path) = @_;

    return $client->post($path, "null\n", headers => { 'Content-Type' => 'application/json' });
}

$queue->send('a');
is(post_null($queue->path('/messages/receive'))->{json}{messages}[0]{body}, 'a', 'a receive');

my $id = expect($client->post("$project/subscriptions",
    { queueId => 'jobs', target => { url => 'https://hooks.example.com/' } }), 201)->{subscription};

is(post_null("$project/$_")->{status}, 200, s/$id/ID/r)
    for 'gates/app/pause', "subscriptions/$id/rotate-secret";

is(post_null($_)->{json}{message}, 'The body must be a JSON object.', "$_ rejects it")
    for "$project/queues", '/v1/receipts/ack', map { $queue->path($_) } qw{/messages /redrive /messages/run-now};

is($client->patch("$project/$_", 'null')->{status}, 400, 'so does the update of ' . s/$id/ID/r)
    for 'queues/jobs', "subscriptions/$id";

is(post_null($queue->path('/messages/delete'))->{status}, 400, 'a delete still needs ids or keys');

$server->finish;
done_testing;
