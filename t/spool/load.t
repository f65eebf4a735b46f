#!/usr/bin/perl

# While senders keep sending, the spool empties and their requests return to Redis, in order.

use strict;
use warnings;

use FindBin;
use lib "$FindBin::Bin/../soak/lib";

use Test::More;

use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::RedisServer;
use NgxQueues::Seed;
use NgxQueues::SlowLink;
use NgxQueues::Spool;
use NgxQueues::Wait;

use Soak::Webhooks;

my %PATHS = (inbox => '/inbox', fifo => '/fifo', log => '/api/v1');
my @flows = map { +{ name => $_, kind => $_, project => 'acme/shop', path => $PATHS{$_},
                     folder => $_ eq 'log' ? '' : $_ } } sort keys %PATHS;

my $redis = NgxQueues::RedisServer->new(port => 1);
my $link = NgxQueues::SlowLink->new(to => $redis->port, rate => 1e9);
my $spool = NgxQueues::Spool->new(redis => 0, http => 'queues_redis 127.0.0.1:' . $link->port . ';');
my $webhooks = Soak::Webhooks->new(dir => temp_dir(), seed => seed(), rate => 40);

$webhooks->start(sender => $_, $spool) for (@flows) x 4;
wait_for { $webhooks->all_are(stored => @flows) } 60;

$redis->command(qw/CONFIG SET maxmemory 1/);

for my $flow (@flows) {
    ok(wait_for(sub { $spool->unsent($flow->{folder}) > 100 && $webhooks->all_are(spooled => $flow) },
                60), "$flow->{name}: more than one batch is spooled");
}

# New requests now arrive during every round trip, so a folder cannot empty between two of them.

$link->call(set => delay => 0.05);
$redis->command(qw/CONFIG SET maxmemory 0/);

ok(wait_for(sub { $webhooks->all_are(stored => @flows) }, 60), 'every sender returns to Redis');

$link->call(set => delay => 0);

ok($spool->emptied($_->{folder}), "$_->{name}: the folder empties under load") for @flows;

$webhooks->stop('sender');
$webhooks->receive_all($_, $spool) for @flows;

is_deeply([$webhooks->problems], [], 'no request is rejected, lost, doubled or reordered');

$spool->finish;
is_deeply([$redis->check], [], 'the data in Redis is consistent');

# A replay that syncs one backlog file at a time is slower than its senders, and never ends.

subtest 'a FIFO queue with queues_backlog' => sub {
    my $packing = NgxQueues::Spool->new(http => 'queues_backlog_path %%DIR%%/backlog min_free=0;'
                                                . 'queues_backlog acme/shop disk after=0;');
    my @bodies = map { "event$_ " x ($_ % 50 ? 100 : 1) } 1 .. 200;

    NgxQueues::Queue->existing($packing, 'acme/shop', 'fifo');
    $packing->redis->shutdown;
    $packing->post('/fifo', $_) for @bodies;
    $packing->redis->start;
    $packing->replayed('fifo');

    cmp_ok($packing->redis->calls('fcall'), '<', 1.5 * @bodies,
           'a request does not take two round trips of its own');
    is(scalar(() = glob $packing->dir . '/backlog/acme/shop/*/*'),
       scalar(grep { length > 512 } @bodies), 'each large one has one backlog file');
    is_deeply([$packing->bodies('fifo')], \@bodies, 'all are in order');

    $packing->finish;
};

subtest 'and with max_backlog' => sub {
    my $limited = NgxQueues::Spool->new(http => <<'END', server => <<'END');
queues_backlog_path %%DIR%%/backlog min_free=0;
queues_backlog acme/shop disk after=0;
queues_queue acme/shop/ordered fifo max_backlog=8;
queues_queue acme/shop/standard max_backlog=8;
END
location = /ordered { queues_enqueue acme/shop/ordered group_id=g; }
location = /standard { queues_enqueue acme/shop/standard; }
END
    my $files = sub { scalar(() = glob $limited->dir . '/backlog/acme/shop/*/*') };

    for my $case ([ordered => 9, 'files that were out of turn are removed'],
                  [standard => 15, 'batches of 1, 2, 4 and 8 waste few files'])
    {
        my ($name, $most, $test) = @$case;
        my $before = $files->();

        NgxQueues::Queue->existing($limited, 'acme/shop', $name);
        $limited->redis->shutdown;
        $limited->post("/$name", "event$_ " x 100) for 1 .. 40;
        $limited->redis->start;
        wait_for { $limited->post("/$name", 'small') eq '503' };

        ok(wait_for(sub { $files->() - $before <= $most }), $test);
    }

    $limited->finish;
};

done_testing;
