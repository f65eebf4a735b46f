#!/usr/bin/perl

# The status of a healthy queue runs no more Redis commands than in version 0.7.0.

use strict;
use warnings;

use List::Util 'sum';
use Test::More;

use NgxQueues::Functions;
use NgxQueues::Groups qw/receive_from report_failure send_keyed send_to settle/;
use NgxQueues::Release 'release_dir';

NgxQueues::Release::use_release('0.7.0');
NgxQueues::Functions::start();

my $released = $r->load_library(release_dir() . '/redis');
my %queues = ((map { $_ => create($_) } qw/empty busy keyed long scheduled retry/),
              fifo => create('fifo', kind => 'fifo'), fair => create('fair', fg => 1));

sub commands {
    my ($library, @call) = @_;

    local $NgxQueues::Functions::lib = $library;

    named(@call);       # fills the library's caches
    $r->call(qw/CONFIG RESETSTAT/);
    named(@call);

    return sum $r->call(qw/INFO commandstats/) =~ /:calls=(\d+)/g;
}

send_to($queues{long}, 0, '_1');
report_failure($queues{long}, 0, 'worker: no', receive_from($queues{long}, 1));
receive_from($queues{long}, 1, 3600);
send_to($queues{scheduled}, 3600, '_1');

for (1 .. 12) {
    for my $queue (@queues{qw/busy keyed fair/}) {
        settle($queue, undef, $_) for receive_from($queue, 10);
    }

    my (undef, $job) = take_fifo($queues{fifo}, 1);

    ack($queues{fifo}, 1, $job->{id}, token()) if $job;
    put_fifo($queues{fifo}, 'group', 'x');
    send_to($queues{busy}, 0, qw/_1 _2/);
    send_keyed($_, 0, [qw/a1 rkey/]) for @queues{qw/keyed keyed fair fair/};
    advance(60);
    named('maintain', 'worker', 10, 1, 1);
}

send_to($queues{retry}, 0, '_1');
report_failure($queues{retry}, 60, 'worker: no', receive_from($queues{retry}, 1));

for my $name (sort keys %queues) {
    for my $call ([ queue_status => $queues{$name} ], [ queue_count => "q$queues{$name}" ]) {
        my ($old, $new) = map { commands($_, @$call) } $released, $lib;

        cmp_ok($new, '<=', $old, "$name: $call->[0] runs $new commands, and ran $old");
    }
}

done_testing;
