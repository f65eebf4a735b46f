#!/usr/bin/perl

# Version 0.4.0 serves a queue with a rate limit and a retention above its own maximum.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Queue;
use NgxQueues::Release;

NgxQueues::Release::use_release('0.4.0');

my $DAY = 86_400;
my $site = NgxQueues::Release->new;
my $old = $site->server->client;
my %limit = (messages => 1, periodSeconds => 3600, burst => 1);
my $queue = NgxQueues::Queue->new($site->current(workers => 1), maxInFlightPerGroup => 2,
                                  retentionSeconds => 400 * $DAY, rateLimit => \%limit);
my ($id) = $queue->send({ body => 'next year', delaySeconds => 365 * $DAY },
                        map { { body => $_, groupId => 'g' } } 'a' .. 'e');

is(scalar(() = $queue->drain(at => $old)), 2, 'it ignores the rate, but not the other options');
is(expect($old->patch($queue->path, { maxInFlightPerGroup => 0 }), 200)->{retentionSeconds},
   400 * $DAY, 'its update keeps the retention');
is(scalar(() = $queue->drain), 1, 'the limit still applies on an upgraded node');
is_deeply($queue->get->{json}{rateLimit}, \%limit, 'and is unchanged');

expect($queue->post('/messages/run-now', { messageIds => [$id] }, at => $old), 200);
is(scalar(grep { $_->{body} eq 'next year' } $queue->drain(at => $old)), 1,
   'it delivers a job that was scheduled a year ahead');

$site->finish;

done_testing;
