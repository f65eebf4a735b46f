#!/usr/bin/perl

# queues_queue on two nodes: creation, updates, conflicts and an empty Redis.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/project app_target queue subscription/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $port = $app->port;
my %site = (workers => 2, server => app_target($app) . <<"END", http => <<'END');
location = /in { queues_enqueue acme/shop/inbox; }
location = /sqs { queues_sqs_api acme/shop; queues_auth off; }
location = /signed { internal; queues_push_target signed *; proxy_pass http://127.0.0.1:$port; }
END
queues_push_allow_localhost on;
queues_queue acme/shop/failed;
queues_queue acme/shop/inbox visibility_timeout=1m retention=2d receive_wait=3s
             max_message_size=2k dead_letter=failed max_receives=5 push=app
             push_timeout=7s max_concurrency=4;
END
my $server = NgxQueues::Server->new(%site, redis => { start => 0 });
my $other = NgxQueues::Server->new(%site, node_of => $server);
my $client = $server->client;

sub as_declared {
    my ($when) = @_;

    my $push = subscription($client, 'inbox');
    my $inbox = queue($client, 'inbox');

    return is_deeply(
        [ @$inbox{qw/visibilityTimeoutSeconds retentionSeconds receiveWaitSeconds
                     maxMessageBytes delaySeconds redrivePolicy/},
          @{ $push->{target} }{qw/name timeoutSeconds/},
          @$push{qw/batchSize maxConcurrency/} ],
        [ 60, 172800, 3, 2048, 0,
          { deadLetterQueueId => queue($client, 'failed')->{queueId},
            maxReceiveCount => 5 }, 'app', 7, 1, 4 ],
        "the queues and the subscription exist $when");
}

is($client->post('/in', 'a')->{status}, 503, '503 without Redis');
$server->redis->start;
as_declared('once Redis is up');

# A second node would apply its settings late, and hide a lost policy.

$other->quit;
$server->redis->command('FLUSHALL');
as_declared('after Redis lost them');

is($client->get('/sqs?Action=DeleteQueue&QueueUrl=failed')->{status}, 200,
   'SQS deletes the dead-letter queue');
wait_for { queue($client, 'inbox')->{redrivePolicy} } 20;
as_declared('with their dead-letter policy again');
$other->start;

$server->redis->command('FLUSHALL');
is($client->post('/in', 'first')->{status}, 202, 'a request waits for its queue');
is(($app->wait(1))[0]{body}, 'first', '... and is delivered');
unlike($_->error_log, qr/cannot apply/, 'races are no errors') for $server, $other;

my $push = project . '/subscriptions/'
           . subscription($client, 'inbox')->{subscriptionId};
my $url = "http://localhost:$port/own";

$other->finish;
$client->post("$push/pause", {});
$client->post('/in', 'waiting');
$client->post(project . '/queues', { name => $_ }) for qw/standard hooked/;
$client->post(project . '/subscriptions',
              { queueId => 'hooked', target => { url => $url } });

$server->configure(http => <<'END');
queues_queue acme/shop/inbox visibility_timeout=90s push=signed batch_size=3;
queues_queue acme/shop/standard fifo delay=9s;
queues_queue acme/shop/hooked push=app;
queues_queue acme/shop/clock;
END
$server->reload(drained => 20);

ok((wait_for { $client->get($push)->{json}{target}{name} eq 'signed' }),
   'a reload updates the same subscription');
is($client->get($push)->{json}{state}, 'paused', '... and leaves it paused');
is_deeply([ @{ queue($client, 'inbox') }{
                qw/visibilityTimeoutSeconds retentionSeconds/ } ],
          [90, 172800], 'given settings change, omitted ones stay');
ok(queue($client, 'failed'), 'removing a line deletes nothing');

$client->post("$push/resume", {});
is(($app->wait(1, path => '/signed'))[0]{json}{messages}[0]{body}, 'waiting',
   'a target without unwrap gets the waiting message in a batch');

$client->patch(project . '/queues/inbox', { visibilityTimeoutSeconds => 5 });

for (1, 2) {
    $client->delete(project . '/queues/clock');
    ok(queue($client, 'clock'), 'a deleted queue is created again');
}

is(queue($client, 'inbox')->{visibilityTimeoutSeconds}, 5,
   'the periodic check overwrites no setting');
is_deeply([ sort $server->error_log =~ m{cannot apply "\S+ acme/shop/(\w+)}g ],
          [qw/hooked standard/], 'each conflict is logged once');
is_deeply([ @{ queue($client, 'standard') }{qw/kind delaySeconds/},
            subscription($client, 'hooked')->{target}{url} ],
          ['standard', 0, $url], '... and changes nothing');

$server->finish;

done_testing;
