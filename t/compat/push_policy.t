#!/usr/bin/perl

# The release preserves a subscription's retry policy and rate limit, and
# delivers it without them.

use strict;
use warnings;

use Test::More;

use NgxQueues::Release;
use NgxQueues::Wait;

my $site = NgxQueues::Release->new;
my $release = $site->server;
my $api = $site->current(http => 'queues_push off;' . $site->directives);
my $hook = $site->subscribe(batchSize => 1);
my %settings = (
    retryPolicy => { delaysSeconds => [5, 300], pauseOn => [410] },
    rateLimit => { requests => 1, periodSeconds => 86400, burst => 2 });

%{ $hook->client } = %{ $api->client };
$hook->update(%settings);

%{ $hook->client } = %{ $release->client };
$hook->update(maxConcurrency => 3);
$hook->$_ for qw/pause rotate resume/;
$hook->send(qw/a b c/);
ok($hook->done(30), 'the release manages and delivers the subscription');

my $current = $site->current;

$release->quit;
%{ $hook->client } = %{ $current->client };
is_deeply({ %{ $hook->get }{ keys %settings } }, \%settings,
          'it kept both settings');

$hook->send(qw/d e f/);
ok((wait_for { $hook->counts eq '1 0 0' } 30), 'a current node applies the limit');
is(scalar $hook->requests, 5, '... after its burst');

$release->start;
$_->finish for $api, $current, $site;
done_testing;
