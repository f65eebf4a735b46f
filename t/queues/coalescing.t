#!/usr/bin/perl

# Concurrent requests share Redis calls, but each keeps its own result, error,
# deadline and messages.

use strict;
use warnings;

use List::Util qw/max sum0/;
use Test::More;
use Time::HiRes 'time';

use NgxQueues::Burst;
use NgxQueues::Calls;
use NgxQueues::Filler 'random_text';
use NgxQueues::Idle;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Server;
use NgxQueues::Wait;

my $redis = NgxQueues::RedisServer->new(clock => 1);
my $server = NgxQueues::Server->new(redis => $redis,
                                    http => 'queues_redis_timeout 60s;');
my $burst = NgxQueues::Burst->new($server);

sub queue { NgxQueues::Queue->new($server, visibilityTimeoutSeconds => 600, @_) }
sub sends { my $queue = shift; map { [$queue->path('/messages'), $_] } @_ }
sub statuses { join ' ', map { $_->{status} } @_ }
sub messages { map { @{ $_->{json}{messages} } } @_ }
sub bodies { join ' ', sort map { $_->{body} } @_ }

sub receives {
    my ($queue, @counts) = @_;

    return map { [$queue->path('/messages/receive'), { maxMessages => $_ }] }
               @counts;
}

sub acks {
    return map {
        ['/v1/receipts/ack', { receiptHandles => [$_->{receiptHandle}] }]
    } @_;
}

sub message {
    my ($kind, $body) = @_;

    return { body => "$body", $kind eq 'fifo'
             ? (groupId => "g$body", deduplicationId => "d$body") : () };
}

for my $kind (qw/standard fifo/) {
    subtest "$kind: results" => sub {
        my $queue = queue(kind => $kind);
        my $calls = NgxQueues::Calls->new($redis);
        my @sent = $burst->run(sends($queue, map { message($kind, $_) } 0 .. 9));
        my @received = messages($burst->run(receives($queue, 1, 1, 3, (1) x 7)));

        is_deeply({ map { $_->{body} => $_->{messageId} } @received },
                  { map { $_ => $sent[$_]{json}{messages}[0]{messageId} } 0 .. 9 },
                  'each sender gets the id of its message');
        is(scalar @received, 10, 'each message has one receiver');
        is($queue->ack($received[4]), 'ok', 'a handle works alone');
        is(join(' ', map { NgxQueues::Queue::words($_) }
                         $burst->run(acks(@received))),
           'ok ok ok ok stale ok ok ok ok ok', 'each ack has its own result');
        is($queue->counts, '0 0 0', 'nothing is left');
        is(scalar(grep { $_->{name} =~ /_many$/ } $calls->seen), 3,
           'one call per burst');
    };

    subtest "$kind: disconnect" => sub {
        my $queue = queue(kind => $kind);

        $queue->send(map { message($kind, $_) } 1 .. 4);
        $redis->stop;

        my @pending = $burst->start(receives($queue, (1) x 4));

        $burst->client->get('/v1', fresh => 1);
        splice(@pending, 1, 1)->reset;
        $redis->cont;

        my @kept = messages($burst->client->wait_all(\@pending, 60));
        my @released = $queue->receive(maxMessages => 10, waitSeconds => 20);

        is(join(' ', map { $_->{receiveCount} } @released), 1,
           'one message is released, and its receive is not counted');
        is($queue->ack(@kept, @released), 'ok ok ok ok', 'the others stay leased');
    };
}

subtest 'merged sends' => sub {
    my @queues = (queue(maxMessageBytes => 1024), queue(delaySeconds => 60));
    my @messages = map {
        { body => $_ x 1024, $_ % 3 ? (attributes => { kind => 'k' . $_ % 3 }) : () }
    } 0 .. 8;

    for my $queue (@queues) {
        my @responses = $burst->run(sends($queue, @messages));
        my @ids = map { $_->{messageId} } messages(@responses);

        $redis->advance($queue->is('delaySeconds'));

        my %stored = map { $_->{messageId} => $_ } $queue->drain;

        is_deeply([map { [$_->{body}, $_->{attributes}{kind}] } @stored{@ids}],
                  [map { [$_->{body}, ($_->{attributes} // {})->{kind}] } @messages],
                  'each sender gets the id of its body and attributes');
    }

    is(statuses($burst->run(sends($queues[0], map { { body => 'x' x $_ } }
                                                  1, 1025, 1024, 1025, 1026))),
       '201 400 201 400 400', 'only oversized messages are rejected');
};

subtest 'merged receives and acks' => sub {
    my @queues = (queue(), queue());
    my $missing = [$queues[0]->path('-missing/messages/receive'), {}];

    $_->receive for @queues;        # a queue's first receive is served alone
    $queues[0]->send(qw/a1 a2 a3/);
    $queues[1]->send(qw/b1 b2/);

    my $calls = NgxQueues::Calls->new($redis);
    my @responses = $burst->run(((map { receives($_, 1) } @queues), $missing) x 4);
    my @received = map { $_->{json}{messages} // [] } @responses;

    is(statuses(@responses), join(' ', (200, 200, 404) x 4), 'statuses');
    is(bodies(map { @{ $received[$_] } } 0, 3, 6, 9), 'a1 a2 a3', 'one queue');
    is(bodies(map { @{ $received[$_] } } 1, 4, 7, 10), 'b1 b2', 'the other');
    is(max(map { scalar @$_ } @received), 1, 'nobody gets two messages');

    my @acks = acks(map { @$_ } @received);

    is(join(' ', sort map { NgxQueues::Queue::words($_) }
                          $burst->run(@acks, $acks[0])),
       'ok ok ok ok ok stale', 'a repeated ack succeeds once');
    is($_->counts, '0 0 0', 'nothing is left') for @queues;
    is_deeply([map { scalar @{ $_->{args} } }
                   map { $calls->seen($_) } qw/receive_many ack_many/],
              [1 + 3 * 5, 1 + 2 * 4], 'Redis gets one request per queue');
};

subtest 'errors' => sub {
    my ($good, $fifo) = (queue(maxMessageBytes => 1024), queue(kind => 'fifo'));
    my ($newer, $broken, $elsewhere) = (queue(), queue(), queue(project => 'o/x'));
    my $settings = $newer->key =~ s/:h:/:q:/r;
    my $stream = $broken->key =~ s/:h:(.*)/:m:$1:1/r;

    $redis->command('HSET', $settings, 'v', 3);
    $redis->command('SET', $stream, 'not a stream');

    my @responses = $burst->run(
        sends($good, { body => 'a' },
              { messages => [{ body => 'lost' }, { body => 'x' x 1025 }] }),
        [$good->path('-missing/messages'), { body => 'b' }],
        (map { sends($_, { body => 'c' }) } $fifo, $newer, $broken, $elsewhere),
        sends($good, { body => 'd' }));

    is(statuses(@responses), '201 400 404 400 503 503 201 201', 'statuses');
    like($responses[4]{body}, qr/format version 3/, 'a raised error keeps its text');
    like($server->error_log, qr/function failed in Redis: ".*WRONGTYPE/, 'logged');
    is(bodies($good->drain), 'a d', 'a rejected request stores nothing');
    is(bodies($elsewhere->drain), 'c', 'projects stay apart');

    $redis->command('HSET', $settings, 'v', 1);
    $redis->command('DEL', $stream);
};

subtest 'bounds' => sub {
    my $queue = queue();

    for my $case (
        ['requests', 70, { body => 'body' }, 64],
        ['messages', 14, { messages => [({ body => 'body' }) x 10] }, 120],
        ['bytes', 34, { body => 'body' x 500 }, 32])       # too short to be compressed
    {
        my ($name, $count, $body, $limit) = @$case;
        my $calls = NgxQueues::Calls->new($redis);

        is(statuses($burst->run(sends($queue, ($body) x $count))),
           join(' ', (201) x $count), "$name: all are stored");
        is(max(map { scalar grep { /body/ } @{ $_->{args} } } $calls->seen),
           $limit, "$name: the largest call");
    }

    my @large = map { queue(maxMessageBytes => 1 << 20) } 1 .. 4;

    $_->send('x' x 750_000) for @large;

    my $calls = NgxQueues::Calls->new($redis);
    my @received = messages($burst->run(map { receives($_, 1) } @large));

    is(sum0(map { length $_->{body} } @received), 3_000_000, 'large replies');
    is(scalar(() = $calls->seen('receive')), 1,
       'the request past the reply limit gets its own call');

    $large[0]->send(($_ x 270_000) x 3) for 'a' .. 'c';
    $calls = NgxQueues::Calls->new($redis);
    is(scalar messages($burst->run(receives($large[0], 4, 4, 1))), 9,
       'large messages of one queue');
    is(scalar(() = $calls->seen('receive')), 1, 'have the same limit');
};

subtest 'deadlines' => sub {
    my $queue = queue();
    my $node = NgxQueues::Server->new(node_of => $server,
                                      http => 'queues_redis_timeout 5s;');
    my $hasty = NgxQueues::Burst->new($node);

    $queue->send('a' .. 'e');
    wait_for { $hasty->client->get($queue->path)->{status} == 200 } 30;
    $redis->stop;

    my @early = map { $hasty->start(receives($queue, 1, 1)) } 1, 2;

    sleep_idle(0.4);

    my $started = time;
    my @late = $hasty->run(receives($queue, 1));
    my $waited = time - $started;

    $redis->cont;
    is(statuses($hasty->client->wait_all(\@early, 60), @late),
       '503 503 503 503 503', 'all time out');
    cmp_ok($waited, '>', 4.9, 'a later request has a later deadline');

    SKIP: {
        skip 'the connection was closed before Redis replied', 1
            if $node->error_log =~ /a command timed out/;

        ok(wait_for(sub { $queue->counts eq '5 0 0' }, 30),
           'the messages of late replies are released');
    }

    $node->quit;
};

$server->finish(allow => [qr/WRONGTYPE/]);

done_testing;
