#!/usr/bin/perl

# Calls that share no work with others, as when the load is spread over many
# queues: the commands that they run, and the state that they leave.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Check;
use NgxQueues::Functions;

NgxQueues::Functions::start();

my $queue = create('jobs', vt => 300);
my @ids = put($queue, '', 'a' .. 'f');

# Calls a function. Returns the commands that it ran, and its reply.

sub traced {
    my @call = @_;

    $r->call(qw/CONFIG RESETSTAT/);

    my $reply = f(@call);
    my %calls = $r->call(qw/INFO commandstats/) =~ /cmdstat_(\w+):calls=(\d+)/g;

    delete @calls{qw/fcall time/};
    is_deeply([ NgxQueues::Check::check($r, $lib) ], [], "$call[0]: invariants");

    return (join(' ', map { ($_) x $calls{$_} } sort keys %calls), $reply);
}

sub receive { return traced('receive', "q$queue", $_[0], '', 0, $_[1]) }
sub acknowledge { return traced('ack', $queue, 1, @_) }

receive(1, 100);

my ($commands, $reply) = receive(1, 101);

is($commands, 'hget hmget hset hset xrange zadd', 'a receive');
is($reply->[5], '"b"', 'gets the next message');

is((acknowledge($_, $ids[0]))[1], '0', "the token $_ is stale") for 10, 101, 1000;

is_deeply([ acknowledge(100, $ids[0]) ],
          [ 'hdel hget hget hmget xdel zcard zrem', '1' ],
          'an ack of one of two messages in flight');
is_deeply([ acknowledge(101, $ids[1]) ],
          [ 'hget hget hmget unlink xdel zcard', '1' ], 'an ack of the last');
is((acknowledge(101, $ids[1]))[1], '0', 'a repeated ack');

advance(600);
splice @ids, 0, 2;          # the acknowledged ones

is((receive(1, 102))[0],
   'hget hmget hmget hset hset xrange zadd zrange zrange',
   'a receive after the deadline of an acknowledged message');

($commands, $reply) = traced('ack_receive_many', "\5\5",
                             "q$queue", $queue, 1, 102, $ids[0],
                             "q$queue", 1, '', 0, 103);

is($commands, 'hget hget hmget hset hset unlink xdel xrange zadd zcard',
   'an ack in a receive reads the state once');
is_deeply([ @$reply[0, -1] ], [ '1', '"d"' ], 'and does both');

receive(2, 104);
put($queue, '', 'g', 'h');

($commands, $reply) = traced('ack_receive_many', "\5\5",
                             "q$queue", $queue, 1, 104, $ids[2],
                             "q$queue", 2, '', 0, 105);

is($r->call('HGET', key('h', $queue), 'nb'), 3,
   'the receive counts the batches without the acknowledged message');
is((receive(1, 106))[0], 'hget hmget xrange',
   'an empty receive reads the stream once, and no sorted set');

done_testing;
