#!/usr/bin/perl

# The release delivers the messages that a circuit breaker skipped, and respects
# a retry delay above its own limit of 12 hours.

use strict;
use warnings;

use Test::More;

use NgxQueues::Release;
use NgxQueues::Wait;

my $site = NgxQueues::Release->new;
my $release = $site->server;
my $hook = $site->subscribe(batchSize => 1, state => 'paused');
my $current = $site->current;

$hook->send(map { "message $_" } 10 * $_ .. 10 * $_ + 9) for 0 .. 19;
$release->quit;
%{ $hook->client } = %{ $current->client };
$hook->update(retryPolicy => { delaysSeconds => [86400] });
$hook->on({ status => 500 });
$hook->resume;
ok((wait_for { grep { $_->{body} =~ /1\d\d/ } $hook->messages } 60),
   'a probe skips ahead');
$current->quit;

my $failed = () = $hook->requests;

$hook->on({});
$release->start;
%{ $hook->client } = %{ $release->client };
ok((wait_for { $hook->counts eq "0 $failed 0" } 60),
   'the release delivers all but the waiting retries') or diag($hook->counts);
is_deeply([ map { $_->{receiveCount} } $hook->messages ], [ (1) x 200 ],
          'a skipped message has used no attempt');

$_->finish for $current, $site;
done_testing;
