#!/usr/bin/perl

# Sends of 100 messages with an Idempotency-Slot, beside the other features of a queue.

use strict;
use warnings;

use JSON::PP 'encode_json';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Stored 'files';

my $dir = temp_dir() . '/backlog';
my $server = NgxQueues::Server->new(workers => 2, redis => { clock => 1 }, http => <<"END");
client_body_buffer_size 512k;
queues_redis_timeout 60s;
queues_backlog_path $dir min_free=0;
queues_backlog disk/* disk after=0;
END

my @WINDOW = (deduplicationWindowSeconds => 600);
my @BODIES = map { "$_ " . 'x' x 512 } 100 .. 199;

# Each has the queue's settings, and the fields of message number $_.

my %FEATURES = (
    plain => [[], sub { }],
    delays => [[], sub { delaySeconds => $_ % 2 }],
    keys => [[], sub { key => sprintf '%0128d', $_ }],
    priorities => [[priorities => \1], sub { priority => $_ % 10 }],
    groups => [[fairGroups => \1], sub { groupId => "g$_" }],
    fifo => [[kind => 'fifo'], sub { groupId => "g$_" }],
    ids => [\@WINDOW, sub { $_ % 2 ? (deduplicationId => "d$_") : () }],
    content => [[@WINDOW, contentBasedDeduplication => \1], sub { }],
);

for my $organization (qw/o disk/) {
    for my $feature (sort keys %FEATURES) {
        my ($settings, $fields) = @{ $FEATURES{$feature} };
        my $project = "$organization/$feature";
        my $queue = NgxQueues::Queue->new($server, project => $project, @$settings);
        my $body = encode_json({ messages => [map { +{ body => $BODIES[$_], $fields->() } } 0 .. 99] });
        my ($first, $second) = map {
            expect($queue->post('/messages?maxMessages=100', $body,
                headers => { 'Idempotency-Key' => 'k', 'Idempotency-Slot' => 's' }), 201)->{messages};
        } 1, 2;

        is_deeply([map { $_->{duplicate} && $_->{messageId} } @$second],
                  [map { $_->{messageId} } @$first], "$project: a retry gets the same ids");
        is(scalar files("$dir/$project"), 100, 'and writes no file') if $organization eq 'disk';

        $server->redis->advance(2) if $feature eq 'delays';
        is_deeply([sort map { "$_->{body} $_->{messageId}" } $queue->drain],
                  [map { "$BODIES[$_] $first->[$_]{messageId}" } 0 .. 99], 'each arrives once');
    }
}

$server->finish;
done_testing;
