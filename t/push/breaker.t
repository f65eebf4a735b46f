#!/usr/bin/perl

# The circuit breaker: an outage costs few requests and attempts, and bad
# messages do not look like one. All cases run side by side.
# t/unit/pacing_rules.c checks the thresholds and intervals.

use strict;
use warnings;

use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Location qw/subscribe/;
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::Wait;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $site = NgxQueues::Push->new(server => join '', map {
    "location = /u$_ { internal; queues_push_target u$_ * unwrap;
                       proxy_pass http://127.0.0.1:${\ $app->port}; }\n"
} 1 .. 20);
my $serial = 0;

# Starts a subscription on a backlog. In a FIFO queue, each message has a group.

sub start {
    my (%case) = @_;

    my $fifo = $case{kind} && $case{kind} eq 'fifo';
    my @kind = $fifo ? (kind => 'fifo', contentBasedDeduplication => \1) : ();
    my $dead = NgxQueues::Queue->new($site->server, @kind);
    my $queue = NgxQueues::Queue->new($site->server, @kind, redrivePolicy => {
        deadLetterQueueId => $dead->is('queueId'),
        maxReceiveCount => $case{receives} // 50 });
    my @options = (queue => $queue, batchSize => $case{batch} // 1,
                   state => 'paused', %{ $case{settings} // {} });
    my $hook = $case{delays}
        ? $site->subscribe(@options,
                           retryPolicy => { delaysSeconds => $case{delays} })
        : subscribe($site, 'u' . ++$serial, endpoint => $app, @options);

    @$hook{qw/dead fifo/} = ($dead, $fifo);
    $hook->{bad} = grep { (ref ? $_->{body} : $_) =~ /bad-/ } @{ $case{bodies} };
    $hook->on(@{ $case{on} // [{ reject => '\bbad-' }] });
    enqueue($hook, @{ $case{bodies} });
    $hook->resume;

    return $hook;
}

sub enqueue {
    my ($hook, @bodies) = @_;

    @bodies = map { { body => $_, groupId => $_ } } @bodies if $hook->{fifo};
    $hook->send(splice @bodies, 0, 10) while @bodies;

    return;
}

sub bad { return map { "bad-$_" } $_[0] .. $_[1] }
sub good { return map { "good-$_" } $_[0] .. $_[1] }
sub count { return scalar(() = $_[0]->requests) }

sub only_bad_left {
    my ($hook) = @_;

    my ($visible, $in_flight, $delayed) = split ' ', $hook->counts;

    return $visible + $in_flight + $delayed == $hook->{bad};
}

my %places = (
    before => [ good(1, 3), bad(1, 30) ],
    between => [ bad(1, 15), 'good-1', bad(16, 30) ],
    after => [ bad(1, 30), 'good-1' ],
    scattered => [ map { (bad(10 * $_ + 1, 10 * $_ + 10), "good-$_") } 0 .. 2 ],
    'ahead of a backlog' => [ bad(1, 100), good(1, 200) ],
);
my (%mixed, %outages);

for my $kind (qw/standard fifo/) {
    $mixed{"unwrap, $kind, $_"} = start(kind => $kind, bodies => $places{$_})
        for keys %places;
    $mixed{"signed, $kind, between"} =
        start(kind => $kind, delays => [3600], bodies => $places{between});

    # With fewer than five batches, the breaker opens only after their retries.

    $mixed{"batches, $kind, between"} =
        start(kind => $kind, delays => [5], batch => 10,
              bodies => [ bad(1, 25), 'good-1', bad(26, 50) ]);
}

$mixed{'unwrap, delayed messages'} = start(bodies =>
    [ map { { body => $_, delaySeconds => 1 } } bad(1, 100), good(1, 200) ]);

my $refused = $site->another_endpoint;

$refused->down;

my $down = start(delays => [1], receives => 7, bodies => ['good-1'],
                 on => [{}], settings => { endpoint => $refused });
my $known = start(delays => [1], receives => 4, bodies => [ bad(1, 20) ]);
my $plain = $site->subscribe(batchSize => 1);

$plain->on({ status => 500 });
enqueue($plain, bad(1, 30));

for my $kind (qw/standard fifo/) {
    my @case = (kind => $kind, receives => 2, bodies => [ good(1, 400) ],
                on => [{ status => 500 }]);

    $outages{"unwrap, $kind"} = start(@case);
    $outages{"signed, $kind"} = start(@case, delays => [1]);
}

# An outage with a backlog, while new messages arrive

my $arrivals = 0;

# Probes soon pass the first 100 messages.

sub has_skipped { return grep { $_->{body} =~ /good-(\d+)/ && $1 > 100 } $_[0]->requests }

wait_for {
    my $number = 400 + ++$arrivals;

    enqueue($_, "good-$number") for $arrivals <= 100 ? values %outages : ();
    !grep { !has_skipped($_) } values %outages;
} 120;

for my $name (sort keys %outages) {
    my $hook = $outages{$name};

    cmp_ok(count($hook), '<=', 20, "$name: an outage gets few requests");
    is($hook->{dead}->counts, '0 0 0', "$name: no dead letters");
    ok((wait_for { $hook->status->{nextAttemptAt} }), "$name: nextAttemptAt");
    $hook->on({});
}

# After a success, known bad messages follow their schedule to the end.

wait_for {
    my %tried = map { $_->{body} => 1 } $known->messages;

    keys %tried == 20;
} 60;
enqueue($known, 'good-1');

ok($outages{$_}->done(180), "$_: delivery resumes") for sort keys %outages;

ok((wait_for { count($plain) >= 90 } 60), 'without a policy, 500 opens no breaker');
$plain->delete;

# At one probe interval per bad message, these would take minutes.

for my $name (sort keys %mixed) {
    my $hook = $mixed{$name};

    ok((wait_for { only_bad_left($hook) } 180), "$name: good messages pass")
        or diag($hook->counts);
}

for my $name (grep { /between/ } sort keys %mixed) {
    enqueue($mixed{$name}, 'good-late');
}

for my $name (grep { /between/ } sort keys %mixed) {
    ok((wait_for { only_bad_left($mixed{$name}) } 180),
       "$name: so does a later one");
}

$_->pause for values %mixed;

# Five refused connections count, and the probes after them do not.

wait_for { $down->queue->redis->call('HGET', $down->queue->root . ':s:'
               . substr($down->is('subscription'), 4), 'ne') >= 8 } 60;
$refused->up;
is(($down->wait(1))[0]{json}{messages}[0]{receiveCount}, 6,
   'a probe that cannot connect uses no attempt');

ok((wait_for { $known->{dead}->counts eq '20 0 0' } 60),
   'known bad messages do not reopen the breaker');

$site->finish;

done_testing;
