#!/usr/bin/perl

# A retry policy: its schedule, Retry-After, pauseOn and nextAttemptAt.

use strict;
use warnings;

use List::Util qw/max min uniq/;
use Test::More;
use Time::Local 'timegm';

use NgxQueues::Push;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new(clock => 1);
my $started = $site->now;

sub start {
    my ($kind, $policy, %options) = @_;

    my $hook = $site->subscribe(%options,
        $policy ? (retryPolicy => $policy) : (),
        queue => { kind => $kind, %{ $options{queue} // {} },
                   $kind eq 'fifo' ? (contentBasedDeduplication => \1) : () });

    $hook->{fifo} = $kind eq 'fifo';

    return $hook;
}

sub enqueue {
    my ($hook, @bodies) = @_;

    return $hook->send(map { $hook->{fifo} ? { body => $_, groupId => $_ } : $_ }
                       @bodies);
}

sub record {
    my ($hook, $field) = @_;

    return $hook->queue->redis->call('HGET', $hook->queue->root . ':s:'
                                     . substr($hook->is('subscription'), 4), $field);
}

# The stored visibility deadlines, in seconds.

sub deadlines {
    my ($hook) = @_;

    my $queue = $hook->queue;

    return map {
        my $key = $queue->key =~ s/:h:/:$_:/r . ':' . $queue->generation;
        my %scores = @{ $queue->redis->call('ZRANGE', $key, 0, -1, 'WITHSCORES') };

        map { $_ / 1000 } values %scores;
    } qw/b f/;
}

# Checks the deadlines after so many failed deliveries, and returns them.

sub waits {
    my ($hook, $failures, $least, $most, $name) = @_;

    wait_for { record($hook, 'ne') >= $failures } 60;

    my @deadlines = deadlines($hook);

    ok(@deadlines && min(@deadlines) >= $started + $least
       && max(@deadlines) <= $site->now + $most, $name)
        or diag(join ' ', map { $_ - $site->now } @deadlines);

    return @deadlines;
}

# Ends the longest delay. A resume makes the worker claim immediately.

sub skip_delay {
    my ($hook) = @_;

    $hook->pause;
    $site->advance(4320);
    $started = $site->now;
    $hook->resume;

    return;
}

sub next_attempt {
    my @parts = ($_[0]->status->{nextAttemptAt} // '') =~ /\d+/g or return 0;

    return timegm(@parts[5, 4, 3, 2], $parts[1] - 1, $parts[0]);
}

my $day = 86400;

for my $kind (qw/standard fifo/) {
    my $hook = start($kind, { delaysSeconds => [$day] }, state => 'paused');

    $hook->on({ status => 500 });
    enqueue($hook, 'a' .. 'j');
    $hook->resume;

    my @deadlines = waits($hook, 1, 0.8 * $day, 1.2 * $day,
                          "$kind: a delay of a day");

    cmp_ok(scalar(uniq @deadlines), '>', 5, "$kind: with jitter per message");
    cmp_ok(abs(next_attempt($hook) - min(@deadlines)), '<=', 1,
           "$kind: nextAttemptAt is the first retry");

    $hook = start($kind, { delaysSeconds => [1, 1, 3600] });
    $hook->on({ status => 500 });
    enqueue($hook, 'a');
    waits($hook, 3, 2880, 4320, "$kind: the third delay follows the third attempt");

    if ($kind eq 'standard') {
        skip_delay($hook);
        waits($hook, 4, 2880, 4320, 'the last delay repeats');
        $hook->on({});
        skip_delay($hook);
        $hook->done;
        is($hook->status->{nextAttemptAt}, undef, 'a success clears nextAttemptAt');
    }

    for my $case ([429, 3600, 3600], [503, 3 * $day, $day], [429, '3599.01', 3600],
                  [503, '3600.00', 3600], [429, "$day.5", $day])
    {
        my ($status, $asked, $seconds) = @$case;

        $hook = start($kind, { delaysSeconds => [1] }, state => 'paused');
        $hook->on({ status => $status, headers => ['Retry-After' => $asked] });
        enqueue($hook, 'a', 'b');
        $hook->resume;
        waits($hook, 1, $seconds, $seconds, "$kind: $status, Retry-After: $asked");
    }
}

my $plain = start('standard', undef);

$plain->on({ status => 429, headers => ['Retry-After' => 3600] });
enqueue($plain, 'a');
waits($plain, 1, 30, 30, 'without a policy, the visibility timeout is the limit');
is($plain->status->{nextAttemptAt}, undef, '... and there is no nextAttemptAt');

my $asked = start('standard', { delaysSeconds => [1] }, batchSize => 1,
                  maxConcurrency => 1);

$asked->on(({ status => 503, headers => ['Retry-After' => 4] }) x 5, {});
enqueue($asked, 'a' .. 'f');

my @requests = $asked->wait(6);

cmp_ok($requests[5]{time} - $requests[4]{time}, '>', 3.9,
       'after five failures, Retry-After also holds back other messages');

my $maintenance = start('standard', { delaysSeconds => [3600] });

$maintenance->on({ status => 503, headers => ['Retry-After' => 1] });
enqueue($maintenance, 'a');
waits($maintenance, 2, 2880, 4320, 'Retry-After shortens only the first delay');

my $later = start('standard', { delaysSeconds => [1] });

$later->on({ status => 500 }, { status => 429, headers => ['Retry-After' => 600] });
enqueue($later, 'a');
waits($later, 2, 600, 600, '... and lengthens later ones');

my $gone = start('standard', { delaysSeconds => [1], pauseOn => [404, 410] });

$gone->on({ status => 400 }, { status => 410 }, {});
enqueue($gone, 'a');
ok((wait_for { $gone->get->{state} eq 'paused' }), 'pauseOn pauses');
is($gone->last_error, 'http 410', '... only on its statuses');
like($site->server->error_log, qr/pausing subscription .* returned 410/,
     '... and logs why');
wait_for { $gone->counts eq '1 0 0' };
is(scalar(() = $gone->requests), 2, 'the message waits');
$gone->resume;
ok($gone->done, 'and is delivered after a resume');

# If the worker dies, these deadlines are all that brings the messages back.

my @open = map {
    start($_, { delaysSeconds => [1] }, timeoutSeconds => 60,
          queue => { visibilityTimeoutSeconds => 43200 })
} qw/standard fifo/;

for my $hook (@open) {
    $hook->on({}, { hold => 'never' });
    enqueue($hook, 'a' .. 'j');
    $hook->done;
    enqueue($hook, 'open');
    $hook->wait(2);
}

$site->server->kill_worker;
waits($_, 0, 90, 90, 'a killed delivery is hidden for its timeout plus 30 s')
    for @open;

$site->finish;

done_testing;
