#!/usr/bin/perl

# queuectl dead-letter, and --reason.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Messages qw/queue_pair peek_all reason/;
use NgxQueues::Server;

my $server = NgxQueues::Server->new;
my $cli = NgxQueues::Cli->new(server => $server);
my ($queue, $dead) = queue_pair($server, 'standard');

$queue->send(map { "m$_" } 1 .. 13);

my ($released, $unexplained, $long, @others) = map { $_->{receiptHandle} } $queue->drain;

is($cli->run('dead-letter', $released, '--reason', "\xff")->{status}, 2,
   'a reason that is not UTF-8');

$cli->ok('dead-letter', $long, '--reason', 'x' x 100_000);
$cli->ok('change-visibility', $released, '--reason', 'card "declined"');
$cli->ok('dead-letter', $unexplained);
$cli->ok({ stdin => join "\n", @others }, qw/dead-letter - --reason 100%s/);
is($queue->counts, '0 0 0', 'all messages left');

my %count;

$count{ reason($_) }++ for peek_all($dead);
is_deeply(\%count, { 'worker: card "declined"' => 1, 'worker: 100%s' => 10,
                     'worker: ' . 'x' x 1024 => 1,
                     'worker: No reason was recorded.' => 1 }, 'with their reasons');

$dead->send('x');

my $result = $cli->run('dead-letter', ($dead->receive)[0]{receiptHandle});

is($result->{status}, 1, 'a queue without a dead-letter queue');
like($result->{out}, qr/no_dead_letter_queue/, 'is named as the cause');

$server->finish;
done_testing;
