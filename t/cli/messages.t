#!/usr/bin/perl

# queuectl messages: search, export, get, retry and delete; health in lists.

use strict;
use warnings;

use Test::More;

use NgxQueues::Cli;
use NgxQueues::Messages qw/queue_pair send_all peek_all dead_letter_all/;
use NgxQueues::Push;
use NgxQueues::Queue;
use NgxQueues::Wait;

my $site = NgxQueues::Push->new(server => <<'END');
location /v1/projects/ { queues_pubsub_api o; }
location = /in { queues_enqueue o/p/binary; }
location = /whole { queues_auth off; queues_enqueue o/p/whole request header=Cookie; }
location @broken { queues_push_target broken *; return 500 "no database"; }
END
my $server = $site->server;
my $cli = NgxQueues::Cli->new(server => $server);
my $unknown = '01900000-0000-7000-8000-000000000000';

sub output {
    my (@words) = @_;

    return $cli->ok(@words)->{out};
}

subtest 'one order among 10,000 dead letters' => sub {
    my $dead = NgxQueues::Queue->new($server, name => 'failed');
    my $orders = NgxQueues::Queue->new($server, name => 'orders',
        redrivePolicy => { deadLetterQueueId => 'failed', maxReceiveCount => 1 });

    $cli->ok({ stdin => join('', map { "order A-$_\n" } 1 .. 10_000) },
             qw/send orders --lines/);

    my $hook = $site->subscribe(queue => $orders, state => 'paused');
    my ($subscription) = output(qw/subscriptions list/) =~ /^(qsb_\w+) +orders /m;

    $hook->on({ failed => { index => [0 .. 9] } });
    $cli->ok(qw/subscriptions resume/, $subscription);
    wait_with_progress { $dead->counts eq '10000 0 0' } sub { $dead->counts }, 180;

    my $list = output(qw/queues list/);

    like($list, qr/^failed +standard +Dead letters  /m, 'dead letters');
    like($list, qr/^orders +standard +Deliveries are failing\b.* failed /m, 'health');

    my $found = $cli->ok(qw/messages search failed a-9876/);
    my ($id) = $found->{out} =~ /^Message +(\S+)/m;

    like($found->{err}, qr/10000 scanned, 1 found/, 'one match');
    like($found->{out}, qr/^Source +orders\n.*\nAttempts +1\nReason +http 200: /m,
         'with its source and reason');
    like(output(qw/messages get failed/, $id), qr/^State +visible$/m, 'get');
    like(($cli->terminal({}, qw/messages search failed/, $id))[1],
         qr/ 0%.*A-9876.*100% +10000 messages scanned.* 1 found/s,
         'progress on a terminal');

    $cli->ok(qw/subscriptions delete --yes/, $subscription);
    $cli->ok(qw/messages retry failed/, $id);
    is(output(qw/drain orders --raw/), "order A-9876\n", 'only it is retried');
    is($dead->counts, '9999 0 0', 'the others stay');

    my %ids = map { $_->{messageId} => 1 }
        @{ $cli->ok(qw/peek failed --max 250 --json/)->{json} };

    $cli->ok(qw/messages retry failed/, sort keys %ids);
    is($orders->counts, '250 0 0', 'peek and retry take more than 100');
    $cli->ok(qw/queues purge --yes/, $_) for qw/orders failed/;
};

subtest 'credentials of an enqueued request' => sub {
    NgxQueues::Queue->new($server, name => 'whole');

    my @hidden = qw/Authorization Cookie X-Gitlab-Token X-Api-Key X-Hook-Secret/;

    $server->client->post('/whole?a=1&Token=s3cret&key&api_key=s3cret', 'a',
        headers => { 'Idempotency-Key' => 'k1', map { $_ => 's3cret' } @hidden });

    my $table = output(qw/peek whole --full/);

    unlike($table . output(qw/peek whole/) . output(qw/queues get whole/), qr/s3cret/, 'text hides them');
    like($table, qr/\Q$_\E$/m, $_) for 'Cookie: (hidden)', 'Idempotency-Key: k1',
        'POST /whole?a=1&Token=(hidden)&key&api_key=(hidden)';
    is(scalar(() = output(qw/peek whole --json/) =~ /s3cret/g), 7, '--json does not');
    $cli->ok(qw/queues delete --yes whole/);
};

subtest 'search in enqueued binary bodies' => sub {
    NgxQueues::Queue->new($server, name => 'binary');

    my @ids = map { $server->client->post('/in', $_)->{json}{messageId} }
        "M\xfcller A-77", "\0\1A-77", "\xffA-78";

    is_deeply($cli->ok(qw/messages search --ids binary a-77/)->{lines},
              [@ids[0, 1]], 'the decoded bytes match');
    $cli->ok(qw/queues delete --yes binary/);
};

for my $kind (qw/standard fifo/) {
    my ($queue, $dead) = queue_pair($server, $kind);
    my ($source, $name) = ($queue->name, $dead->name);
    my @bodies = ('same', 'same', "nul\0after \e[31m\r\n", qq{"\\ \x{1f600}\x{2028}},
                  '{"n":12345678901234567890}');
    my @messages = map { +{
        body => $bodies[$_],
        attributes => { index => "n=$_", map { ("a$_" => "\x{e9}") } 1 .. 9 },
        $kind eq 'fifo' ? (groupId => 'g', deduplicationId => "d$_") : (),
    } } 0 .. $#bodies;
    my @ids = $queue->send(@messages);

    dead_letter_all($queue);

    for my $case ([['AFTER'], 2], [['"\\'], 3], [[$ids[4]], 4], [['N=1'], 1],
                  [[qw/same -a index=n=0/], 0], [[qw/-a index=n/]], [['que_']],
                  [[qw/-a index=n=0 -a a1=/]], [[qw/same --max 1/], 0],
                  [['index=n=3'], 3], [['index=n']],
                  [['timeout expired'], 0 .. 4], [[qw/same -s delayed/]])
    {
        my ($words, @matches) = @$case;

        is_deeply($cli->ok(qw/messages search --ids/, $name, @$words)->{lines},
                  [@ids[@matches]], "$kind: search @$words");
    }

    $dead->receive(maxMessages => 1, visibilityTimeoutSeconds => 600);
    $cli->ok({ stdin => output(qw/messages export/, $name) },
             qw/send --jsonl/, $source);
    is_deeply([map { [@$_{qw/body attributes groupId/}] } peek_all($queue)],
              [map { [@$_{qw/body attributes groupId/}] } @messages],
              'an export restores all messages in order, in flight or not');

    my $result = $cli->run(qw/messages retry/, $name, @ids[0, 4]);

    like("$result->{status} $result->{err}",
         qr/^1 .*$ids[0] is in flight.*1 message moved/s, 'a partial retry');
    is($cli->run(qw/messages delete/, $name, $ids[1])->{status}, 2,
       'delete needs confirmation');
    is($cli->run(qw/messages delete -y/, $name, $ids[1], 'x')->{status}, 2,
       'and valid ids');
    is(output(qw/messages get --raw/, $name, $ids[1]), "same\n", 'it is kept');

    $result = $cli->run(qw/messages delete -y/, $name, $unknown, $ids[1]);
    like("$result->{status} $result->{err}", qr/^3 .*$unknown.*deleted $ids[1]/s,
         'delete continues after a missing message');
    is($cli->run('messages', $_, $name, $ids[1])->{status}, 3, "$_: not found")
        for qw/get retry/;

    my ($direct) = send_all($dead, 'direct');

    like($cli->run(qw/messages retry/, $name, $direct)->{err},
         qr/--destination QUEUE/, 'a message without a source');
    $cli->ok(qw/messages retry/, $name, $direct, '--destination', $source);
    is($queue->counts, '7 0 0', 'moves to a destination');
}

$cli->ok({ stdin => '{"body":"\ud800"}' }, qw/send failed --jsonl/);
$cli->ok({ stdin => output(qw/messages export failed/) }, qw/send orders --jsonl/);
is(output(qw/peek orders --raw/), "\xed\xa0\x80\n", 'a lone surrogate survives');

my $reserved = '{"body":"eA==","attributes":{"ezgh.bodyEncoding":"base64",'
               . qq("ezgh.deadLetterReason":"x","ezgh.type.n":"Number"}}\n);

is_deeply([$cli->ok({ stdin => $reserved x 2 }, qw/send orders --jsonl/)->{err}
           =~ /(warning|ezgh[\w.]+)/g], [qw/warning ezgh.bodyEncoding ezgh.type.n/],
          'one warning names the dropped attributes that carry meaning');

is($cli->run(qw/messages search orders/, @$_)->{status}, 2, "usage: search @$_")
    for [], [''], [qw/-a x/], [qw/x --ids --json/], [qw/x --max 0/];

like(output(qw/queues create a.fifo/), qr/^Kind +fifo$/m, '.fifo implies --fifo');

queue_pair($server, 'standard') for 1 .. 2;
unlike(output(qw/queues list/), qr/que_|-\w{12} /, 'many ids become names');
unlike(output(qw/queues list --json/), qr/"counts"/, '--json has no counts');

my $stale = NgxQueues::Queue->new($server, name => 'stale');

$stale->redis->call('XADD', ($stale->key =~ s/:h:/:m:/r) . ':1',
                    (time - 7200) . '000-0', b => 'old');
like(output(qw/queues list/), qr/^stale +standard +No workers, Old backlog  /m,
     'an old backlog');
$cli->ok(qw/queues delete --yes stale/);

$cli->ok(qw/topics create events/);
$cli->ok(qw/topics subscribe events billing --push-endpoint location:broken/);
$cli->ok(qw/topics publish events x/);
ok(wait_for(sub { output(qw/subs list/) =~ /push +Deliveries are failing/ }),
   'Pub/Sub push health');
like(output(qw/subs get billing/), qr/^Last error .*no database/m, 'and error');

$site->finish;
done_testing;
