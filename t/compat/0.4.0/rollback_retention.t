#!/usr/bin/perl

# A rollback to 0.4.0 keeps jobs for over 14 days, if "retention=" is removed.

use strict;
use warnings;

use Test::More;

use NgxQueues::Messages 'bodies';
use NgxQueues::Queue;
use NgxQueues::Release;
use NgxQueues::Wait;

NgxQueues::Release::use_release('0.4.0');

my $DAY = 86_400;
my $site = NgxQueues::Release->new(redis => { clock => 1 });
my $release = $site->server;
my $current = $site->current(http => <<'END');
queues_queue acme/shop/removed retention=60d;
queues_queue acme/shop/lowered retention=60d;
END

sub declared {
    my ($node, $name, $setting, $value) = @_;
    my $queue = NgxQueues::Queue->existing($node, 'acme/shop', $name);

    wait_for { ($queue->get->{json}{$setting} // 0) == $value } or die "$name is not declared\n";

    return $queue;
}

declared($current, 'removed', retentionSeconds => 60 * $DAY)
    ->send('old', { body => 'scheduled', delaySeconds => 30 * $DAY });
declared($current, 'lowered', retentionSeconds => 60 * $DAY)->send('old');
$_->quit for $current, $release;
$release->configure(http => <<'END');
queues_queue acme/shop/removed max_backlog=9;
queues_queue acme/shop/lowered max_backlog=9 retention=14d;
END
$release->start;

my ($removed, $lowered) = map { declared($release, $_, maxBacklog => 9) } qw/removed lowered/;

$release->redis->advance(31 * $DAY);
is(scalar(() = $removed->drain), 2, 'both jobs are delivered');
is(bodies($lowered->drain), '', 'with a lower retention, an old job expires');

$site->finish;

done_testing;
