#!/usr/bin/perl

# Receives that also acknowledge.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Burst;
use NgxQueues::Calls;
use NgxQueues::Messages qw/bodies send_all/;
use NgxQueues::Metrics;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $redis = NgxQueues::RedisServer->new;
my $server = NgxQueues::Server->new(
    redis => $redis, http => 'queues_redis_timeout 60s;',
    server => 'location = /metrics { queues_metrics; queues_auth off; }');
my $burst = NgxQueues::Burst->new($server);

sub queue { return NgxQueues::Queue->new($server, visibilityTimeoutSeconds => 600, @_) }
sub handles { return [map { NgxQueues::Queue::handle_of($_) } @_] }
sub messages { return map { @{ expect($_, 200)->{messages} } } @_ }

sub request {
    my ($queue, $acks, %body) = @_;

    return [$queue->path('/messages/receive'), { ack => handles(@$acks), %body }];
}

sub call { return $server->client->post(@{ request(@_) }) }

sub finish { return ($_[0]->client->wait_all([$_[1]], 60))[0] }

sub results {
    return join ' ', map { $_->{ok} ? 'ok' : $_->{error} =~ s/.*_//r }
                     map { @{ expect($_, 200)->{ackResults} } } @_;
}

sub outcome { return results($_[0]) . ' / ' . bodies(messages($_[0])) }

sub names {
    return join ' ', grep { /ack|receive/ } map { $_->{name} } $_[0]->seen;
}

sub node {
    my ($queue, $http) = @_;
    my $node = NgxQueues::Server->new(node_of => $server, http => $http);

    wait_for { $node->client->get($queue->path)->{status} == 200 } 30;

    return $node;
}

for my $kind (qw/standard fifo/) {
    subtest "$kind: results" => sub {
        my @queues = (queue(kind => $kind), queue(kind => $kind));

        push @queues, queue(kind => $kind, project => 'o/other',
                            name => $queues[0]->name);
        send_all($_, 'a' .. 'h') for @queues;

        my ($queue, @others) = @queues;
        my @foreign = map { $_->receive } @others;
        my @held = (map({ $queue->receive } 1, 2), $queue->receive(maxMessages => 3));
        my $calls = NgxQueues::Calls->new($redis);

        is(outcome(call($queue, [$held[0]])), 'ok / f', 'one for one');
        is(names($calls), 'ack_receive_many', 'in one Redis call');
        is(outcome(call($queue, [$foreign[0]])), 'invalid / g', 'another queue');
        is(outcome(call($queue, [@held[0, 3], 'bad', @foreign, @held[1, 1, 2]],
                        maxMessages => 10)),
           'stale ok invalid invalid invalid ok stale ok / h',
           'each handle has its own result');
        is($queue->counts, '0 4 0', 'only those messages are deleted');
        is($queue->ack(@foreign), 'ok ok', 'other queues are untouched');

        expect($queue->post('/purge'), 202);
        is(outcome(call($queue, [$held[4]])), 'stale / ', 'after a purge');
    };

    subtest "$kind: coalesced" => sub {
        my @queues = (queue(kind => $kind), queue(kind => $kind));
        my @owners = (@queues) x 12;
        my (@held, %seen);

        send_all($_, map { "${_}x" } 1 .. 48) for @queues;

        for my $round (1 .. 5) {
            my $calls = NgxQueues::Calls->new($redis);
            my @order = $round % 2 ? 0 .. $#owners : reverse 0 .. $#owners;
            my @responses;

            @responses[@order] = $burst->run(
                map { request($owners[$_], $held[$_] // []) } @order);
            @held = map { [messages($_)] } @responses;
            $seen{ $_->{messageId} }++ for messages(@responses);

            next if $round == 1;
            is(results(@responses), join(' ', ('ok') x 24), "round $round");
            is(names($calls), 'ack_receive_many', 'in one Redis call');
        }

        is_deeply([values %seen], [(1) x 96], 'each message has one receiver');
        is($_->counts, '0 0 0', 'nothing is left') for @queues;
    };

    subtest "$kind: long poll" => sub {
        my $queue = queue(kind => $kind);

        send_all($queue, qw/a b/);

        my @held = $queue->receive(maxMessages => 2);
        my $earlier = $queue->park;

        $queue->parked;

        my $calls = NgxQueues::Calls->new($redis);
        my $poll = $queue->park(ack => handles($held[0], 'bad'));

        ok((wait_for { $queue->counts eq '0 1 0' } 30), 'acks before it waits');
        send_all($queue, 'c');
        is(bodies(messages(finish($queue, $earlier))), 'c',
           'the earlier poll is served first');
        send_all($queue, 'd');
        is(outcome(finish($queue, $poll)), 'ok invalid / d',
           'the results are kept');
        is(scalar(() = names($calls) =~ /ack/g), 1, 'it acknowledged once');
        is(outcome(call($queue, [$held[1]], waitSeconds => 1)), 'ok / ',
           'a poll that times out has results too');
    };

    subtest "$kind: disconnect" => sub {
        my $queue = queue(kind => $kind);

        send_all($queue, qw/a b/);

        my @held = $queue->receive;

        $redis->stop;

        my ($pending) = $burst->start(request($queue, \@held));

        $burst->client->get('/v1', fresh => 1);
        $pending->reset;
        $redis->cont;

        wait_for { $queue->counts eq '1 0 0' } 30;

        my $response = call($queue, \@held);

        is(outcome($response), 'stale / b', 'the ack stands; b was released');
        is((messages($response))[0]{receiveCount}, 1, 'without being counted');
    };

    subtest "$kind: full Redis" => sub {
        my $queue = queue(kind => $kind);

        send_all($queue, qw/a b/);

        my @held = $queue->receive;

        $redis->command(qw/CONFIG SET maxmemory 1/);
        is(outcome(call($queue, \@held)), 'ok / b', 'it keeps draining');
        $redis->command(qw/CONFIG SET maxmemory 0/);
    };
}

subtest 'freed FIFO groups' => sub {
    my $queue = queue(kind => 'fifo');

    send_all($queue, qw/a1 b1/);

    my @held = $queue->receive(maxMessages => 2);

    send_all($queue, qw/a2 b2 a3/);

    my $poll = $queue->park;

    $queue->parked;

    my $response = call($queue, \@held);
    my @next = messages($response, finish($queue, $poll));

    is(results($response), 'ok ok', 'two groups are freed');
    is(join(' ', sort map { $_->{body} } @next), 'a2 b2',
       'the call takes one, and a waiting poll the other');
    is(outcome(call($queue, \@next)), 'ok ok / a3', 'the group continues');
};

subtest 'the work limit of a call' => sub {
    my @queues = (queue(), queue());
    my @owners = (($queues[0]) x 12, $queues[1]);

    $_->send('first') for @owners;

    my @held = map { [$_->receive] } @owners;

    $_->send('x' x 250_000) for @owners;

    my $calls = NgxQueues::Calls->new($redis);
    my @responses = $burst->run(map { request($owners[$_], $held[$_]) } 0 .. 12);

    like(names($calls), qr/^ack_receive_many ack_receive (receive ?){2,}$/,
         'the rest is sent again');
    is(results(@responses), join(' ', ('ok') x 13), 'no ack runs twice');
    is(scalar messages(@responses), 13, 'every request gets a message');
};

subtest 'a queue that was created again' => sub {
    my $queue = queue();

    $queue->send('old');

    my @held = $queue->receive;

    $queue->client->delete($queue->path);
    is(call($queue, \@held)->{status}, 404, 'deleted');
    queue(name => $queue->name)->send('new');
    is(outcome(call($queue, \@held)), 'invalid / new', 'it is another queue');
};

subtest 'a late reply' => sub {
    my $queue = queue();
    my $node = node($queue, '');

    $queue->send(qw/a b/);

    my @held = $queue->receive;

    $redis->stop;
    is($node->client->post(@{ request($queue, \@held) })->{status}, 503, 'timeout');
    $redis->cont;
    ok((wait_for { $queue->counts eq '1 0 0' } 30), 'the ack ran; b is released');
    is(outcome(call($queue, \@held)), 'stale / b', 'repeating it is safe');
    $node->quit;
};

subtest 'a worker that is exiting' => sub {
    my $queue = queue(kind => 'fifo');
    my $node = node($queue, '');

    send_all($queue, qw/a1 a2/);

    my $connection = $node->client->connect;
    my ($head, $body) = $node->client->compose(
        POST => @{ request($queue, [$queue->receive]) }, { expect => 1 });

    $connection->write($head);
    $connection->wait_interim;
    $node->reload;
    $connection->write($body);
    is(outcome($connection->response), 'ok / a2', 'makes both calls, in order');
    $node->quit;
};

subtest 'an ack that fails while the receive works' => sub {
    my $queue = queue();
    my $node = node($queue, '');

    $queue->send(qw/a b c d/);

    my @held = map { $queue->receive } 1, 2;
    my $deadlines = $queue->key =~ s/:h:/:f:/r . ':1';

    $redis->command(RENAME => $deadlines, 'saved');
    $redis->command(SET => $deadlines, 'wrong type');

    my $calls = NgxQueues::Calls->new($redis);

    is($node->client->post(@{ request($queue, \@held, maxMessages => 2) })->{status},
       503, 'the request fails');
    ok((wait_for { $calls->seen('undo') } 30), 'its messages are released');
    $redis->command(RENAME => 'saved', $deadlines);
    is($queue->ack(@held), 'ok ok', 'the acks can be repeated');
    $node->quit;
};

subtest 'metrics' => sub {
    my $queue = queue();
    my $metrics = NgxQueues::Metrics->new($server->client);
    my @names = map { qq{queues_messages_${_}_total{api="queues"}} }
                    qw/acknowledged received/;

    $queue->send(qw/a b c/);

    my @held = $queue->receive(maxMessages => 2);
    my @before = map { $metrics->value($_) } @names;

    call($queue, [@held, $held[0], 'bad']);
    ok($metrics->is($names[0], $before[0] + 2), 'acknowledged');
    ok($metrics->is($names[1], $before[1] + 1), 'received');
};

$server->finish(allow => [qr/memory/]);

done_testing;
