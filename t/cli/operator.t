#!/usr/bin/perl

# queuectl names what is wrong with a queue, and its advice leads to a recovery.

use strict;
use warnings;

use Digest::SHA 'hmac_sha256_hex';
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Client;
use NgxQueues::Clock;
use NgxQueues::Docs::Features 'inbox_conf';
use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/queue subscription/;
use NgxQueues::History 'next_minute';
use NgxQueues::Process qw/free_port spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $secret = temp_dir() . '/secret';

spurt($secret, "a-secret-of-the-sender\n");

my $app = NgxQueues::Endpoint->new(plain => 1);
my %port = (3000 => $app->port, 8000 => free_port());

# Redis's clock stands still, so that the duration of this file changes no rate.

my $server = NgxQueues::Server->new(
    redis => { clock => NgxQueues::Clock->new(stopped_at => time + 3600) },
    http => inbox_conf() =~ s/:(3000|8000)\b/:$port{$1}/gr =~ s{queues_queue \S+/inbox\K}{ retention=14d}r . <<"END",
queues_signature hub github secret_file=$secret;
queues_queue acme/shop/signed visibility_timeout=1m retry=off;
queues_queue acme/shop/archive;
queues_queue acme/shop/pushed;
queues_queue acme/shop/copies push=app;
queues_schedule berlin acme/shop/copies "cron=0 9 29 feb *" time_zone=Europe/Berlin;
queues_schedule weekly acme/shop/copies every=7d;
END
    server => <<'END');
location /signed { queues_auth off; queues_enqueue acme/shop/signed request verify=hub copy=archive; }
location /pushed { queues_enqueue acme/shop/pushed request; }
location /copied { queues_enqueue acme/shop/signed copy=copies; }
END
my $cli = NgxQueues::Cli->new(server => $server, project => 'acme/shop');
my $sender = NgxQueues::Client->new(port => $port{8000});

sub run {
    my ($line) = @_;
    my $result = $cli->run(split ' ', $line);

    note("\$ queuectl $line\n$result->{out}$result->{err}");

    return $result;
}

sub out { my ($line) = @_; return run($line)->{out} }
sub err { my ($line) = @_; return run($line)->{err} }

sub listed {
    my ($name) = @_;

    return (out("queues list --counts --prefix $name") =~ /^$name +standard +(.+?)  /m)[0];
}

sub new_queue {
    my ($name, %settings) = @_;

    return NgxQueues::Queue->new($server, project => 'acme/shop', name => $name,
                                 visibilityTimeoutSeconds => 3600, %settings);
}

subscription($server->client, $_) for qw/inbox copies/;
queue($server->client, $_) for qw/signed archive pushed/;

subtest 'the API reports what nginx.conf declares' => sub {
    my $inbox = queue($server->client, 'inbox');

    is_deeply($inbox->{declared}{settings}, [qw/retentionSeconds maxMessageBytes redrivePolicy/],
              'settings, including an implied one');
    is_deeply($inbox->{declared}{subscriptionSettings}, [qw/target.name batchSize retryPolicy/],
              'those of the subscription');
    is_deeply($cli->ok(qw/queues resume inbox --json/)->{json}[0]{declared}, $inbox->{declared},
              'also after a change');
    ok(!exists $cli->ok(qw/queues create plain --json/)->{json}[0]{declared}, 'no other queue');

    my @queues = @{ $cli->ok(qw/queues list --json/)->{json} };

    is(join(' ', map { $_->{name} } grep { $_->{declared}{subscription} } @queues),
       'copies inbox', 'push=');
    is(join(' ', map { $_->{name} } grep { $_->{archive} } @queues), 'archive',
       'copies that are pushed are no archive');

    my $shown = out('queues get copies');

    like($shown, qr{^Schedule +berlin: "0 9 29 feb \*" in Europe/Berlin, next run \S+T08:00:00Z}m, 'cron=');
    like($shown, qr/^Schedule +weekly: every 7d, next run/m, 'every=');
};

subtest 'an outage of the inbox' => sub {
    $app->on('*', { status => 503 });
    $sender->post('/webhooks/stripe', "event $_") for 1 .. 3;
    wait_for { queue($server->client, 'inbox')->{counts}{retrying} == 3 };

    my ($start) = out('--help') =~ /start with queuectl (.*)\.$/m;
    my $list = run($start);
    my ($get) = $list->{err} =~ /needs attention.*: queuectl (.*)/;

    like($list->{lines}[1], qr/^inbox +standard +Deliveries are failing  /, 'it is first');
    like($list->{err}, qr/^queuectl: inbox: .*\b503\b/m, 'with the cause');

    my $shown = out($get);

    like($shown, qr/\AName\ +inbox\nHealth\ +Deliveries\ are\ failing\n.*\b503\b.*queues_push_target\ app
                    .*^Backlog\ +3\ messages.*^MESSAGE.*POST\ \/webhooks\/stripe\ +no\ +http\ 503
                    .*^Retention/msx, 'health, backlog, messages, settings');
    like(err('peek inbox'), qr/but 3 retrying.*--state retrying/, 'peek points to them');
    like(out('subscriptions pause inbox'), qr/^Format +the original request.*^State +paused/ms,
         'a queue name stands for its subscription');

    $app->on('*', {});

    like(out($get), qr/does not retry until you resume\.\n(?: .*\n)* +Paused \(subscription\)/, 'a pause stops the retries');
    run(out($get) =~ /To resume: queuectl (.*)/);
    run($shown =~ /to run retries now: queuectl (.*)/);
    ok((wait_for { queue($server->client, 'inbox')->{totals}{acknowledged} == 3 }), 'the advice works');
    ok((wait_for { out($get) =~ /^Health +Healthy\n\nBacklog +none$/m }), 'it is healthy again');
    like(err('messages run-now inbox'), qr/0 messages due\n.*without waiting/, 'run-now also ends a backoff');
    like(err('subscriptions get plain'), qr/queue plain has no subscription/, 'a queue without one');
};

subtest 'retries that remain after an outage' => sub {
    $cli->ok(qw/subscriptions create pushed --location app --retry 1h/);
    $app->on('*', { status => 500 });
    $server->client->post('/pushed', 'fails');
    wait_for { queue($server->client, 'pushed')->{counts}{retrying} };
    $app->on('*', {});
    $server->client->post('/pushed', 'succeeds');
    wait_for { listed('pushed') !~ /^Deliveries/ };

    is(listed('pushed'), 'Retrying', 'are no failing jobs');
    like(out('queues get pushed'), qr/^Health +Retrying\n(?: .*\n)+.*messages run-now pushed$/m, 'and can run now');
};

subtest 'stored requests' => sub {
    my $signature = 'sha256=' . hmac_sha256_hex('paid', 'a-secret-of-the-sender');

    $server->client->post('/signed?a=1', 'paid', headers => { 'X-Hub-Signature-256' => $signature })
        for 1 .. 2;

    my $rows = run('peek signed');

    is(scalar @{ $rows->{lines} }, 3, 'a row each');
    like($rows->{lines}[1], qr{^\S{36}  \S+Z  POST /signed\?a=1 +hub +-$}, 'with the verification');

    for my $line ('peek signed --full', 'messages search signed paid --full',
                  'messages get signed ' . ($rows->{lines}[1] =~ s/ .*//r))
    {
        my $shown = out($line);

        like($shown, qr{^Verified +hub\nRequest +POST /signed\?a=1\nHeaders +Host: .*^ +X-Hub-Signature-256: .*^Body +paid$}ms,
             $line =~ s/ \S{36}//r);
        unlike($shown, qr/ezgh/, 'without storage attributes');
    }

    $cli->ok({ stdin => '{"body":"x","attributes":{"ezgh.method":"PUT","ezgh.uri":"/' . 'a' x 99 . '",'
                        . '"ezgh.headerLines":"X-Tag:2,x-tag:3","ezgh.header.x-tag":"\u00c3\u00a4, b,c"}}' },
             qw/messages import plain/);
    like(out('peek plain --full'), qr/^Headers +X-Tag: \xc3\xa4\n +x-tag: b,c$/m, 'a repeated header');
    like(out('peek plain'), qr{PUT /a+\.\.\.  no +-$}m, 'a long path is cut');
};

subtest 'changes that will not hold' => sub {
    my %warnings = (
        'queues update inbox --retention 1d --delay 0' => qr/reload of nginx undoes --retention\. /,
        'queues update inbox --retry 1h' => qr/use the subscription's delays.*retry= in/,
        'queues update signed --retry 1h -t 5m' => qr/undoes --visibility-timeout, --retry\. /,
        'queues delete archive' => qr/creates it again.*--yes/s,
        'subscriptions update inbox --retry 1s --rate 9/s' => qr/undoes --retry\. /,
        'subscriptions update inbox --batch-size 2' => qr/ignore --batch-size/,
        'subscriptions delete inbox' => qr/creates it again.*--yes/s,
        'queues update failed --delay 0' => qr/\A\z/,
    );

    like(err($_), $warnings{$_}, $_) for sort keys %warnings;

    $cli->ok(qw/queues create hooks --retry 1m/);
    unlike(err($_), qr/warning/, "$_: the queue's delays apply")
        for 'subscriptions create hooks --location app', 'queues update hooks --retry 1h';
    unlike(out("$_ get hooks"), qr/^Warning/m, "$_ get has no warning either") for qw/queues subscriptions/;
    $cli->ok(qw/subscriptions update hooks --retry 1s/);
    like(err('queues update hooks --retry 1h'), qr/subscriptions update hooks --retry 1h$/, 'unless the subscription has its own');
};

subtest 'dead-letter actions on the source queue' => sub {
    new_queue('orders-dead');

    my $orders = new_queue('orders', redrivePolicy => { deadLetterQueueId => 'orders-dead',
                                                        maxReceiveCount => 5 });
    my ($dead, $live) = $orders->send(qw/dead live/);

    $orders->dead_letter('broken', $orders->receive(maxMessages => 1));

    for my $line ('queues redrive orders', "messages retry orders $dead", "messages retry orders $live",
                  'messages retry orders --match live', 'messages redrive orders --match dead',
                  "messages get orders $dead", "messages delete orders $dead --yes",
                  'messages reasons orders')
    {
        like(err($line), qr/\A(?!.*--destination).*queuectl \w+ \w+ orders-dead/s, $line =~ s/\S{36}/ID/r);
    }

    is(run('queues redrive orders')->{status}, 1, 'a redrive fails');
    is(listed('orders-dead'), 'Dead letters', 'the list');

    run(out('queues get orders') =~ /^Dead letters .*\n.*redrive them: queuectl (.*)/m);
    is($orders->counts, '2 0 0', 'the advice of get works');
    like(err('queues redrive orders --destination plain'), qr/warning: this moves the live/, '--destination');
};

subtest 'trends' => sub {
    my ($jobs, $slow, $steady) = map { new_queue($_) } qw/jobs slow steady/;

    $_->send(('job') x 20) for $jobs, $slow, $steady;
    $_->receive(maxMessages => 1, visibilityTimeoutSeconds => 3600) for $slow, $steady;     # they have workers
    $jobs->ack($jobs->receive(maxMessages => 10));
    next_minute($server, $jobs) for 1 .. 2;

    $jobs->fail(0, 'broken', $jobs->receive(maxMessages => 5));
    $slow->send(('job') x 10);
    $steady->send(('job') x 4);
    next_minute($server, $jobs);

    is(listed('jobs'), 'Jobs are failing', 'failures without a retry delay');
    like(out('queues get jobs'), qr/^Health +Jobs are failing\n +5 of the last \d+ attempts/m, 'in get too');
    is(listed('slow'), 'Backlog is growing', 'growth');
    is(listed('steady'), 'Healthy', 'of at least 5 messages');
    like(out('queues get slow'), qr/^Backlog +30 messages, growing by 10 per minute$/m, 'and its rate');

    $jobs->send(('job') x 8);
    $jobs->ack($jobs->receive(maxMessages => 10));
    next_minute($server, $jobs);

    like(out('queues get jobs'), qr/^Health +Healthy\n\nBacklog +8 messages, shrinking .* about 4m$/m,
         'a recovery, and when the backlog will be gone');

    is(listed('slow'), 'Backlog is growing', 'a quiet minute does not end the growth');

    $server->redis->advance(1000);
    is(listed('archive'), 'Archive', 'an archive has no old backlog');
    like(listed('signed'), qr/^No workers, Old backlog/, 'unlike another queue');
};

subtest 'a replay' => sub {
    like(err('messages replay archive --match paid'), qr/--destination QUEUE is required/, 'needs a queue');
    like(err('messages replay archive --match paid --destination plain'), qr/2 of 2 messages moved/, 'moves them');
};

subtest 'expired messages' => sub {
    my $brief = new_queue('brief', retentionSeconds => 60);

    new_queue('brief-too');
    $brief->send('job');
    $server->redis->advance(61);
    $brief->receive;
    wait_for { queue($server->client, 'brief')->{totals}{expired} };

    is(listed('brief'), 'Expired messages', 'the list');
    like(out('queues get brief'), qr/^Health +Expired messages\n +1 message expired .* ago/m, 'and get');
};

$server->finish(allow => [qr/expired unacknowledged/]);
done_testing;
