#!/usr/bin/perl

# queuectl with unique jobs, schedules, priorities, progress and finished jobs.

use strict;
use warnings;

use JSON::XS 'encode_json';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Cli;
use NgxQueues::Endpoint;
use NgxQueues::Process 'spurt';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(
    http => 'queues_queue o/p/timed; queues_schedule weekly o/p/timed every=7d;');
my $cli = NgxQueues::Cli->new(server => $server);
my $endpoint = NgxQueues::Endpoint->new(plain => 1);
my $mock = NgxQueues::Cli->new(server => $server,
                               env => { QUEUES_URL => 'http://127.0.0.1:' . $endpoint->port });

sub out {
    my ($line, $stdin) = @_;

    return $cli->ok({ stdin => $stdin }, split ' ', $line)->{out};
}

sub outcome {
    my ($line, $stdin) = @_;
    my $result = $cli->run({ stdin => $stdin }, split ' ', $line);

    return "$result->{status} $result->{out}$result->{err}";
}

sub create {
    my ($name, $flags) = @_;

    out("queues create $name -t 1h $flags");

    return NgxQueues::Queue->existing($server, 'o/p', $name);
}

subtest 'keepUnfinished' => sub {
    my $queue = create('unique', '');
    my $send = 'send unique x --job-key sync --if-exists keepUnfinished';
    my ($id) = out($send) =~ /^sent (\S+)$/;
    my @running = $queue->receive;

    is(out($send), "sent $id (duplicate)\n", 'a running job holds its key');
    $queue->ack(@running);
    unlike(out($send), qr/duplicate/, 'until it has finished');
};

subtest 'schedules' => sub {
    my $queue = NgxQueues::Queue->existing($server, 'o/p', 'timed');
    my $update = 'queues update timed --schedules-file -';
    my $file = $cli->dir . '/schedules.json';

    spurt($file, qq(\xef\xbb\xbf[\r\n {"name": "leap", "cron": "0 9 29 feb *", "timeZone": "Europe/Berlin",\r\n)
                 . q( "body": "a\u0000b"}, {"name": "daily", "everySeconds": 86400}]));
    like(out("queues $_ --schedules-file $file"),
         qr{^Schedule +leap: "0 9 29 feb \*" in Europe/Berlin, next run \S+T08:00:00Z, .* through the API$}m, $_)
        for 'create new', 'update timed';
    like(out('queues get timed'), qr/^Schedule +weekly: [^;\n]*$/m, 'a declared one');

    my ($declared, @own) = @{ $queue->get('')->{json}{schedules} };

    like(outcome($update, encode_json(\@own)), qr/^0 /, 'the entries of a get can be set again');
    like(outcome($update, encode_json([@own, $declared])), qr/^2 .*schedules\[2\] is declared/, 'except that one');
    like(outcome($update, $_), qr/^2 .*expected a JSON array/, "input '$_'") for '', ' ', 'null', '{}', '[{]';
    like(outcome($update, $_), qr/^2 .*schedules\[0\]/, "the server rejects $_")
        for '[1]', '[{"name":"a","cron":"x"}]', '[{"name":"a","everySeconds":9,"typo":1}]';
    like(outcome("queues update timed --schedules-file $file.missing"), qr/^1 .*No such file/, 'a missing file');
    is($queue->get('')->{json}{schedules}[1]{body}, "a\0b", 'the stored entry is unchanged');

    out($update, '[]');
    is(join(' ', out('queues get timed') =~ /^Schedule +(\w+)/mg), 'weekly', '[] removes the others');

    $endpoint->on('*', { body => encode_json({ schedules => [
        { name => 'a', overridden => \1, nextRunAt => undef }, { name => 'b', nextRunAt => undef },
        { name => 'c', overdueSince => 'noon' }] }) });
    like($mock->ok(qw/queues get q/)->{out}, qr/ a: .*does not run.*\n.* b: .*doctor\n.* c: .*overdue since noon/,
         'schedules that do not run');
};

subtest 'priorities' => sub {
    create($_, '--priorities on') for qw/ranked imported sent/;
    like(out('queues get ranked'), qr/^Priorities +on$/m, 'the setting');

    out('send ranked low');
    out('send ranked --lines --priority 3', "middle\n");
    out('send ranked --jsonl', '{"body":"high","priority":5,"attributes":{"ezgh.priority":"1"}}');
    out('send ranked top --priority 9');
    like(out('messages search ranked top'), qr/\A(?!.*ezgh).*^Priority +9$/ms, 'a message shows it');

    my $export = out('messages export ranked');

    like(outcome("$_ --quiet", $export), qr/\A0 \z/, $_) for 'messages import imported', 'send sent --jsonl';

    for my $name (qw/ranked imported sent/) {
        is(join(' ', out("drain $name") =~ /^(?:Priority|Body) +(\w+)/mg), '9 top 5 high 3 middle low', $name);
    }

    like(outcome('send unique --jsonl', $export), qr/^0 .*no priority is sent/, 'a queue without the setting');
    like(outcome('send unique x --priority 1'), qr/^2 .*priorities/, 'rejects the flag');
    like(outcome('send ranked x --priority 10'), qr/^2 .*--priority 10: expected 0 to 9/, 'the range');
    like(outcome('send ranked --jsonl --priority 1', $export), qr/^2 .*--priority/, 'not with --jsonl');
};

subtest 'progress' => sub {
    my $queue = create('slow', '');
    my ($id) = $queue->send('job');
    my $report = 'change-visibility -t 1h ' . ($queue->receive)[0]{receiptHandle};

    out("$report --progress 40");
    like(outcome("$report --progress $_"), qr/^2 .*progress/, "--progress $_") for 101, '5 --reason x';
    like(out($_), qr/^Progress +40%$/m, 'is shown') for "messages get slow $id", 'peek slow -s running';
    like(out('queues get slow'), qr/^$id .* 40% done/m, 'also in a row');
    like(outcome("$_ --quiet", out('messages export slow')), qr/\A0 \z/, "$_ skips it")
        for 'messages import unique', 'send unique --jsonl';
    like(outcome($_), qr/^2 .*finishedRetentionSeconds/, 'the queue keeps no finished jobs')
        for "messages get slow $id --wait 1m", 'peek slow -s finished';
};

subtest 'finished jobs' => sub {
    my $queue = create('kept', '--finished-retention 1d --dead-letter-queue dead --max-receive-count 1');
    my ($text, $binary, $failed) = $queue->send(qw/text binary failed/);
    my @jobs = $queue->drain;
    my $reply = sub {
        expect($server->client->post('/v1/receipts/reply',
            { entries => [{ receiptHandle => shift(@jobs)->{receiptHandle}, @_ }] }), 200);
    };

    like(out('queues get kept'), qr/^Finished retention +1d$/m, 'the setting');
    like(outcome("messages get kept $text --wait 1s"), qr/^1 .*\(running\).*has not finished/s, 'a timeout');
    like(outcome("messages get kept $text --wait 0 --raw"), qr/^1 queuectl: /, 'prints no body as a result');

    my @waiters = map { $cli->start(qw/messages get kept --wait 1h --verbose/, $text) } 1 .. 2;

    wait_for { 2 == grep { $cli->err($_) =~ /waitSeconds=20/ } @waiters };
    is($cli->end($waiters[0], 'INT')->{signal}, 2, 'Ctrl-C ends a wait');
    $reply->(status => 201, headers => { 'Content-Type' => 'text/plain' }, body => "42\e");
    like($cli->end($waiters[1])->{out},
         qr{^State +acknowledged\n.*^Finished .*^Reply +201\n +Header +Content-Type: text/plain\n +Body +42\\u001b$}ms,
         'so does a reply');
    is(out("messages get kept $text --raw"), "42\e\n", '--raw');

    $reply->(status => 200, body => '/wA=', bodyEncoding => 'base64');
    is(out("messages get kept $binary --raw"), "\xff\0\n", 'decodes a binary reply');

    $queue->dead_letter('broken', @jobs);
    like(out("messages get kept $failed --wait 1m"), qr/^State +deadLettered\n.*^Last error +worker: broken$/ms,
         'a dead letter');
    like(outcome("messages get kept $failed --raw"), qr/^1 .*without a reply/, 'has no result');

    my $list = out(outcome('peek kept') =~ /for finished jobs: queuectl (.*)/);

    is_deeply([$list =~ /^Message +(\S+)/mg], [$failed, $binary, $text], 'peek lists the newest first');
    unlike($list, qr/Body/, 'without bodies');
    like(outcome($_), qr/^2 /, $_)
        for 'peek kept -s finished --raw', 'messages export kept -s finished', 'messages get kept --job-key a -w 1';

    my (undef, $screen) = $cli->terminal({ stdin => "n\n" }, qw/queues update kept --finished-retention 0/);

    like($screen, qr/Remove those records.*cancelled/s, 'a shorter retention asks on a terminal');
    is(out('peek kept -s finished'), $list, 'and "n" keeps the records');
    unlike(outcome('queues update kept --finished-retention 2d'), qr/warning/, 'a longer one does not warn');
    like(outcome('queues update kept --finished-retention 30'), qr/^0 .*over 30s ago/s, 'a script gets a warning');

    $endpoint->on('*', { body => '{"state":"visible"}' }, { body => '{"state":"deleted","finishedAt":"now"}' });
    is($mock->ok(qw/messages get kept --wait 1h --json/, $text)->{json}[0]{state}, 'deleted',
         'a wait that the server ends early is repeated');
};

$server->finish;
done_testing;
