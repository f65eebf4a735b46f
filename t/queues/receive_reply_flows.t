#!/usr/bin/perl

# Receives that carry results. receive_ack_flows.t has the rules that they share with acks.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Burst;
use NgxQueues::Calls;
use NgxQueues::Filler 'random_text';
use NgxQueues::Messages qw/bodies send_all/;
use NgxQueues::Metrics;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(
    http => 'queues_redis_timeout 60s; queues_backlog o/packed compress after=0;',
    server => <<'END');
location = /metrics  { queues_metrics; queues_auth off; }
location = /standard { queues_enqueue o/p/standard request reply=5m; }
location = /kept     { queues_enqueue o/p/kept request reply=5m; }
location = /fifo     { queues_enqueue o/p/fifo request reply=5m group_id=g; }
location = /packed   { queues_enqueue o/packed/packed request reply=5m; }
END
my $client = $server->client(timeout => 60);
my $burst = NgxQueues::Burst->new($server);

sub queue {
    my (@settings) = @_;

    return NgxQueues::Queue->new($server, client => $client, visibilityTimeoutSeconds => 600,
                                 finishedRetentionSeconds => 600, @settings);
}

# A job's result is "!" and the start of its body.

sub entry {
    my ($message, %fields) = @_;

    return { receiptHandle => $message->{receiptHandle}, status => 200,
             body => '!' . substr($message->{body}, 0, 5), %fields };
}

sub request {
    my ($queue, $entries, %body) = @_;

    return [$queue->path('/messages/receive'), { reply => $entries, %body }];
}

sub call { return $client->post(@{ request(@_) }) }
sub finish { return ($client->wait_all([@_], 60))[0] }
sub messages { return map { @{ expect($_, 200)->{messages} } } @_ }

sub outcome {
    my ($response) = @_;

    return join(' ', map { $_->{ok} ? 'ok' : $_->{error} =~ s/.*_//r }
                     @{ expect($response, 200)->{ackResults} }) . ' / ' . bodies(messages($response));
}

sub stored {
    my ($queue, @messages) = @_;

    return join ' ', map { $_->{reply}{body} // $_->{state} }
                     map { expect($queue->get("/messages/$_->{messageId}"), 200) } @messages;
}

sub names {
    return join ' ', grep { /ack|receive/ } map { $_->{name} } $_[0]->seen;
}

subtest 'each entry has its own result' => sub {
    my ($queue, $other) = (queue(maxMessageBytes => 1024), queue());
    my $metrics = NgxQueues::Metrics->new($client);
    my $metric = 'queues_messages_acknowledged_total{api="queues"}';

    $_->send('a' .. 'g') for $queue, $other;

    my ($foreign) = $other->receive;
    my @held = (map({ $queue->receive } 1, 2), $queue->receive(maxMessages => 3));
    my $calls = NgxQueues::Calls->new($server->redis);
    my $before = $metrics->value($metric);

    is(outcome(call($queue, [entry($held[0])])), 'ok / f', 'one for one');
    is(names($calls), 'reply_receive_many', 'in one Redis call');
    is(outcome(call($queue, [entry($held[0], body => 'again'), entry($held[3]), entry($foreign),
                             entry($held[2], body => 'x' x 1025), entry($held[1]),
                             entry($held[1], body => 'again'), entry($held[4], body => 'y' x 1024)])),
       'stale ok invalid large ok stale ok / g', 'repeated, foreign and too large ones fail alone');
    is(stored($queue, @held), '!a !b inFlight !d ' . 'y' x 1024, 'each job has its first result');
    is(stored($other, $foreign), 'inFlight', 'the other queue is untouched');
    ok($metrics->is($metric, $before + 4), 'only the accepted ones count');

    expect($queue->post('/purge'), 202);
    is(outcome(call($queue, [entry($held[2])])), 'stale / ', 'after a purge');
};

subtest 'a long poll' => sub {
    my $queue = queue();

    $queue->send({ body => 'a', delaySeconds => 1 });

    my ($job) = $queue->receive(waitSeconds => 20);
    my $reader = $client->start(GET => $queue->path("/messages/$job->{messageId}?waitSeconds=20"));
    my $poll = $queue->park(reply => [entry($job)]);

    is(finish($reader)->{json}{reply}{body}, '!a', 'stores the result before it waits');
    $queue->send('b');
    is(outcome(finish($poll)), 'ok / b', 'and returns its outcome with the next job');
};

for my $field (qw/ack reply/) {
    subtest "$field frees the slot of a group" => sub {
        my $queue = queue(maxInFlightPerGroup => 1);

        $queue->send(map { +{ body => $_, groupId => 'g' } } qw/a b c/);

        my ($job) = $queue->receive;

        # Whichever poll gets a job, the other must still be woken for the next.

        my @polls = $queue->park;

        $queue->parked;

        for my $expected (qw/b c/) {
            push @polls, $queue->park($field => [$field eq 'ack' ? $job->{receiptHandle} : entry($job)]);
            $client->wait_any(\@polls, 60);
            ($job) = map { messages($_->result) } grep { $_->result } @polls;
            @polls = grep { !$_->result } @polls;
            is($job->{body}, $expected, "a poll gets $expected");
        }

        $queue->send({ body => 'd', groupId => 'h' });
        is(bodies(messages(finish(@polls))), 'd', 'and the last one still waits');
    };
}

subtest 'FIFO groups' => sub {
    my $queue = queue(kind => 'fifo', finishedRetentionSeconds => 0);

    send_all($queue, qw/a1 b1/);

    my @held = $queue->receive(maxMessages => 2);

    send_all($queue, qw/a2 b2/);
    is(outcome(call($queue, [map { entry($_) } @held], maxMessages => 10)), 'ok ok / a2 b2',
       'continue in the same call');
    is($queue->counts, '0 2 0', 'and the counts follow');
};

subtest 'concurrent requests' => sub {
    my @queues = (queue(), queue());
    my @owners = (@queues) x 12;

    $_->send(map { "m$_" } 1 .. 10) for (@queues) x 3;

    my @held = map { $_->receive } @owners;
    my $calls = NgxQueues::Calls->new($server->redis);
    my @responses = $burst->run(map { request($owners[$_], [entry($held[$_], body => "$_")]) } 0 .. 23);

    is(names($calls), 'reply_receive_many', 'share one Redis call');
    is(scalar(grep { outcome($_) =~ m{^ok / m\d+$} } @responses), 24, 'each gets a job');
    is(join(' ', map { stored($owners[$_], $held[$_]) } 0 .. 23), join(' ', 0 .. 23),
       'and each result belongs to its own');
};

subtest 'the work limit of a call' => sub {
    my $queue = queue(maxMessageBytes => 1 << 20);

    $queue->send($_ x 5 . random_text(330_000)) for 'a' .. 'l';

    my @held = map { $queue->receive } 1 .. 12;

    $queue->send('next') for @held;

    my $calls = NgxQueues::Calls->new($server->redis);
    my @responses = $burst->run(map { request($queue, [entry($_)]) } @held);

    cmp_ok(scalar(() = $calls->seen('reply_receive')), '>=', 3, 'some get calls of their own');
    is_deeply([map { outcome($_) } @responses], [('ok / next') x 12], 'none runs twice');
    is(stored($queue, @held), join(' ', map { '!' . $_ x 5 } 'a' .. 'l'), 'each job has its result');
};

subtest 'a sender that waits for its reply' => sub {
    my %settings = (standard => [finishedRetentionSeconds => 0], kept => [],
                    fifo => [finishedRetentionSeconds => 0, kind => 'fifo'],
                    packed => [project => 'o/packed']);

    for my $name (sort keys %settings) {
        my $queue = queue(name => $name, @{ $settings{$name} });
        my $sender = $client->start(POST => "/$name", 'x' x 5000);
        my ($job) = $queue->receive(waitSeconds => 20);

        is(outcome(call($queue, [entry($job, status => 201, body => 'private')])), 'ok / ', $name);

        my $response = finish($sender);

        is("$response->{status} $response->{body}", '201 private', 'the sender gets it');
        is(stored($queue, $job), 'acknowledged', "and the job's record does not")
            if $name =~ /kept|packed/;
    }
};

$server->finish;

done_testing;
