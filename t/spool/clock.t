#!/usr/bin/perl

# The spool's names, ages and waits when nginx's wall clock changes.

use strict;
use warnings;

use File::Basename 'basename';
use Test::More;

use NgxQueues::Clock;
use NgxQueues::Elapsed;
use NgxQueues::Queue;
use NgxQueues::Spool;
use NgxQueues::Wait;

my $clock = NgxQueues::Clock->new;
my $spool = NgxQueues::Spool->new(
    start => 0, redis => { aof => 1, clock => $clock },
    server => 'location = /delayed { queues_enqueue acme/shop/inbox delay=10m; }');

sub start { return $clock->run(sub { $spool->start }) }

sub age { return $spool->metrics->value('queues_spool_oldest_age_seconds{folder="acme.shop.fifo"}') }

sub sorts_last {
    my ($body, $name) = @_;

    my @before = $spool->unsent('fifo');
    my $outcome = $spool->post('/fifo', $body);

    return is_deeply([$outcome, ($spool->unsent('fifo'))[0 .. $#before]], ['spooled', @before], $name);
}

$spool->redis->shutdown;
start();

subtest 'the clock advances' => sub {
    my $before = $clock->now;

    $spool->post('/fifo', 1);

    my ($high, $low) = map { hex } unpack 'A8 A8', basename($spool->unsent('fifo'));
    my $named = ($high * 2**32 + $low) / 1e6;

    ok($before <= $named && $named <= $clock->now, 'a name has the microseconds of its arrival');

    $clock->advance(3600);
    sorts_last(2, 'names sort by arrival');

    ok(wait_for(sub { age() >= 3600 }), 'the age is that of the oldest file');
    cmp_ok(age(), '<=', 3601 + elapsed_ms() / 1000, 'in seconds');
};

subtest 'the clock goes back' => sub {
    $spool->post('/delayed', 'delayed');
    $clock->advance(-7200);

    sorts_last($_, 'a new name still sorts last') for 3 .. 5;
    like(age(), qr/\A\d{1,3}\z/, 'the age is not negative');

    $spool->reload;
    sorts_last(6, 'also after a reload');
};

subtest 'nginx starts with files from the future' => sub {
    $spool->quit;
    start();

    sorts_last(7, 'a new name sorts last');
    like(age(), qr/\A\d{1,3}\z/, 'the age is not negative');

    sleep 8;

    ok(wait_for(sub { $spool->finding('spool_waiting') =~ /"acme.shop.fifo" has 7 requests/ }),
       'spool_waiting appears');
    cmp_ok(elapsed_ms(), '>=', 9900, 'after 10 seconds');
    cmp_ok(age(), '>=', 10, 'and the age grows');
};

subtest 'the replay' => sub {
    $spool->redis->start;
    $spool->replayed($_) for qw/fifo inbox/;

    is_deeply([$spool->bodies('fifo')], [1 .. 7], 'it keeps the order');

    my $inbox = NgxQueues::Queue->existing($spool, 'acme/shop', 'inbox');

    is($inbox->counts, '0 0 1', 'a delay still applies');

    $clock->advance(-3600);

    ok(wait_for(sub { !$spool->kept('fifo') }, 30), 'another step back does not keep the files');
    ok(wait_for(sub { age() == 0 && !$spool->finding('spool_waiting') }), 'the finding ends');
    is_deeply([$spool->bodies('fifo')], [], 'nothing is stored twice');

    $clock->advance(3600 + 601);
    is_deeply([$spool->bodies('inbox')], ['delayed'], 'and the delay has not grown');
};

$spool->finish;

done_testing;
