#!/usr/bin/perl

# A backlog that expires on a nearly full Redis, and the commands of docs/operate/memory.md
# that free a full project.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Cli;
use NgxQueues::Docs 'block';
use NgxQueues::Messages 'consume_all';
use NgxQueues::PackedQueue qw/directives labels/;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $DAY = 86_400;
my $COUNT = 10_000;
my ($server, $redis);
my $serial = 0;

sub info { my ($field) = @_; return ($redis->call('INFO') =~ /^$field:(\d+)/m)[0] }
sub visible { my ($queue) = @_; return expect($queue->get(''), 200)->{counts}{visible} }

# Sets maxmemory so that Redis uses this share of it, and returns it.

sub fill_to {
    my ($share) = @_;

    wait_for { info('lazyfree_pending_objects') == 0 };

    my $limit = int(info('used_memory') / $share);

    $redis->call(qw/CONFIG SET maxmemory/, $limit);

    return $limit;
}

sub make_room {
    $redis->call(qw/CONFIG SET maxmemory 0/);

    return $server->redis->advance(10);
}

# Each case has its own Redis, because memory that another one frees would change the shares.

sub with_server {
    my ($name, $http, $steps) = @_;

    return subtest $name => sub {
        $server = NgxQueues::Server->new(redis => { clock => 1 }, log_level => 'warn',
            http => "queues_queue other/p/inbox; $http",
            server => 'location = /hook { queues_auth off; queues_enqueue other/p/inbox; }');
        $redis = $server->redis->client;

        # In a tiny Redis, buffers alone would exceed the 2% between expiry's limit and the reserve.
        $redis->call(SETRANGE => 'ballast', 16 << 20, 'x');
        $steps->(NgxQueues::Queue->existing($server, 'other/p', 'inbox'));
        unlike($server->error_log, qr/damage/, 'no damage is reported');
        $server->finish;
    };
}

sub pair {
    my ($kind, @settings) = @_;
    my $dead = NgxQueues::Queue->new($server, name => 'orders-dead', kind => $kind);

    return NgxQueues::Queue->new($server, name => 'orders', kind => $kind, @settings,
        redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 }), $dead;
}

sub send_batch {
    my ($queue, $size) = @_;
    my $is_fifo = $queue->is('kind') eq 'fifo';

    return $queue->post('/messages?maxMessages=100', { messages => [ map { +{
        body => 'x' x $size, $is_fifo ? (groupId => "g$_", deduplicationId => 'd' . $serial++) : (),
    } } 1 .. 100 ] });
}

for my $kind (qw/standard fifo/) {
    with_server "a $kind backlog expires", '', sub {
        my ($other) = @_;
        my ($queue, $dead) = pair($kind, retentionSeconds => $DAY);

        expect(send_batch($queue, 10), 201) for 1 .. $COUNT / 100;
        $server->redis->advance(3600);          # deduplication ids end
        visible($queue);

        my $limit = fill_to(0.875);

        $server->redis->advance($DAY);

        my ($left, $before) = (visible($queue), $COUNT + 1);

        ($left, $before) = (visible($queue), $left) while $left < $before;
        cmp_ok(info('used_memory') / $limit, '<', 0.9, 'Redis keeps its reserve');
        is($other->post('/messages', { body => 'a' })->{status}, 201, 'another organization can send');
        is($server->client->post('/hook', 'a')->{status}, 202, 'also to its inbox');

        fill_to(0.97);
        $server->redis->advance(10);
        is($queue->ack($queue->receive(maxMessages => 10)), join(' ', ('ok') x 10),
           'the others can still be handled');

        make_room();
        ok(wait_for(sub { visible($queue) == 0 }, 60), 'with room, they move');
        is(visible($dead), $COUNT - 10, 'and none is lost');
    };
}

with_server 'a job that waits for room keeps its key', '', sub {
    my ($queue, $dead) = pair(standard => retentionSeconds => 60);
    my $job = { body => 'a', key => 'k', ifExists => 'keep' };
    my ($id) = $queue->send($job);

    fill_to(0.95);
    $server->redis->advance(61);
    is(($queue->send($job))[0], $id, 'a second send finds it');
    is($queue->counts . ', ' . $dead->counts, '1 0 0, 0 0 0', 'and stores nothing');

    $redis->call(qw/CONFIG SET maxmemory-policy volatile-lru/);
    $server->redis->advance(10);
    is($queue->counts, '1 0 0', 'a volatile policy alone makes no room');

    $redis->call(SETEX => 'cache' . $serial++, $DAY, 'x' x 10_000) until info('evicted_keys');
    $server->redis->advance(10);
    is($queue->counts . ', ' . $dead->counts, '0 0 0, 1 0 0', 'beside a cache that Redis evicts, it moves');
};

my $dir = temp_dir() . '/backlog';

with_server 'messages that wait for room keep their files', directives($dir), sub {
    my ($dead, $queue) = map { NgxQueues::PackedQueue->new($server, $dir, @$_) }
        [ name => 'dead' ],
        [ retentionSeconds => 60, redrivePolicy => { deadLetterQueueId => 'dead', maxReceiveCount => 5 } ];

    $queue->add(qw/a1 a2/);
    fill_to(0.95);
    $server->redis->advance($DAY);
    is($queue->counts, '2 0 0', 'they stay');

    my @received = $queue->receive;

    is(labels(@received) . ' ' . $queue->ack(@received), 'a1 ok', 'one is handled');
    make_room();
    is($queue->counts, '0 0 0', 'the other moves');
    is(labels(consume_all($dead)), 'a2', 'with its body');
};

# queuectl computes an age by its own clock, so Redis's starts 8 days behind.

sub frees_project {
    my ($kind, @arguments) = @_;

    $server->redis->advance(-8 * $DAY);

    my ($queue) = grep { $_->name eq $arguments[2] } pair($kind);
    my $has_scheduled = $kind ne 'fifo';

    $queue->send({ body => 'reminder', delaySeconds => 30 * $DAY }) if $has_scheduled;
    ok(wait_for(sub { send_batch($queue, 500)->{status} == 429 }, 60), 'sends are rejected');
    $server->redis->advance(8 * $DAY);
    fill_to(1.005);
    NgxQueues::Cli->new(server => $server)->ok(@arguments);
    is($queue->counts, '0 0 ' . ($has_scheduled && $arguments[1] ne 'purge' ? 1 : 0),
       'only a purge deletes a scheduled job');

    return ok(wait_for { send_batch($queue, 1)->{status} == 201 }, 'sends work again');
}

for my $command (split /\n/, block('docs/operate/memory.md', qr/queues purge/)) {
    my (undef, @arguments) = split ' ', $command =~ s/#.*//r;

    for my $kind (qw/standard fifo/) {
        with_server "a full project in a full Redis, $kind: @arguments",
                    'queues_project_limit o/p memory=1m;', sub { frees_project($kind, @arguments) };
    }
}

done_testing;
