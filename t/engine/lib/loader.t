#!/usr/bin/perl

# The first call of a library runs its modules.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::Redis;

NgxQueues::Functions::start();

my (undef, $library) = NgxQueues::Redis::library(folder());

sub reload {
    my ($text) = @_;

    return is($r->call(qw/FUNCTION LOAD REPLACE/, $text), $lib, 'a new load');
}

sub bundle {
    my ($mode) = @_;

    open my $pipe, '-|', 'sh', folder() . '/../src/tools/bundle_lua.sh',
        folder(), $mode or die "bundle_lua.sh: $!\n";
    chomp(my @lines = <$pipe>);
    close $pipe or die "bundle_lua.sh failed\n";

    return @lines;
}


subtest 'a failed first call' => sub {
    my $queue = create('failed');

    # This module sets the hooks of queue_delete, after others have run.
    my $start = "local Subscription = ...";
    my $fault = "if redis.call('GET', 'fault') then error('planted') end";

    reload($library =~ s/^\Q$start\E$/$start $fault/mr);
    $r->call(qw/SET fault 1/);

    my $error = f('queue_get', "q$queue");

    like($error, qr/planted/, 'returns the error');
    like(f('queue_delete', "q$queue"), qr/planted/, 'so does the next call');

    my ($line) = $error =~ /user_function:(\d+): planted/;
    my ($file, $number) = split /:/, (bundle($line))[0];

    open my $source, '<', folder() . "/../$file" or die "$file: $!\n";
    my @source = <$source>;
    close $source;

    is($source[$number - 1], "$start\n", 'its line leads to the source');

    my ($first) = map { /^(\d+) \d+ \Q$file\E$/ } bundle('map');

    is($line - $first + 1, $number, 'the map agrees');

    $r->call(qw/DEL fault/);

    is(named('queue_get', "q$queue")->{id}, $queue, 'a later call succeeds');
    like(f('subscription_get', 'qk00000000001'), qr/^QUEUES NOSUB /,
         'the module that failed is complete');
    is(f('queue_delete', "q$queue"), 1, 'and its hooks are set');
};


subtest 'a first call on a full Redis' => sub {
    my $queue = create('full');
    my (undef, $generation, $id) = split ' ', f('send', "q$queue", 1, 'a');

    reload($library);
    $r->call(qw/CONFIG SET maxmemory 1/);

    like(f('send', "q$queue", 1, 'b'), qr/^OOM /, 'a send is rejected');
    is(f('receive', "q$queue", 1, 30, 0, 77)->[-1], 'a', 'a receive succeeds');
    is(f('ack', $queue, $generation, 77, $id), '1', 'and so does its ack');

    $r->call(qw/CONFIG SET maxmemory 0/);

    like(f('send', "q$queue", 1, 'c'), qr/^$queue /, 'sends work again');
};

done_testing;
