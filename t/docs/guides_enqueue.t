#!/usr/bin/perl

# The configuration and commands of docs/guides/enqueue.md print what it shows.

use strict;
use warnings;

use Test::More;

use NgxQueues::Process qw/free_port reap slurp spawn/;
use NgxQueues::Server;

my %ports = map { $_ => free_port() } 8080, 3000;
my $guide = slurp('docs/guides/enqueue.md') =~ s/\b(8080|3000)\b/$ports{$1}/gr;
my ($conf, $commands, $shown) =
    map { $guide =~ /^```$_\n(.*?)^```/ms } qw/nginx sh text/;
my $server = NgxQueues::Server->new(http => $conf =~ s/listen \K/127.0.0.1:/r);
my $output = $server->dir . '/output';
my $expected = join '.*', map { quotemeta } split /\n?…\n?/, $shown;

is(reap(spawn({ out => $output }, 'sh', '-ec', $commands), 30), 0,
   'the commands succeed');
like(slurp($output), qr/$expected/s, 'the output');

$server->finish;

done_testing;
