#!/usr/bin/perl

# If an operation's body is optional, null is the same as none. Generated Go clients send it.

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
    for qw{queues/jobs/redrive queues/jobs/messages/run-now gates/app/pause},
        "subscriptions/$id/rotate-secret";

is(post_null($_)->{json}{message}, 'The body must be a JSON object.', "$_ needs a body")
    for "$project/queues", $queue->path('/messages'), '/v1/receipts/ack';

is(post_null($queue->path('/messages/delete'))->{status}, 400, 'a delete still needs ids or keys');

$server->finish;
done_testing;
