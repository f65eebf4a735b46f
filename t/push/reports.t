#!/usr/bin/perl

# reportQueueId: what is reported, and what happens when a report cannot be stored.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use JSON::PP;
use Test::More;

use NgxQueues::Calls;
use NgxQueues::Filler 'random_text';
use NgxQueues::Metrics;
use NgxQueues::Process 'free_port';
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $limited = 'qk_limited-0123456789abcdefghijklmnopq';
my %sqs = NgxQueues::Sqs::server_options();
my $site = NgxQueues::Push->new(workers => 2, clock => 1,
    keys => [ sha256_hex($limited) . ' limited * o/p/team-*' ],
    http => "$sqs{http} queues_project_limit o/small memory=256k;",
    locations => "$sqs{locations} location = /metrics { queues_metrics; }"
                 . 'location = /in { queues_enqueue o/p/inbox request; }');
my $server = $site->server;
my $metrics = NgxQueues::Metrics->new($site->client);
my $reports = queue();

sub queue { return NgxQueues::Queue->new($server, @_) }
sub subscribe { return $site->subscribe(format => 'raw', reportQueueId => $reports->name, @_) }

sub take {
    my ($count) = @_;
    my @messages;

    wait_for { push(@messages, $reports->drain) >= $count } 30;
    $reports->ack($_) for @messages;

    return map { JSON::PP->new->decode($_->{body}) } @messages;
}

sub problem {
    my ($hook) = @_;

    my ($own, $of_queue) = map { [ grep { $_->{code} eq 'reports_dropped' } @{ $_->{problems} } ] }
        $hook->get, $hook->queue->get('')->{json};

    is_deeply($own, $of_queue, 'the subscription and its queue agree');

    return join '', map { $_->{message} } @$own;
}

sub failures {
    my ($hook) = @_;

    return $hook->queue->redis->call('HGET', $hook->queue->root . ':s:' . substr($hook->is('subscription'), 4), 'ne');
}

subtest 'the fields' => sub {
    my $hook = subscribe(queue => { kind => 'fifo' });
    my %attributes = (eventId => qq("\\\n\x{20ac}), empty => '');

    is($hook->is('reportQueueId'), $reports->is('queueId'), 'the response has the id');
    $hook->on({ status => 500, body => 'a "quote"' }, { status => 202, body => 'internal data' });

    my ($id) = $hook->send({ body => 'event', attributes => \%attributes, groupId => 'g', deduplicationId => 'd' });
    my @found = take(2);
    my @requests = $hook->requests;

    like(delete($_->{at}) . ' ' . delete($_->{durationMilliseconds}), qr/^[-\d]{10}T[:\d]{8}Z \d+\z/, 'the time')
        for @found;

    my @common = map { +{ subscription => $hook->is('subscription'), queue => $hook->is('queue'), messageId => $id,
                          deliveryId => $requests[ $_ - 1 ]{headers}{'ezgh-delivery-id'}, receiveCount => $_,
                          attributes => \%attributes } } 1, 2;

    is_deeply(\@found, [
        { %{ $common[0] }, delivered => JSON::PP::false, status => 500,
          error => { class => 'http', message => 'The endpoint returned 500. a "quote"' } },
        { %{ $common[1] }, delivered => JSON::PP::true, status => 202 } ], 'one report for each attempt');
    $metrics->is('queues_push_reports_total{outcome="stored"}', 2);

    $hook->update(reportQueueId => undef);
    $hook->send({ body => 'event', groupId => 'g', deduplicationId => 'e' });
    ok($hook->done && !take(0), 'null ends the reports');
};

subtest 'a stored request' => sub {
    subscribe(queue => { name => 'inbox' });
    $site->client->post('/in', 'x');
    is_deeply([ map { $_->{attributes} } take(1) ], [ {} ], 'its report has no "ezgh." attributes');
};

subtest 'an import and an SQS consumer' => sub {
    my ($original, $imported) = (queue(), queue());
    my $hook = subscribe(reportQueueId => $original->name);

    $hook->send('event');
    ok($hook->done(30), 'delivered');
    $imported->post('/messages/import', { messages => $original->get('/messages')->{json}{messages} });

    is_deeply(NgxQueues::Sqs->new($server)->call(ReceiveMessage => QueueUrl => $_->name,
                  MessageAttributeNames => ['All'])->{Messages}[0]{MessageAttributes},
              { 'ezgh.report' => { DataType => 'String', StringValue => $hook->is('subscription') } },
              'the attribute identifies a report') for $original, $imported;
};

subtest 'pauseOn' => sub {
    my $hook = subscribe(retryPolicy => { delaysSeconds => [3600], pauseOn => [410] });

    for my $round (1, 2) {
        $hook->on({ status => 410, hold => 'gone' });
        $hook->send('a' .. 'c');
        $hook->resume;
        $hook->wait(3 * $round);
        $hook->endpoint->release('gone');
        is(join(' ', sort map { $_->{pausedBy} // '-' } take(3)), '- - pauseOn', 'one attempt has paused it');
    }
};

subtest 'an endpoint that is down' => sub {
    my $hook = subscribe(port => free_port(), maxConcurrency => 1,
                         retryPolicy => { delaysSeconds => [3600], pauseAfterSeconds => 600 });

    $hook->send('a' .. 'j');
    ok((wait_for { failures($hook) >= 7 } 30), 'five attempts and two probes fail');
    is(join(' ', map { $_->{status} // $_->{error}{class} } take(6)), join(' ', ('connection') x 6),
       'only the first probe is reported');
    $site->advance(601);
    is((take(1))[0]{pausedBy}, 'pauseAfterSeconds', 'so is the pause');
};

subtest 'reports cause no reports' => sub {
    my @queues = (queue(), queue());
    my @hooks = map { subscribe(queue => $queues[$_], reportQueueId => $queues[ 1 - $_ ]->name) } 0, 1;

    $hooks[0]->send('event');
    ok($_->done, 'delivered') for @hooks, $hooks[0];
    is(join(' ', map { scalar $_->requests } @hooks), '1 1', 'an event and its report');
};

sub repeated_settle {
    my ($status, $counts, %queue) = @_;

    my $hook = subscribe(queue => \%queue, retryPolicy => { delaysSeconds => [86_400] });
    my $redis = $hook->queue->redis;
    my $messages = $hook->queue->key =~ s/:h:/:m:/r . ':' . $hook->queue->generation;
    my $calls = NgxQueues::Calls->new($server->redis);

    $hook->on({ status => $status, hold => 'settle' });
    $hook->send('event');
    $hook->wait(1);
    $redis->call('RENAME', $messages, "$messages:saved");
    $redis->call('SET', $messages, 'in the way');
    $hook->endpoint->release('settle');
    ok((wait_for { (() = $calls->seen('push_report')) > 1 } 30), 'the first call fails');

    # This is what a lost ownership lease does.
    $redis->call('ZREMRANGEBYSCORE', $hook->queue->root . ':pd:' . substr($hook->is('subscription'), 4), 0, 1e15);
    $redis->call('RENAME', "$messages:saved", $messages);
    is_deeply([ map { $_->{status} } take(1) ], [$status], 'a later one stores the report');
    is($hook->counts, $counts, '... and the result');

    my $call = ($calls->seen('push_report'))[-1];
    my %library = @{ ($server->redis->primaries)[0]->client->call('FUNCTION', 'LIST')->[0] };
    my ($name) = grep { /push_report\z/ } map { +{@$_}->{name} } @{ $library{functions} };

    is("@{ $redis->call('FCALL', $name, 1, $call->{key}, @{ $call->{args} }) }[-3 .. -1]", '0 0 0',
       'after a lost reply, it stores no second one');

    return;
}

subtest 'a repeated settle of a success' => \&repeated_settle, 200, '0 0 0';
subtest '... of a failure' => \&repeated_settle, 500, '0 1 0';
subtest '... of a last attempt' => \&repeated_settle, 500, '0 0 0',
    redrivePolicy => { deadLetterQueueId => queue()->name, maxReceiveCount => 1 };

subtest 'a full or deleted queue' => sub {
    my $small = queue(maxBacklog => 3);
    my $hook = subscribe(reportQueueId => $small->name);

    $hook->send('a' .. 'j');
    ok($hook->done, 'every event is delivered');
    is_deeply([ map { $_->{attributes} } $small->drain ],
              [ ({ 'ezgh.report' => $hook->is('subscription') }) x 3 ], 'three reports fit');
    $metrics->is('queues_push_reports_total{outcome="failed"}', 7);
    like($_, qr/reports.* the report queue is at its maxBacklog|drops its delivery reports \(the report queue is at/,
         'the problems, the warning and the log have the cause')
        for problem($hook), $hook->get->{warning}, $server->error_log;

    $site->advance(601);
    is(problem($hook), '', 'the problem ends');

    $site->client->delete($small->path);
    like(problem($hook), qr/the report queue was deleted/, 'a deleted queue is a problem immediately');
    $hook->send('event');
    ok($hook->done(30), '... but not for events');
    $metrics->is('queues_push_reports_total{outcome="failed"}', 8);
    $hook->update(reportQueueId => $reports->is('queue'));
    is(problem($hook), '', 'another queue ends it');
};

subtest 'half of the memory limit' => sub {
    my $filled = queue(project => 'o/small');
    my $hook = subscribe(queue => { project => 'o/small' }, reportQueueId => $filled->name);

    $filled->send(random_text(20_000)) for 1 .. 9;
    $hook->send('event');
    ok($hook->done(30), 'the event is delivered');
    $metrics->is('queues_push_reports_total{outcome="skipped"}', 1);
    like(problem($hook), qr/above half of its memory limit/, 'the problem has the cause');
};

subtest 'permissions' => sub {
    my $hook = subscribe(queue => { name => 'team-a' });
    my $client = $server->client(key => $limited);

    is(join(' ', map { $client->patch($hook->{at}, { reportQueueId => $_ })->{status} }
                 $reports->name, $reports->is('queueId'), 'none', 'team-none', 'team-a',
                 queue(name => 'team-b')->is('queueId')),
       '403 403 403 400 400 200', 'an update needs the permission to send there');
    is($client->post($hook->{at} =~ s{/\w+\z}{}r, { queueId => 'team-b', reportQueueId => $reports->name,
                     target => { url => $hook->url, format => 'raw' } })->{status}, 403, 'so does a creation');
};

$site->finish(allow => [qr/WRONGTYPE/]);
done_testing;
