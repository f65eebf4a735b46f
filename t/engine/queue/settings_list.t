#!/usr/bin/perl

# One more line in redis/queue/settings.lua adds an integer setting or a switch,
# and the libraries with and without it work side by side.

use strict;
use warnings;

use FindBin;
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::Redis;

NgxQueues::Functions::start();

my (undef, $text) = NgxQueues::Redis::library(folder());

my $line = "{ name = 'extra', default = '7' },";

ok($text =~ s/^(local Settings = (?!require).*?^local LIST = .*?)^\}$/$1$line }/ms,
   'the line is added');
is($r->call(qw/FUNCTION LOAD/, $text =~ s/$lib/newer/gr), 'newer', 'and loads');

sub newer {
    my ($name, @arguments) = @_;

    return $r->call('FCALL', "newer_$name", 1, $root, @arguments);
}

my @settings = ('standard', 30, 1, 600, 2, 1024, 0, '', 0, 5, 6, 2, 60, 1, 0);
my @old = ('q00000000001', uuid(1), 'old', @settings);
my @new = ('q00000000002', uuid(2), 'new', @settings);

my @options = ('5,60', 1, 1, 3, '14,1,1', 1);

my $old = f('queue_create', @old, @options, 'key1', 'hash');
my $new = newer('queue_create', @new, 42, @options, 'key2', 'hash');
my @known = @$new[0 .. 19, 21 .. $#$new];
my @completed = (@$old[0 .. 19], 7, @options, 0, 0, 0, '');

is_deeply($new, [@new[0 .. 11], @$new[12, 13], 5, 6, 2, 60, 1, 0, 42, @options, 0, 0, 0, ''],
          'it is the last argument and column before the options');
is($r->call('HGET', "$root:q:$new[0]", 'extra'), 42, 'it is stored by name');
is_deeply(newer('queue_get', 'nnew'), $new, 'it is read');
like(newer('queue_create', @new, 'many', @options), qr/^QUEUES ARGUMENT /,
     'it must be a number');

is_deeply(newer('queue_create', @new, 42, @options, 'key2', 'hash'), $new,
          'a stored reply has it');
is($r->call('GET', "$root:j:key2") =~ tr/\n//, 15,
   'the record has a fixed number of lines');
is_deeply(f('queue_create', @new, @options, 'key2', 'hash'), \@known,
          'the library without it replays that reply');
is_deeply(f('queue_get', 'nnew'), \@known, 'and reads the queue');

is_deeply(newer('queue_get', 'nold'), \@completed,
          'an older queue has the default');
is_deeply(newer('queue_create', @old, 42, @options, 'key1', 'hash'), \@completed,
          'so has an older stored reply');

is(newer('queue_update', 'nold', extra => 9)->[20], 9, 'it can be updated');
f('queue_update', 'nold', vt => 5);
is(newer('queue_get', 'nold')->[20], 9, 'an update by the other library keeps it');

$r->call('DEL', "$root:q:$old[0]");
is(newer('queue_get', 'nold')->[20], 7, 'a rebuilt hash has the default');

# A switch that takes over the field is_paused needs no effect of its own.

my $switch = "{ name = 'sw', option = 7, default = '0', pattern = '^1\$', "
             . "field = 'is_paused', decode = is_on },";

$r->call(qw/FUNCTION LOAD REPLACE/,
         $text =~ s/\Q$line/$switch/r =~ s/$lib/newer/gr);

$r->call('FLUSHALL');

my $queue = create('switched');

sub received { return newer('receive', "q$queue", 1, 0, 0, $_[0])->[5] }

put($queue, '', 'body');
ok(received(1), 'a switch is off in an older queue');

newer('queue_update', "q$queue", sw => 1);
is($r->call('HGET', "$root:h:$queue", 'op'), '0::0:0:::1', 'it joins the field op');
ok(!received(2), 'and reaches the decoded options');

done_testing;
