#!/usr/bin/perl

# Deduplication in standard queues, and Idempotency-Key on sends.

use strict;
use warnings;

use Digest::SHA qw/hmac_sha256_hex sha256_hex/;
use File::Temp;
use POSIX 'strftime';
use Test::More;

use NgxQueues::Burst;
use NgxQueues::Calls;
use NgxQueues::Cli;
use NgxQueues::Process 'spurt';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $dir = File::Temp->newdir;

spurt("$dir/secret", "secret\n");

my $other_key = 'qk_other_' . 'k' x 32;
my %options = NgxQueues::Sqs::server_options();
my $server = NgxQueues::Server->new(%options, redis => { clock => 1 },
    keys => [sha256_hex($other_key) . ' other * *'], http => <<"END",
$options{http}
queues_redis_timeout 60s;
queues_project_limit o/small memory=200k;
queues_signature github github secret_file=$dir/secret;
queues_queue o/p/inbox deduplication_window=24h;
queues_queue o/p/bodies deduplication_window=1h content_deduplication=on;
END
    server => <<'END');
location = /hook { queues_enqueue o/p/inbox verify=github deduplication_id=$http_x_id; }
location = /bodies { queues_auth off; queues_enqueue o/p/bodies; }
location = /later { queues_auth off; queues_enqueue o/p/bodies delay=600; }
location = /late { queues_auth off; queues_enqueue o/other/late deduplication_id=$id; set $id 1; }
END
my $client = $server->client;
my $redis = $server->redis->client;
my %names;

sub queue {
    return NgxQueues::Queue->new($server, deduplicationWindowSeconds => 600, @_);
}

sub update { return $client->request(PATCH => shift->path, { @_ }) }

# Numbers the message ids from 1 in each subtest.  A duplicate is "=N".
sub describe {
    my ($response) = @_;

    return $response->{status} if $response->{status} >= 300;

    return join ' ', map {
        my $count = keys %names;

        ($_->{duplicate} ? '=' : '') . ($names{ $_->{messageId} } //= $count + 1);
    } @{ $response->{json}{messages} // [$response->{json}] };
}

sub send_ids {
    my ($queue, @ids) = @_;

    return describe($queue->post('/messages', { messages => [
        map { { body => 'x', $_ ? (deduplicationId => $_) : () } } @ids] }));
}

sub send_key {
    my ($queue, $key, $body) = @_;

    return describe($queue->post('/messages', $body,
                                 headers => { 'Idempotency-Key' => $key }));
}

sub hashes { return map { $_[0]->key =~ s/:h:/:w:/r . ":$_" } 0, 1 }

sub stored { return $redis->call(EXISTS => hashes(@_)) }

sub advance { return $server->redis->advance(shift) }

sub scenario { %names = (); return subtest(@_) }

scenario ids => sub {
    my $queue = queue();

    is(send_ids($queue, qw/a b a 0 0/), '1 2 =1 3 4', 'within a batch');
    is(send_ids($queue, qw/b c a/), '=2 5 =1', 'across requests');
    is(send_ids(queue(), 'a'), '6', 'each queue has its own');

    my @messages = $queue->drain;

    is(join(' ', map { $names{ $_->{messageId} } } @messages), '1 2 3 4 5', 'stored once');
    $queue->ack(@messages);
    is(send_ids($queue, 'a'), '=1', 'after an ack');
    $queue->post('/purge');
    is(send_ids($queue, qw/a d d/), '=1 7 =7', 'after a purge');
    is(describe($queue->post('/messages', { body => 'x', deduplicationId => 'e',
                                            delaySeconds => 900 })), '8', 'a delay');
    is(send_ids($queue, 'e') . ' ' . $queue->counts, '=8 1 0 1', 'is applied once');
    $client->delete($queue->path);
    is(stored($queue), 0, 'deleted with the queue');
};

scenario deliverAt => sub {
    my $queue = queue(retentionSeconds => 7200);
    my ($soon, $late) = map { strftime('%Y-%m-%dT%H:%M:%SZ', gmtime time + $_) } 3600, 9000;
    my $send = sub { return describe($queue->post('/messages', { body => 'x', @_ })) };

    is($send->(deliverAt => $late, deduplicationId => 'a'), 400, 'beyond the retention');
    is(join(' ', map { $send->(deliverAt => $soon, deduplicationId => 'a') } 1, 2),
       '1 =1', 'with an id');
    is(join(' ', map { send_key($queue, 'k', qq({"body":"x","deliverAt":"$soon"})) } 1, 2),
       '2 =2', 'with an Idempotency-Key');
    is(join(' ', map { describe($queue->post("/messages?delaySeconds=$_", { body => 'x' },
                                             headers => { 'Idempotency-Key' => 'l' })) }
                 600, 3600, 600), '3 409 =3', 'a key that is reused with another delay');
    is(send_key($queue, 'k', qq({"body":"x","deliverAt":"$late"})), 409, 'or another due time');
    update($queue, contentBasedDeduplication => \1);
    is(join(' ', map { $send->(deliverAt => $soon) } 1, 2), '4 =4', 'by content');
    is($queue->counts, '0 0 4', 'each is scheduled once');
};

scenario 'Idempotency-Slot' => sub {
    my $queue = queue();
    my $send = sub {
        my ($key, %with) = @_;

        return describe($queue->post('/messages' . ($with{query} // ''), $with{body} // '{"body":"x"}',
            headers => { 'Idempotency-Key' => $key, 'Idempotency-Slot' => $with{slot} // 's',
                         Authorization => 'Bearer ' . ($with{api_key} // $server->key) }));
    };
    my $mixed = '{"messages":[{"body":"x","deduplicationId":"d"},{"body":"x","key":"k","ifExists":"keep"},{"body":"x"}]}';

    is(join(' ', map { $send->($_) } qw/a a b b a/), '1 =1 2 =2 3', 'remembers its latest send');
    is(join(' ', $send->(c => slot => 't'), $send->(a => api_key => $other_key), $send->('a')),
       '4 5 =3', 'apart from other slots and principals');
    is(join(' ', $send->(c => body => '{"body":"x","priority":1}'), $send->('a')), '400 =3', 'and rejected sends');
    is($send->(a => query => '?delaySeconds=5'), 6, "the query's delay counts");
    is(join(', ', map { $send->($_, body => $mixed) } qw/a b b/), '7 8 9, =7 =8 10, =7 =8 =10', 'ids and keys apply');
    $queue->post('/purge');
    is($send->(b => body => $mixed), '=7 =8 =10', 'after a purge');

    advance(400);
    $send->('d');
    advance(400);
    is(join(' ', $send->(d => slot => 't'), map { $send->($_) } qw/d e e/), '12 =11 13 =13', 'across both hashes');
    advance(601);
    is($send->('e'), 14, 'until the window ends');
    update($queue, contentBasedDeduplication => \1);
    is(join(' ', map { $send->($_) } qw/f g/), '15 =15', 'the content applies');

    $queue = NgxQueues::Queue->new($server, kind => 'fifo');
    is(join(' ', map { $send->($_, body => '{"body":"x","groupId":"g"}') } qw/a b a/), '16 17 =16',
       'a FIFO queue remembers every send');
};

scenario 'the window' => sub {
    my $queue = queue();

    send_ids($queue, 'a');
    advance(400);
    is(send_ids($queue, qw/a b/), '=1 2', 'within it');
    advance(201);
    is(send_ids($queue, qw/a b/), '3 =2', 'a duplicate does not extend it');
    is(send_ids($queue, qw/a b/) . ' ' . stored($queue), '=3 =2 2', 'in two hashes');
    advance(601);
    is(send_ids($queue, 'c'), '4', 'the first hash is reused');
    ok(!$redis->call(HEXISTS => (hashes($queue))[0], 'db'), 'without its records');
    advance(300);
    update($queue, deduplicationWindowSeconds => 86_400);
    advance(80_000);
    is(send_ids($queue, 'c'), '=4', 'raised');
    update($queue, deduplicationWindowSeconds => 600);
    ok((wait_for { !stored($queue) }), 'lowered: maintenance drops the records');
    is(send_ids($queue, 'c'), '5', 'and the id is new');
    advance(-7200);
    is(send_ids($queue, 'd') . ' ' . send_ids($queue, 'd'), '6 =6', 'the clock went back');
    advance(7200);
    update($queue, deduplicationWindowSeconds => 0);
    is(send_ids($queue, 'd'), 400, 'removed');

    my $short = queue(deduplicationWindowSeconds => 1);

    send_ids($short, 'a');
    ok((wait_for { !stored($short) }), 'an idle queue drops its records');
};

scenario 'settings' => sub {
    my $field = sub { return "$_[0]{status} $_[0]{json}{field}" };
    my $create = sub { return $field->($client->post($_[0]->path =~ s{/[^/]+$}{}r,
                                                     { name => 'new', @_[1 .. $#_] })) };
    my $queue = queue(contentBasedDeduplication => \1);

    is($create->($queue, kind => 'fifo', deduplicationWindowSeconds => 1),
       '400 deduplicationWindowSeconds', 'no window in a new FIFO queue');
    is($field->(update(queue(kind => 'fifo', deduplicationWindowSeconds => 0),
                       deduplicationWindowSeconds => 1)),
       '400 deduplicationWindowSeconds', 'or an existing one');
    is($field->(update($queue, deduplicationWindowSeconds => 0)),
       '400 contentBasedDeduplication', 'content needs its window');
    is(update($queue, deduplicationWindowSeconds => 0,
              contentBasedDeduplication => \0)->{status}, 200, 'both go together');
};

scenario 'rejected sends' => sub {
    my $queue = queue(maxBacklog => 2, maxMessageBytes => 1024);

    is(describe($queue->post('/messages', { body => 'x' x 1025, deduplicationId => 'a' })),
       400, 'too large');
    is(send_ids($queue, qw/a a b/), '1 =1 2', 'duplicates take no room');
    is(send_ids($queue, qw/b a/), '=2 =1', 'and succeed in a full queue');
    is(send_ids($queue, qw/a c/), 429, 'but not with a new message');
    $queue->ack($queue->drain);
    is(send_ids($queue, 'c'), '3', 'which is no duplicate later');
};

scenario 'memory' => sub {
    my $queue = queue(project => 'o/small');
    my ($serial, $result) = (0, '');

    while ($result ne '429' && $serial < 5000) {
        $result = send_ids($queue, map { sprintf '%0128d', ++$serial } 1 .. 10);
        $queue->post('/purge');
    }

    is($result, 429, 'records alone fill a project');
    cmp_ok($queue->get->{json}{counts}{approximateBytes}, '>', 100_000, 'and are counted');
    is(send_ids($queue, sprintf '%0128d', 1), '=1', 'a duplicate still succeeds');
};

scenario 'content' => sub {
    my $queue = queue(contentBasedDeduplication => \1, maxBacklog => 7);
    my $send = sub { return describe($queue->post('/messages', @_)) };

    is($send->({ body => "a\n" }), '1', 'a body');
    is($send->('{"body":"\u0061\u000a","attributes":{"a":"b"}}'), '=1', 'other escapes');
    is($send->({ body => "a\n", delaySeconds => 5 }), '=1', 'with a delay');
    is($send->({ body => "a\n", deduplicationId => 'a' }), '2', 'an id wins');
    is(send_key($queue, 'k', { body => "a\n" }), '=1', 'a key does not');
    is($send->('{"messages":[{"body":"\ud800"},{"body":"\ud801"},{"body":"\ud800"}]}'),
       '3 4 =3', 'lone surrogates');

    my $calls = NgxQueues::Calls->new($server->redis);

    is(join(' ', sort map { describe($_) =~ s/[5-7]/N/r } NgxQueues::Burst->new($server)->run(
            map { [$queue->path('/messages'), { body => $_ }] } qw/b b c d e/, "a\n")),
       '429 =1 =N N N N', 'merged sends succeed or fail alone');
    ok((grep { $_->{name} eq 'send_many' } $calls->seen), 'in a shared call');
    is($queue->counts, '7 0 0', 'the queue is full');
};

scenario 'an encoded body differs from the text of its encoding' => sub {
    my $queue = queue(contentBasedDeduplication => \1);

    is(describe($queue->post('/messages',
                             q({"messages":[{"body":"\ud800"},{"body":"\u005cud800"}]}))),
       '1 2', 'a lone surrogate');
    is(join(' ', map { describe($client->post('/bodies', $_)) } "\xfd", '/Q=='),
       '3 4', 'base64');
};

for my $kind (qw/standard fifo/) {
    scenario "Idempotency-Key: $kind" => sub {
        my $queue = queue(kind => $kind, deduplicationWindowSeconds => 0);
        my $group = $kind eq 'fifo' ? ',"groupId":"g"' : '';
        my $one = qq({"body":"x"$group});
        my $two = qq({"messages":[$one,$one]});

        is(join(' ', map { send_key($queue, @$_) } ([k => $one]) x 2, ([b => $two]) x 2),
           '1 =1 2 3 =2 =3', 'a repeated request');
        is(join(' ', map { send_key($queue, $_, "$one ") } qw/k c/), '409 4', 'another body needs its own key');
        is(join(' ', map { send_key($queue, 'k' x 300, $one) } 1, 2), '5 =5', 'another key');
        is($queue->counts, '5 0 0', 'stored once');

        if ($kind eq 'fifo') {
            update($queue, contentBasedDeduplication => \1);
            is(describe($queue->post('/messages', $one)) . ' ' . send_key($queue, 'l', $one),
               '6 =6', 'content wins');
        } else {
            advance(250);
            is(send_key($queue, 'k', $one), '=1', 'without a window');
            advance(51);
            is(send_key($queue, 'k', $one), '6', 'for 5 minutes');
            update($queue, deduplicationWindowSeconds => 3600);
            advance(3000);
            is(send_key($queue, 'k', $one), '=6', 'or for the window');
        }

        is(join(' ', map { send_key($queue, $_, qq({"body":"$_","deduplicationId":"a"$group})) }
                     qw/m n/), '7 =7', 'an id wins');
    };
}

scenario 'concurrent nodes' => sub {
    my $node = NgxQueues::Server->new(node_of => $server, workers => 2);
    my $queue = queue();
    my @pending = map {
        [$_, $_->start(POST => $queue->path('/messages'), { body => 'x' }, fresh => 1,
                       headers => { 'Idempotency-Key' => 'k' })]
    } ($client, $node->client) x 10;

    is(join(' ', sort map { describe($_->[0]->wait_all([$_->[1]], 60)) } @pending),
       '1' . ' =1' x 19, 'one send wins');
    $node->finish;
};

scenario queues_enqueue => sub {
    my $hook = sub {
        my ($secret, %headers) = @_;

        return describe($client->post('/hook', 'x', headers => { %headers,
            'X-Hub-Signature-256' => 'sha256=' . hmac_sha256_hex('x', $secret) }));
    };

    is($hook->('wrong', 'X-Id' => 'a'), 401, 'a forged request');
    is(join(' ', map { $hook->('secret', 'X-Id' => $_) } qw/a a b/), '1 =1 2',
       'does not use up its id');
    is(join(' ', map { $hook->('secret', 'Idempotency-Key' => 'k') } 1, 2), '3 4',
       "a sender's Idempotency-Key is for the application");
    is(join(' ', map { describe($client->post('/bodies', $_)) } "\xff", "\xfe", "\xff"),
       '5 6 =5', 'by content');
    is(join(' ', map { describe($client->post('/later', $_)) } "\xff", 'y', 'y'),
       '=5 7 =7', 'with a delay');

    my $late = queue(project => 'o/other', name => 'late', deduplicationWindowSeconds => 0);

    is(describe($client->post('/late', 'x')), 503, 'a queue without a window');
    like($server->error_log, qr/it has no deduplication window/, 'is logged');
    update($late, deduplicationWindowSeconds => 60);
    is(describe($client->post('/late', 'x')), '8', 'until it has one');
};

scenario 'SQS and queuectl' => sub {
    my $sqs = NgxQueues::Sqs->new($server);
    my $cli = NgxQueues::Cli->new(server => $server);
    my @queue = $sqs->queue('sqs');
    my @send = (SendMessage => @queue, MessageBody => 'x');
    my @with_id = (@send, MessageDeduplicationId => 'a');
    my $send = sub { return describe({ status => 200, json => { messageId => $sqs->call(@_)->{MessageId} } }) };

    is($sqs->error(@with_id), 'InvalidParameterValue', 'an id needs a window');
    $cli->ok(qw/queues update sqs --deduplication-window 1h --content-based-deduplication on/);
    like($cli->ok(qw/queues get sqs/)->{out}, qr/Deduplication window +1h/, 'queuectl sets it');
    is(join(' ', map { $send->(@$_) } \@with_id, \@send, \@with_id, \@send), '1 2 1 2',
       'by id and by content');
    like($cli->ok(qw/send sqs y --deduplication-id a --json/)->{out}, qr/"duplicate":true/,
         'ids are shared with the Queues API');
    $sqs->call(PurgeQueue => @queue);
    is($send->(@with_id), '3', 'PurgeQueue clears them');
    is($sqs->error(SetQueueAttributes => @$_), 'InvalidAttributeValue', 'an invalid window')
        for [@queue, Attributes => { DeduplicationWindowSeconds => '0' }],
            [$sqs->queue('sqs.fifo', FifoQueue => 'true'),
             Attributes => { DeduplicationWindowSeconds => '1' }];
};

$server->finish;

done_testing;
