#!/usr/bin/perl

# A write after redis.set_repl() is lost in a restart or a failover. Only a gate's tickets
# can bear that: without its lease, a running message would go to a second receiver.

use strict;
use warnings;

use File::Find 'find';
use Test::More;

use NgxQueues::Process 'slurp';

sub files_with {
    my ($pattern) = @_;

    my @files;

    find({ no_chdir => 1, wanted => sub { push @files, $_ if /\.(?:lua|c|h)\z/ && slurp($_) =~ $pattern } },
         qw/redis src/);

    return join ' ', sort @files;
}

chdir $NgxQueues::Process::top or die "chdir: $!\n";

is(files_with(qr/set_repl\b/), 'redis/gates/transient.lua', 'one module turns replication off');
is(files_with(qr/gates\.transient/), join(' ', map { "redis/gates/$_.lua" } qw/control record sync/),
   'and only gates use it');

done_testing;
