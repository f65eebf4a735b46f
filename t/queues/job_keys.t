#!/usr/bin/perl

# Job keys: replace, keep, get and delete.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Messages qw/bodies peek_all/;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Stored qw/files/;

my $dir = temp_dir() . '/backlog';
my %secrets = map { $_ => 'qk_' . substr(sha256_hex($_), 0, 32) } qw/sender replacer/;
my $server = NgxQueues::Server->new(
    workers => 2,
    http => "queues_backlog_path $dir min_free=0; queues_backlog o/disk disk after=0;"
            . 'queues_backlog o/swapped disk after=0; queues_backlog o/compress compress after=0;',
    server => 'location = /sqs { queues_sqs_api o/p; queues_auth off; }',
    keys => [sha256_hex($secrets{sender}) . ' sender queues.messages.send *',
             sha256_hex($secrets{replacer})
             . ' replacer queues.messages.send,queues.messages.delete o/p/own*']);
my $client = $server->client;

sub queue { return NgxQueues::Queue->new($server, @_) }
sub job { return { body => shift, key => 'k', @_ } }
sub keep { return job(shift, ifExists => 'keep', @_) }
sub sent { return @{ shift->post('/messages', { messages => [@_] })->{json}{messages} } }
sub by_key { return @{ $_[0]->get('/messages?key=' . ($_[1] // 'k'))->{json}{messages} } }
sub cancel { return shift->post('/messages/delete', { keys => [@_] })->{json} }
sub outcome { return "$_[0]{status} " . ($_[0]{json}{field} // '-') }

sub marks {
    return join ' ', map { $_->{replaced} ? 'replaced' : $_->{duplicate} ? 'duplicate' : 'new' } @_;
}

subtest 'replace and keep' => sub {
    my $queue = queue();
    my @sent = map { sent($queue, $_) }
        job('a', delaySeconds => 3600), job('b', delaySeconds => 7200, attributes => { n => '1' }),
        keep('c');
    my ($waiting) = by_key($queue);

    is(marks(@sent), 'new replaced duplicate', 'the outcomes');
    isnt($sent[1]{messageId}, $sent[0]{messageId}, 'a replacement has a new id');
    is("$sent[2]{messageId} $waiting->{messageId}", "$sent[1]{messageId} $sent[1]{messageId}",
       'which keep and a get return');
    is_deeply($waiting->{attributes}, { 'ezgh.key' => 'k', n => '1' }, 'the attributes');
    ok($waiting->{deliverAt}, 'the due time');
    is($queue->get("/messages/$sent[0]{messageId}")->{status}, 404, 'the first is gone');
    is(marks(sent($queue, job('d'))) . ' ' . $queue->counts, 'replaced 1 0 0',
       'without a delay, it is visible');
    is($queue->get('')->{json}{totals}{acknowledged}, 0, 'nothing counts as acknowledged');

    @sent = sent($queue, job('e'), { body => 'plain' }, keep('f'), job('g'), keep('h', key => 'j'));
    is(marks(@sent), 'replaced new duplicate replaced new', 'a batch applies in order');
    is($sent[2]{messageId}, $sent[0]{messageId}, 'and keeps its own message');
    is(join(' ', sort split / /, bodies($queue->drain)), 'g h plain', 'the rest is delivered');

    my $odd = qq{ "ezgh.groupId":"\\ +&%};

    sent($queue, job('odd', key => $odd));
    is_deeply([map { $_->{attributes} } by_key($queue, $odd =~ s/(.)/sprintf '%%%02x', ord $1/ger)],
              [{ 'ezgh.key' => $odd }], 'any printable key');
};

subtest 'the first receive frees the key' => sub {
    my $queue = queue();

    sent($queue, job('a'));

    my ($running) = $queue->receive;

    is(bodies(by_key($queue)), '', 'a get finds nothing');
    is_deeply(cancel($queue, 'k')->{failed},
              [{ key => 'k', error => 'message_already_received', messageId => $running->{messageId} }],
              'a delete says why');
    $queue->postpone(600, $running);
    like((by_key($queue))[0]{nextAttemptAt}, qr/Z\z/, 'an unused attempt restores it');
    is(marks(sent($queue, keep('b'), job('c'))), 'duplicate replaced', 'for sends too');
    is($queue->counts, '1 0 0', 'and its wait ends');

    my ($retry) = $queue->receive;

    $queue->fail(600, 'no', $retry);
    is(marks(sent($queue, keep('d'))) . ' ' . $queue->counts, 'new 1 1 0',
       'a waiting retry does not hold it');
    is_deeply(cancel($queue, qw/k other k/),
              { deleted => 1, remaining => 0, failed => [
                  { key => 'k', error => 'message_already_received', messageId => $retry->{messageId} },
                  { key => 'other', error => 'message_not_found' }] },
              'a delete names the retry');
    is($queue->counts, '0 1 0', 'and leaves it');
    sent($queue, job('e'));
    $queue->post('/purge');
    is(marks(sent($queue, keep('f'))), 'new', 'a purge frees it');
};

subtest 'bad input changes nothing' => sub {
    my $queue = queue(maxMessageBytes => 1024, retentionSeconds => 345_600);
    my $fifo = queue(kind => 'fifo');

    sent($queue, job('a'));

    is(outcome($queue->post('/messages', job('b', @{ $_->[1] }))), "400 $_->[0]", "$_->[0]: @{ $_->[1] }")
        for (map { [key => [key => $_]] } '', 'x' x 129, "a\n", "\x{e9}", 7),
            [key => [deduplicationId => 'd']], [ifExists => [ifExists => 'skip']],
            [ifExists => [ifExists => 1]], [body => [body => 'x' x 1025]],
            [delaySeconds => [delaySeconds => 400_000]], [groupId => [groupId => 'g']];
    is(outcome($queue->post('/messages', { body => 'b', ifExists => 'keep' })), '400 ifExists',
       'ifExists alone');
    is(outcome($queue->post('/messages', { key => 'k', messages => [{ body => 'b' }] })), '400 key',
       'a key for a whole batch');
    is(outcome($queue->get("/messages?$_")), '400 key', $_) for 'key=', 'key=k&state=delayed';
    like(outcome($queue->post('/messages/delete', $_)), qr/^400 keys/, 'a delete')
        for (map { { keys => $_ } } [], ['k', ''], ['k', undef], [('k') x 101], 'k'),
            { keys => ['k'], messageIds => [] };
    is(bodies(by_key($queue)), 'a', 'the job stays');

    is(outcome($fifo->post('/messages', job('a', @$_))), '400 key', 'FIFO: a send')
        for [], [groupId => 'g'];
    is(outcome($fifo->get('/messages?key=k')), '400 key', 'FIFO: a get');
    is(outcome($fifo->post('/messages/delete', { keys => ['k'] })), '400 keys', 'FIFO: a delete');
};

subtest 'a replacement needs the permission to delete' => sub {
    my ($own, $other) = (queue(name => 'own'), queue());

    for my $by_id (0, 1) {
        my $status = sub {
            my ($secret, $queue, $job) = @_;
            my $ref = $by_id ? $queue->is('queue') : $queue->name;

            return $server->client(key => $secrets{$secret})
                ->post("/v1/organizations/o/projects/p/queues/$ref/messages", $job)->{status};
        };

        is(join(' ', $status->(sender => $own, job('a')), $status->(sender => $own, keep('b')),
                     $status->(replacer => $own, job("c$by_id")), $status->(replacer => $other, job('d'))),
           '403 201 201 403', $by_id ? 'by id' : 'by name');
        is(bodies(peek_all($own)), "c$by_id", 'one message');
    }
};

subtest 'with deduplication' => sub {
    my $queue = queue(deduplicationWindowSeconds => 300, contentBasedDeduplication => \1);
    my $once = sub {
        @{ $queue->post('/messages', $_[0], headers => { 'Idempotency-Key' => $_[0]{body} })->{json}{messages} };
    };

    is(marks(sent($queue, job('a'), job('a'), { body => 'a' }, { body => 'a' })),
       'new replaced new duplicate', 'the content of a keyed message does not count');
    is(marks($once->(job('b')), sent($queue, job('c')), $once->(job('b'))),
       'replaced replaced duplicate', 'a repeated Idempotency-Key');
    is(bodies(by_key($queue)), 'c', 'changes nothing');

    my ($kept) = $once->(keep('d'));

    $queue->ack($queue->drain);
    is_deeply([$once->(keep('d'))], [$kept], 'also if the kept message has left since');
};

# Returns the response to a send that replaces only the earlier message.
sub swap {
    my ($queue, $earlier, $job, @options) = @_;

    return $queue->post('/messages', { %$job, replaces => $earlier->{messageId} }, @options);
}

for ([p => {}], [p => { priorities => \1 }, priority => 3], [p => { fairGroups => \1 }, groupId => 'g'],
     [p => { maxBacklog => 1 }, ifExists => 'replace'], [compress => {}], [swapped => {}])
{
    my ($project, $settings, @fields) = @$_;

    subtest "replaces in o/$project, with the fields (@fields)" => sub {
        my $queue = queue(project => "o/$project", %$settings);
        my ($first, $later, $now, $late) = map { job($_->[0] x 2000, delaySeconds => $_->[1], @fields) }
            [a => 600], [b => 3600], [c => 0], [d => 0];
        my ($read) = sent($queue, $first);
        my ($moved) = @{ swap($queue, $read, $later)->{json}{messages} };

        is(marks($moved), 'replaced', 'the message that was read');
        is(outcome(swap($queue, $read, $late)), '409 replaces', 'but only once');
        is(scalar files("$dir/o/swapped"), 2, 'which writes no file') if $project eq 'swapped';
        is(bodies(by_key($queue)) . $queue->counts, "$later->{body}0 0 1", 'and changes nothing');

        my ($due) = @{ swap($queue, { messageId => uc $moved->{messageId} }, $now)->{json}{messages} };
        my ($running) = $queue->receive;

        is($running->{body}, $now->{body}, 'an id in upper case');
        is(outcome(swap($queue, $due, $late)), '409 replaces', 'not a received message');
        $queue->postpone(600, $running);
        is(swap($queue, $due, $late)->{status}, 201, 'unless its attempt was unused');
        is(bodies($queue->drain), $late->{body}, 'only the last one is delivered');
    };
}

subtest 'replaces needs the same key, in the same queue' => sub {
    my ($queue, $other) = (queue(), queue());
    my ($read, $neighbor) = sent($queue, job('a'), job('b', key => 'j'));

    sent($other, job('a'));
    is(outcome(swap($queue, $neighbor, job('c'))), '409 replaces', "another key's message");
    is(outcome(swap($other, $read, job('c'))), '409 replaces', "another queue's");
    cancel($queue, 'k');
    is(outcome(swap($queue, $read, job('c'))) . ' ' . $queue->counts, '409 replaces 1 0 0', 'a deleted one');
};

subtest 'replaces with an Idempotency-Key' => sub {
    for my $slot ([], ['Idempotency-Slot' => 's']) {
        my $queue = queue();
        my @once = (headers => { 'Idempotency-Key' => 'i', @$slot });
        my @read = map { sent($queue, job($_)) } qw/a b/;

        is(swap($queue, $read[0], job('c'), @once)->{status}, 409, 'a conflict');

        my @sent = map { @{ swap($queue, $read[1], job('c'), @once)->{json}{messages} } } 1, 2;

        is(marks(@sent), 'replaced duplicate', 'leaves the key unused, and a retry succeeds');
        is($sent[1]{messageId}, $sent[0]{messageId}, "with the replacement's id");
        is(swap($queue, $read[0], job('c'), @once)->{status}, 409, 'another id is no retry');
    }
};

subtest 'concurrent sends with replaces' => sub {
    my $queue = queue();
    my ($read) = sent($queue, job('a'));
    my @sends = map {
        $client->start(POST => $queue->path('/messages'), job("b$_", replaces => $read->{messageId}))
    } 1 .. 40;

    is_deeply([sort map { $_->response->{status} } @sends], [201, (409) x 39], 'one succeeds');
    is($queue->counts, '1 0 0', 'and one message remains');
};

subtest 'a full queue' => sub {
    my $queue = queue();

    sent($queue, job('a'), { body => 'b' });
    $client->patch($queue->path, { maxBacklog => 1 });
    is(marks(sent($queue, job('c'), job('d'), keep('e'))), 'replaced replaced duplicate',
       'takes replacements');
    is($queue->post('/messages', { messages => [job('f'), job('g', key => 'j')] })->{status}, 429,
       'but nothing more');
    is(bodies(by_key($queue)), 'd', 'and the earlier message stays');
};

subtest 'groups, long polls, dead letters and SQS' => sub {
    my $dead = queue();
    my $queue = queue(maxInFlightPerGroup => 1,
                      redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 1 });
    my $poll = $queue->park(maxMessages => 10);

    $queue->parked;
    sent($queue, job('a', groupId => 'g'));

    my ($running) = @{ $poll->response->{json}{messages} };

    is($running->{body}, 'a', 'a send wakes a long poll');
    is(marks(sent($queue, map { job($_, groupId => 'g') } qw/b c/)), 'new replaced', 'in a group');
    is(bodies($queue->drain), '', 'which is at its limit');
    $queue->fail(0, 'no', $running);
    $dead->post('/redrive', {});
    is(bodies(by_key($queue)), 'c', 'a redriven job does not take the key');
    is(cancel($queue, 'k')->{deleted} . ' ' . bodies($queue->drain), '1 a', 'and stays');

    $queue = queue();
    $poll = $queue->park;
    $queue->parked;
    sent($queue, job('d'));
    is(bodies(@{ $poll->response->{json}{messages} }), 'd', 'a long poll without groups');

    sent($queue, job('e'));
    like($client->get('/sqs?Action=ReceiveMessage&QueueUrl=' . $queue->name)->{body},
         qr{<Body>e</Body>}, 'SQS receives it');
};

for my $project (qw/p compress disk/) {
    subtest "import and large messages in o/$project" => sub {
        my $queue = queue(project => "o/$project");
        my $padding = ' ' . 'x' x 1000;
        my $import = sub {
            $queue->post('/messages/import', { messages => [map {
                { body => "$_->[0]$padding", attributes => { 'ezgh.key' => 'k', %{ $_->[1] // {} } } }
            } @_] });
        };
        my $shown = sub {
            join ' ', sort map { substr($_->{body}, 0, 1) . ':' . join ',', sort keys %{ $_->{attributes} } } @_;
        };

        $import->(['a'], ['b']);
        $import->(['c', { n => '1' }], ['d', { 'ezgh.traceHeader' => 't' }]);
        is($shown->(peek_all($queue)), 'a:ezgh.key b: c:n d:ezgh.traceHeader',
           'an import drops a key that is taken');
        is(marks(sent($queue, job("e$padding")), sent($queue, keep("f$padding"))),
           'replaced duplicate', 'and restores one that is free');
        is($shown->(by_key($queue)), 'e:ezgh.key', 'a get unpacks the message');
        is(scalar files("$dir/o/disk"), 2, 'a duplicate writes no file') if $project eq 'disk';
    };
}

for my $case (['o/p', 0], ['o/p', 1], ['o/compress', 0], ['o/disk', 1]) {
    my ($project, $is_fair) = @$case;

    subtest "redriven jobs count as retrying: $project" . ($is_fair ? ', in a group' : '') => sub {
        my $dead = queue(project => $project);
        my $queue = queue(project => $project, fairGroups => \$is_fair,
                          redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 });
        my ($body, $key) = ('x' x 3000, qq{k",]\\});
        my @fields = (key => $key, $is_fair ? (groupId => 'g') : ());
        my $unique = job($body, ifExists => 'keepUnfinished', @fields);
        my $holder = sub { return join ' ', map { $_->{duplicate} ? $_->{messageId} : 'none' } sent($queue, $unique) };
        my $peek = sub { return $queue->get('/messages?key=k%22%2C%5D%5C')->{json} };
        my @ids;

        for (1, 2) {
            push @ids, $queue->send($unique);
            $queue->dead_letter('no', $queue->receive);
        }

        $dead->post('/redrive', $_) for { messageIds => [$ids[0]] }, {};
        is($holder->() . ' ' . $queue->counts, "$ids[1] 2 0 0", 'keepUnfinished keeps the last');
        is($queue->get("/messages/$ids[0]")->{json}{body}, $body, 'each keeps its id');
        is_deeply($peek->(), { messages => [], redrivenMessageId => $ids[1], nextPageToken => undef }, 'a peek names it');
        is(marks(map { sent($queue, $_) } keep('a', @fields), job('b', @fields)), 'new replaced', 'the others add a job');
        is_deeply([@{ cancel($queue, $key) }{qw/deleted failed/}],
                  [1, [{ key => $key, error => 'message_already_received', messageId => $ids[1] }]], 'a cancel names it');

        my %running = map { $_->{messageId} => $_ } $queue->drain;

        is($running{ $ids[1] }{body} . $holder->(), $body . $ids[1], 'it runs');
        $queue->ack($running{ $ids[1] });
        $queue->fail(60, 'no', $running{ $ids[0] });
        is($holder->(), $ids[0], 'the other retries');
        $queue->post('/messages/delete', { messageIds => [$ids[0]] });
        is_deeply($peek->(), { messages => [], nextPageToken => undef }, 'a peek names no deleted job');
        is($holder->(), 'none', 'then the key is free');
    };
}

subtest 'an import leaves the key to the message that had it' => sub {
    my $dead = queue();
    my $source = queue(redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 });
    my $copy = queue();

    sent($source, job('dead'));
    $source->dead_letter('no', $source->receive);
    sent($source, job('failed'));
    $source->fail(0, 'no', $source->receive);
    sent($source, job('next', delaySeconds => 3600));
    $copy->post('/messages/import',
                { messages => [peek_all($dead), peek_all($source), peek_all($source, 'state=delayed')] });
    is($copy->counts . ' ' . bodies(by_key($copy)), '2 0 1 next', 'not to an earlier run');
};

subtest 'concurrent sends and receives' => sub {
    my $queue = queue();
    my @sends = map { $client->start(POST => $queue->path('/messages'), job("a$_")) } 1 .. 40;

    is(scalar(grep { !$_->response->{json}{messages}[0]{replaced} } @sends) . ' ' . $queue->counts,
       '1 1 0 0', 'one message remains');

    for my $body (map { "b$_" } 1 .. 20) {
        my $receive = $client->start(POST => $queue->path('/messages/receive'), {});

        sent($queue, job($body));

        my @got = (@{ $receive->response->{json}{messages} }, $queue->drain);

        is(scalar(grep { $_->{body} eq $body } @got), 1, "the latest body $body is delivered");
        sent($queue, job('next'));
    }
};

subtest 'repeated cancels name every received job, newest first' => sub {
    for my $project (qw{o/p o/disk o/compress}) {
        my $queue = queue(project => $project, maxInFlightPerGroup => 5);
        my @held = map { sent($queue, job('x' x 2000, groupId => 'g')); $queue->receive } 1 .. 4;

        $queue->fail(600, 'no', $held[0]);
        $queue->ack($held[1]);
        $queue->postpone(600, $held[2]);

        for my $id (map { $_->{messageId} } @held[3, 2, 0]) {
            is(cancel($queue, 'k')->{failed}[0]{messageId}, $id, "$project: the next job");
            $queue->post('/messages/delete', { messageIds => [$id] });
        }

        is(cancel($queue, 'k')->{failed}[0]{error} . ' ' . $queue->counts,
           'message_not_found 0 0 0', 'until none is left');
    }
};

subtest 'queuectl' => sub {
    my $queue = queue(name => 'cli');
    my $cli = NgxQueues::Cli->new(server => $server);
    my $run = sub { my $result = $cli->run(@_); "$result->{status} $result->{out}$result->{err}" };
    my $lines = { stdin => qq({"body":"x","key":"j"}\n{"body":"y","key":"j"}\n) };

    $run->(qw/send cli a --job-key k/);
    like($run->(qw/send cli b --job-key k/), qr/^0 sent .*replaced/, 'replace');
    like($run->(qw/send cli c --job-key k --if-exists keep/), qr/^0 .*duplicate/, 'keep');
    is($run->(qw/messages get cli --job-key k --raw/), "0 b\n", 'get');

    my ($running) = $queue->receive;

    like($run->(qw/messages get cli --job-key k/), qr/^3 .*no unreceived message/, 'not found');
    like($run->(qw/messages delete cli --job-key k --yes/),
         qr/^1 .*queuectl messages delete cli $running->{messageId}/s, 'a received message');
    $run->(qw/send cli d --job-key k/);
    like($run->(qw/messages delete cli --job-key k --job-key z --yes/),
         qr/^1 .*1 message deleted.*delete cli $running->{messageId}/s, 'also beside a deleted one');
    like($run->($lines, qw/send cli --jsonl/), qr/^0 .*add --if-exists/s, 'a line with a key warns');
    is($queue->counts, '2 1 0', 'and replaces nothing');
    $run->($lines, qw/send cli --jsonl --if-exists replace/);
    is(bodies(by_key($queue, 'j')) . ' ' . $queue->counts, 'y 3 1 0', 'unless that is asked for');
    like($run->(qw/messages delete cli --job-key j --job-key z --yes/),
         qr/^3 .*1 message deleted.*"z"/s, 'delete');
    like($run->(split / /), qr/^2 /, $_)
        for 'send cli a --if-exists keep', 'send cli a --job-key k --if-exists no',
            'send cli --lines --job-key k', 'messages delete cli --job-key k --match a',
            'messages get cli';
};

$server->finish;

done_testing;
