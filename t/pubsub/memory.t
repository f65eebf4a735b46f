#!/usr/bin/perl

# Pub/Sub calls that multiply their input stay within 125% of maxmemory, with
# the AOF on.  TEST_MAXMEMORY_MB scales the test (default: 32).

use strict;
use warnings;

use Test::More;

use NgxQueues::KeyLoss 'snapshot';
use NgxQueues::Pubsub;
use NgxQueues::Wait;

# A seek may exceed maxmemory by a fixed 12 MB or so (its minimum backlog, one
# step and the buffers of both), which has to fit in a quarter of this limit.

my $limit = ($ENV{TEST_MAXMEMORY_MB} // 64) * 1024 * 1024;

my $server = NgxQueues::Pubsub::server(
    http => 'queues_project_limit acme/shop memory=1g;', redis => { aof => 1, config =>
    ['--maxmemory', $limit, '--appendfsync', 'no',
     '--auto-aof-rewrite-percentage', 0] });
my $api = NgxQueues::Pubsub->new($server);
my $neighbour = NgxQueues::Pubsub->new($server, project => 'neighbour');
my $redis = $api->redis;
my $root = $api->root;

sub memory { return ($redis->call('INFO', 'memory') =~ /^$_[0]:(\d+)/m)[0] }
sub error { return "$_[0]{status} " . ($_[0]{json}{error}{message} // '') }
sub visible { return $api->counts($_[0])->{json}{counts}{visible} }

# The body is built as a string, since JSON::PP is slow with megabytes.

sub publish_percent {
    my ($topic, $percent) = @_;
    my $data = 'eHh4' x ($limit * $percent / 100 / 4);

    return $server->client->post($api->path('topics', $topic, 'publish'),
                                 qq({"messages":[{"data":"$data"}]}));
}

sub create_snapshot {
    my ($name) = @_;

    return $api->put('snapshots', $name,
        { subscription => $api->name('subscriptions', $name) });
}

sub topic {
    my ($name, $count, @options) = @_;

    $api->topic($name);
    $api->sub("$name$_", $name, ackDeadlineSeconds => 600, @options)
        for 1 .. $count;

    return;
}

sub scenario {
    my ($name, $code) = @_;

    return subtest $name => sub {
        $redis->call('FLUSHALL');
        $code->();
        note('peak: ', memory('used_memory_peak'));
        cmp_ok(memory('used_memory_peak'), '<=', $limit * 1.25, 'peak memory');
        is($neighbour->put('topics', 'works', {})->{status}, 200,
           'another project can write');
    };
}

scenario 'publish' => sub {
    topic('wide', 200);

    my $before = snapshot($redis, "$root:[gmh]:*");

    like(error(publish_percent('wide', 1)),
         qr/^400 .*maxmemory limit of $limit bytes/, 'can never fit');
    like(error(publish_percent('wide', 0.25)), qr/^400 .*can use at most/,
         'nor can half of maxmemory, with its AOF buffers');
    is_deeply(snapshot($redis, "$root:[gmh]:*"), $before, 'nothing is written');

    topic('picky', 100, filter => 'attributes:wanted');
    is(publish_percent('picky', 1)->{status}, 200,
       'filtered copies do not count');

    # Ever smaller messages, so that each accepted one only just fits.
    my @results = map {
        error(publish_percent('wide', 0.13 * 0.9 ** $_))
    } 0 .. 17;
    my $accepted = grep { /^200/ } @results;

    ok($accepted, 'a publish that fits is accepted');
    is(scalar(grep { /^503 .*maxmemory limit of $limit/ } @results),
       @results - $accepted, 'the others can be retried');
    is(visible('wide200'), $accepted, 'only accepted messages are stored');
};

for my $ordered (0, 1) {
    my @order = (enableMessageOrdering => \$ordered);

    scenario "dead letters, ordered=$ordered" => sub {
        topic('dead', 50);
        topic('work', 1, @order, deadLetterPolicy =>
              { deadLetterTopic => 'dead', maxDeliveryAttempts => 5 });
        publish_percent('work', 0.033) for 1 .. 180;

        while (my @messages = $api->pull('work1', 1000)) {
            $api->modify('work1', 0, @messages);
        }

        $api->pull('work1', 1000) for 1 .. 180;

        my $work = $api->counts('work1')->{json};
        my $moved = $work->{totals}{deadLettered};

        ok($moved > 0 && $moved < 180, 'forwarding stops when memory is short');
        is($work->{counts}{visible} + $work->{counts}{inFlight}, 180 - $moved,
           'the rest is kept');
    };

    scenario "snapshot and seek, ordered=$ordered" => sub {
        topic('big', 1, @order);
        $api->publish('big', ('small') x 600);
        publish_percent('big', 1) for 1 .. 52;
        like(error(create_snapshot('big1')), qr/maxmemory limit of $limit/,
             'the snapshot does not fit');
        is_deeply($redis->call('KEYS', "$root:g[nx]*"), [], 'nothing is left');

        $redis->call('FLUSHALL');
        $api->topic('log', messageRetentionDuration => '3600s');
        publish_percent('log', 1) for 1 .. 60;
        $api->sub('replay', 'log', @order);
        $api->call('replay', 'seek', { time => '2020-01-01T00:00:00Z' });
        create_snapshot('replay') for 1 .. 30;      # each advances the seek
        cmp_ok(visible('replay'), '<', 60, 'the seek pauses');

        my $received = 0;

        while ($received < 60) {
            my @messages = $api->pull('replay', 2) or last;

            $api->ack('replay', @messages);
            $received += @messages;
        }

        is($received, 60, 'and continues as messages are acknowledged');
    };
}

scenario 'a snapshot in steps' => sub {
    topic('long', 1);
    $api->publish('long', 1 .. 900) for 1 .. 3;
    is(create_snapshot('long1')->{status}, 200, 'created');
    $api->sub('copy', 'long');
    $api->call('copy', 'seek', { snapshot => $api->name('snapshots', 'long1') });
    wait_for { visible('copy') == 2700 } 60;
    is(visible('copy'), 2700, 'with the whole backlog');
};

$server->finish;

done_testing;
