#!/usr/bin/perl

# The setting "schedules" beside a node of 0.5.0, and through a rollback.

use strict;
use warnings;

use Test::More;

use NgxQueues::Enqueue 'schedule_states';
use NgxQueues::Queue;
use NgxQueues::Release;
use NgxQueues::Schedules qw/stopped_clock rfc3339 tick set_schedules schedules runs await_runs/;
use NgxQueues::Wait;

NgxQueues::Release::use_release('0.5.0');

my $clock = stopped_clock(my $now = 2_000_000_000);
my $site = NgxQueues::Release->new(redis => { clock => $clock }, acl => 1, http => <<'END');
queues_queue acme/shop/declared;
queues_schedule tick acme/shop/declared every=1s;
END
my ($release, $current) = ($site->server, $site->current);
my (@stored, @declared);

sub queue { return NgxQueues::Queue->existing(shift, 'acme/shop', shift) }

sub advance {
    my ($node, $seconds) = @_;

    $clock->advance($seconds);
    push @declared, rfc3339($now += $seconds);
    is_deeply(await_runs(queue($node, 'declared'), scalar @declared), \@declared, 'declared runs');

    return $declared[-1];
}

NgxQueues::Queue->new($current, project => 'acme/shop', name => $_,
                      schedules => [ tick(body => 'b') ])
    for qw/jobs purged deleted/;
wait_for { schedule_states($release->redis) };

is(set_schedules(queue($release, 'jobs'))->{status}, 400, 'the release rejects the field');

push @stored, advance($release, 1);
is_deeply(await_runs(queue($release, 'jobs'), 1), \@stored, 'side by side, runs are sent');

# The release must read a state that has a gap.

$release->quit;
push @stored, advance($current, 3600);
await_runs(queue($current, 'jobs'), 2);
$current->quit;
$release->start;

my $client = $release->client;

is_deeply([ map { $_->{status} } $client->patch(queue($release, 'jobs')->path, { maxBacklog => 9 }),
                                 queue($release, 'purged')->post('/purge', {}),
                                 $client->delete(queue($release, 'deleted')->path) ],
          [ 200, 202, 204 ], 'after a rollback, the release changes the queues');

my $latest = advance($release, 60);
my $redis = $release->redis->client;

wait_for { ($redis->call('GET', 'ngxq:{acme/shop}:a') // '') =~ /\@$now/ };
is_deeply(runs(queue($release, 'jobs')), \@stored, 'it runs maintenance, and keeps the messages');

$release->quit;
$current->start;

ok(wait_for(sub { $current->error_log =~ /"acme.shop.jobs" sent the run of $latest/ }),
   'after a new upgrade, runs continue without a request');
is_deeply(runs(queue($current, 'jobs')), [ @stored, $latest ], 'with the latest missed one');
is_deeply(await_runs(queue($current, 'purged'), 1), [$latest], 'also in the purged queue');
is(schedules(queue($current, 'jobs'))->[0]{body}, 'b', 'the entry is whole');
is($redis->call('ZCOUNT', 'ngxq:{acme/shop}:sd', 0, '+inf'), 2, 'the deleted queue leaves nothing');

$_->finish for $current, $site;

done_testing;
