#!/usr/bin/perl

# The comparison of the settings that all nodes must share.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;

NgxQueues::Functions::start();

# The node uses the first of its secrets. Returns is_undecided, and any mismatch.
sub report {
    my ($node, $secrets, $database) = @_;

    return join ' ', @{ $r->call('FCALL', "${lib}_settings_compare", 1, 'ngxq:{ngxq:known}',
        $node, $database // 0, "host$node", 'secret', $secrets =~ /(\w+)/, $secrets) };
}

is(report(1, 'a'), '0', 'a single node');
is(report(2, 'a b'), '0', 'another one that accepts more');
is(report(3, 'c', 1), '0', 'another database is another deployment');

is(report(2, 'b a'), '1', 'after a change, an earlier report decides nothing');
is(report(1, 'a'), '0 secret host2', 'the other node reports the difference');
is(report(2, 'b a'), '0 secret host1', 'and then this one does');

advance(15);
is(report(2, 'b a'), '0 secret host1', 'a stopped node counts for 15 s');
advance(1);
is(report(2, 'b a'), '0', 'and no longer');

is(report(4, 'c'), '1', 'a node that restarts with another secret');
advance(6);
is(report(4, 'c'), '0', 'never disagrees with its former self');

report(5, 'd');
advance(-3600);
is(report(4, 'c'), '0', 'a clock that goes back keeps no stopped node');
is($r->call('DBSIZE'), 0, 'nothing is stored');

done_testing();
