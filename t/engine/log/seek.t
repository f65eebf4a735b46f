#!/usr/bin/perl

# What the retention of completed messages deletes after a seek of all partitions.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::Logs;

NgxQueues::Functions::start();

sub seek_to { return f('log_seek', $_[0], 'log', '', $_[1]) }

sub consume {
    return join ' ', sort split / /, ids(log_pop('log', partitions => 10, auto => 1, @_));
}

# A log with a1 and b1, and a2 from 10 seconds later. Returns a time between them.

sub new_log {
    f('log_delete', 'log');
    log_configure('log', cret => 50);
    log_push('log', $_, "${_}1") for qw/a b/;
    advance(10);
    log_push('log', 'a', 'a2');

    return now_ms() - 5000;
}

# The messages that are left after the retention.

sub left {
    advance(60);
    tend();
    log_sound('the keys are in order');

    my $left = consume(group => 'probe');

    f('log_forget', 'probe', 'log', 1, 0);

    return $left;
}

subtest 'one group' => sub {
    new_log();
    consume();
    seek_to(g => 'end');
    log_push('log', 'b', 'b2');
    is(left(), 'b2', 'consumed messages are deleted after a seek to the end');

    seek_to(g => new_log());
    is(consume(lane => 'none'), '', 'a pop');
    is(left(), 'a2', 'only those before the time of a seek');

    new_log();
    seek_to(g => now_ms() + 3_600_000);
    log_push('log', 'c', 'c1');
    is(left(), 'c1', 'not what is pushed after a seek to the future');

    new_log();
    seek_to(g => 'end');
    f('log_seek', 'g', 'log', 'a', 0);
    is(left(), 'a1 a2', 'nor a partition that was moved back');
};

subtest 'a start that no seek has set' => sub {
    new_log();
    consume(mode => 'n');
    is(left(), 'a1 a2 b1', 'subscriptionMode=new');
    seek_to(other => 'end');
    is(left(), 'a1 a2 b1', 'even if another group has skipped them');

    seek_to(g => new_log());
    f('log_subscription', 'g', now_ms() + 1);
    is(left(), 'a1 a2 b1', 'a start that was changed after a seek');

    # Dead letters keep the group's number, and the stopped clock its times.

    new_log();
    log_ack(log_pop('log', lane => 'b'), 'd');
    seek_to(g => 'end');
    f('log_forget', 'g', 'log', 1, 0);
    consume(mode => 'n');
    is(left(), 'a1 a2 b1', 'a group that was deleted after a seek');
};

subtest 'several groups' => sub {
    my $between = new_log();

    seek_to(g => 'end');
    log_pop('log', group => 'slow', lane => 'none');
    is(left(), 'a1 a2 b1', 'a group that has read nothing keeps all');
    seek_to(slow => $between);
    is(left(), 'a2', 'then the earliest seek counts');
};

subtest 'the clock went back' => sub {
    my $between = new_log();

    advance(-60);
    seek_to(g => $between);
    log_push('log', 'c', 'c1');
    advance(60);
    is(left(), 'a2 c1', 'a push after the seek is kept');
    is(consume(), 'a2 c1', 'and delivered');
};

done_testing();
