#!/usr/bin/perl

# "dead_letter=" creates a queue that has no directive of its own.

use strict;
use warnings;

use Test::More;

use NgxQueues::Enqueue qw/project queue redeclare/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $DAY = 86_400;
my $sources = <<'END' =~ s/(.+)/queues_queue acme\/shop\/$1 max_receives=1;/gr;
jobs dead_letter=dead
ordered fifo dead_letter=ordered-dead
first retention=40d dead_letter=shared
second retention=50d dead_letter=shared
third dead_letter=shared
fourth retention=400d dead_letter=shared
reusing dead_letter=existing
mismatched fifo dead_letter=standard
END
my $server = NgxQueues::Server->new(workers => 2);

sub dead_letter_queue {
    my ($name) = @_;

    my $policy = wait_for { queue($server->client, $name)->{redrivePolicy} };

    return queue($server->client, $policy->{deadLetterQueueId});
}

$server->client->post(project . '/queues', { name => $_, retentionSeconds => $DAY })
    for qw/existing standard/;
redeclare($server, $sources);

for ([jobs => 'dead', 'standard', 30 * $DAY], [ordered => 'ordered-dead', 'fifo', 30 * $DAY],
     [first => 'shared', 'standard', 50 * $DAY], [reusing => 'existing', 'standard', $DAY])
{
    my ($source, @expected) = @$_;

    is_deeply([@{ dead_letter_queue($source) }{qw/name kind retentionSeconds declared/}],
              [@expected, undef], "the dead-letter queue of $source");
}

ok((wait_for { $server->error_log =~ /mismatched": the existing dead-letter queue is of another/ }),
   'a conflict is logged');
unlike($server->error_log, qr/cannot apply (?!.*mismatched)/, 'only for its directive');

my $id = dead_letter_queue('jobs')->{queueId};

redeclare($server, "$sources queues_queue acme/shop/dead max_backlog=7;");
wait_for { dead_letter_queue('jobs')->{maxBacklog} };
is_deeply([@{ dead_letter_queue('jobs') }{qw/queueId maxBacklog retentionSeconds/}],
          [$id // 'an id', 7, 30 * $DAY], 'a later declaration keeps the queue and its retention');

$server->redis->command('FLUSHALL');
is(dead_letter_queue('ordered')->{name}, 'ordered-dead', 'it is created again after a data loss');

redeclare($server, 'queues_project_limit acme/small queues=1;'
                   . 'queues_queue acme/small/q dead_letter=dead max_receives=1;');
like($server->error_log, qr/declares more queues than/, "it counts toward the project's limit");

$server->finish;
done_testing;
