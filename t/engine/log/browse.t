#!/usr/bin/perl

# Pages of a log's messages, a group's partitions, and its count of consumed messages.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::Logs;

NgxQueues::Functions::start();

# Returns the ids of all pages, and whether the last one is truncated.

sub all_pages {
    my ($name, %o) = @_;
    my ($offset, $has_more, $truncated, @ids) = (0, 1);

    while ($has_more) {
        ($offset, $has_more, $truncated, my @rest) = @{ f('log_messages', $name, $o{partition} // '', '', '',
            $o{from} // 0, $o{to} // now_ms(), $offset, $o{limit} // 200) };
        push @ids, (splice @rest, 0, 22)[8] while @rest;
    }

    return ("@ids", $truncated);
}

sub summary {
    my %row;

    @row{qw/lagging lag consumed/} = @{ f('log_group', 'g', 1, $_[0]) }[7, 8, 11];

    return \%row;
}

subtest 'interleaved partitions are merged in order' => sub {
    my (@times, @rounds);

    for my $round (0 .. 19) {
        my @batches = map { my $p = $_; [ 'mixed', "p$p", map { "$round-$p-$_" } 0 .. ($round + $p) % 2 ] } 10 .. 39;

        advance(1);
        push @times, now_ms();
        f('log_push', pushes(@batches));
        unshift @rounds, join ' ', map { reverse @$_[2 .. $#$_] } @batches;
        advance(1);
    }

    is_deeply([ all_pages('mixed', limit => 70) ], [ "@rounds", 0 ], 'pages neither overlap nor skip');
    is_deeply([ all_pages('mixed', limit => 70, from => $times[5], to => $times[15] - 1) ],
              [ "@rounds[5 .. 14]", 0 ], 'also in a period');
};

subtest 'the limits are reported' => sub {
    log_push('long', 'a', map { "a$_" } $_ * 50 + 1 .. $_ * 50 + 50) for 0 .. 21;
    advance(1);
    log_push('long', 'b', 'b');

    my @a = map { "a$_" } reverse 1 .. 1100;

    is_deeply([ all_pages('long') ], [ "b @a[0 .. 998]", 1 ], '1,000 messages of several partitions');
    is_deeply([ all_pages('long', partition => 'a', limit => 77) ], [ "@a", 0 ], 'all of one partition');

    $r->call('HDEL', lkey('lm', log_q('long')), map { '1:' . ($_ * 50 + 1) } 10 .. 14);
    is_deeply([ all_pages('long', partition => 'a', limit => 77) ], [ "@a[0 .. 349, 600 .. 1099]", 0 ], 'also across a gap');
    f('log_delete', 'long');

    f('log_push', pushes(map { [ 'wide', "p$_", $_ ] } 1 .. 1001));
    is(f('log_messages', 'wide', '', '', '', 0, now_ms(), 0, 1)->[2], 1, 'over 1,000 partitions');
};

subtest 'the lag after a seek to a time is exact in many partitions' => sub {
    f('log_push', pushes(map { [ 'timed', "p$_", 'old' ] } 1 .. 150));
    advance(10);
    f('log_push', pushes(map { [ 'timed', "p$_", 'new' ] } 1 .. 100));
    f('log_seek', 'g', 'timed', '', now_ms() - 5000);

    is_deeply(summary('timed'), { lagging => 100, lag => 100, consumed => 0 }, 'in the summary');
    is(f('log_group', 'g', 1, 'timed')->[12], 100, 'and only those partitions are listed');
};

subtest 'beyond the work limit, the lag comes from the counters' => sub {
    f('log_push', pushes(map { [ 'wide', "p$_", $_ ] } 1002 .. 2001));
    log_pop('wide', lane => 'p1', auto => 1);

    is_deeply(summary('wide'), { lagging => 2001, lag => 2000, consumed => 1 }, 'the partitions are an upper bound');
    is(f('log_group', 'g', 1, 'wide')->[12], 1000, 'and 1,000 are listed');
};

subtest 'only consumed messages are counted' => sub {
    my $consumed = sub { summary('counted')->{consumed} };

    log_configure('counted', maxwait => 100);
    log_push('counted', 'p', 1 .. 5);
    log_ack(log_pop('counted', batch => 2), 'cc');
    is($consumed->(), 2, 'acknowledged ones');

    for my $seek ([ 'p', 'end' ], [ 'p', 0 ], [ '', 'end' ], [ '', 0 ]) {
        f('log_seek', 'g', 'counted', @$seek);
        is($consumed->(), 2, "a seek of '$seek->[0]' to $seek->[1] changes nothing");
    }

    log_pop('counted', batch => 1, auto => 1);
    is($consumed->(), 3, 'a redelivered one counts again');

    advance(200);
    log_push('counted', 'p', 6);
    is(ids(log_pop('counted', auto => 1)), 6, 'the others expire');
    is($consumed->(), 4, 'and do not count');

    f('log_forget', 'g', 'counted', 1, 0);
    is(log_hot('counted', 'x1'), 0, 'the counter is deleted with its group');
};

log_sound('the keys are in order');
done_testing();
