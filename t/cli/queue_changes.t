#!/usr/bin/perl

# queuectl creates a missing dead-letter queue, and shows what happens at expiry.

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

    like($run->('create jobs', 'dead'), qr/^0 .*created the dead-letter queue dead, .* 30 days/, 'is created');
    is(queue('jobs')->{redrivePolicy}{deadLetterQueueId}, queue('dead')->{queueId}, 'and used');
    is(queue('dead')->{retentionSeconds}, 30 * 86_400, 'with its own retention');
    is($run->('create more', 'dead'), '0 ', 'only once');

    $run->('create pay --fifo --retention 60d', 'pay-dead');
    $run->('update pay', 'pay-failed');
    is("@{ queue($_) }{qw/kind retentionSeconds/}", 'fifo 5184000', "$_ follows its source")
        for qw/pay-dead pay-failed/;

    for (['create brief --retention 1d', 30], ['create year --retention 399d', 399], ['create longest --retention 400d', 30],
         ['update longest', 30], ['update longest --retention 90d', 90], ['update longest --retention 400d', 30])
    {
        my ($line, $days) = @$_;
        my $dead = $line =~ s/\W+/-/gr;

        $run->($line, $dead);
        is(queue($dead)->{retentionSeconds}, $days * 86_400, "$line: $days days");
    }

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

subtest 'expiry' => sub {
    like($cli->ok(qw/queues get jobs/)->{out}, qr/^Retention\ +400d$ .* ^On\ expiry\ +dead-letter$/msx, 'the defaults');
    like($cli->ok(qw/queues create --help/)->{out}, qr/--retention .*\(default:\ 400d\)$ .* --on-expiry [^\n]*\(default:\ dead-letter\)$/msx,
         'are in the help');
    like($cli->ok(qw/queues update jobs --on-expiry delete/)->{out}, qr/^On expiry +delete$/m, '--on-expiry');
};

$server->finish;
done_testing;
