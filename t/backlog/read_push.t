#!/usr/bin/perl

# Push deliveries of packed messages, also of those that cannot be read.

use strict;
use warnings;

use Encode 'encode_utf8';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Calls;
use NgxQueues::PackedQueue qw/directives content labels/;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Push;
use NgxQueues::Wait;

my $dir = temp_dir() . '/backlog';
my $push = NgxQueues::Push->new(http => directives($dir));
my $serial = 0;
my @policy = (retryPolicy => { delaysSeconds => [3000] });

sub queue {
    my ($suffix, %settings) = @_;

    return NgxQueues::PackedQueue->new($push->server, $dir, %settings,
                                       name => 'q' . ++$serial . $suffix);
}

sub queues {
    my ($suffix, $count) = @_;

    my $dead = queue($suffix);

    return (queue($suffix, redrivePolicy => { deadLetterQueueId => $dead->is('queueId'),
                                              maxReceiveCount => $count }), $dead);
}

sub delivered { return map { @{ $_->{json}{messages} } } $_[0]->requests }
sub sorted { return join ' ', sort split / /, labels(@_) }

sub backlog_error {
    my ($subscription) = @_;

    wait_for { $subscription->last_error eq 'backlog' } or return '';

    return $subscription->status->{lastError}{message};
}

for my $project (qw{o/p o/records}) {
    subtest "$project: formats" => sub {
        my @labels = map { "a$_" } 10 .. 39;
        my $queue = queue('', project => $project)->add(@labels);
        my $subscription = $push->subscribe(queue => $queue, batchSize => 3,
                                            maxConcurrency => 8);

        ok($subscription->done, 'batches are acknowledged');
        is(sorted(delivered($subscription)), "@labels", 'and have the original bodies');
        is($subscription->verify($subscription->requests), '', 'which are signed');

        $subscription = $push->subscribe(format => 'raw', batchSize => 1,
            queue => queue('.fifo', project => $project)->add(qw/a1 a2/));

        is_deeply([map { $_->{body} } $subscription->wait(2)],
                  [map { encode_utf8(content($_)) } qw/a1 a2/], 'raw deliveries');
    };
}

subtest 'probes of an open circuit breaker' => sub {
    my $queue = queue('')->add(map { "a$_" } 10 .. 19);
    my $calls = NgxQueues::Calls->new($push->server->redis);
    my $subscription = $push->subscribe(queue => $queue, state => 'paused', @policy,
                                        batchSize => 1, maxConcurrency => 1);

    $subscription->on(({ status => 500 }) x 5, {});
    $subscription->resume;

    ok(wait_for { $queue->counts eq '0 5 0' && $subscription->requests == 10 },
       'the subscription recovers');
    ok(scalar(grep { $_->{args}[5] } $calls->seen('push_claim')), 'through a probe');
    is(sorted(delivered($subscription)), join(' ', map { "a$_" } 10 .. 19), 'bodies');
};

for my $suffix ('', '.fifo') {
    subtest "queue$suffix: lost messages" => sub {
        my ($queue, $dead) = queues($suffix, 5);
        my @lost = map { "a$_" } 2 .. 7;

        $queue->add('a1', @lost, qw/a8 a9/)->lose(@lost);

        my $calls = NgxQueues::Calls->new($push->server->redis);
        my $subscription = $push->subscribe(queue => $queue, @policy, batchSize => 2,
                                            maxConcurrency => 1);

        ok($subscription->done, 'the queue is drained');
        is(labels(delivered($subscription)), 'a1 a8 a9', 'the others arrive in order');
        is(scalar(grep { $_->{attributes}{'ezgh.deadLetterReason'} =~ /^body_lost: / }
                       $dead->peek), 6, 'the lost ones are dead letters');
        is(scalar(grep { $_->{args}[5] && $subscription->is('subscription')
                                          eq "qsb_$_->{args}[0]" }
                       $calls->seen('push_claim')), 0, 'the breaker stayed closed');
        is($subscription->status->{health}, 'healthy', 'health');
    };

    subtest "queue$suffix: a read error" => sub {
        my $queue = queue($suffix)->add(qw/a1 a2/)->obstruct('a1');
        my $subscription = $push->subscribe(queue => $queue, batchSize => 1,
                                            maxConcurrency => 1);

        like(backlog_error($subscription),
             qr/^Message ${\ $queue->id('a1') } cannot be read: /, 'the status names it');
        ok(wait_for { $queue->counts eq ($suffix ? '1 1 0' : '0 1 0') }, 'it is hidden');

        $queue->repair('a1');
        expect($queue->post('/messages/run-now', {}), 200);
        ok($subscription->done, 'run-now delivers it');

        is(join(' ', map { labels($_) . "/$_->{receiveCount}" } delivered($subscription)),
           $suffix ? 'a1/1 a2/1' : 'a2/1 a1/1', 'only a FIFO group has waited');
    };
}

subtest 'lost messages without a dead-letter queue' => sub {
    my @lost = map { "a$_" } 1 .. 100;
    my $queue = queue('', maxInFlightPerGroup => 2);

    $queue->add({ groupId => 'g' }, @lost, 'b1')->lose(@lost);

    my $subscription = $push->subscribe(queue => $queue, batchSize => 1,
                                        maxConcurrency => 1);

    $subscription->wait(1);
    is(labels(delivered($subscription)), 'b1', 'do not stop the subscription or a group');
};

subtest 'a missing directory' => sub {
    my $calls = NgxQueues::Calls->new($push->server->redis);
    my @queues = map { (queues($_, 1))[0]->add(qw/a1 a2/) } '', '.fifo';

    rename "$dir/id", "$dir/id.saved" or die "rename: $!\n";

    my @subscriptions = map {
        $push->subscribe(queue => $_, @policy, maxConcurrency => 1,
                         rateLimit => { requests => 1, periodSeconds => 3600 })
    } @queues;

    for my $subscription (@subscriptions) {
        like(backlog_error($subscription),
             qr/^This node cannot read the queue's packed messages: /, 'status');
        is($subscription->status->{health}, 'failing', 'health');

        my $id = $subscription->is('subscription') =~ s/^qsb_//r;
        my %tokens;

        wait_for {
            %tokens = map { $_->{args}[4] => 1 } grep { $_->{args}[0] eq $id }
                      $calls->seen('push_withhold');
            keys %tokens >= 3;
        };

        my @times = map { $_->{at} } grep { $tokens{ $_->{args}[4] } }
                    $calls->seen('push_claim');

        cmp_ok($times[2] - $times[0], '>', 0.2, 'claims back off');
        ok((wait_for { grep { $_->{args}[0] eq $id } $calls->seen('push_decline') }),
           'the only node declines it');
    }

    rename "$dir/id.saved", "$dir/id" or die "rename: $!\n";

    for my $subscription (@subscriptions) {
        ok($subscription->done(30), 'deliveries resume, within the rate limit');
        is(join(' ', map { labels($_) . "/$_->{receiveCount}" } delivered($subscription)),
           'a1/1 a2/1', 'no receive has counted');
        is($subscription->status->{health}, 'healthy', 'health');
    }
};

$push->finish;

done_testing;
