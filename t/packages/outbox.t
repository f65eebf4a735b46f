#!/usr/bin/perl

# The table and the relay of docs/examples/outbox. t/docs/outbox.t tests its Django
# backend, and t/soak/outbox.t tests crashes and timeouts.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use Test::More;

use NgxQueues::Outbox;
use NgxQueues::Packages '@LANGUAGES';
use NgxQueues::Process qw/reap spurt stop temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Relay;
use NgxQueues::Server;
use NgxQueues::Wait;

my $send_key = 'qk_' . 's' x 32;
my $key_file = temp_dir() . '/key';
my $server = NgxQueues::Server->new(
    workers => 2, tls => 1, keys => [sha256_hex($send_key) . ' relay queues.messages.send *'],
    server => 'client_max_body_size 100k; location ~ /queues/broken/ { return 503; }'
              . 'location /prefix/ { proxy_pass http://127.0.0.1:%%PORT%%/; }');
my $tls_url = 'https://127.0.0.1:' . $server->tls_port;
my $outbox = NgxQueues::Outbox->new($server);

sub queue { return NgxQueues::Queue->new($server, name => @_) }

sub await_error {
    my ($text) = @_;

    return ok((wait_for { $outbox->count("error LIKE '%$text%'") }), "a row stays with: $text")
           || diag($outbox->logged);
}

sub stop_ok {
    my ($pid) = @_;

    kill TERM => $pid;

    return is(reap($pid), 0, 'the relay exits on SIGTERM') || diag($outbox->logged);
}

spurt($key_file, "\xef\xbb\xbf# The relay's key\r\n$send_key\r\n");

my $relay = $outbox->relay(QUEUES_URL => "$tls_url/prefix/", QUEUES_CACERT => $server->ca,
                           QUEUES_KEY => '', QUEUES_KEY_FILE => $key_file);

subtest 'a row waits for the worker that creates its queue' => sub {
    for my $language (@LANGUAGES) {
        my $app = NgxQueues::Packages->new($server, $language, QUEUES_PROJECT => 'o/p');

        $outbox->insert($language, data => '{"order": 7}');
        await_error('queue_not_found');
        $app->call(queue => $language, {}, {});
        $app->work({}, queues => [$language]);
        is_deeply($app->await('start')->{data}, { order => 7 }, "$language runs the job");
        $app->crash;
        $outbox->drain;
    }
};

subtest 'data and options' => sub {
    my $data = qq({"z": 12345678901234567890123,\n "a": [1e400, 1.10, "\\u0000\\ud800\x{20ac}%s"]});
    my ($ranked, $fair) = (queue('ranked', priorities => \1), queue('fair', fairGroups => \1));
    my ($fifo, $keyed) = (queue('q.fifo', kind => 'fifo'), queue('keyed'));

    utf8::encode(my $bytes = $data);
    $outbox->insert('ranked', data => $bytes, options => '{"priority": 7, "attributes": {"a": "b"}}');
    $outbox->insert($_, count => 2, options => '{"groupId": "g"}') for qw/fair q.fifo/;
    $outbox->insert('keyed', count => 2, options => '{"key": "k", "ifExists": "keep", "delaySeconds": 900}');
    $outbox->drain;

    my ($message) = $ranked->receive;

    is($message->{body}, $data, 'the data is unchanged');
    is_deeply($message->{attributes}, { 'job.name' => 'job', 'ezgh.priority' => 7, a => 'b' },
              'attributes and a priority');
    is(($fair->receive)[0]{attributes}{'ezgh.groupId'}, 'g', 'a group');
    is($fifo->counts, '2 0 0', 'equal rows are two jobs in a FIFO queue');
    is($keyed->counts, '0 0 1', 'a job key and a delay');
};

subtest 'a row that was stored and then edited is not stored again' => sub {
    my $queue = queue('edited');
    my $id = '01890000-0000-7000-8000-000000000001';

    $server->client(key => $send_key)->post($queue->path('/messages'), { body => 'first' },
                                            headers => { 'Idempotency-Key' => $id });
    $outbox->insert('edited', id => $id);
    $outbox->drain;
    is(join(' ', map { $_->{body} } $queue->drain), 'first', 'and leaves the table');
};

subtest 'a row that no queue could accept fails its transaction' => sub {
    for ((map { [queue => $_] } '', '..', 'a/purge?', "a\n", 'a' x 81), [name => ''],
         [data => '1' x 1_048_577], [options => '[]'], [options => '{"body": "x"}'])
    {
        like(eval { $outbox->insert('q', @$_) } // $@, qr/violates check constraint "\w*$_->[0]/, $_->[0]);
    }
};

subtest 'failed rows block no others' => sub {
    my ($full, $open) = (queue('full', maxBacklog => 1), queue('open'));

    $outbox->insert('broken', count => 5000);
    $outbox->insert('full', count => 120, created_at => '2020-01-01');
    $outbox->insert('open', data => '1' x 1_000_000);
    $outbox->insert('open', options => $_)
        for '{"typo": 1}', '{"attributes": 1}', '{"key": "k"}', '{"messages": [{"body": "x"}]}', '{}';
    $outbox->drain(q{queue <> 'broken' AND state <> 'rejected'});

    is($open->counts, '1 0 0', 'the valid row is sent');
    await_error($_) for qw/503 queue_full 413 typo attributes queues.messages.delete/;
    is($outbox->count(q{send_at > clock_timestamp() + '1 minute'}), 0, 'all are due within a minute');
    ok((wait_for { $outbox->count(q{send_at > now() + '30 seconds'}) }), 'an old row backs off');

    $outbox->sql(q{DELETE FROM queues_outbox WHERE queue <> 'full'});
    $server->client->patch($full->{path}, { maxBacklog => 0 });
    $outbox->drain;
    is($full->counts, '120 0 0', 'the full queue gets its jobs later');
};

subtest 'a replaced key file, and a restart of PostgreSQL' => sub {
    my $queue = queue('rotated');

    unlink $key_file;
    $outbox->insert('rotated', count => 2, options => '{"key": "k"}');
    await_error('Cannot read QUEUES_KEY_FILE');
    $outbox->stop;
    spurt($key_file, $server->key);
    $outbox->start->drain;
    is($queue->counts, '1 0 0', 'the new key may replace a job');
};

stop_ok($relay);

subtest 'only status 201 deletes a row' => sub {
    my $proxy = NgxQueues::Relay->new($server);
    my $queue = queue('stepped');

    $outbox->insert('stepped', created_at => '2020-01-01');

    my $pid = $outbox->relay(QUEUES_URL => $proxy->url);

    NgxQueues::Relay::respond($proxy->take, 200, "Maintenance\0\xff\n" . $server->key);
    await_error('200 Maintenance [key]');
    is($outbox->count('send_at > now()'), 0, 'no backoff outlasts the deduplication window');
    $proxy->reject($proxy->take, 307, 'Location: ' . $server->url . "/elsewhere\r\n");
    $proxy->lose($proxy->take, 'truncated');

    my $request = $proxy->take;

    kill TERM => $pid;
    $proxy->pass($request);
    is(reap($pid), 0, 'SIGTERM lets the send finish');
    is($outbox->count, 0, 'and commits it');
    is($queue->counts, '1 0 0', 'the job is stored once');
    unlike($server->access_log, qr/elsewhere/, 'a redirect is not followed');

    $outbox->sql('DROP TABLE queues_outbox');
    $pid = $outbox->relay;
    ok((wait_for { $outbox->logged =~ /"queues_outbox" does not exist/ }), 'a relay waits for its table');
    $outbox->create_table;
    $outbox->insert('stepped');
    $outbox->drain;
    is($queue->counts, '2 0 0', 'the same row in a new table is another job');
    stop_ok($pid);
};

subtest 'no backlog delays the repetition of a send' => sub {
    my $proxy = NgxQueues::Relay->new($server);

    $outbox->insert('missing', count => 1000, state => 'rejected');
    $outbox->insert('stepped');
    $outbox->insert('missing', count => 1000);

    my $pid = $outbox->relay(QUEUES_URL => $proxy->url);
    my $attempts = 0;

    for (1 .. 102) {
        my $request = $proxy->take;
        my $is_ours = $request->{path} =~ /stepped/;

        $attempts += $is_ours;
        $proxy->reject($request, $is_ours ? 504 : 404);
    }

    cmp_ok($attempts, '>=', 2, 'it waits for at most one batch');
    stop($pid, 'KILL');
    $outbox->create_table;
};

subtest 'a queue that fails slowly blocks no other' => sub {
    my $proxy = NgxQueues::Relay->new($server);

    $outbox->insert('slow', count => 200);
    $outbox->insert('open');

    my $pid = $outbox->relay(QUEUES_URL => $proxy->url);

    # One new and one unconfirmed row each outlast the relay's pause.

    for (1, 2) {
        my $request = $proxy->take;

        sleep 1;
        $proxy->reject($request, 503);
    }

    like($proxy->take->{path}, qr/open/, 'the other queue is next');
    stop($pid, 'KILL');
    $outbox->create_table;
};

subtest 'mistakes in the environment' => sub {
    for ([QUEUES_URL => "http://u:$send_key\@127.0.0.1"], [QUEUES_PROJECT => 'p'],
         [DATABASE_URL => ''], [DATABASE_URL => "postgresql+psycopg://u:$send_key\@127.0.0.1"],
         [QUEUES_KEY_FILE => $send_key, QUEUES_KEY => ''], [QUEUES_CACERT => $key_file, QUEUES_URL => $tls_url])
    {
        is(reap($outbox->relay(@$_)), 1 << 8, "$_->[0] ends the relay");
        like($outbox->logged, qr/$_->[0].*\n\z/, 'which names it');
    }

    spurt("$key_file.wide", "\xff\xfe" . $send_key =~ s/./$&\0/gr);
    reap($outbox->relay(QUEUES_KEY_FILE => "$key_file.wide", QUEUES_KEY => ''));
    like($outbox->logged, qr/not UTF-16\n\z/, 'the error names UTF-16');

    my $pid = $outbox->relay(QUEUES_URL => $tls_url);

    $outbox->insert('open');
    await_error('CERTIFICATE_VERIFY_FAILED');
    stop_ok($pid);
};

unlike($outbox->logged, qr/qk_|Traceback/, 'the log has no key or traceback');

$outbox->stop;
$server->finish;
done_testing;
