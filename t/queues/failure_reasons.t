#!/usr/bin/perl

# Reasons that workers report, and POST /v1/receipts/dead-letter.

use strict;
use warnings;

use Test::More;

use NgxQueues::Filler 'random_text';
use NgxQueues::Messages qw/queue_pair send_all peek_all bodies reason redrive_ids
                           delete_message/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(redis => { clock => 1 });
my $redis = $server->redis->client;
my $NO_REASON = 'worker: No reason was recorded.';

sub limit_receives {
    my ($queue, $dead, $count) = @_;

    $queue->client->patch($queue->path, { redrivePolicy => $dead && {
        deadLetterQueueId => $dead->name, maxReceiveCount => $count } });

    return;
}

sub received {
    my ($kind, $max_receives, @bodies) = @_;
    my ($queue, $dead) = queue_pair($server, $kind);

    limit_receives($queue, $dead, $max_receives);
    send_all($queue, @bodies);

    return $queue, $dead, $queue->receive(maxMessages => 10);
}

# Counting moves what is due.
sub reasons {
    my ($queue, $dead) = @_;

    $queue->counts;

    return { map { $_->{body} => reason($_) =~ s/^(visibility_timeout):.*/$1/r }
             peek_all($dead) };
}

sub is_stored {
    my ($text) = @_;

    return scalar grep { index("@{ $redis->call('HGETALL', $_) }", $text) >= 0 }
                  grep { $redis->call('TYPE', $_) eq 'hash' }
                  @{ $redis->call('KEYS', 'ngxq:{o/p}:*') };
}

for my $kind (qw/standard fifo/) {
    subtest "$kind: each message of a receive has its own reason" => sub {
        my ($queue, $dead, @held) = received($kind, 1, qw/a b c d/);
        my %text = (a => qq{"x":1,2;3!\\ 100%\n\0\1\x{e9}"\x7d}, b => "\1" x 1024,
                    c => '');

        is($queue->fail(0, $text{ $_->{body} }, $_), 'ok', 'released') for @held;
        is_deeply(reasons($queue, $dead),
                  { d => 'visibility_timeout',
                    map { $_ => "worker: $text{$_}" } keys %text }, 'the reasons');

        redrive_ids($dead, $held[0]{messageId});
        is_deeply(($queue->receive)[0]{attributes}, {}, 'a redrive removes it');
    };

    subtest "$kind: a long reason is cut between characters" => sub {
        my ($queue, $dead, @held) = received($kind, 1, qw/a b c/);
        my $fits = 'x' x 1021 . "\x{20ac}";

        is($queue->fail(0, $fits . 'y' x 200_000, $held[0]), 'ok', 'released');
        is($queue->fail(0, "x$fits", $held[1]), 'ok', 'one byte too many');
        is($queue->dead_letter("\x{1f600}" x 300, $held[2]), 'ok', 'dead-lettered');
        is_deeply(reasons($queue, $dead),
                  { a => "worker: $fits", b => 'worker: ' . 'x' x 1022,
                    c => 'worker: ' . "\x{1f600}" x 256 }, 'the reasons');
    };

    subtest "$kind: a reason belongs to one delivery" => sub {
        my ($queue, $dead, @first) = received($kind, 2, qw/a b/);

        $queue->fail(0, 'first', @first);

        # A last attempt with a reason would be dead-lettered immediately.

        limit_receives($queue, $dead, 3);

        my %again = map { $_->{body} => $_ } $queue->receive(maxMessages => 10);

        is($queue->fail(0, 'late', $first[0]), 'stale', 'an old handle');
        is($queue->dead_letter('late', $first[0]), 'stale', 'on both routes');
        is($queue->fail(600, $_, $again{b}), 'ok', "reason $_") for qw/one two/;
        is($queue->counts, '0 2 0', 'the timeout applies');
        limit_receives($queue, $dead, 2);
        is($queue->visibility(0, values %again), 'ok ok', 'the handles still work');
        is_deeply(reasons($queue, $dead),
                  { a => 'visibility_timeout', b => 'worker: two' },
                  'only the latest reason of the last delivery counts');
    };

    subtest "$kind: the timeout or the policy comes later" => sub {
        my ($queue, $dead, @held) = received($kind, 5, qw/a b/);

        $queue->fail(0, 'now', $held[0]);
        $queue->fail(600, 'backoff', $held[1]);
        limit_receives($queue, $dead, 1);
        is(bodies($queue->receive), '', 'no further delivery');
        $server->redis->advance(600);
        wait_for { $dead->counts eq '2 0 0' };
        is_deeply(reasons($queue, $dead),
                  { a => 'worker: now', b => 'worker: backoff' }, 'the reasons');
    };

    subtest "$kind: nothing is left behind" => sub {
        my %end = (
            ack => sub { is($_[0]->ack(@_[1, 2]), 'ok ok', 'acknowledged') },
            purge => sub { $_[0]->post('/purge', {}) },
            expiry => sub {
                my ($queue) = @_;

                $queue->client->patch($queue->path, { retentionSeconds => 60, redrivePolicy => undef });
                $server->redis->advance(61);
                wait_for { $queue->counts eq '0 0 0' };
            },
            redelivery => sub {
                $_[0]->visibility(0, @_[1, 2]);
                $_[0]->ack($_[0]->drain);
            },
            deletion => sub {
                $_[0]->visibility(0, @_[1, 2]);
                delete_message($_[0], $_->{messageId}) for @_[1, 2];
            },
        );

        for my $name (sort keys %end) {
            my ($queue, undef, @held) = received($kind, 5, qw/a1 a2/);

            $queue->fail(600, "before-$name", @held);
            ok(is_stored("before-$name"), 'stored');
            $end{$name}->($queue, @held);
            ok(!is_stored("before-$name"), "gone after $name");
        }
    };

    subtest "$kind: dead-letter" => sub {
        my ($queue, $dead, @held) = received($kind, 5, qw/a b c d/);

        is($queue->dead_letter('bad', @held[0, 0], 'x'), 'ok stale invalid', 'results');
        is($dead->counts, '1 0 0', 'moved by the request');
        is($queue->ack($held[0]), 'stale', 'its handle is stale');
        is((peek_all($dead))[0]{attributes}{'ezgh.deadLetterReceiveCount'}, 1,
           'the receive count is the real one');

        $queue->fail(600, 'earlier', $held[1]);
        $queue->dead_letter(undef, @held[1, 2]);
        is_deeply(reasons($queue, $dead),
                  { a => 'worker: bad', b => 'worker: earlier', c => $NO_REASON },
                  'the reason is optional');

        limit_receives($queue, undef);
        is($queue->client->post('/v1/receipts/dead-letter', { entries => [
               { %{ $held[3] }{receiptHandle}, reason => 'unwanted' }] })->{body},
           '{"results":[{"error":"no_dead_letter_queue"}]}', 'without a policy');
        is($queue->counts, '0 1 0', 'nothing changes');
        ok(!is_stored('unwanted'), 'nothing is stored');
        is($queue->ack($held[3]), 'ok', 'and the handle works');
    };
}

subtest 'a FIFO dead letter waits for its group' => sub {
    my ($queue, $dead, @held) = received('fifo', 5, qw/a1 a2 a3/);

    is($queue->dead_letter('second', $held[1]), 'ok', 'accepted');
    is($queue->ack($held[1]), 'stale', 'its handle is stale');
    $queue->visibility(0, @held[0, 2]);
    is($dead->counts, '0 0 0', 'it waits');

    my @again = $queue->receive(maxMessages => 10);

    is(bodies(@again), 'a1', 'only the earlier message is redelivered');
    $queue->ack(@again);
    ok((wait_for { $dead->counts eq '1 0 0' }), 'then it moves');
    is_deeply(reasons($queue, $dead), { a2 => 'worker: second' }, 'with its reason');
    is(bodies($queue->receive(maxMessages => 10)), 'a3', 'and the group continues');
};

subtest 'an ack in a receive' => sub {
    for my $kind (qw/standard fifo/) {
        my ($queue, $dead, @held) = received($kind, 5, qw/a1 a2/);

        send_all($queue, 'a3');
        $queue->fail(600, 'slow', $held[0]);
        $queue->dead_letter('bad', $held[1]);

        my $response = $queue->post('/messages/receive', {
            ack => [map { $_->{receiptHandle} } @held] })->{json};

        is(join(' ', map { $_->{error} // 'ok' } @{ $response->{ackResults} }),
           'ok receipt_handle_stale',
           "$kind: works with a reason, but not on a dead letter");
        is(bodies(@{ $response->{messages} }), 'a3', 'the queue continues');
        is($dead->counts, '1 0 0', 'after the dead letter has moved');
    }
};

subtest 'a dead letter wakes long polls on both queues' => sub {
    my ($queue, $dead, $held) = received('fifo', 5, 'a1');

    send_all($queue, 'a2');

    my @polls = map { $_->park } $queue, $dead;

    $_->parked for $queue, $dead;
    $queue->dead_letter('bad', $held);
    is(bodies(map { @{ $_->{json}{messages} } } $server->client->wait_all(\@polls, 10)),
       'a2 a1', 'both get a message');
};

subtest 'one request with several projects and queues' => sub {
    my @pairs = ([queue_pair($server, 'standard', project => 'o/other')],
                 [NgxQueues::Queue->new($server)], [queue_pair($server, 'fifo')],
                 [queue_pair($server, 'standard', delaySeconds => 60)]);

    send_all($_->[0], 'a') for @pairs;
    $server->redis->advance(60);
    is($pairs[0][0]->dead_letter('bad', map { $_->[0]->receive } @pairs),
       'ok queue ok ok', 'each entry has its result');
    is($_->[1]->counts, '1 0 0', 'moved') for @pairs[0, 2, 3];
};

subtest 'ten large messages move in one request' => sub {
    my ($queue, $dead) = queue_pair($server, 'standard', maxMessageBytes => 1 << 20);

    $queue->send(random_text(320_000)) for 1 .. 10;
    $queue->dead_letter("\1" x 1024, $queue->drain);
    is($dead->counts, '10 0 0', 'all moved');
};

subtest 'a reason that was cut inside a surrogate pair' => sub {
    my ($queue, $dead, $held) = received('standard', 1, 'a');

    $queue->client->post('/v1/receipts/dead-letter', '{"entries":[{"reason":'
        . qq{"\\ud83d\\ude00\\ud83d","receiptHandle":"$held->{receiptHandle}"\x7d]\x7d});
    is_deeply(reasons($queue, $dead), { a => "worker: \x{1f600}\x{fffd}" },
              'is valid UTF-8');
};

$server->finish;
done_testing;
