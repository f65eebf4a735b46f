#!/usr/bin/perl

# The Redis commands of ordinary calls, compared with 0.6.0.

use strict;
use warnings;

use List::Util 'sum0';
use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups qw/send_to receive_from settle/;
use NgxQueues::Release 'release_dir';

NgxQueues::Functions::start();
NgxQueues::Release::use_release('0.6.0');

my @libraries = ($r->load_library(release_dir() . '/redis'), $lib);

sub commands {
    my ($step) = @_;

    $r->call(qw/CONFIG RESETSTAT/);
    $step->();

    return sum0($r->call(qw/INFO commandstats/) =~ /:calls=(\d+)/g);
}

sub job_commands {
    my ($queue) = @_;
    my @jobs;

    advance(1);

    return { send => commands(sub { send_to($queue, 0, '_1') }),
             receive => commands(sub { @jobs = receive_from($queue, 1) }),
             ack => commands(sub { settle($queue, undef, @jobs) }) };
}

for my $settings ([], [ fg => 1 ], [ fr => 3600 ], [ fr => 3600, kb => 1 ]) {
    my ($old, $new) = map {
        $lib = $libraries[1];

        my $queue = create('q' . serial(), @$settings);

        $lib = $_;
        (map { job_commands($queue) } 1 .. 3)[-1];
    } @libraries;

    cmp_ok($new->{$_}, '<=', $old->{$_}, "@$settings $_: $new->{$_} against $old->{$_}") for sort keys %$old;
}

my @queues = map { create("healthy$_") } 1 .. 1000;

for my $queue (@queues) {
    send_to($queue, 0, ('_1') x 3);
    settle($queue, undef, receive_from($queue, 1));
    receive_from($queue, 1);
}

my ($old, $new) = map {
    my $library = $_;

    commands(sub { $r->call('FCALL', "${library}_queue_status", 1, $root, @queues[ 50 * $_ .. 50 * $_ + 49 ]) for 0 .. 19 });
} @libraries;

ok($old > 1000 && $new <= 1.15 * $old, "the status of 1,000 healthy queues: $new against $old");

done_testing;
