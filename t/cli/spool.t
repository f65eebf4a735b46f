#!/usr/bin/perl

# queuectl while Redis is down and requests wait in the spool.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Process 'spurt';
use NgxQueues::Spool;
use NgxQueues::Wait;

my $spool = NgxQueues::Spool->new(parameters => 'min_free=0 max_size=12k');
my $cli = NgxQueues::Cli->new(server => $spool, project => 'acme/shop');
my $notice = qr/wait in the node's spool/;

unlike($cli->run(qw/logs push log 0/)->{err}, $notice, 'a stored push has no notice');

$spool->redis->shutdown;

my $one = $cli->run(qw/logs push log 1 --id first/);
my $many = $cli->run({ stdin => "2\n3\n" }, qw/logs push log --lines --json/);

is("$one->{status} $one->{out}", "0 pushed first\n", 'a spooled push succeeds');
is_deeply([map { $_->{status} } @{ $many->{json} }], [('buffered') x 2], '--json has the status');
is(scalar(() = $_->{err} =~ /$notice/g), 1, 'there is one notice') for $one, $many;

# A third file fills the folder.

my $rejected = $spool->path . '/acme.shop/rejected';

mkdir $rejected;
spurt(($spool->unsent(''))[0] =~ s{.*(?=/)}{$rejected}r, 'damaged');
wait_for { $spool->finding($_) } 60 for qw/spool_failing spool_rejected spool_waiting/;

my ($text, $json) = ($cli->run('doctor'), $cli->run(qw/doctor --json/));

is("$text->{status} $json->{status}", '1 1', 'doctor fails');
like($text->{out}, qr/^warn: spool_waiting\n  "acme.shop" has 2 requests, .*\(no connection to Redis\)/m,
     'it says what waits, and why');
is_deeply([grep { /spool/ } map { "$_->{level} $_->{check}" } @{ $json->{json} }],
          ['error spool_failing', 'error spool_rejected', 'warn spool_waiting'], '--json has all three findings');

$spool->finish;

done_testing;
