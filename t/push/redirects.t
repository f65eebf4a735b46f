#!/usr/bin/perl

# The error of a redirect gives its Location, without credentials.

use strict;
use warnings;

use Test::More;

use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new;
my $start = 'The endpoint returned 308. Redirects are not followed.';

# Returns the subscription after one failed delivery.

sub redirected {
    my ($status, $location, %options) = @_;

    my $hook = $site->subscribe(retryPolicy => { delaysSeconds => [3600] },
                                headers => { 'X-Api-Key' => 'hush-hush' }, %options);

    # The body is long enough to overwrite the buffer of the headers.

    $hook->on({ status => $status, body => 'Moved' . ' ' x 40_000,
                headers => [defined $location ? (location => $location) : ()] });
    $hook->send('event');
    wait_for { $hook->last_error };

    return $hook;
}

sub error_of {
    my @arguments = @_;

    return redirected(@arguments)->status->{lastError}{message};
}

for my $case (
    ['/hooks/', '/hooks/'],
    ['https://www.example.com/in?token=abc', 'https://www.example.com/in'],
    ['https://www.example.com#token=abc', 'https://www.example.com'],
    ['https://ann:p@ss@example.com:8443/@ann', 'https://example.com:8443/@ann'],
    ['//ann:pass@example.com?to=a@b', '//example.com'],
    ['/a//b@c', '/a//b@c'],
    ['/login/hush-hush/', '/login/*********/'],
    ["/a\tb\xff", "/a b\x{fffd}"],
) {
    is(error_of(308, $case->[0], format => 'raw'), "$start Location: $case->[1]",
       $case->[0] =~ s/[^ -~]/?/gr);
}

is(error_of(308, '?token=abc'), $start, 'only a query');
is(error_of(308, '/' . 'a' x 3000), substr("$start Location: /" . 'a' x 200, 0, 200),
   'at most 200 characters');
is(error_of(308, undef), 'The endpoint returned 308. Moved', 'no Location');
is(error_of(401, '/login'), 'The endpoint returned 401. Moved', 'no redirect');

my $dead = NgxQueues::Queue->new($site->server);

redirected(301, '/hooks/', queue =>
    { redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 1 } });

my $letter = wait_for { $dead->get('/messages')->{json}{messages}[0] };
my $quoted = qr{Redirects are not followed\. Location: /hooks/};

like($letter->{attributes}{'ezgh.deadLetterReason'}, $quoted, "a dead letter's reason");
like(redirected(302, '/hooks/')->queue->get->{json}{problems}[0]{message}, $quoted,
     "the queue's problem");

$site->finish;

done_testing;
