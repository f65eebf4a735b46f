#!/usr/bin/perl

# Version 0.6.0 retries a status in acknowledgeOn, and a different policy that it stores has none.

use strict;
use warnings;

use Test::More;

use NgxQueues::Location 'outcome';
use NgxQueues::Queue;
use NgxQueues::Release;

NgxQueues::Release::use_release('0.6.0');

my $site = NgxQueues::Release->new(acl => 1, clock => 1);
my $release = $site->server;
my $api = $site->current(http => 'queues_push off;' . $site->directives);
my $policy = { delaysSeconds => [600], pauseOn => [410], acknowledgeOn => [302] };

$site->route_to($api);

my @hooks = map {
    $site->subscribe(queue => NgxQueues::Queue->new($api), format => $_, retryPolicy => $policy)
} qw/raw batch/;

for my $hook (@hooks) {
    $hook->on({ status => 302 });
    $hook->send('event');
    is(outcome($hook), 'http 302', 'the release delivers, and keeps the event for a retry');
    is_deeply($release->client->patch($hook->{at}, { maxConcurrency => 3 })->{json}{retryPolicy},
              { delaysSeconds => [600], pauseOn => [410] }, 'it reads the rest of the policy');
    is_deeply($hook->get->{retryPolicy}, $policy, 'its other updates keep acknowledgeOn');
}

$release->quit;
$site->advance(1000);

my $current = $site->current;

ok($_->done(30) && $_->requests == 2, 'a current node acknowledges the retry') for @hooks;

$release->start;

for my $replacement ({ delaysSeconds => [600], pauseOn => [302] }, undef) {
    $release->client->patch($hooks[0]{at}, { retryPolicy => $replacement });
    is_deeply($hooks[0]->get->{retryPolicy}, $replacement, 'the release replaces the whole policy');
}

$_->finish for $api, $current, $site;
done_testing;
