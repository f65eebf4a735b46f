#!/usr/bin/perl

# queuectl creates a missing dead-letter queue.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Server;

my $server = NgxQueues::Server->new;
my $cli = NgxQueues::Cli->new(server => $server);

sub queue { my ($name) = @_; return $cli->run(qw/queues get --json/, $name)->{json}[0] }

subtest 'a missing dead-letter queue' => sub {
    my $run = sub {
        my ($line, $dead) = @_;
        my $result = $cli->run('queues', split(' ', $line), qw/--max-receive-count 3 --dead-letter-queue/, $dead);

        return "$result->{status} $result->{err}";
    };

    like($run->('create jobs', 'dead'), qr/^0 .*created the dead-letter queue dead, .* 14 days/, 'is created');
    is(queue('jobs')->{redrivePolicy}{deadLetterQueueId}, queue('dead')->{queueId}, 'and used');
    is(queue('dead')->{retentionSeconds}, 14 * 86_400, 'with a long retention');
    is($run->('create more', 'dead'), '0 ', 'only once');

    $run->('create pay --fifo --retention 30d', 'pay-dead');
    $run->('update pay', 'pay-failed');
    is("@{ queue($_) }{qw/kind retentionSeconds/}", 'fifo 2592000', "$_ follows its source")
        for qw/pay-dead pay-failed/;

    my $before = $cli->ok(qw/queues list --names/)->{out};

    like($run->('create jobs', 'new'), qr/^6 /, 'a source that exists');
    like($run->('update typo', 'new'), qr/^3 /, 'a source that does not');
    like($run->('create late --delay 2d', 'new'), qr/^2 .*--delay/, 'a value out of range');
    like($run->('update pay --fair-groups on', 'new'), qr/^2 .*fairGroups/, 'one that the server checks last');
    like($run->('create own', 'own'), qr/^2 /, 'the queue itself');
    like($run->('update pay', 'dead'), qr/^2 .*same kind/, 'another kind');
    like($run->('update jobs', $_), qr/^2 .*existing queue/, 'an id')
        for 'que_000000000000', '01900000-0000-7000-8000-000000000000';
    is($cli->ok(qw/queues list --names/)->{out}, $before, 'none of these leaves or deletes a queue');
};

$server->finish;
done_testing;
