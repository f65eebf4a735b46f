#!/usr/bin/perl

# The error of a redirect gives its Location, without credentials.
# With acknowledgeOn, a redirect is a success instead.

use strict;
use warnings;

use Test::More;

use NgxQueues::Location qw/targets subscribe outcome/;
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new(
    http => 'limit_req_zone all zone=once:1m rate=1r/m; limit_req_log_level info;',
    server => targets(limited => 'limit_req zone=once; limit_req_status 403; try_files /none =404;',
                      intercepted => 'proxy_intercept_errors on; error_page 404 /x; proxy_pass http://127.0.0.1:%%PORT%%/none;'));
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

my %policy = (retryPolicy => { delaysSeconds => [3600], acknowledgeOn => [302, 403, 404] });
my %truncated = (status => 302, body => '{"failed": [', length => 100, end => 'close');
my $reports = NgxQueues::Queue->new($site->server);

for my $case (
    ['a listed status', raw => { status => 302 }, 'ok', reportQueueId => $reports->name],
    ['a listed status', batch => { status => 302 }, 'ok'],
    ['another status', raw => { status => 301 }, 'http 301'],
    ['a truncated body', raw => \%truncated, 'ok'],
    ['a truncated body', batch => \%truncated, 'http 302'],
    ['an unreadable body',
     batch => { status => 302, body => 'plain', headers => ['Content-Encoding' => 'gzip'] }, 'http 302'],
) {
    my ($name, $format, $response, $expected, %options) = @$case;
    my $hook = $site->subscribe(%policy, format => $format, %options);

    $hook->on({ headers => [location => $hook->url], %$response });
    $hook->send('event');
    is(outcome($hook), $expected, "acknowledgeOn, $format: $name");
    ok($hook->done(30) && $hook->requests == 1, '... runs once') if $expected eq 'ok';
}

like((wait_for { $reports->get('/messages')->{json}{messages}[0] })->{body},
     qr/(?=.*"delivered":true).*"status":302/, 'the report has the real status');

my $listing = $site->subscribe(%policy, state => 'paused');

$listing->send('a');

my $failed = $listing->queue->get('/messages')->{json}{messages}[0]{messageId};

$listing->on({ status => 302, headers => [location => '/result'], body => qq({"failed":["$failed"]}) });
$listing->resume;
like((wait_for { $listing->status->{lastError} })->{message}, qr/302 with failed messages\. \{/,
     'the body can list failed messages');

my $limited = subscribe($site, 'limited', %policy, format => 'raw');

$limited->send('a', 'b');
like((wait_for { $limited->status->{lastError} })->{message}, qr/limit_req/,
     'a rejection by limit_req is not acknowledged');

for my $case ([ raw => 'ok' ], [ batch => 'http 404' ]) {
    my $hook = subscribe($site, 'intercepted', %policy, format => $case->[0]);

    $hook->send('event');
    is(outcome($hook), $case->[1], "$case->[0]: nginx has discarded the body");
}

$site->finish;

done_testing;
