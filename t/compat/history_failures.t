#!/usr/bin/perl

# A history with waiting retries and failed attempts continues while a release
# that knows neither takes some of its samples.

use strict;
use warnings;

use Test::More;

use NgxQueues::Clock;
use NgxQueues::History 'next_minute';
use NgxQueues::Queue;
use NgxQueues::Release qw/release_version/;

plan skip_all => 'only 0.4.0 has a history without failures'
    if release_version() ne '0.4.0';

my $hour = 2_000_001_600;
my $site = NgxQueues::Release->new(acl => 1, redis =>
    { clock => NgxQueues::Clock->new(stopped_at => $hour - 239) });
my $release = $site->server;

$release->quit;

my $current = $site->current;
my $queue = NgxQueues::Queue->new($current, visibilityTimeoutSeconds => 43200);

sub fail_some {
    my ($count) = @_;

    return $queue->fail(43000, 'no', $queue->receive(maxMessages => $count));
}

# Only one node runs, so that it takes the samples.

sub switch_nodes {
    my ($from, $to) = @_;

    $from->quit;
    $to->start;
    %{ $queue->client } = %{ $to->client };

    return;
}

sub series {
    my ($range, @fields) = @_;

    return [map { "@$_{@fields}" } @{ $queue->get("/history?range=$range")->{json}{points} }];
}

my @FIELDS = qw/inFlight retrying failedAttempts/;

$queue->send(('x') x 20);
fail_some(3);
next_minute($current, $queue, 3);
fail_some(2);

switch_nodes($current, $release);
$queue->send('x');
next_minute($release, $queue, 3);
is_deeply(series('3h', qw/sent inFlight/), ['20 3', '1 5'], 'the release continues the history');

switch_nodes($release, $current);
fail_some(1);
next_minute($current, $queue, 3);
is_deeply(series('3h', @FIELDS), ['3 3 3', '5 0 0', '6 6 3'],
          'the next sample of a current node has the failures since its last');

# The release ends the hour, and samples again 256 minutes after the first failures,
# when their step number repeats.

switch_nodes($current, $release);

for my $skipped_minutes (0, 251, 0) {
    $queue->send('x');
    next_minute($release, $queue, $skipped_minutes * 60 + 3);
}

switch_nodes($release, $current);
$queue->send('x');
next_minute($current, $queue, 3);
is_deeply(series('3h', @FIELDS), ['6 0 0', '6 6 0'], 'old failures do not return');
is(series('7d', @FIELDS)->[0], '6 6 6', 'and their hour has all of them');

$current->finish;

done_testing;
