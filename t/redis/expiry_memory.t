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
my $dir = temp_dir() . '/backlog';
my $server = NgxQueues::Server->new(redis => { clock => 1 }, log_level => 'warn',
    http => 'queues_queue other/p/inbox;'
            . directives($dir) =~ s{o/p }{o/disk }r,
    server => 'location = /hook { queues_auth off; queues_enqueue other/p/inbox; }');
my $redis = $server->redis->client;
my $other = NgxQueues::Queue->existing($server, 'other/p', 'inbox');
my $serial = 0;

sub used { return ($redis->call(qw/INFO memory/) =~ /^used_memory:(\d+)/m)[0] }
sub set_maxmemory { my ($bytes) = @_; return $redis->call(qw/CONFIG SET maxmemory/, int $bytes) }
sub visible { my ($queue) = @_; return expect($queue->get(''), 200)->{counts}{visible} }

sub pair {
    my (%settings) = @_;
    my $dead = NgxQueues::Queue->new($server, kind => $settings{kind} // 'standard',
                                     $settings{name} ? (name => "$settings{name}-dead") : ());

    return NgxQueues::Queue->new($server, %settings,
        redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 }), $dead;
}

sub send_batch {
    my ($queue, $size) = @_;
    my $is_fifo = $queue->is('kind') eq 'fifo';

    return $queue->post('/messages?maxMessages=100', { messages => [ map { +{
        body => 'x' x $size, $is_fifo ? (groupId => "g$_", deduplicationId => 'd' . $serial++) : (),
    } } 1 .. 100 ] });
}

# In a tiny Redis, its buffers alone would exceed the 2% between expiry's limit and the reserve.

$redis->call(SETRANGE => 'ballast', 16 << 20, 'x');

for my $kind (qw/standard fifo/) {
    subtest "a $kind backlog expires" => sub {
        my ($queue, $dead) = pair(kind => $kind, retentionSeconds => $DAY);

        expect(send_batch($queue, 10), 201) for 1 .. $COUNT / 100;
        $server->redis->advance(3600);          # deduplication ids end
        visible($queue);

        my $limit = used() / 0.875;

        set_maxmemory($limit);
        $server->redis->advance($DAY);

        my ($left, $before) = (visible($queue), $COUNT + 1);

        ($left, $before) = (visible($queue), $left) while $left < $before;
        is($left + visible($dead), $COUNT, 'no message is lost');
        cmp_ok(used() / $limit, '<', 0.9, 'Redis keeps its reserve');
        is($other->post('/messages', { body => 'a' })->{status}, 201, 'another organization can send');
        is($server->client->post('/hook', 'a')->{status}, 202, 'also to its inbox');

        set_maxmemory(used() / 0.95);
        $server->redis->advance(10);

        my @received = $queue->receive(maxMessages => 10);

        is($queue->ack(@received), join(' ', ('ok') x 10), 'the others can still be handled');

        set_maxmemory(0);
        $server->redis->advance(10);
        ok(wait_for(sub { visible($queue) == 0 }, 60), 'with room, they move');
        is(visible($dead), $COUNT - 10, 'all of them');
        expect($server->client->delete($_->path), 204) for $queue, $dead;
    };
}

subtest 'a job that waits for room keeps its key' => sub {
    my ($queue, $dead) = pair(retentionSeconds => 60);
    my $job = { body => 'a', key => 'k', ifExists => 'keep' };
    my ($id) = $queue->send($job);

    set_maxmemory(used() / 0.92);
    $server->redis->advance(61);
    is(($queue->send($job))[0], $id, 'a second send finds it');
    is($queue->counts . ', ' . $dead->counts, '1 0 0, 0 0 0', 'and stores nothing');

    $redis->call(qw/CONFIG SET maxmemory-policy volatile-lru/);
    $server->redis->advance(10);
    is($queue->counts, '1 0 0', 'a volatile policy alone makes no room');

    $redis->call(SETEX => "cache$_", 86_400_000, 'x' x 1000) for 1 .. 3000;
    $server->redis->advance(10);
    is($queue->counts . ', ' . $dead->counts, '0 0 0, 1 0 0', 'beside a cache that Redis evicts, it moves');
    $redis->call(DEL => map { "cache$_" } 1 .. 3000);
    $redis->call(qw/CONFIG SET maxmemory-policy noeviction maxmemory 0/);
};

subtest 'messages that wait for room keep their files' => sub {
    my ($dead, $queue) = map { NgxQueues::PackedQueue->new($server, $dir, project => 'o/disk', @$_) }
        [ name => 'dead' ],
        [ retentionSeconds => 60, redrivePolicy => { deadLetterQueueId => 'dead', maxReceiveCount => 5 } ];

    $queue->add(qw/a1 a2/);
    set_maxmemory(used() / 0.92);
    $server->redis->advance($DAY);
    is($queue->counts, '2 0 0', 'they stay');

    my @received = $queue->receive;

    is(labels(@received) . ' ' . $queue->ack(@received), 'a1 ok', 'one is handled');
    set_maxmemory(0);
    $server->redis->advance(10);
    is($queue->counts, '0 0 0', 'the other moves');
    is(labels(consume_all($dead)), 'a2', 'with its body');
};

unlike($server->error_log, qr/damage/, 'no damage is reported');
$server->finish(allow => [qr/Redis is full|OOM|memory_high/]);

# queuectl computes an age by its own clock, so Redis's starts 8 days behind.

sub frees {
    my ($kind, @arguments) = @_;

    $server = NgxQueues::Server->new(redis => { clock => 1 }, http => 'queues_project_limit o/p memory=1m;');
    $redis = $server->redis->client;
    $server->redis->advance(-8 * $DAY);

    my %queues = map { $_->name => $_ } pair(name => 'orders', kind => $kind);
    my $queue = $queues{ $arguments[2] };
    my $has_scheduled = $kind ne 'fifo';

    $queue->send({ body => 'reminder', delaySeconds => 30 * $DAY }) if $has_scheduled;
    ok(wait_for(sub { send_batch($queue, 500)->{status} == 429 }, 60), 'sends are rejected');
    $server->redis->advance(8 * $DAY);
    set_maxmemory(used() - 100_000);
    NgxQueues::Cli->new(server => $server)->ok(@arguments);
    is($queue->counts, '0 0 ' . ($has_scheduled && $arguments[1] ne 'purge' ? 1 : 0),
       'only a purge deletes a scheduled job');
    ok(wait_for { send_batch($queue, 1)->{status} == 201 }, 'sends work again');

    return $server->finish(allow => [qr/Redis is full|OOM|memory_high/]);
}

for my $command (split /\n/, block('docs/operate/memory.md', qr/queues purge/)) {
    my (undef, @arguments) = split ' ', $command =~ s/#.*//r;

    subtest "a full project in a full Redis, $_: @arguments" => \&frees, $_, @arguments for qw/standard fifo/;
}

done_testing;
