#!/usr/bin/perl

# The Queue of both packages: sends, settings, cancels, errors and connections.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use List::Util 'uniq';
use Test::More;

use NgxQueues::Packages qw/scenario @LANGUAGES/;
use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Relay;
use NgxQueues::Server;
use NgxQueues::Wait;

my $DAY = 86_400;
my %key = map { $_ => "qk_${_}_" . 'k' x 32 } qw/send receive/;
my $server = NgxQueues::Server->new(tls => 1, redis => { clock => 1 },
    keys => [map { sha256_hex($key{$_}) . " $_ queues.messages.$_ *" } keys %key],
    http => 'log_format connections "$uri $connection";',
    server => 'location /prefix/ { access_log %%DIR%%/connections connections;'
              . ' proxy_pass http://127.0.0.1:%%PORT%%/; }'
              . 'location /echo/ { return 400 $http_authorization; }'
              . q(location /json/ { return 400 '{"error": "e", "message": "$http_authorization"}'; }));

scenario $server, 'a send creates the queue', sub {
    my ($app) = @_;

    my $data = { user_id => 7, fullName => "Zo\x{eb} \x{1F600}" };
    my $id = $app->queue(priorities => \1)
        ->job($data, priority => 5, attempts => 3, attributes => { trace_Id => 't' });
    my ($queue, $dead) = map { $app->api(get => "/$_") } qw/q q-dead/;

    is_deeply([@$queue{qw/retentionSeconds retryPolicy redrivePolicy/}],
        [400 * $DAY, undef, { deadLetterQueueId => $dead->{queueId},
                              maxReceiveCount => 1000, onExpiry => 'deadLetter' }],
        'with the defaults');
    is($dead->{retentionSeconds}, 30 * $DAY, 'and a dead-letter queue');
    is_deeply([@{ $app->call(get => 'q', $id) }{qw/state name data attributes/}],
        ['visible', 'job', $data, { 'job.name' => 'job', 'job.attempts' => 3,
                                    'ezgh.priority' => 5, trace_Id => 't' }], 'get');

    $id = $app->call(send => 'q', 'job')->{messageId};
    is($app->api(get => "/q/messages/$id")->{body}, 'null', 'no data is null');
    is($app->call(request => 'q', 'POST', '/pause')->{state}, 'paused', 'request');

    $app->call(queue => 'o.fifo', {}, {});
    is($app->call(get => 'o.fifo', $id), undef, 'a missing queue has no job');
    $app->call(send => 'o.fifo', 'job', 1, { groupId => 'g' });
    is($app->api(get => '/o-dead.fifo')->{kind}, 'fifo', 'the name selects FIFO');
    is($app->end, 0, 'an idle producer lets its process exit');
};

scenario $server, 'a part of a redrive policy', sub {
    my ($app) = @_;

    for my $count (20, 30) {
        $app->queue(redrivePolicy => { maxReceiveCount => $count })->call(configure => 'q');
        is_deeply([ @{ $app->api(get => '/q')->{redrivePolicy} }{qw/maxReceiveCount onExpiry/} ],
                  [ $count, 'deadLetter' ], 'keeps the other fields');
    }
};

scenario $server, 'sendMany', sub {
    my ($app) = @_;

    my @jobs = map { +{ name => 'job', data => $_ } } 0 .. 24;
    my $sent = $app->queue->call(sendMany => 'q', \@jobs);

    is_deeply([map { [@$_{qw/body messageId/}] } $app->messages('visible')],
              [map { [$_, $sent->[$_]{messageId}] } 0 .. 24], 'keeps the order');
    is_deeply($app->call(sendMany => 'q', []), [], 'takes no jobs');

    $jobs[23]{priority} = 10;

    my $error = $app->error(sendMany => 'q', \@jobs);

    is_deeply([@$error{qw/type status code field/}],
        [qw/QueuesError 400 invalid_argument messages[23].priority/], 'the bad job');
    is(@{ $error->{sent} }, $app->total('sent') - 25, 'and the stored ones are named');
    is(@{ $app->call(sendMany => 'q', [({ name => 'job', data => 'x' x 200_000 }) x 6]) },
       6, 'large jobs fit client_max_body_size');

    $app->call(sendMany => 'q', [map { +{ name => 'job', data => $_, key => 'k' } } 1 .. 12]);
    is($app->api(get => '/q/messages?key=k')->{messages}[0]{body}, 12, 'the last of a key wins');
};

scenario $server, 'cancel', sub {
    my ($app) = @_;

    my $id = $app->queue->job;

    ok($app->call(cancel => 'q', $id), 'by id');
    ok(!$app->call(cancel => 'q', $id), 'only once');
    is($app->call(get => 'q', $id), undef, 'the job is gone');

    for my $key ('k' x 129, "/tmp/\x{263A}") {
        utf8::encode(my $bytes = $key);
        $id = $app->job(1, key => $key);
        is($app->api(get => '/q/messages?key=' . sha256_hex($bytes))->{messages}[0]{messageId},
           $id, 'an unusable key is hashed');
        ok($app->call(cancel => 'q', { key => $key }), 'also by cancel');
    }

    for (1 .. 3) {
        $app->job($_, key => 'k');
        $app->api(post => '/q/messages/receive', {});
    }

    $app->job(4, key => 'k');
    ok($app->call(cancel => 'q', { key => 'k' }), 'a key with four jobs');
    is_deeply([map { $app->messages($_) } qw/visible inFlight/], [], 'loses them all');
    ok(!$app->call(cancel => 'q', { key => 'k' }), 'and then has none');
};

scenario $server, 'only configure and a worker change settings', sub {
    my ($app) = @_;

    my $settings = sub {
        my $queue = $app->api(get => '/q');

        return join ' ', $queue->{retentionSeconds}, map { $_->{name} } @{ $queue->{schedules} };
    };

    $app->queue(retentionSeconds => 7200)->job;
    $app->queue(retentionSeconds => 3600, schedules => [{ name => 'job', everySeconds => 1 }])->job;
    is($settings->(), 7200, 'a send does not');

    is($app->work->await(start => 3)->{attributes}{'ezgh.schedule'}, 'job',
       'a schedule selects the handler of its name');
    is($settings->(), '7200 job', 'a worker does not lower the retention');
    like($app->logged, qr/$_/, "it logs $_") for qw/schedules retentionSeconds/;

    $app->call(configure => 'q');
    is($settings->(), '3600 job', 'configure does');

    $app->api(delete => '/q');
    is(wait_for(sub { eval { $settings->() } }), '3600 job', 'a lost queue is recreated');
    $app->crash;
    $app->api(delete => '/q');
};

scenario $server, 'permissions', sub {
    my ($app) = @_;

    $app->queue(connection => { key => $key{send} });
    like($app->error(send => 'q', 'job')->{message}, qr/queues\.create/, 'to create the queue');
    $app->api(post => '', { name => 'q' });
    ok($app->job, 'a send needs one');
    is($app->work->await('stopped')->{error}{status}, 403, 'run() fails on 403');

    $app->queue(connection => { key => 'qk_wrong_secret' });
    is($app->work->await(stopped => 2)->{error}{status}, 401, 'and on 401');

    $app->queue(maxBacklog => 5, connection => { key => $key{receive} })->work;
    ok(wait_for(sub { $app->total('acknowledged') }), 'a worker needs one');
    like($app->logged, qr/queues\.(?:get|update)/, 'and warns of unapplied settings');

    for my $connection ({ key => "qk_line\nbreak" }, map { +{ url => $server->url . $_ } } qw{/echo /json}) {
        $app->queue(connection => $connection)->error(send => 'q', 'job');
    }

    unlike($app->logged . slurp("$app->{dir}/out"), qr/qk_/, 'no error shows a key');

    my $misplaced = $app->another(QUEUES_KEY => '', QUEUES_KEY_FILE => $key{send})->queue;

    unlike($misplaced->error(send => 'q', 'job')->{message}, qr/qk_/, 'nor one given as a file');
    $misplaced->end;
};

scenario $server, 'lost responses', sub {
    my ($app) = @_;

    my $relay = NgxQueues::Relay->new($server);

    for my $kind (qw/standard fifo/) {
        $app->api(post => '', { name => $kind, kind => $kind });
        $app->call(queue => $kind, {}, { url => $relay->url });

        for my $loss (qw/closed truncated 429 502/) {
            $app->begin(send => $kind, 'job', 'same', { $kind eq 'fifo' ? (groupId => 'g') : () });
            $relay->lose($relay->take, $loss);
            $relay->pass($relay->take);
            ok($app->response->{value}{messageId}, "$kind, $loss: the send is retried");
        }

        is($app->total(sent => $kind), 4, 'each job is stored once');
    }
};

scenario $server, 'HTTPS with a private CA and a path prefix', sub {
    my ($app) = @_;

    spurt("$app->{dir}/key", $server->key . "\n");

    my $url = 'https://localhost:' . $server->tls_port . '/prefix/';
    my $tls = $app->another(QUEUES_URL => $url, QUEUES_CACERT => $server->ca,
                            QUEUES_KEY => '', QUEUES_KEY_FILE => "$app->{dir}/key");
    my $uri = '/prefix' . $app->path . '/q/messages';

    $tls->queue(finishedRetentionSeconds => 600);
    $tls->job for 1 .. 5;
    $server->reload(drained => 20);
    $tls->job for 1 .. 5;
    is(uniq(slurp($server->dir . '/connections') =~ /^\Q$uri\E (\d+)/mg), 2,
       'a connection is reused until nginx closes it');
    is($tls->work->call(result => 'q', $tls->job({ result => 42 })), 42, 'a job runs');
    $tls->crash;

    $app->queue(connection => { url => $url })->work;
    ok(wait_for(sub { $app->logged =~ /certificate/ }), 'without the CA, the log says why not');
};

scenario $server, 'jobs from each language and from curl', sub {
    my ($app) = @_;

    my $value = { snake_case => [1.5, undef], camelCase => "\x{1F600}\n" };

    $app->queue(finishedRetentionSeconds => 600)->call(configure => 'q');
    $app->call(worker => ['q'], { job => {}, default => {} }, {});
    $app->call('run');

    is(system(qw/curl -sf --noproxy * -o/, '/dev/null', '--json', '{"body": "[7]"}',
              '--oauth2-bearer', $server->key, $server->url . $app->path . '/q/messages'),
       0, 'curl sends a job');
    is_deeply([@{ $app->await('start') }{qw/name data/}], ['default', [7]], 'without a name');

    for my $language (@LANGUAGES) {
        my $sender = $app->another(language => $language)->queue;

        is_deeply($sender->call(result => 'q', $sender->job({ result => $value })), $value,
                  "$language gets the result");
        $sender->end;
    }
};

$server->finish;
done_testing;
