#!/usr/bin/perl

# queuectl with unique jobs, schedules, priorities, progress, finished jobs, names and workers.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use JSON::XS 'encode_json';
use POSIX 'strftime';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Cli;
use NgxQueues::Endpoint;
use NgxQueues::Process 'spurt';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $server = NgxQueues::Server->new(
    keys => [sha256_hex('qk_no_peek') . ' no-peek queues.get o/p/*'],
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

subtest 'a get by key names a redriven job' => sub {
    my $dead = create('bills-dead', '');
    my $queue = create('bills', '--dead-letter-queue bills-dead --max-receive-count 5');
    my ($id) = out('send bills x --job-key k') =~ /^sent (\S+)$/;

    $queue->dead_letter('declined', $queue->receive);
    $dead->post('/redrive', {});
    like(outcome('messages get bills --job-key k'), qr/^3 queuectl: .*was redriven; .* get bills $id$/s, 'with its id');

    my ($next) = out('send bills y --job-key k') =~ /^sent (\S+)$/;

    $queue->fail(0, 'busy', grep { $_->{messageId} eq $id } $queue->drain);
    like(outcome('messages get bills --job-key k'), qr/\A(?!.*redriven).*is running; .* get bills $next$/s, 'unless another runs');
};

subtest 'keepUnfinished' => sub {
    my $queue = create('unique', '');
    my $send = 'send unique x --job-key sync --if-exists keepUnfinished';
    my ($id) = out($send) =~ /^sent (\S+)$/;
    my @running = $queue->receive;

    is(out($send), "sent $id (duplicate)\n", 'a running job holds its key');
    like(outcome('messages get unique --job-key sync'), qr/^3 queuectl: .*is running; .* get unique $id$/s,
         'a get by key names it');
    unlike(outcome('messages get unique --job-key syn'), qr/running/, 'but not for another key');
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
    like(outcome($update, '[{"name":"leap","cron":"@daily","partial":true}]'), qr/^2 .*get the queue/,
         'or a partial one');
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

subtest 'the running time' => sub {
    for my $case ([7, 1, 'running for 7h'], [3, 2, 'first started 3h\w* ago'], [-1, 1, 'running for 0s']) {
        my ($hours, $receives, $expected) = @$case;

        $endpoint->on('*', { body => encode_json({ nextPageToken => undef, messages => [{
            body => 'x', sentAt => '2020-01-01T00:00:00Z', receiveCount => $receives,
            firstReceivedAt => strftime('%FT%TZ', gmtime(time - 3600 * $hours - 60)) }] }) });
        like($mock->ok({ env => { TZ => 'JST-9' } }, qw/peek q --state running/)->{out},
             qr/^Activity +$expected/m, $expected);
    }

    my $queue = create('hung', '');

    $queue->send('x');

    my ($job) = $queue->receive;

    like(out($_), qr/ running for \d\w+$/m, $_) for 'queues get hung', 'peek hung --state running';
    unlike(out("peek hung --state running $_"), qr/running/, "not with $_") for qw/--json --raw/;
    $queue->fail(0, 'down', $job);
    unlike(out('queues get hung'), qr/running for|first started/, 'not between attempts');
    $queue->receive;
    like(out('queues get hung'), qr/ first started \w+ ago, worker: down$/m, 'a retry keeps its reason');
};

subtest 'a postponed job' => sub {
    my $queue = create('postponed', '');
    my $label = 'postponed, or released without a reason';

    $queue->send('x');
    $server->client->post('/v1/receipts/visibility', { entries => [{
        receiptHandle => ($queue->receive)[0]{receiptHandle}, visibilityTimeoutSeconds => 3600, attempted => \0 }] });
    $queue->send('new');

    like(out($_), qr/  \(?$label\)?$/m, $_)
        for 'queues get postponed', map { "$_ postponed --state retrying" } 'peek', 'messages reasons';
    like(out('messages reasons postponed'), qr/the waiting jobs were $label/, 'among other jobs');
    like(out('messages reasons postponed --json'), qr/"reason":""/, 'the JSON has no label');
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

    like($screen, qr/removes all records of finished jobs\..*cancelled/s, 'a shorter retention asks on a terminal');
    is(out('peek kept -s finished'), $list, 'and "n" keeps the records');
    unlike(outcome('queues update kept --finished-retention 2d'), qr/warning/, 'a longer one does not warn');
    like(outcome('queues update kept --finished-retention 30'), qr/^2 .*older than 30s.*pass --yes/s, 'a script needs --yes');
    is(out('peek kept -s finished'), $list, 'and keeps the records without it');
    like(outcome('queues update kept --finished-retention 30 --yes'), qr/^0 /, '--yes');

    $endpoint->on('*', { body => '{"state":"visible"}' }, { body => '{"state":"deleted","finishedAt":"now"}' });
    is($mock->ok(qw/messages get kept --wait 1h --json/, $text)->{json}[0]{state}, 'deleted',
         'a wait that the server ends early is repeated');
};

subtest 'names, stacks and bodies' => sub {
    my $queue = create('named', '--finished-retention 1d');
    my ($hostile, $shown) = ("<b>%s\e[2J", qr/<b>%s\\u001b\[2J/);

    out('send named ann --job-name welcome -a shop=7');
    is_deeply($cli->ok(qw/receive named --ack --json/)->{json}[0]{attributes},
              { 'job.name' => 'welcome', shop => 7 }, '--job-name');
    like(outcome("send named $_"), qr/^2 .*--job-name/, $_)
        for 'x --job-name=', 'x --job-name a -a job.name=b', '--jsonl --job-name a';
    like(outcome('messages search named ann'), qr/add --state finished/, 'a search points to finished jobs');
    like(outcome('messages search named ann -s finished'), qr/^0 .*1 finished job has no body.*finishedBodies/s,
         'and says what it cannot find');
    like(out('queues update named --finished-bodies on'), qr/^Finished bodies +on$/m, 'the setting');

    my ($id) = out("send named $hostile --job-name $hostile --job-key k") =~ /^sent (\S+)$/;

    like(out('queues get named'), qr/^$id .* $shown: $shown /m, 'a row has the name, as text');
    expect($server->client->post('/v1/receipts/visibility', { entries => [{
        receiptHandle => ($queue->receive)[0]{receiptHandle}, visibilityTimeoutSeconds => 3600,
        reason => 'broken', stack => "at $hostile\nat main" }] }), 200);
    like(out("messages get named $id"), qr/^Stack +at $shown\n +at main$/m, 'the stack, as text');
    like(outcome('messages get named --job-key k'), qr/^3 .*is retrying; .* $id$/s, 'the key names its retry');
    like(outcome("$_ --quiet", out("messages get named $id --json")), qr/\A0 (?!.*stack)/s, "$_ skips the stack")
        for 'messages import unique', 'send unique --jsonl';

    my $no_peek = { env => { QUEUES_KEY => 'qk_no_peek' } };
    my $overview = $cli->ok($no_peek, qw/queues get named/);

    unlike($overview->{out} . $overview->{err}, qr/<b>|permission/, 'a key that cannot peek gets no rows');
    is($cli->run($no_peek, split)->{status}, 4, 'and no stack or body')
        for "messages get named $id", 'messages search named b -s finished';

    out('messages run-now named');
    $queue->ack($queue->receive);
    like(out('messages search named <b> -s finished --newest'), qr/^Duration +\d+\.\d{3}s\n.*^Body +$shown$/ms,
         'a finished job has its duration and body');
    like(outcome('messages delete named --match b -s finished --yes'), qr/^2 /, 'but cannot be deleted');
};

subtest 'workers and extra runs' => sub {
    my $queue = create('extra', '--priorities on');

    like(outcome('queues workers extra'), qr/^0 queuectl: No worker has checked in/, 'no workers');
    expect($queue->post('/workers', { workerId => 'a', name => '<b>%s', running => 2, concurrency => 5 }), 200);
    like(out('queues workers extra'), qr/^<b>%s +2 +5 +\S+Z +\S+Z$/m, 'a worker');
    is($cli->ok(qw/queues workers extra --json/)->{json}[0]{workerId}, 'a', '--json');
    $endpoint->on('*', { body => encode_json({ workers => [{ name => "\e[2J", running => 0, concurrency => 1 }] }) });
    like($mock->ok(qw/queues workers extra/)->{out}, qr/^\\u001b\[2J +0 +1 /m, 'its name stays text');

    out('queues update extra --schedules-file -', '[{"name":"sync","cron":"0 9 29 2 *","overlap":"skip","priority":3}]');

    my ($id) = out('queues run-schedule extra sync') =~ /^sent (\S+)$/;

    like(out('queues get extra'), qr/^$id .* sync: .*^Schedule .*last job $id, priority 3/ms, 'an extra run');
    like(out('queues run-schedule extra sync'), qr/^skipped: .*$id/, 'does not overlap');
    ok($cli->ok(qw/queues run-schedule extra sync --json/)->{json}[0]{duplicate}, '--json');
    like(outcome('queues run-schedule extra typo'), qr/^3 .*schedule_not_found/, 'an unknown schedule');

    $endpoint->on('*', { status => 404, body => '{"error":"not_found","message":"No API operation matches this path."}' });

    for my $command ('queues workers extra', 'queues run-schedule extra sync') {
        my $result = $mock->run(split ' ', $command);

        like("$result->{status} $result->{err}", qr/\A3 .*No API operation matches.*\n.*location/,
             "$command names the cause of a 404");
    }
};

$server->finish;
done_testing;
