#!/usr/bin/perl

# Floods a project from 32 connections, and compares its memory in Redis with
# queues_project_limit.  FLOOD_LIMIT sets the limit in MiB.

use strict;
use warnings;

use JSON::PP 'encode_json';
use Test::More;

use NgxQueues::Filler 'random_text';
use NgxQueues::Queue;
use NgxQueues::RedisMemory qw/used_memory has_compact_entries/;
use NgxQueues::RedisServer;
use NgxQueues::Server;

my $limit = ($ENV{FLOOD_LIMIT} // 8) * 1024 * 1024;
my $redis = NgxQueues::RedisServer->new;
my $server = NgxQueues::Server->new(
    workers => 2, redis => $redis,
    http => "queues_project_limit acme/* memory=$limit; access_log off; queues_redis_timeout 60s;",
    locations => <<'END');
location /        { queues_api; }
location /api/v1/ { queues_queen_api acme/log; }
location /traced/ { rewrite ^/traced(.*) $1 break; queues_queen_api acme/trace; }
END

my $client = $server->client(timeout => 60);
my $other = NgxQueues::Queue->new($server, project => 'other/p');
my $admin = $redis->client;
my $serial = 0;

# The lowest and highest share of the limit, as in docs/operate/memory.md
my $large_range = [0.75, 1.2];
my $tiny_range = [has_compact_entries($admin) ? 0.5 : 0.75, 1.2];

sub flood {
    my ($name, $range, $path, $body) = @_;

    my ($before, $rejections, %statuses) = (used_memory($admin), 0);
    my @open = map { $client->start(POST => $path, $body->()) } 1 .. 32;
    my $sent = 0;

    while ($rejections < 100) {
        my $done = $client->wait_any(\@open, 60) or die "no response\n";
        my $status = $done->result->{status};

        $statuses{$status}++;
        $rejections++ if $status != 201;
        $other->send('x') if ++$sent % 50 == 0;

        @open = ((grep { $_ != $done } @open),
                 $client->start(POST => $path, $body->()));

        last if $sent % 100 == 0 && used_memory($admin) - $before > 2 * $limit;
    }

    $client->wait_all(\@open, 60);

    # This frees the connections' buffers, which are not the project's.
    $server->reload(drained => 20);

    my $share = sprintf '%.2f', (used_memory($admin) - $before) / $limit;

    is(join(' ', sort keys %statuses), '201 429', "$name: statuses");

    return ok($share >= $range->[0] && $share <= $range->[1], "$name: $share times the limit");
}

sub path {
    my ($project, %settings) = @_;

    return NgxQueues::Queue->new($server, project => "acme/$project", %settings)
           ->path('/messages');
}

sub items {
    my ($list, $count, $item) = @_;

    return sub {
        qq({"$list":[)
        . join(',', map { $serial++; $item =~ s/#/$serial/gr } 1 .. $count) . ']}';
    };
}

my $large = encode_json({ messages => [{ body => random_text(200_000) }] });

# The buffers of the first connection held the function library.
$server->reload(drained => 20);

flood('200 kB messages', $large_range, path('large'), sub { $large });
flood('tiny FIFO messages', $tiny_range, path('fifo', kind => 'fifo'), items(
      messages => 10, '{"body":"x","groupId":"#","deduplicationId":"#"}'));
flood('tiny partitions', $tiny_range, '/api/v1/push', items(
      items => 20, '{"queue":"log","partition":"#","payload":1}'));

$client->post('/traced/api/v1/push',
              { items => [{ queue => 'log', payload => 1 }] });

my $traced = $client->get('/traced/api/v1/pop/queue/log')->{json}{messages}[0];

flood('traces', $tiny_range, '/traced/api/v1/traces', sub {
    return { partitionId => $traced->{partitionId}, transactionId => ++$serial . '',
             data => {}, traceNames => [map { "name$_" } 1 .. 100] };
});

$server->finish;

done_testing;
