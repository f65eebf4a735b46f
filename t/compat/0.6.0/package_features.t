#!/usr/bin/perl

# Check-ins, stacks and kept bodies beside a node of 0.6.0, with its ACL.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Packages 'scenario';
use NgxQueues::Queue;
use NgxQueues::Release;
use NgxQueues::Schedules 'schedules';
use NgxQueues::Wait;

NgxQueues::Release::use_release('0.6.0');

my $site = NgxQueues::Release->new(acl => 1, redis => { clock => 1 }, http => 'queues_project_limit o/p memory=1m;');
my ($old, $new) = ($site->server, $site->current);
my $dead = NgxQueues::Queue->new($new);
my $queue = NgxQueues::Queue->new($new, finishedRetentionSeconds => 3600, finishedBodies => \1, priorities => \1,
                                  redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 1 });
my $old_queue = NgxQueues::Queue->existing($old, 'o/p', $queue->name);

sub job { return expect($_[0]->get("/messages/$_[1]"), 200) }

sub check_in {
    my ($name, $state) = @_;

    return expect($queue->post('/workers', { workerId => $name, name => $name, state => $state,
        schedules => [ { name => $name, cron => '@yearly', priority => 3 } ] }), 200);
}

subtest 'bodies' => sub {
    expect($old->client->patch($queue->path, { maxBacklog => 99 }), 200);

    my ($id) = $queue->send('data');

    $queue->ack($old_queue->receive);
    is(job($queue, $id)->{body}, 'data', "the setting survives an older node's update");
    is(job($old_queue, $id)->{state}, 'acknowledged', 'which reads the record');

    for (1 .. 20) {
        ($id) = $queue->send('x' x 16_000);
        $queue->ack($queue->receive);
    }

    is(length job($queue, $id)->{body}, 16_000, 'new records replace old ones');
};

subtest 'a stack' => sub {
    my ($id) = $queue->send('data');

    $new->client->post('/v1/receipts/visibility', { entries => [
        { receiptHandle => ($queue->receive)[0]{receiptHandle}, reason => 'no', stack => 'at f' } ] });
    $old_queue->receive;
    is(job($dead, $id)->{stack}, 'at f', 'moves with its job');
    expect($old->client->post($dead->path('/redrive'), {}), 200);
    is_deeply([ map { @$_{qw/body attributes/} } $old_queue->receive ], [ 'data', {} ], 'and ends with a redrive');
};

subtest 'schedules' => sub {
    check_in(a => 'starting');
    expect($queue->post('/schedules/a/run-now', {}), 201);
    is(schedules($old_queue)->[0]{name}, 'a', 'an older node reads the list');
    expect($old->client->patch($queue->path, { schedules => [] }), 200);

    for (1 .. 8) {
        $old->redis->advance(30);
        check_in('b');
    }

    is_deeply(schedules($queue), [], 'its update ends the hold');
    is(expect($queue->get('/workers'), 200)->{workers}[0]{name}, 'b', 'the worker is listed');
};

scenario $old, 'a worker on an older node', sub {
    my ($app) = @_;

    $app->queue->call(send => 'q', 'unknown');
    $app->queue(schedules => [ { name => 'job', cron => '@yearly' } ])->work({ delaysSeconds => [600] })->job({ fail => 'no' });
    ok(wait_for(sub { @{ $app->api(get => '/q')->{schedules} } }), 'sets its schedules');
    ok(wait_for(sub { $app->messages('retrying') == 2 }), 'and reports without the new fields');
    unlike($app->logged, qr/not applied|workers/, 'silently');
};

is_deeply($queue->redis->call(qw/ACL LOG/), [], 'no command was denied');
$new->finish;
$site->finish;

done_testing;
