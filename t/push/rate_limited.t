#!/usr/bin/perl

# With a retry policy, a retry that gets 429 without a usable Retry-After uses no
# attempt, but only for a limited time.

use strict;
use warnings;

use Test::More;

use NgxQueues::Push;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new(clock => 1);

# The attempts that the message has used, once it waits for a retry.

sub attempts {
    my ($hook) = @_;

    my $retry = wait_for {
        (grep { $_->{body} eq 'limited' }
              @{ $hook->queue->get('/messages?state=retrying')->{json}{messages} })[0];
    } 30;

    return $retry->{receiveCount};
}

# Returns a paused subscription whose message has failed once. The policy's
# second delay is $delay, and the response to the retry is held.

sub failed_once {
    my ($delay, %response) = @_;

    my $hook = $site->subscribe(retryPolicy => { delaysSeconds => [600, $delay] });

    $hook->on({ status => 429 }, { status => 429, hold => $hook->path, %response }, {});
    $hook->send('limited');
    attempts($hook);
    $hook->pause;

    return $hook;
}

sub attempts_after_retry {
    my ($hook, %options) = @_;

    $hook->resume;
    $hook->wait(2);

    if (!$options{alone}) {
        $hook->send('accepted');
        wait_for { $hook->status->{lastSuccessAt} } 30;
    }

    $site->endpoint->release($hook->path);

    return attempts($hook);
}

my $old = failed_once(7200);
my $old_with_header = failed_once(7200, headers => ['Retry-After' => '0.8']);

$site->advance(2600);

my ($missing, $alone) = map { failed_once(7200) } 1 .. 2;
my ($overdue, $batched) = map { failed_once(1000) } 1 .. 2;
my $unreadable = failed_once(7200, headers => ['Retry-After' => 'soon']);
my $unavailable = failed_once(7200, status => 503);

# A reload lets the worker start with a lease of the new time.

$site->advance(1001);
$site->server->reload;

is(attempts_after_retry($missing), 1, 'without Retry-After, the retry uses no attempt');
is(attempts_after_retry($unreadable), 1, 'nor with an unreadable one');
is(attempts_after_retry($old_with_header), 1, 'nor, at any age, with a fraction');

is(attempts_after_retry($alone, alone => 1), 2, 'it uses one if nothing succeeds');
is(attempts_after_retry($unavailable), 2, '... after a 503');
is(attempts_after_retry($overdue), 2, "... once the policy's delay has passed");
is(attempts_after_retry($old), 2, '... and after an hour');

$batched->send('new');
is(attempts_after_retry($batched), 2, 'a new message does not extend that time');
is(scalar @{ ($batched->requests)[1]{json}{messages} }, 2, '... for its batch');

$site->finish;

done_testing;
