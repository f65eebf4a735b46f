#!/usr/bin/perl

# Priorities through every API and stored form. t/engine/queue/groups_model.t has their order
# beside retries, groups and keys.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Messages 'bodies';
use NgxQueues::Process qw/slurp temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $dir = temp_dir();
my $server = NgxQueues::Server->new(
    redis => { clock => 1 },
    http => "queues_backlog_path $dir/backlog min_free=0; queues_backlog o/disk disk after=0;"
            . 'queues_backlog o/compress compress after=0; log_format id $queues_message_id;'
            . 'queues_queue o/p/pushed priorities=on push=app batch_size=1 max_concurrency=1;',
    server => 'location = /sqs { queues_sqs_api o/p; queues_auth off; }'
              . 'location = /app { internal; queues_push_target app o/p/pushed; log_subrequest on;'
              . "access_log $dir/pushed id; return 204; }");

sub queue { return NgxQueues::Queue->new($server, priorities => \1, @_) }
sub order { return join ' ', map { substr $_->{body}, 0, 1 } @_ }

sub send_levels {
    my ($queue, @fields) = @_;

    return map { $queue->send({ body => $_ . 'x' x 3000, priority => $_ + 0, @fields }) } 0, 1, 9, 5;
}

my $pushed = NgxQueues::Queue->existing($server, 'o/p', 'pushed');

$pushed->post('/pause', {});

my @ids = send_levels($pushed);

$pushed->post('/resume', {});
wait_for { slurp("$dir/pushed") =~ tr/\n// == 4 };
is_deeply([split /\n/, slurp("$dir/pushed")], [@ids[2, 3, 1, 0]], 'push');

for my $project (qw{o/p o/compress o/disk}) {
    my $dead = queue(project => $project);
    my $queue = queue(project => $project, finishedRetentionSeconds => 600,
                      redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 });
    my ($id) = send_levels($queue);

    is(order(my @jobs = $queue->drain), '9 5 1 0', "$project: the highest first");
    $queue->fail(0, 'no', @jobs);
    is(order(@jobs = $queue->drain), '9 5 1 0', 'after a failure');
    $queue->dead_letter('no', reverse @jobs);
    is(order($dead->receive(maxMessages => 10, visibilityTimeoutSeconds => 0)), '0 1 5 9',
       'a dead-letter queue ignores them');
    $dead->post('/redrive', {});
    is(order(@jobs = $queue->drain), '9 5 1 0', 'after a redrive');
    $queue->ack(@jobs);
    is($queue->get("/messages/$id")->{json}{state}, 'acknowledged', 'which keeps the id of the record');
    expect($queue->post('/messages/import', { messages => [reverse @jobs] }), 201);
    is(order(@jobs = $queue->drain), '9 5 1 0', 'after an import');
    $queue->ack(@jobs);
    send_levels($queue, delaySeconds => 60);
    $server->redis->advance(60);
    is(order($queue->drain), '9 5 1 0', 'after a delay');
}

my $queue = queue();

send_levels($queue);
is(join(' ', $server->client->get('/sqs?Action=ReceiveMessage&MaxNumberOfMessages=10&QueueUrl=' . $queue->name)
             ->{body} =~ /<Body>(\d)/g), '9 5 1 0', 'SQS');

for my $mode (qw/replace keep keepUnfinished/) {
    $queue->send($_) for { body => 'a', priority => 2 }, { body => 'b', key => $mode, priority => 1 },
                         { body => 'b', key => $mode, priority => 3, ifExists => $mode };
    is(bodies($queue->drain), $mode eq 'replace' ? 'b a' : 'a b', "$mode with another priority");
}

my $poll = $queue->park;

$queue->parked;
$queue->send({ body => 'a', priority => 1 });
is(bodies(@{ $poll->response->{json}{messages} }), 'a', 'a long poll');

send_levels($queue);
$server->client->patch($queue->path, { priorities => \0 });
is(scalar(my @left = $queue->drain), 4, 'without the setting, all are still delivered');
is($queue->post('/messages/import', { messages => \@left })->{status}, 201, 'and can be imported');

$server->finish;

done_testing;
