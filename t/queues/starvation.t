#!/usr/bin/perl

# Keyed, delayed and failing jobs do not keep plain jobs from running.

use strict;
use warnings;

use List::Util 'pairs';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Burst;
use NgxQueues::Clock;
use NgxQueues::Jobs;
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Starvation;

my $VISIBILITY = 30;

my $redis = NgxQueues::RedisServer->new(clock => NgxQueues::Clock->new(stopped_at => time));
my $server = job_server(redis => $redis);
my $burst = NgxQueues::Burst->new($server);

my @RELEASES = (
    'visibility 0' => sub { shift->visibility(0, @_) },
    'a failure with a reason' => sub { shift->fail(0, 'not JSON', @_) },
    'a failure with a backoff' => sub { shift->fail(5, 'not JSON', @_); $redis->advance(6) },
    'an unattempted release' => sub { shift->postpone(0, @_) },
    'a timeout' => sub { $redis->advance($VISIBILITY + 1) },
);

sub bodies { return map { $_->{body} } @_ }
sub plain { return grep { $_->{body} =~ /^plain/ } @_ }
sub failing { return grep { $_->{body} eq 'failing' } @_ }

# With busy_group, the queue has a group that waits at its limit. The other jobs have no group.

sub new_queue {
    my (%settings) = @_;

    my $has_busy_group = delete $settings{busy_group};
    my $queue = NgxQueues::Queue->new($server, client => $burst->client,
        visibilityTimeoutSeconds => $VISIBILITY, %settings,
        $has_busy_group ? (maxInFlightPerGroup => 1) : ());

    if ($has_busy_group) {
        $queue->send(({ body => 'grouped', groupId => 'tenant' }) x 2);
        $queue->receive(visibilityTimeoutSeconds => 43_200);
    }

    return $queue;
}

# Before each receive, enough newer jobs become ready to fill it.

sub check_newer_jobs {
    my ($settings, $size, $kind) = @_;

    my $queue = new_queue(%$settings);
    my @received;

    $queue->send(plain_jobs(5 * $size));

    for my $round (1 .. 6) {
        $redis->advance(1);
        $queue->send(map { +{ body => $kind, $kind eq 'keyed' ? (key => "$round-$_")
                                                              : (delaySeconds => 1) } } 1 .. $size);
        $redis->advance(1);

        my @messages = $queue->receive(maxMessages => 0 + $size);

        $queue->ack(@messages);
        push @received, bodies(@messages);
    }

    return is("@received", join(' ', plain_jobs(5 * $size), ($kind) x $size),
              "$size per receive: $kind jobs wait for older plain ones");
}

# A fair queue divides each receive between retries and first attempts, and a single
# message goes to either at random. 60 receives are too few once in 10^15 runs.

sub check_release {
    my ($settings, $size, $name, $release) = @_;

    my $queue = new_queue(%$settings);
    my ($plain_left, @receives) = 3 * $size;

    $queue->send(('failing') x $size, plain_jobs($plain_left));

    while ($plain_left > 0 && @receives <= 60) {
        my @messages = $queue->receive(maxMessages => 0 + $size);

        push @receives, [bodies(@messages)];
        $plain_left -= plain(@messages);
        $queue->ack(plain(@messages)) if plain(@messages);
        $release->($queue, failing(@messages)) if failing(@messages);
        $redis->advance(2) if $settings->{retryPolicy};
    }

    return is($plain_left, 0, "$size per receive: plain jobs run after $name")
        if $settings->{fairGroups};

    shift @receives;        # the first attempts of the failing jobs

    return takes_turns(\@receives, "$size per receive: jobs take turns after $name");
}

# Concurrent receives share a Redis call, and acknowledge in it.

sub check_concurrent_workers {
    my ($settings) = @_;

    my $queue = new_queue(%$settings);
    my ($workers, $plain_count, @finished) = (4, 0);

    $queue->send(('failing') x $workers, plain_jobs(40));

    for (0 .. 6) {
        my @messages = map { @{ expect($_, 200)->{messages} } }
            $burst->run(map { receive_request($queue, shift(@finished) // ()) } 1 .. $workers);

        $plain_count += @finished = plain(@messages);
        expect($_, 200) for $burst->run(map { failure_request($_) } failing(@messages));
        $redis->advance(2);
    }

    return cmp_ok($plain_count, '>=', 3 * $workers, 'plain jobs get half of concurrent receives');
}

# The retries of 80 jobs, a minute apart, could take every token.

sub check_rate_limit {
    my ($settings) = @_;

    my $queue = new_queue(%$settings, retryPolicy => { delaysSeconds => [60] },
                          rateLimit => { messages => 1, periodSeconds => 1, burst => 1 });
    my $job_count = () = $queue->send(('failing') x 80, plain_jobs(5));
    my (@finished, @over_limit);

    # In a fair queue, first attempts get every second token only on average.
    for (1 .. $job_count * ($settings->{fairGroups} ? 4 : 2)) {
        $redis->advance(1);

        my @messages = $queue->receive;

        # A receive without a token must not use up the turn of the waiting job.
        push @over_limit, $queue->receive;
        push @finished, bodies(plain(@messages));
        $queue->ack($_) for plain(@messages);
        $queue->fail(0, 'not JSON', $_) for failing(@messages);

        last if @finished == 5;
    }

    is(scalar @over_limit, 0, 'the rate limit holds');

    return is_deeply(\@finished, [plain_jobs(5)], 'retries leave every second token');
}

for my $case (pairs 'default settings' => {},
                    'a retry policy' => { retryPolicy => { delaysSeconds => [1] } },
                    'a fair queue without groups' => { fairGroups => \1 },
                    'a fair queue with a busy group' => { fairGroups => \1, busy_group => 1 })
{
    my ($name, $settings) = @$case;

    subtest $name => sub {
        for my $size (1, 10) {
            check_newer_jobs($settings, $size, $_) for qw/keyed delayed/;
            check_release($settings, $size, @$_) for pairs @RELEASES;
        }

        check_concurrent_workers($settings) if !$settings->{fairGroups};
        check_rate_limit($settings) if $settings->{retryPolicy} || $settings->{busy_group};
    };
}

subtest 'receives with a visibility timeout of 0' => sub {
    my $queue = new_queue();

    $queue->send('failing', plain_jobs(1));
    is(join(' ', map { bodies($queue->receive(visibilityTimeoutSeconds => 0)) } 1 .. 3),
       'failing failing plain1', 'reach the second job');
};

subtest 'a batch that has timed out' => sub {
    my $queue = new_queue();

    $queue->send(('failing') x 10, plain_jobs(3));
    $queue->receive(maxMessages => 10);
    $redis->advance($VISIBILITY + 1);
    takes_turns([map { [bodies($queue->receive)] } 1 .. 6], 'takes turns in single receives');
};

subtest 'a failing job' => sub {
    for my $waiting ({ body => 'keyed', key => 'a' }, { body => 'delayed', delaySeconds => 1 }) {
        my $queue = new_queue();

        $queue->send('failing');
        $queue->fail(0, 'not JSON', $queue->receive);
        $queue->send($waiting);
        $redis->advance(2);
        $queue->fail(0, 'not JSON', my ($first) = $queue->receive);
        is(join(' ', bodies($first, $queue->receive)), "failing $waiting->{body}",
           "overtakes a $waiting->{body} job only once");
    }
};

subtest 'run-now' => sub {
    my $queue = new_queue();

    $queue->send('plain 1');
    $redis->advance(1);

    my $sent = expect($queue->post('/messages', { body => 'scheduled', delaySeconds => 3600 }), 201);

    $queue->send({ body => 'keyed', key => 'k' });
    $redis->advance(1);
    expect($queue->post('/messages/run-now', { messageIds => [$sent->{messages}[0]{messageId}] }), 200);
    is_deeply([bodies($queue->drain)], ['scheduled', 'plain 1', 'keyed'],
              'puts a scheduled job before the backlog');
};

$server->finish;
is_deeply([$redis->check], [], 'the data in Redis is consistent');

done_testing;
