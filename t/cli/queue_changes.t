#!/usr/bin/perl

# Settings with side effects: a shorter retention, and a missing dead-letter queue.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Clock;
use NgxQueues::Server;

my $server = NgxQueues::Server->new(
    redis => { clock => NgxQueues::Clock->new(stopped_at => time) },
    keys => [sha256_hex('updater') . ' updater queues.update *'],
    locations => 'location / { queues_api; } location /v1/projects/ { queues_pubsub_api o; }');
my $cli = NgxQueues::Cli->new(server => $server);

sub queue { my ($name) = @_; return $cli->run(qw/queues get --json/, $name)->{json}[0] }

sub answer {
    my ($reply, $line, %options) = @_;

    return join ' ', $cli->terminal({ stdin => $reply && "$reply\n", %options }, split ' ', $line);
}

subtest 'a shorter retention' => sub {
    for my $name (qw/asked forced script silenced/) {
        $cli->ok(qw/queues create/, $name);
        $cli->ok('send', $name, 'x');
    }

    $cli->ok(split ' ') for 'topics create news', 'topics subscribe news reader', 'topics publish news x';
    $server->redis->advance(7200);

    like(answer('n', 'queues update asked --retention 90'),
         qr{^1 .*oldest message in asked is 2h old.*older than 1m30s.*\[y/N\]}s, 'a terminal asks');
    is(queue('asked')->{counts}{visible}, 1, 'no keeps the message');
    like(answer('n', 'queues update asked --retention 90', env => { QUEUES_KEY => 'updater' }),
         qr{^1 .*cannot read the age.*\[y/N\]}s, 'also if the key may not read the queue');
    like(answer('', "queues update asked $_"), qr/^0 (?!.*warning)/s, "$_ does not ask")
        for '--retention 7201', '--delay 1';
    like(answer('', 'queues update typo --retention 90'), qr/^3 (?!.*warning)/s, 'nor does a missing queue');

    like(answer('y', 'queues update asked --retention 90'), qr/^0 /, 'yes');
    like(answer('', 'queues update forced --retention 90 --yes'), qr{^0 (?!.*y/N)}s, '--yes');
    like(answer('', 'queues update silenced --retention 90', redirect => '2>/dev/null'), qr/^0 /,
         'no question that nobody can see');
    like($cli->ok(qw/queues update script --retention 90 --quiet/)->{err}, qr/warning: the oldest/,
         'a script gets a warning');
    is(queue($_)->{counts}{visible}, 0, "$_ is changed") for qw/asked forced silenced script/;

    like(answer('n', 'subs update reader --retention 1h'), qr{^1 .*is 2h old.*\[y/N\]}s, 'Pub/Sub');
    like($cli->ok(qw/subs get reader/)->{out}, qr/^Retention +7d$/m, 'is unchanged');
    is($cli->ok(qw/subs update reader --retention 3h/)->{err}, '', 'a retention that is long enough');
};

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

$server->finish(allow => [qr/expired unacknowledged/]);
done_testing;
