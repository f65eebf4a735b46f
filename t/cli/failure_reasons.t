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

my ($released, $unexplained, @others) = map { $_->{receiptHandle} } $queue->drain;

is($cli->run('dead-letter', $released, '--reason', "\xff")->{status}, 2,
   'a reason that is not UTF-8');
like($cli->run('dead-letter', $released, '--reason', 'x' x 1025)->{err},
     qr/at most 1024 bytes/, 'a reason that is too long');

$cli->ok('change-visibility', $released, qw/-t 0 --reason/, 'card "declined"');
$cli->ok('dead-letter', $unexplained);
$cli->ok({ stdin => join "\n", @others }, qw/dead-letter - --reason 100%s/);
is($queue->counts, '0 0 0', 'all messages left');

my %count;

$count{ reason($_) }++ for peek_all($dead);
is_deeply(\%count, { 'worker: card "declined"' => 1, 'worker: 100%s' => 11,
                     'worker: No reason was recorded.' => 1 }, 'with their reasons');

$dead->send('x');

my $result = $cli->run('dead-letter', ($dead->receive)[0]{receiptHandle});

is($result->{status}, 1, 'a queue without a dead-letter queue');
like($result->{out}, qr/no_dead_letter_queue/, 'is named as the cause');

$server->finish;
done_testing;
