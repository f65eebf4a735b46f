#!/usr/bin/perl

# The order of delivery, compared with the Redis functions of 0.5.0 and 0.6.0.
# ORDER_WORKLOADS sets the number of random workloads, which have consecutive seeds.

use strict;
use warnings;

use List::Util qw/sum0/;
use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups qw/send_to send_keyed receive_from settle/;
use NgxQueues::Release qw/release_dir release_acl/;
use NgxQueues::Seed;

NgxQueues::Functions::start();

my $RETENTION = 3600;
my $TICK = 30;                          # seconds between receives
my $LIFETIME = $RETENTION / $TICK;      # ticks
my @RELEASES = qw/0.5.0 0.6.0/;
my %library = (current => $lib);

for my $version (@RELEASES) {
    NgxQueues::Release::use_release($version);
    $library{$version} = $r->load_library(release_dir() . '/redis');
}

sub pick { return $_[int rand @_] }

# Returns the size of each receive, and the sends of each tick: [count, delay, key].
# A burst of plain jobs needs up to 85% of the retention.

sub workload {
    my ($seed) = @_;

    srand $seed;

    my ($size, $burst_at, @sends) = (pick(1, 1, 3), 20 + int rand 80);

    push @{ $sends[$burst_at] }, [int($size * $LIFETIME * (0.3 + rand 0.55)), 0];

    for (1 .. pick(1, 2, 4)) {
        my $due = $burst_at - 5 + int rand pick(10, 60);
        my $delay = 1 + int rand($due < 100 ? $due : 100);

        push @{ $sends[ $due - $delay ] }, [$size * pick(1, 3, 10), $delay * $TICK];
    }

    my ($plain, $keyed, $replaced) = map { pick(0.02, 0.05, 0.2) } 1 .. 3;

    for my $tick (0 .. $burst_at + 60) {
        push @{ $sends[$tick] }, [$size, 0] if rand() < $plain;
        push @{ $sends[$tick] }, [1, pick(0, 0, 600), "once$tick"] if rand() < $keyed;
        push @{ $sends[$tick] }, [1, pick(0, 2), pick(qw/a b c/)] if rand() < $replaced;
    }

    return $size, @sends;
}

# Returns how many jobs of a workload expire.

sub losses {
    my ($version, $size, @sends) = @_;

    $r->call('FLUSHALL');

    my ($queue, $left) = (create('jobs', ret => $RETENTION), 0);

    use_version($version);

    while (@sends || $left) {
        for (@{ shift(@sends) // [] }) {
            my ($count, $delay, $key) = @$_;

            if ($key) { send_keyed($queue, $delay, ['_1', "r$key"]) }
            else { send_to($queue, $delay, ('_1') x $count) }

            advance(0.002);
        }

        my @messages = receive_from($queue, $size);

        ack(map { ($queue, 1, @{$_}{qw/id token/}) } @messages) if @messages;
        $left = @sends || @messages || $r->call('XLEN', key('z', $queue, 1));
        advance($TICK);
    }

    use_version('current');

    return count_of($queue)->{expired};
}

sub use_version { return $lib = $library{ $_[0] } }

subtest 'no workload loses a job unless both releases do' => sub {
    my ($first, %losing) = seed();

    for my $seed ($first .. $first + ($ENV{ORDER_WORKLOADS} // 100) - 1) {
        my %lost = map { $_ => losses($_, workload($seed)) } sort keys %library;

        $losing{$_} += $lost{$_} > 0 for keys %lost;
        ok(!$lost{current} || !grep({ !$lost{$_} } @RELEASES),
           "seed $seed: " . join ', ', map { "$_ loses $lost{$_}" } sort keys %lost);
    }

    note("$_ loses jobs in $losing{$_} workloads") for sort keys %losing;
    ok($losing{'0.6.0'} > $losing{current}, 'the workloads are hard enough to show a difference');
};

# Returns the commands of each step, from the second of two rounds.

sub commands {
    my ($version, $group, @settings) = @_;

    my ($queue, %commands, @messages) = create('q' . serial(), @settings);
    my $count = sub {
        my ($name, $step) = @_;

        advance(3);
        $r->call(qw/CONFIG RESETSTAT/);
        $step->();
        $commands{$name} = sum0($r->call(qw/INFO commandstats/) =~ /:calls=(\d+)/g) - 2;
    };
    my $send = sub { send_keyed($queue, $_[0], ["${group}1", 'rkey']) };

    use_version($version);

    for (1, 2) {
        $count->('a new key', sub { $send->(10) });
        $count->('replacing a delayed job', sub { $send->(2) });
        $count->('replacing a visible job', sub { $send->(0) });
        $count->('a receive', sub { @messages = receive_from($queue, 1) });
        $count->('an ack', sub { ack($queue, 1, @{ $messages[0] }{qw/id token/}) });
        $send->(0);
        $count->("debouncing a visible job $_", sub { $send->(2) }) for qw/once again/;
        $count->('its receive', sub { @messages = receive_from($queue, 1) });
        settle($queue, undef, @messages);
    }

    use_version('current');

    return \%commands;
}

subtest 'only a stored place costs more commands than in 0.6.0' => sub {
    my %debounce = ('debouncing a visible job once' => 3, 'debouncing a visible job again' => 5);

    for ([plain => { %debounce, 'its receive' => 7 }, '_'],
         [fair => { %debounce, 'its receive' => 7, 'replacing a visible job' => 1 }, 'a', fg => 1])
    {
        my ($name, $extra, @arguments) = @$_;
        my ($old, $new) = map { commands($_, @arguments) } qw/0.6.0 current/;

        cmp_ok($new->{$_}, '<=', $old->{$_} + ($extra->{$_} // 0),
               "$name, $_: $new->{$_} against $old->{$_}") for sort keys %$old;
    }
};

subtest 'older nodes deliver a replacement that has a place, with the released ACL' => sub {
    $r->call('FLUSHALL');
    $r->call(qw/ACL SETUSER queues on >sesame/, release_acl());
    is($r->call(qw/AUTH queues sesame/), 'OK', 'logged in');

    for (map { ([$_, 2, 0], [$_, 0, 1], [$_, 2, 1]) } sort keys %library) {
        my ($version, $delay, $is_fair) = @$_;
        my $queue = create('q' . serial(), fg => $is_fair);

        for my $body (qw/a1 a2 a3/) {
            send_keyed($queue, $delay, [$body, 'rkey']);
            advance(61);
        }

        use_version($version);

        my @messages = receive_from($queue, 10);

        is(join(' ', (map { @{$_}{qw/body count/} } @messages), settle($queue, undef, @messages)),
           'a3 1 1', "$version, delay $delay, fair groups $is_fair");
        use_version('current');
    }

    $r->call(qw/AUTH default any/);
    is_deeply($r->call(qw/ACL LOG/), [], 'no command was denied');
};

done_testing;
