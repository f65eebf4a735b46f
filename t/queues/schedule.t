#!/usr/bin/perl

# Scheduled messages: deliverAt, and delays above 15 minutes.

use strict;
use warnings;

use POSIX 'strftime';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Elapsed;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $redis = NgxQueues::RedisServer->new(clock => 1);
my $declared = 'queues_queue o/p/inbox retention=%s; queues_queue o/p/brief;';
my $server = NgxQueues::Server->new(redis => $redis, http => sprintf($declared, '2d'),
                                    server => <<'SERVER');
location = /later { queues_enqueue o/p/inbox delay=3h; }
location = /in { queues_enqueue o/p/inbox delay=$arg_delay; }
location = /never { queues_enqueue o/p/brief delay=5d; }
location = /distant { queues_enqueue o/p/brief delay=400d; }
location = /sqs { queues_sqs_api o/p; queues_auth off; }
location = /metrics { queues_metrics; queues_auth off; }
SERVER
my $client = $server->client;
my $queues = '/v1/organizations/o/projects/p/queues';
my $DAY = 86400;
my $MAXIMUM = qr/(?!.*Raise it).*maximum retention is 400 days.* 34559940 seconds ahead/;

sub advance { return $redis->advance(shift) }
sub from_now { return strftime('%FT%TZ', gmtime($redis->clock->now + shift)) }
sub queue { return NgxQueues::Queue->new($server, @_) }
sub delayed { return @{ shift->get('/messages?state=delayed')->{json}{messages} } }
sub bodies { return join ' ', map { $_->{body} } @_ }

sub outcome {
    my ($response) = @_;

    return join ' ', $response->{status}, grep { defined }
        @{ $response->{json} // {} }{qw/field message/};
}

sub send_one { return outcome(shift->post('/messages', { body => 'a', @_ })) }

sub lower {
    my ($queue, $seconds) = @_;

    return outcome($client->patch($queue->path, { retentionSeconds => $seconds }));
}

# Compares the age in Get, in the list and in the metric.
sub is_age {
    my ($queue, $expected, $name) = @_;
    my $label = $queue->name;
    my ($metric) = $client->get('/metrics')->{body}
        =~ /^queues_queue_oldest_message_age_seconds\{.*queue="$label"\} (\d+)/m;
    my @ages = map { $_->{counts}{oldestMessageAgeSeconds} } $queue->get->{json},
        $client->get("$queues?view=full&prefix=$label")->{json}{queues}[0];

    return is_deeply([@ages, $metric], [0, 0, undef], $name) if !defined $expected;

    return is(join(' ', grep { $_ < $expected || $_ > $expected + 1 + elapsed_ms() / 1000 }
                        @ages, $metric // -1), '', $name);
}

subtest 'rejected sends' => sub {
    my $queue = queue(retentionSeconds => 3600);

    like(send_one($queue, deliverAt => $_), qr/^400 deliverAt .*RFC 3339/, 'malformed')
        for 1800000000, '', 'tomorrow', '2027-01-05', '2027-01-05T09:00:00',
            '2027-02-30T09:00:00Z', '2027-01-05T09:00:00Z' x 3, {};
    like(send_one($queue, deliverAt => from_now(9), delaySeconds => 0),
         qr/^400 deliverAt .*"delaySeconds"/, 'both fields');
    like(send_one($queue, delaySeconds => 3541),
         qr/^400 delaySeconds .*3541 seconds.*retentionSeconds is 3600\./, 'the margin');
    like(send_one($queue, delaySeconds => 7 * $DAY), qr/Raise it to 950400, .* retries\.$/,
         'the delay plus 4 days is advised');
    like(send_one($queue, deliverAt => $_), qr/^400 deliverAt .*retentionSeconds/, $_)
        for from_now(3599), from_now(13 * $DAY);
    like(send_one($queue, delaySeconds => 34_559_940),
         qr/Raise it to 34560000,/, 'the longest retention is advised');
    like(send_one($queue, @$_), qr/^400 $_->[0] $MAXIMUM/, "no retention fits @$_")
        for [deliverAt => from_now(401 * $DAY)], [deliverAt => '9999-12-31T23:59:59Z'],
            [delaySeconds => 34_559_941];
    like(outcome($queue->post('/messages/import',
                              { messages => [{ body => 'a', deliverAt => from_now(401 * $DAY) }] })),
         qr/^400 .*$MAXIMUM/, 'nor in an import');
    like(outcome($queue->post('/messages', { messages => [{ body => 'a' },
             { body => 'b', deliverAt => from_now(1000) }, { body => 'c', delaySeconds => 4000 }] })),
         qr/^400 messages\[2\]\.delaySeconds /, 'in a batch');
    like(outcome($client->get('/sqs?Action=SendMessage&MessageBody=a&DelaySeconds=901&QueueUrl='
                              . $queue->name)), qr/^400/, 'SQS keeps its limit');
    is($queue->counts, '0 0 0', 'nothing is stored');
    is(send_one($queue, delaySeconds => 3540), 201, 'the longest delay');

    $queue = queue(retentionSeconds => 60);
    is(send_one($queue, delaySeconds => 59), 201, 'a short delay needs no margin');
    like(send_one($queue, deliverAt => from_now(50)), qr/^400/, 'deliverAt does');
    is(send_one($queue, deliverAt => from_now(-1)), 201, 'unless it has passed');

    like(send_one(queue(kind => 'fifo'), groupId => 'g', deduplicationId => 'a',
                  deliverAt => from_now(9)), qr/^400 deliverAt .*FIFO/, 'a FIFO queue');
};

subtest 'a scheduled message waits, is listed and can be cancelled' => sub {
    my $queue = queue(delaySeconds => 600);
    my ($soon, $late) = (from_now(3600), from_now(3 * $DAY));
    my @ids = $queue->send({ body => 'late', deliverAt => $late },
                           { body => 'day', delaySeconds => $DAY },
                           { body => 'soon', deliverAt => $soon, attributes => { a => 'b' } },
                           { body => 'past', deliverAt => '1969-01-01T00:00:00Z' });
    my @listed = delayed($queue);

    is(bodies(@listed), 'soon day late', 'in the order of their due times');
    is("$listed[0]{deliverAt} $listed[2]{deliverAt}", "$soon $late", 'with deliverAt');
    is($queue->get("/messages/$ids[0]")->{json}{deliverAt}, $late, 'also by id');
    is(bodies(my @past = $queue->drain), 'past', "a past time overrides the queue's delay");
    $queue->ack(@past);

    is($client->delete($queue->path("/messages/$ids[1]"))->{status}, 204, 'cancelled');
    advance(3000);
    is(bodies($queue->drain), '', 'nothing comes early');
    advance(2 * $DAY);
    ok(!exists $queue->get("/messages/$ids[2]")->{json}{deliverAt}, 'due: no deliverAt');
    is(bodies(my @due = $queue->drain), 'soon', 'only the due message is received');
    $queue->ack(@due);
    advance($DAY);
    is(bodies($queue->drain), 'late', 'then the last');

    $queue = queue();
    $queue->post('/messages', '{"body":"a","deliverAt":"'
                 . (from_now($DAY + 7200) =~ s/Z/.5\\u002B02:00/r) . '"}');
    advance($DAY + 2);
    is(bodies($queue->drain), 'a', 'an offset and a fraction');

    $queue = queue(kind => 'fifo', delaySeconds => 900);
    $queue->send({ body => 'a', groupId => 'g', deduplicationId => 'a' });
    cmp_ok($_->{deliverAt}, 'gt', $_->{sentAt}, 'FIFO: deliverAt') for delayed($queue);
    advance(900);
    is_deeply([map { $_->{deliverAt} } $queue->drain], [undef], 'but not in a receive');
};

subtest 'a long poll wakes at the due time' => sub {
    my $queue = queue();

    $queue->send({ body => 'far', delaySeconds => $DAY }, { body => 'a', deliverAt => from_now(2) });
    is(bodies($queue->receive(waitSeconds => 20)), 'a', 'received');
};

subtest 'the age does not include the wait' => sub {
    my $queue = queue(visibilityTimeoutSeconds => 43200);

    $queue->send({ body => 'far', delaySeconds => 3 * $DAY },
                 { body => 'near', delaySeconds => $DAY });
    advance($DAY - 5000);
    is_age($queue, undef, 'no age before the due time');
    advance(5000);
    is_age($queue, 0, 'just due');
    advance(2000);
    is_age($queue, 2000, 'overdue');

    my ($near) = $queue->receive;

    advance(3000);
    is_age($queue, 3000, 'received and unacknowledged');
    $queue->ack($near);
    is_age($queue, undef, 'acknowledged');
    $queue->send('plain');
    advance(1000);
    is_age($queue, 1000, 'other messages still count');

    $queue->post('/purge');
    $queue->send({ body => 'short', delaySeconds => 900 });
    advance(600);
    is_age($queue, 600, 'without scheduled messages, a short delay counts from the send');
};

subtest 'the retention cannot expire scheduled messages' => sub {
    my $queue = queue(retentionSeconds => 4 * $DAY);
    my ($far) = $queue->send({ body => 'far', delaySeconds => 2 * $DAY });

    advance($DAY);

    my ($later) = $queue->send({ body => 'later', delaySeconds => $DAY + 5000 },
                               { body => 'short', delaySeconds => 900 });

    like(lower($queue, 2 * $DAY + 59), qr/^400 retentionSeconds .*172859.*172860.*518400.*retries\.$/,
         'an earlier message can need more than the last one');
    like($client->get('/sqs?Action=SetQueueAttributes&Attribute.1.Name=MessageRetentionPeriod'
                      . '&Attribute.1.Value=3600&QueueUrl=' . $queue->name)->{body},
         qr/<Error>.*scheduled messages/, 'also through SQS');
    is($queue->get->{json}{retentionSeconds}, 4 * $DAY, 'nothing changed');
    is(lower($queue, 2 * $DAY + 60), 200, 'just enough');

    $client->delete($queue->path("/messages/$far"));
    is(lower($queue, $DAY + 5060), 200, 'a cancelled message does not count');
    $client->delete($queue->path("/messages/$later"));
    is(lower($queue, 600), 200, 'nor does a short delay');

    $queue = queue();
    $queue->send({ body => 'a', deliverAt => from_now(600) });
    like(lower($queue, 300), qr/^400/, 'a near deliverAt does');

    $queue = queue();
    $queue->send({ body => 'a', delaySeconds => 7200 });
    advance(7000);
    $queue->send(map { { body => 'b', delaySeconds => 3600 } } 1 .. 1010);
    like(lower($queue, 4000), qr/^400 .*7260/, 'behind more messages than an update reads');
    is(lower($queue, 7260), 200, 'which can still be lowered');
    $queue->post('/purge');
    is(lower($queue, 60), 200, 'after a purge');

    $queue = queue();
    ($far) = $queue->send({ body => 'a', delaySeconds => $DAY });
    advance(1);
    $queue->send(map { { body => 'b', delaySeconds => 900 } } 1 .. 1010);
    $client->delete($queue->path("/messages/$far"));
    is(lower($queue, 950), 200, 'many short delays after the last scheduled message');
};

subtest 'with deduplication, maxBacklog, dead letters and a redrive' => sub {
    my $dead = queue(deduplicationWindowSeconds => $DAY, contentBasedDeduplication => \1);
    my $queue = queue(deduplicationWindowSeconds => $DAY, contentBasedDeduplication => \1,
        maxBacklog => 2, redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 1 });
    my @ids = $queue->send(map { { body => 'a', deduplicationId => $_, deliverAt => from_now(7200) } }
                           qw/x y x/);

    is(send_one($queue, deduplicationId => 'z', delaySeconds => 7200) =~ s/ .*//r, 429,
       'scheduled messages fill the backlog');
    advance(7210);
    is(scalar(my @received = $queue->drain), 2, 'each id is received once');
    advance(60);
    is($queue->counts . ', ' . $dead->counts, '0 0 0, 2 0 0', 'equal dead letters are kept');
    $dead->post('/redrive', {});
    is(join(' ', sort map { $_->{messageId} } $queue->drain), join(' ', sort @ids[0, 1]),
       'and redriven within the window');
};

subtest 'queues_enqueue and queues_queue' => sub {
    my $inbox = "$queues/inbox";
    my $due = from_now(7000);

    is($client->post($_, $_)->{status}, 202, $_)
        for '/later', '/in?delay=1d', "/in?delay=$due", '/in?delay=90', '/in';

    my @listed = @{ $client->get("$inbox/messages?state=delayed")->{json}{messages} };

    is(bodies(@listed), "/in?delay=90 /in?delay=$due /later /in?delay=1d", 'are delayed');
    is($listed[1]{deliverAt}, $due, 'until the timestamp');
    like(outcome($client->post("/in?delay=$_", 'a')), qr/^400 .*delay must be/, $_)
        for qw/soon -1 401d 500ms/;
    like(outcome($client->post('/in?delay=2d', 'a')), qr/^400 .*retentionSeconds/, 'too late');
    $client->patch("$queues/brief", { retentionSeconds => 3 * $DAY });
    is($client->post('/never', 'a')->{status}, 503, "a constant is not the sender's fault");
    like($server->error_log, qr/too short for "delay="/, 'and is logged');
    like(outcome($client->post("/in?delay=$_", 'a')), qr/^400 $MAXIMUM/, "too distant: $_")
        for '400d', from_now(401 * $DAY);
    $client->post('/distant', 'a');
    like($server->error_log, qr/too long for the maximum retention, 400 days/, 'so is a constant');

    $server->configure(http => sprintf($declared, '86430'));
    $server->reload;
    ok(wait_for(sub { $server->error_log =~ /cannot apply .*inbox": scheduled messages/ }),
       'a lower "retention=" is reported');
    is($client->get($inbox)->{json}{retentionSeconds}, 2 * $DAY, 'and not applied');
};

subtest 'queuectl' => sub {
    my ($queue, $copy) = (queue(), queue());
    my $cli = NgxQueues::Cli->new(server => $server);
    my $due = from_now(5000);

    $cli->ok('send', $queue->name, 'a', '--deliver-at', $due);
    $cli->ok('send', $queue->name, 'b', '--delay', '2d');

    my @listed = delayed($queue);

    is(bodies(@listed), 'a b', '--deliver-at and --delay');
    like($cli->ok('messages', 'get', $queue->name, $listed[0]{messageId})->{out},
         qr/^Due\b.*\Q$due\E/m, 'shows the due time');
    like($cli->run('send', $queue->name, 'c', '--delay', 1, '--deliver-at', $due)->{err},
         qr/cannot be combined/, 'not both');

    $cli->ok({ stdin => $cli->ok('messages', 'export', $queue->name)->{out} },
             'send', $copy->name, '--jsonl');
    is_deeply([map { $_->{deliverAt} } delayed($copy)], [map { $_->{deliverAt} } @listed],
              '--jsonl keeps the due times');
};

subtest 'a year ahead' => sub {
    my $queue = queue(retentionSeconds => 400 * $DAY);
    my $sqs = sub { $client->get("/sqs?$_[0]&QueueUrl=" . $queue->name)->{body} };
    my $set = 'Action=SetQueueAttributes&Attribute.1.Name=%s&Attribute.1.Value=%d';

    like($sqs->(sprintf $set, MessageRetentionPeriod => 14 * $DAY + 1), qr/from 60 to 1209600/,
         'SQS keeps its maximum');
    unlike($sqs->(sprintf $set, VisibilityTimeout => 60), qr/Error/, 'but sets other attributes');
    like($sqs->('Action=GetQueueAttributes&AttributeName.1=MessageRetentionPeriod'),
         qr/>34560000</, 'and reports the real retention');

    my $due = int($redis->clock->now) + 365 * $DAY;

    $queue->send({ body => 'renew', deliverAt => strftime('%FT%TZ', gmtime $due) });
    advance(365 * $DAY - 600);
    is(bodies($queue->drain), '', 'the job does not come early');
    is_age($queue, undef, 'and has no age');
    advance($due - $redis->clock->now + 0.001);
    is(bodies($queue->drain), 'renew', 'it is received at its time');
};

$server->finish(allow => [qr/too short for "delay="/, qr/scheduled messages need/, qr/clock/,
                          qr/is full/, qr/dead-lettering/, qr/maximum retention/]);

done_testing;
