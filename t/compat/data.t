#!/usr/bin/perl

# Stored data opens whole. Each scenario stores state through one version and
# returns a check that uses the state through the other: after an upgrade with
# a Redis restart, in both directions while the versions run side by side, and
# in a cluster. Data of 0.1.0 gets there as docs/operate/cluster.md describes.
# A feature that stores something new adds a scenario here, or to deadlines.t if
# time has to pass. From 0.4.0 on, the single Redis has the release's ACL.

use strict;
use warnings;

use Digest::SHA qw/hmac_sha256_hex sha256_hex/;
use JSON::PP qw/decode_json encode_json/;
use MIME::Base64 qw/decode_base64 encode_base64/;
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Endpoint;
use NgxQueues::Enqueue qw/app_target subscription/;
use NgxQueues::Location 'targets';
use NgxQueues::Messages qw/consume_all queue_pair reason run_now/;
use NgxQueues::Metrics;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Pubsub;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::RedisCluster;
use NgxQueues::RedisImport;
use NgxQueues::Release qw/release_version release_at_least differences/;
use NgxQueues::Replies qw/take reply summary/;
use NgxQueues::Sqs;
use NgxQueues::Stored 'forms';
use NgxQueues::Traffic;
use NgxQueues::Wait;

my $first_release = release_version() eq '0.1.0';
my $app = NgxQueues::Endpoint->new(plain => 1);
my %sqs_options = NgxQueues::Sqs::server_options();
my %features = (
    http => $sqs_options{http} . <<'END',
queues_queue acme/shop/failed;
queues_queue acme/shop/inbox visibility_timeout=10m dead_letter=failed
             max_receives=1 push=app;
END
    server => app_target($app)
              . targets(jobs => 'proxy_pass http://127.0.0.1:' . $app->port . ';')
              . <<'END');
location = /sqs   { queues_sqs_api acme/shop; }
location = /inbox { queues_enqueue acme/shop/inbox header=X-Event; }
END

my $token_file = temp_dir() . '/token';

spurt($token_file, "open sesame\n");

if (release_at_least('0.3.0')) {
    $features{http} .= <<"END";
queues_signature plain token header=X-Token secret_file=$token_file;
queues_queue acme/shop/verified push=replay;
queues_project_limit acme/*-project-limit memory=512k queues=1;
END
    $features{server} .= <<"END";
location /signed/ { queues_enqueue acme/shop/verified verify=plain request; }
location = /_replay {
    internal;
    queues_push_target replay acme/shop/verified unwrap;
    proxy_pass http://127.0.0.1:${\ $app->port};
}
END
}

if (release_at_least('0.4.0')) {
    $features{http} .= <<"END";
queues_backlog_path ${\ temp_dir()}/backlog min_free=0;
queues_backlog acme/*-compress compress after=0;
queues_backlog acme/*-disk disk after=0;
queues_signature template hmac secret_file=$token_file header=X-Mac tolerance=2h
                 "format=t={time},v1={mac}" "text={time}.{body}";
queues_queue acme/shop/events push=replay_all;
queues_queue acme/shop/archive;
queues_queue acme/shop/render push=replay_all;
queues_queue acme/shop/jobs;
END
    $features{server} .= <<"END";
location /events/ { queues_enqueue acme/shop/events request verify=template copy=archive; }
location /render/ { queues_enqueue acme/shop/render request reply=5m reply_ttl=1h; }
location = /pulled { queues_enqueue acme/shop/jobs request reply=5m reply_ttl=1h; }
location = /_replay_all {
    internal;
    queues_push_target replay_all acme/shop/events acme/shop/render unwrap;
    proxy_pass http://127.0.0.1:${\ $app->port};
}
END
}

if (release_at_least('0.5.0')) {
    $features{http} .= "queues_gate acme/shop/app max_concurrency=8 without_redis=reject;\n";
    $features{server} .= <<"END";
location /gated/ {
    queues_wait acme/shop/app timeout=5m;
    proxy_pass http://127.0.0.1:${\ $app->port};
}
END
}

$features{http} .= "queues_signature outgoing hmac header=X-Mac;\n" if release_at_least('0.6.0');

if (release_at_least('0.8.0')) {
    $features{http} .= <<'END';
queues_queue acme/shop/carried-standard;
queues_queue acme/shop/carried-fifo fifo;
END
    $features{server} .= <<'END';
location = /carried-standard { queues_enqueue acme/shop/carried-standard request reply=5m reply_ttl=1h; }
location = /carried-fifo { queues_enqueue acme/shop/carried-fifo request reply=5m reply_ttl=1h group_id=$arg_group; }
END
}

my $site = NgxQueues::Release->new(redis => { aof => 1 }, acl => release_at_least('0.4.0'),
                                   $first_release ? () : %features);
my $release = $site->server;
my $client = $site->client;
my $pubsub = NgxQueues::Pubsub->new($release, client => $client);
my $queen = NgxQueues::Queen->new($release, client => $client);
my $project = '/v1/organizations/acme/projects/shop';

sub queue {
    my (%settings) = @_;

    return NgxQueues::Queue->new($release, client => $client,
        project => 'acme/shop', visibilityTimeoutSeconds => 600, %settings);
}

sub bodies { my @messages = @_; return join ' ', map { $_->{body} } @messages }

sub grouped {
    my ($kind, @bodies) = @_;

    return @bodies if $kind ne 'fifo';
    return map {
        { body => $_, groupId => substr($_, 0, 1), deduplicationId => $_ }
    } @bodies;
}

sub pulled { my ($id) = @_; return NgxQueues::Pubsub::data($pubsub->pull($id, 100)) }

sub popped {
    my ($name, $group) = @_;

    return join ' ', sort map { $_->{data} } $queen->messages($name,
        consumerGroup => $group, batch => 100, partitions => 10, autoAck => 1);
}

# GET responses that both versions must agree on: path => JSON

my %views;

sub view { my @paths = @_; @views{@paths} = (); return }

# Compares two responses in the order of their versions, because the current
# build may add fields.

my $release_wrote;

sub is_compatible {
    my ($written, $read, $volatile, $name) = @_;
    my @old_and_new = $release_wrote ? ($written, $read) : ($read, $written);

    return is_deeply([differences(@old_and_new, $volatile)], [], $name);
}

my %scenarios;

$scenarios{standard} = sub {
    my $queue = queue();
    my $body = "\0 \x{20ac} 12345678901234567890";

    $queue->send(qw/a b c d e/);

    my @batch = $queue->receive(maxMessages => 2);
    my ($extended, $released, $acked) = $queue->receive(maxMessages => 3);

    $queue->visibility(900, $extended);
    $queue->visibility(0, $released);
    $queue->ack($acked);

    my ($id) = $queue->send({ body => $body, attributes => { color => 'red' } },
                            { body => 'later', delaySeconds => 900 });

    view($queue->path, $queue->path('/messages'), "$project/queues");

    return sub {
        is($queue->counts, '2 3 1', 'counts');
        is($queue->visibility(60, $batch[0]), 'ok', 'a handle extends');
        is($queue->ack(@batch, $extended), 'ok ok ok', 'handles acknowledge');

        my %got = map { $_->{body} => $_ } $queue->drain;

        is($got{d}{receiveCount}, 2, 'the receive count continues');
        is($got{$body}{messageId}, $id, 'body and id');
        is_deeply($got{$body}{attributes}, { color => 'red' }, 'attributes');
        isnt($queue->ack($released), 'ok', 'a stale handle stays stale');
        is($queue->counts, '0 2 1', 'the delay continues');
    };
};

$scenarios{fifo} = sub {
    my $queue = queue(kind => 'fifo', contentBasedDeduplication => \1);
    my @messages = (grouped('fifo', qw/a1 a2 a3 b1/), { body => 'b2', groupId => 'b' });
    my @ids = $queue->send(@messages);
    my @held = ($queue->receive(maxMessages => 2), $queue->receive);

    $queue->visibility(900, $held[0]);
    view($queue->path, $queue->path('/messages'));

    return sub {
        is_deeply([$queue->send(@messages)], \@ids, 'sends are deduplicated');
        is(bodies($queue->drain), '', 'groups stay locked');
        $queue->send(grouped('fifo', 'a4'));
        is($queue->ack(@held), 'ok ok ok', 'handles acknowledge');

        my @all = (@held, $queue->drain);

        is(bodies(grep { $_->{groupId} eq 'a' } @all), 'a1 a2 a3 a4', 'order of a');
        is(bodies(grep { $_->{groupId} eq 'b' } @all), 'b1 b2', 'order of b');
    };
};

for my $kind (qw/standard fifo/) {
    $scenarios{"$kind-dead-letters"} = sub {
        my $dead = queue(kind => $kind);
        my $queue = queue(kind => $kind, redrivePolicy =>
            { deadLetterQueueId => $dead->name, maxReceiveCount => 1 });

        $queue->send(grouped($kind, qw/a1 a2/));
        $queue->visibility(0, $queue->receive);

        my @last_try = $queue->receive;

        wait_for { $dead->counts eq '1 0 0' };
        view($queue->path, $dead->path('/messages'));

        return sub {
            is($client->delete($dead->path)->{status}, 409, 'it is in use');
            $queue->visibility(0, @last_try);
            ok(wait_for(sub { $dead->counts eq '2 0 0' }), 'the policy applies');
            is($dead->post('/redrive', {})->{json}{moved}, 2, 'redrive');
            is(bodies($queue->drain), 'a1 a2', 'both return to their source');
        };
    };

    $scenarios{"$kind-deadlines"} = sub {
        my $purged = queue(kind => $kind);
        my $delayed = queue(kind => $kind, delaySeconds => 1);

        $purged->send(grouped($kind, 'purged'));
        $purged->post('/purge', {});
        $purged->send(grouped($kind, 'expiring'));
        $purged->receive(visibilityTimeoutSeconds => 1);
        $delayed->send(grouped($kind, 'delayed'));

        return sub {
            is(bodies($purged->receive(waitSeconds => 20, maxMessages => 10)),
               'expiring', 'a visibility timeout expires; a purge holds');
            is(bodies($delayed->receive(waitSeconds => 20)), 'delayed',
               'a delay expires');
        };
    };
}

$scenarios{tokens} = sub {
    my ($name) = @_;
    my $queues = "/v1/organizations/acme/projects/$name/queues";
    my @create = ($queues, { name => 'a' }, headers => { 'Idempotency-Key' => $name });
    my $created = expect($client->post(@create), 201);

    $client->post($queues, { name => 'b' });

    my $token = $client->get("$queues?pageSize=1")->{json}{nextPageToken};

    return sub {
        is($client->post(@create)->{json}{queueId}, $created->{queueId},
           'an idempotency key replays');
        is($client->get("$queues?pageToken=$token")->{json}{queues}[0]{name}, 'b',
           'a page token continues');
    };
};

$scenarios{webhooks} = sub {
    my ($active, $paused) = map { $site->subscribe(queue => queue()) } 1, 2;

    $active->send('before');
    $active->done;
    $paused->rotate;
    $paused->pause;
    $paused->send('waiting');
    view($active->{at}, $paused->{at});

    return sub {
        $active->send('after');
        $paused->resume;
        is($active->verify($active->wait(2)), '', 'the encrypted secret signs');
        is($paused->verify($paused->wait(1)), '', 'so do both of a rotation');
        is($active->bodies . ' ' . $paused->bodies, 'before after waiting', 'bodies');
        ok($active->done && $paused->done, 'deliveries are acknowledged');
    };
};

$scenarios{topics} = sub {
    my ($name) = @_;
    my $url = 'https://hooks.example.com:' . $site->endpoint->port . "/$name";
    my %subscriptions = (
        ordered => [enableMessageOrdering => \1],
        once => [enableExactlyOnceDelivery => \1],
        filtered => [filter => 'attributes.color = "red"'],
        retained => [retainAckedMessages => \1, labels => { team => 'a' }],
        failing => [deadLetterPolicy =>
                    { deadLetterTopic => "$name-dead", maxDeliveryAttempts => 5 }],
        pushed => [pushConfig => { pushEndpoint => $url }],
        detached => [],
    );

    $pubsub->topic($name, messageRetentionDuration => '3600s');
    $pubsub->topic("$name-dead");
    $pubsub->sub("$name-dead", "$name-dead");
    $pubsub->sub("$name-$_", $name, ackDeadlineSeconds => 600, @{ $subscriptions{$_} })
        for sort keys %subscriptions;
    $pubsub->call("$name-detached", 'detach');
    $pubsub->publish($name, map { NgxQueues::Pubsub::keyed('k', $_) } qw/a b/);

    my %held = map { $_ => $pubsub->pull("$name-$_", 1) } qw/ordered once retained/;

    $pubsub->ack("$name-retained", $held{retained});
    expect($pubsub->put('snapshots', $name,
        { subscription => $pubsub->name('subscriptions', "$name-retained") }), 200);
    $pubsub->ack("$name-retained", $pubsub->pull("$name-retained", 1));
    $pubsub->modify("$name-failing", 0, $pubsub->pull("$name-failing", 2)) for 1 .. 4;
    $site->endpoint->wait(2, path => "/$name");
    view(map { $pubsub->path($_) } qw/topics subscriptions snapshots/);

    return sub {
        is(pulled("$name-ordered"), '', 'an ordering key stays locked');
        $pubsub->ack("$name-$_", $held{$_}) for qw/ordered once/;
        is(pulled("$name-$_"), 'b', "$_: the ack id works") for qw/ordered once/;

        $pubsub->modify("$name-failing", 0, $pubsub->pull("$name-failing", 1));
        is(NgxQueues::Pubsub::data($pubsub->pull("$name-dead", 1, wait => 1)), 'a',
           'the fifth attempt dead-letters');

        $pubsub->call("$name-retained", 'seek',
                      { snapshot => $pubsub->name('snapshots', $name) });
        is(pulled("$name-retained"), 'b', 'seek to a snapshot');
        $pubsub->sub("$name-late", $name);
        $pubsub->call("$name-late", 'seek', { time => '2020-01-01T00:00:00Z' });
        is(pulled("$name-late"), 'a b', 'seek into what the topic retains');

        $pubsub->publish($name, 'c', { data => 'ZA==', attributes => { color => 'red' } });
        is(pulled("$name-filtered"), 'd', 'the filter applies');
        is(join(' ', sort map { decode_base64($_->{json}{message}{data}) }
                     $site->endpoint->wait(4, path => "/$name")),
           'a b c d', 'pushes continue');
    };
};

for my $encrypted (0, 1) {
    $scenarios{ $encrypted ? 'encrypted-log' : 'log' } = sub {
        my ($name) = @_;

        # Ascending and unordered transaction ids are indexed differently.

        my @items = map {
            { partition => substr($_, 0, 1), transactionId => $_, payload => $_ }
        } map({ "a$_" } 10 .. 39), qw/b2 b3 b1/;
        my @all = sort map { $_->{payload} } @items;
        my @pop = ($name, partition => 'a', consumerGroup => $name);

        $queen->post('configure', { queue => $name, namespace => $name, task => 'bill',
            options => { leaseTime => 600, encryptionEnabled => \$encrypted,
                         retentionEnabled => \1, retentionSeconds => 3600 } });
        $queen->push($name, @items);

        my ($dead) = $queen->messages(@pop);
        my $dead_id = "$dead->{partitionId}/$dead->{transactionId}";

        $queen->ack([$dead], 'dlq', error => 'broken');
        expect($queen->post('traces', { %$dead{qw/partitionId transactionId/},
                                        data => 1, traceNames => [$name] }), 201);

        my @held = $queen->messages(@pop, batch => 3);

        $queen->ack([shift @held]);
        $queen->messages($name, consumerGroup => 'late', subscriptionMode => 'new');
        view(map { "/api/v1/$_" } "resources/queues/$name", "dlq?queue=$name",
             "consumer-groups/$name", "messages/$dead_id", "traces/$dead_id",
             "traces/by-name/$name", "messages?queue=$name",
             qw{resources/queues resources/namespaces resources/tasks traces/names
                consumer-groups system/maintenance});

        return sub {
            is((grep { $_->{status} eq 'duplicate' } $queen->push($name, @items)),
               scalar @items, 'pushes are deduplicated');
            is($queen->pop(@pop)->{status}, 204, 'the lease holds');
            is($queen->extend($held[0]{leaseId}, { seconds => 900 })->{renewed}, 1,
               'the lease extends');
            is(NgxQueues::Queen::words($queen->ack(\@held)),
               'ok+released ok+released', 'the lease acknowledges');
            is(popped($name, $name), "@all[4 .. $#all]", 'the cursor continues');
            is(popped($name, 'fresh'), "@all", 'a new group reads everything');
            $queen->post("messages/$dead_id/retry", {});
            is(popped($name, 'late'), 'a10', 'a dead letter is retried');
        };
    };
}

$scenarios{sqs} = sub {
    my ($name) = @_;
    my $sqs = NgxQueues::Sqs->new($release, path => '/sqs')->as(client => $client);
    my @dead = $sqs->queue("$name-dead");
    my @jobs = $sqs->queue($name, VisibilityTimeout => 600, RedrivePolicy =>
        encode_json({ deadLetterTargetArn => $sqs->attributes(@dead)->{QueueArn},
                      maxReceiveCount => 1 }));
    my @fifo = $sqs->queue("$name.fifo", VisibilityTimeout => 600,
                           ContentBasedDeduplication => 'true');
    my %attributes = (count => { DataType => 'Number', StringValue => '7' },
                      bytes => { DataType => 'Binary', BinaryValue => '/w==' });
    my @sends = map { [@fifo, MessageGroupId => 'g', @$_] }
        [MessageBody => 'hashed'],
        [MessageBody => 'named', MessageDeduplicationId => 'id'];
    my @attempt = (@fifo, ReceiveRequestAttemptId => 'attempt');
    my $ids = sub { [map { $sqs->call(SendMessage => @$_)->{MessageId} } @sends] };
    my $sent = $ids->();
    my @ordered = $sqs->receive(@attempt);

    $sqs->call(TagQueue => @jobs, Tags => { team => 'shop' });
    $sqs->call(SendMessage => @jobs, MessageBody => 'failed',
               MessageAttributes => \%attributes);
    $sqs->receive(@jobs, VisibilityTimeout => 0);
    wait_for { $sqs->attributes(@dead)->{ApproximateNumberOfMessages} };
    $sqs->call(SendMessage => @jobs, MessageBody => 'held');

    my ($held) = $sqs->receive(@jobs);
    my $settings = $sqs->attributes(@jobs);

    return sub {
        is_compatible($settings, $sqs->attributes(@jobs), qr/^$/, 'queue attributes');
        is($sqs->call(ListQueueTags => @jobs)->{Tags}{team}, 'shop', 'tags');
        is($sqs->error(DeleteMessage => @jobs, %$held{ReceiptHandle}), '', 'a handle');
        is($sqs->attributes(@jobs)->{ApproximateNumberOfMessagesNotVisible}, 0,
           '... deletes its message');

        $sqs->call(StartMessageMoveTask =>
                   SourceArn => $sqs->attributes(@dead)->{QueueArn});

        my ($moved) = $sqs->receive(@jobs, WaitTimeSeconds => 20);

        is_deeply([@$moved{qw/Body MessageAttributes/}], ['failed', \%attributes],
                  'a dead letter returns with its attributes');

        is_deeply($ids->(), $sent, 'sends are deduplicated');
        is(join(' ', map { $_->{Body} } $sqs->receive(@attempt)), 'hashed named',
           'a receive attempt replays');
        is($sqs->error(DeleteMessage => @fifo, %$_{ReceiptHandle}), '',
           'a FIFO handle') for @ordered;
        is($sqs->attributes(@fifo)->{ApproximateNumberOfMessagesNotVisible}, 0,
           '... deletes its message');
    };
};

$scenarios{enqueued} = sub {
    my ($name) = @_;
    my $push = "$project/subscriptions/"
               . subscription($client, 'inbox')->{subscription};
    my $enqueue = sub {
        expect($client->post('/inbox', $_[0], headers =>
            { 'X-Event' => $name, 'Content-Type' => 'text/x-event' }), 202);
    };
    my $dead_letter = sub {
        $client->get("$project/queues/failed/messages")->{json}{messages}[0];
    };

    $app->on('/webhooks', { status => 500 });
    $enqueue->('failed');
    wait_for { $dead_letter->() };
    expect($client->post("$push/pause"), 200);
    $enqueue->($_) for '', "\xff\0";
    view($push, map { ("$project/queues/$_", "$project/queues/$_/messages") }
                    qw/inbox failed/);

    return sub {
        my $before = () = $app->requests('/webhooks');

        like($dead_letter->()->{attributes}{'ezgh.deadLetterReason'}, qr/500/,
             'the reason of a dead letter');
        $app->on('/webhooks', {});
        $client->post("$project/queues/failed/redrive", {});
        $client->post("$push/resume");

        my @requests = $app->wait($before + 3, path => '/webhooks');

        is_deeply([sort map {
                      "@{ $_->{headers} }{qw/x-event content-type/} $_->{body}"
                  } @requests[$before .. $#requests]],
                  [map { "$name text/x-event $_" } '', 'failed', "\xff\0"],
                  'requests arrive with their headers and bytes');
        wait_for { !$client->get("$project/queues/inbox")->{json}{counts}{inFlight} };
    };
};

$scenarios{location} = sub {
    my ($name) = @_;
    my $hook = $site->subscribe(queue => queue(), state => 'paused',
        target => { kind => 'location', name => 'jobs' },
        headers => { Key => $name }, endpoint => $app, path => '/jobs');

    $hook->send('waiting');
    view($hook->{at});

    return sub {
        my $before = () = $hook->requests;

        $hook->resume;

        my $request = ($hook->wait($before + 1))[-1];

        is($hook->verify($request), '', 'the delivery is signed');
        is($request->{headers}{key}, $name, 'it has the encrypted header');
        ok($hook->done, 'it is acknowledged');
    };
};

delete @scenarios{qw/sqs enqueued location/} if $first_release;

my %since_0_3;

$since_0_3{verified} = sub {
    my ($name) = @_;
    my $push = "$project/subscriptions/"
               . subscription($client, 'verified')->{subscription};

    expect($client->post("$push/pause"), 200);
    expect($client->put("/signed/$name?a=1", "\xff", headers =>
                        { 'X-Token' => 'open sesame', 'X-Event' => $name }), 202);
    view($push, "$project/queues/verified/messages");

    return sub {
        $client->post("$push/resume");

        my ($request) = $app->wait(1, path => "/signed/$name");

        is("@$request{qw/method uri body/} $request->{headers}{'x-event'}",
           "PUT /signed/$name?a=1 \xff $name", 'the request is replayed');
        is($request->{headers}{'x-token'}, 'open sesame', 'its proof verifies');
        wait_for { !$client->get("$project/queues/verified")->{json}{counts}{inFlight} };
    };
};

$since_0_3{deduplication} = sub {
    my $windowed = queue(deduplicationWindowSeconds => 3600,
                         contentBasedDeduplication => \1);
    my $plain = queue();
    my $send_all = sub {
        map { expect($_, 201)->{messages}[0] }
            $windowed->post('/messages', { body => 'a', deduplicationId => 'id' }),
            $windowed->post('/messages', { body => 'hashed' }),
            $plain->post('/messages', { body => 'a' },
                         headers => { 'Idempotency-Key' => 'key' });
    };
    my @ids = map { $_->{messageId} } $send_all->();

    $windowed->ack($windowed->drain);
    view($windowed->path);

    return sub {
        is_deeply([map { $_->{duplicate} && $_->{messageId} } $send_all->()], \@ids,
                  'an id, a body and an idempotency key are duplicates');
        $windowed->send('new');
        is(bodies($windowed->drain, $plain->drain), 'new a', 'none is stored again');
    };
};

# Returns the status of a send, followed by any error code.

sub send_outcome {
    my ($queue, $body) = @_;
    my ($message) = grouped($queue->is('kind'), $body);
    my $response = $queue->post('/messages', ref $message ? $message : { body => $body });

    return join ' ', $response->{status}, $response->{json}{error} // ();
}

for my $kind (qw/standard fifo/) {
    $since_0_3{"$kind-failure-reasons"} = sub {
        my ($queue, $dead) = queue_pair($release, $kind, client => $client,
                                        project => 'acme/shop');
        my $text = qq{a:1,2;"3"\n};

        $queue->send(grouped($kind, qw/a b/));

        my ($rejected, $failed) = $queue->receive(maxMessages => 2);

        my $limit = sub {
            $client->patch($queue->path, { redrivePolicy => {
                deadLetterQueueId => $dead->name, maxReceiveCount => $_[0] } });
        };

        # A last attempt with a reason would be dead-lettered immediately.

        $limit->(2);
        $queue->dead_letter($text, $rejected);
        $queue->fail(600, "later $text", $failed);
        $limit->(1);
        view($queue->path('/messages'), $dead->path('/messages'));

        return sub {
            is(reason($dead->receive), "worker: $text", "a dead letter's reason");
            is($queue->visibility(0, $failed), 'ok', 'a handle with a reason');

            # 0.3.0 takes the record of the wait for a part of the reason.
            my $wait = release_at_least('0.4.0') ? '' : qr/(?:\t\d+\+600000)?/;

            like(reason($dead->receive(waitSeconds => 20)), qr/: later \Q$text\E$wait\z/,
                 'the reason follows its message to the dead-letter queue');
        };
    };

    $since_0_3{"$kind-backlog-limit"} = sub {
        my $queue = queue(kind => $kind, maxBacklog => 3);

        $queue->send(grouped($kind, qw/a b/));

        my @held = $queue->receive;

        view($queue->path);

        return sub {
            is(send_outcome($queue, 'c'), 201, 'the last message fits');
            is(send_outcome($queue, 'd'), '429 queue_full', 'the limit applies');
            $queue->ack(@held);
            is(send_outcome($queue, 'd'), 201, 'an ack frees capacity');
        };
    };
}

$since_0_3{'project-limit'} = sub {
    my ($name) = @_;
    my $queue = queue(project => "acme/$name");
    my $large = 'x' x 200_000;

    wait_for { send_outcome($queue, $large) eq '201' } for 1, 2;

    return sub {
        is(send_outcome($queue, $large), '429 project_limit', 'the memory limit applies');
        is($client->post($queue->path =~ s{/\w+\z}{}r, { name => 'second' })
               ->{json}{error}, 'project_limit', 'so does the queue limit');
        $queue->post('/purge', {});
        ok(wait_for(sub { send_outcome($queue, $large) eq '201' }), 'a purge frees memory');
    };
};

%scenarios = (%scenarios, %since_0_3) if release_at_least('0.3.0');

my %since_0_4;

# Each body is long enough to be packed, and has characters that JSON escapes.

sub long_message {
    my ($kind, $label) = @_;

    return { body => "$label \0\"\\\n\x{20ac}\x{1f600} " . sha256_hex($label) x 10,
             attributes => { label => $label, sign => "\x{20ac}" },
             $kind eq 'fifo' ? (groupId => substr($label, 0, 1),
                                deduplicationId => $label) : () };
}

sub contents { my @messages = @_; return [map { [@$_{qw/body attributes/}] } @messages] }

sub packed_scenario {
    my ($kind, $form, $name, $writer) = @_;
    my ($queue, $dead) = queue_pair($writer, $kind, client => $client,
                                    project => "acme/$name");
    my @sent = map { long_message($kind, $_) } qw/a1 b1 c1 c2 c3/;

    $queue->send($sent[0]);
    $queue->dead_letter('broken', $queue->receive);
    $queue->send($sent[1]);

    my @held = $queue->receive;

    $queue->send(@sent[2 .. 4]);
    is(forms($dead) . ' ' . forms($queue), join(' ', ($form) x 5), "$name: stored form");
    view($queue->path, map { $_->path('/messages') } $queue, $dead);

    return sub {
        is($queue->counts, '3 1 0', 'counts');
        is_deeply(contents(consume_all($queue)), contents(@sent[2 .. 4]),
                  'bodies and attributes, in order');
        is($queue->dead_letter('broken', @held), 'ok', 'a handle dead-letters');
        is($dead->post('/redrive', {})->{json}{moved}, 2, 'redrive');
        is_deeply(contents(consume_all($queue)), contents(@sent[0, 1]),
                  'the dead letters of both versions return whole');
        is($queue->counts, '0 0 0', 'nothing is left');
    };
}

for my $kind (qw/standard fifo/) {
    $since_0_4{"$kind-compress"} = sub { packed_scenario($kind, 'record', @_) };
    $since_0_4{"$kind-disk"} = sub { packed_scenario($kind, 'reference', @_) };

    $since_0_4{"$kind-waiting-retries"} = sub {
        my $queue = queue(kind => $kind, retryPolicy => { delaysSeconds => [3600] });

        $queue->send(grouped($kind, qw/a b c/));

        my ($failed, $acked, $running) = $queue->receive(maxMessages => 3);

        $queue->fail(0, 'declined', $failed, $acked);
        view($queue->path, $queue->path('/messages?state=inFlight'));

        return sub {
            is(bodies($queue->drain), '', 'the retries wait');
            is($queue->ack($acked), 'ok', 'the handle of a waiting one acknowledges');
            is(run_now($queue)->{due}, 1, 'run-now finds the other');
            is_deeply([map { @$_{qw/body receiveCount/} } $queue->drain],
                      [$failed->{body}, 2], 'it gets its second attempt');
            is($queue->visibility(0, $running), 'ok', 'a running one is released');
            is($queue->counts, '0 2 0', 'and waits as the policy requires');
        };
    };

    $since_0_4{"$kind-pause"} = sub {
        my $queue = queue(kind => $kind);

        $queue->send(grouped($kind, qw/a1 a2/));

        my @held = $queue->receive;

        expect($queue->post('/pause', {}), 200);
        view($queue->path);

        return sub {
            is($queue->ack(@held), 'ok', 'a handle acknowledges');
            $queue->send(grouped($kind, 'a3'));
            is(bodies($queue->drain), '', 'the pause holds');
            is($queue->post('/resume', {})->{json}{state}, 'active', 'resume');
            is(bodies($queue->drain), 'a2 a3', 'the messages follow in order');
        };
    };
}

# A body starts with its group.

sub in_groups {
    my @bodies = @_;

    return map { +{ body => $_, groupId => substr($_, 0, 1) } } @bodies;
}

$since_0_4{'fair-groups'} = sub {
    my $fair = queue(fairGroups => \1);
    my $limited = queue(maxInFlightPerGroup => 2);

    # Groups take turns only in a queue with at least 10 unread messages. The
    # hashes of their names put c before b.

    $fair->send(in_groups(map({ "a$_" } 0 .. 9), qw/b1 b2 c1 c2/));
    $limited->send(in_groups(qw/a1 a2 a3 a4/));

    my @first = map { $fair->receive } 1, 2;
    my @held = $limited->drain;

    view(map { ($_->path, $_->path('/messages')) } $fair, $limited);

    return sub {
        my @all = (@first, map { $fair->receive } 1 .. 6);

        is(bodies(@all), 'a0 c1 b1 a1 c2 b2 a2 a3', 'the turns continue');
        is(join('', map { $_->{attributes}{'ezgh.groupId'} } @all), 'acbacbaa', 'groups');
        is($fair->ack(@all), join(' ', ('ok') x 8), 'handles acknowledge');

        $limited->send(in_groups(qw/a5 b1/));
        is(bodies($limited->drain), 'b1', 'the slots stay taken');
        is($limited->ack($held[0]), 'ok', 'an ack');
        is(bodies($limited->drain), 'a3', '... frees one slot');
        is($limited->counts, '2 3 0', 'the others wait');
    };
};

$since_0_4{raw} = sub {
    my $hook = $site->subscribe(queue => queue(), format => 'raw');

    expect($hook->queue->post('/pause', {}), 200);
    $hook->rotate;
    $hook->send('not JSON');
    view($hook->{at});

    return sub {
        is($hook->counts, '1 0 0', 'a paused queue is not pushed');
        $hook->queue->post('/resume', {});

        my ($request) = $hook->wait(1);

        is($request->{body}, 'not JSON', 'the body has no envelope');
        is($hook->verify($request), '', 'both encrypted secrets sign');
        ok($hook->done, 'it is acknowledged');
    };
};

sub is_empty {
    my ($name) = @_;
    my $counts = expect($client->get("$project/queues/$name"), 200)->{counts};

    return !grep { $_ } @$counts{qw/visible inFlight delayed/};
}

$since_0_4{archive} = sub {
    my ($name) = @_;
    my $body = "\xff\0$name";
    my $signature = sub { "t=$_[0],v1=" . hmac_sha256_hex("$_[0].$body", 'open sesame') };
    my $signed_at = time - 3600;

    subscription($client, 'events');
    expect($client->put("/events/$name?a=1", $body, headers =>
                        { 'X-Mac' => $signature->($signed_at), 'X-Event' => $name }), 202);
    wait_for { is_empty('events') };
    view("$project/queues/archive/messages");

    return sub {
        is($client->post("$project/queues/archive/redrive",
                         { destinationQueueId => 'events' })->{json}{moved}, 1, 'a replay');

        my (undef, $request) = $app->wait(2, path => "/events/$name");
        my ($time) = $request->{headers}{'x-mac'} =~ /^t=(\d+)/;

        is("@$request{qw/method uri body/} $request->{headers}{'x-event'}",
           "PUT /events/$name?a=1 $body $name", 'has the original request');
        cmp_ok($time, '>=', $signed_at + 3600, 'a new timestamp');
        is($request->{headers}{'x-mac'}, $signature->($time), 'and its signature');
        ok(wait_for(sub { is_empty('events') }), 'it is acknowledged');
        ok(is_empty('archive'), 'and not copied again');
    };
};

my %async = (headers => { Prefer => 'respond-async' });

sub reply_url {
    my ($path, $body) = @_;
    my $response = $client->post($path, $body, %async);

    expect($response, 202);

    return $response->{headers}{location};
}

$since_0_4{'pulled-replies'} = sub {
    my $bytes = join '', map { chr } 0 .. 255;

    NgxQueues::Enqueue::queue($client, 'jobs');

    my %urls = map { $_ => reply_url('/pulled', $_) } qw/stored held acked/;
    my %held = map { $_->{body} => $_ } take($client, 'jobs', 3);

    reply($client, $held{stored}, status => 201, headers => { 'X-Result' => 'a, b' },
          body => encode_base64($bytes, ''), bodyEncoding => 'base64');
    expect($client->post('/v1/receipts/ack',
                         { receiptHandles => [$held{acked}{receiptHandle}] }), 200);
    $urls{queued} = reply_url('/pulled', 'queued');
    view("$project/queues/jobs/messages");

    return sub {
        my $stored = $client->get($urls{stored});

        is_deeply([@$stored{qw/status body/}, $stored->{headers}{'x-result'}],
                  [201, $bytes, 'a, b'], 'a URL returns the stored reply');
        is(summary($client->get($urls{acked})), '410 reply_gone', 'an ack stored none');
        is($client->get($urls{held}, %async)->{json}{messageId}, $held{held}{messageId},
           'a pending URL names its message');

        reply($client, $_) for $held{held}, take($client, 'jobs');
        is(summary($client->get($urls{$_})), "200 re: $_", "the $_ request gets its reply")
            for qw/held queued/;
        ok(is_empty('jobs'), 'the replies acknowledge');
    };
};

$since_0_4{'pushed-replies'} = sub {
    my ($name) = @_;
    my $path = "/render/$name";

    subscription($client, 'render');
    $app->on($path, { status => 201, headers => ['X-Result' => $name], echo => 1 });

    my %urls = (stored => reply_url($path, "\xff\0stored"));

    wait_for { is_empty('render') };
    expect($client->post("$project/queues/render/pause", {}), 200);
    $urls{queued} = reply_url($path, "\xff\0queued");

    return sub {
        is($client->get($urls{queued}, %async)->{status}, 202, 'one request is queued');
        $client->post("$project/queues/render/resume", {});

        for my $request (qw/stored queued/) {
            my $response = $client->get($urls{$request});

            is("@$response{qw/status body/} $response->{headers}{'x-result'}",
               "201 \xff\0$request $name", "the application's response to the $request one");
        }

        is(scalar(() = $app->requests($path)), 2, 'each was delivered once');
    };
};

%scenarios = (%scenarios, %since_0_4) if release_at_least('0.4.0');

my %since_0_5;

$since_0_5{'job-keys'} = sub {
    my $queue = queue();

    $queue->send({ body => 'running', key => 'running' });

    my @held = $queue->receive;
    my ($kept) = $queue->send({ body => 'kept', key => 'kept' },
        map { { body => $_, key => $_, delaySeconds => 3600 } } qw/replaced cancelled/);

    view($queue->path, $queue->path('/messages?key=replaced'));

    return sub {
        is(($queue->send({ body => 'dropped', key => 'kept', ifExists => 'keep' }))[0], $kept,
           'a key keeps its job');
        $queue->send({ body => 'replacement', key => 'replaced' },
                     { body => 'next', key => 'running', ifExists => 'keep' });
        expect($queue->post('/messages/delete', { keys => ['cancelled'] }), 200);
        is($queue->counts, '3 1 0', 'keys replace and cancel the delayed jobs');
        is_deeply([sort map { $_->{body} } $queue->drain], [qw/kept next replacement/],
                  "a running job's key is free");
        is($queue->ack(@held), 'ok', 'and its handle acknowledges');
    };
};

$since_0_5{'job-key-taken-from-a-retry'} = sub {
    my $queue = queue();

    $queue->send({ body => 'retry', key => 'k' });
    $queue->fail(3600, 'declined', $queue->receive);
    $queue->send({ body => $_, key => 'k' }) for qw/first second/;

    return sub {
        is(expect($queue->post('/messages/delete', { keys => ['k'] }), 200)->{deleted}, 1,
           'a cancel deletes the unreceived job');
        is($queue->counts, '0 1 0', 'and leaves the retry');
    };
};

$since_0_5{'parked-retries'} = sub {
    my $queue = queue(maxInFlightPerGroup => 1, retryPolicy => { delaysSeconds => [3600] });
    my ($id) = $queue->send(map { { body => $_, groupId => 'a' } } qw/parked waiting running/);

    $queue->fail(0, 'declined', $queue->receive) for 1, 2;

    my @held = $queue->receive;

    # A receive parks the due retry, because its group has no free slot.

    run_now($queue, $id);
    $queue->receive;
    view($queue->path, $queue->path('/messages?state=retrying'));

    return sub {
        is(bodies($queue->drain), '', 'a parked retry waits for the slot');
        is($queue->ack(@held), 'ok', 'which an ack frees');

        my @retried = $queue->drain;

        is_deeply([map { @$_{qw/body receiveCount/} } @retried], ['parked', 2],
                  'it keeps its receive count');
        $queue->ack(@retried);
        $queue->send({ body => 'new', groupId => 'a' });
        is(bodies($queue->drain), 'new', 'a waiting retry holds no slot');
        is($queue->get->{json}{counts}{retrying}, 1, 'and is still counted');
    };
};

$since_0_5{'imported-secret'} = sub {
    my $secret = 'whsec_' . encode_base64('a secret of 24 bytes ...', '');
    my $hook = $site->subscribe(queue => queue(), signingSecret => $secret,
        retryPolicy => { delaysSeconds => [60], pauseAfterSeconds => 3600 });

    expect($hook->queue->post('/pause', {}), 200);
    $hook->send('signed');
    view($hook->{at});

    return sub {
        $hook->queue->post('/resume', {});
        is($hook->verify(secrets => [$secret], $hook->wait(1)), '', 'it signs a delivery');
        ok($hook->done, 'which is acknowledged');
    };
};

my $gate = "$project/gates/app";

sub gate_has {
    my ($running, $waiting) = @_;

    return wait_for {
        my $counts = $client->get($gate)->{json}{counts};

        $counts && !$counts->{incomplete}
            && $counts->{running} == $running && $counts->{waiting} == $waiting;
    } 60;
}

$since_0_5{'paused-gate'} = sub {
    my ($name) = @_;

    gate_has(0, 0);
    expect($client->patch($gate, { maxConcurrency => 1 }), 200);
    expect($client->post("$gate/pause", {}), 200);

    return sub {
        gate_has(0, 0);

        my $request = $client->start(POST => "/gated/$name", 'a', timeout => 120);

        ok(gate_has(0, 1), 'a request waits');
        is(expect($client->post("$gate/resume", {}), 200)->{maxConcurrency}, 1,
           'the changed limit is kept');
        is(($client->wait_all([$request], 60))[0]{status}, 200, 'it runs after the resume');
    };
};

%scenarios = (%scenarios, %since_0_5) if release_at_least('0.5.0');

my %since_0_6;

$since_0_6{results} = sub {
    my $queue = queue(finishedRetentionSeconds => 3600);
    my @ids = $queue->send(qw/finished running/);
    my ($finished, $running) = $queue->drain;
    my $report = sub {
        my ($route, $job, %fields) = @_;

        expect($client->post("/v1/receipts/$route",
                             { entries => [ { receiptHandle => $job->{receiptHandle}, %fields } ] }), 200);
    };

    $report->(reply => $finished, status => 200, body => 'first');
    $report->(visibility => $running, visibilityTimeoutSeconds => 600, progress => 40);
    view(map { $queue->path("/messages$_") } '?state=finished', map { "/$_" } @ids);

    return sub {
        is($queue->get("/messages/$ids[1]")->{json}{progress}, 40, 'the progress is kept');
        $report->(reply => $running, status => 200, body => 'second');
        is(bodies(map { $queue->get("/messages/$_")->{json}{reply} } @ids), 'first second',
           'both jobs have their results');
    };
};

$since_0_6{priorities} = sub {
    my $queue = queue(priorities => \1);

    $queue->send('plain', { body => 'low', priority => 1 }, { body => 'high', priority => 9 });
    view($queue->path, $queue->path('/messages'));

    return sub {
        $queue->send({ body => 'middle', priority => 5 });
        is(bodies($queue->drain), 'high middle low plain', 'the highest goes first');
    };
};

$since_0_6{'unique-jobs'} = sub {
    my $queue = queue();
    my %unique = (key => 'k', ifExists => 'keepUnfinished');

    $queue->send({ body => 'first', %unique });

    my @running = $queue->receive;

    return sub {
        $queue->post('/messages', { body => 'duplicate', %unique });
        is($queue->counts, '0 1 0', 'a running job keeps its key');
        $queue->ack(@running);
        $queue->send({ body => 'next', %unique });
        is(bodies($queue->drain), 'next', 'until it has finished');
    };
};

$since_0_6{'own-signature-and-reports'} = sub {
    my $reports = queue();
    my $hook = $site->subscribe(queue => queue(), format => 'raw');

    $hook->update(reportQueueId => $reports->name, target => {
        signature => { name => 'outgoing', secret => 'k' }, attributeHeaders => { 'X-Event' => 'type' } });
    $hook->send({ body => 'first', attributes => { type => 'ordered' } });
    wait_for { $reports->counts eq '1 0 0' } 60;
    expect($hook->queue->post('/pause', {}), 200);
    $hook->send({ body => 'second', attributes => { type => 'paid' } });
    view($hook->{at});

    return sub {
        $hook->queue->post('/resume', {});
        ok($hook->done, 'the stored event is delivered');
        is(join(' ', @{ ($hook->requests)[-1]{headers} }{qw/x-mac x-event/}),
           hmac_sha256_hex('second', 'k') . ' paid', 'with the signature and its header');
        is(join(' ', map { decode_json($_->{body})->{attributes}{type} } $reports->drain),
           'ordered paid', 'both deliveries have a report');
    };
};

%scenarios = (%scenarios, %since_0_6) if release_at_least('0.6.0');

my %since_0_7;

$since_0_7{stacks} = sub {
    my $dead = queue();
    my $queue = queue(redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 });
    my @ids = $queue->send(qw/retrying dead/);
    my @entries = map {
        +{ receiptHandle => $_->{receiptHandle}, reason => 'declined', stack => "at $_->{body}\nat main" }
    } $queue->drain;
    my @paths = ($queue->path("/messages/$ids[0]"), $dead->path("/messages/$ids[1]"));

    $entries[0]{visibilityTimeoutSeconds} = 3600;
    expect($client->post("/v1/receipts/$_", { entries => [ shift @entries ] }), 200)
        for qw/visibility dead-letter/;
    view(@paths);

    return sub {
        is_deeply([map { $client->get($_)->{json}{stack} } @paths],
                  ["at retrying\nat main", "at dead\nat main"], 'both jobs have their stacks');
        unlike(encode_json(($dead->receive)[0]), qr/at main/, 'a receive omits the stack');
    };
};

$since_0_7{'finished-bodies'} = sub {
    my $queue = queue(finishedRetentionSeconds => 3600, finishedBodies => \1);
    my @ids = $queue->send(qw/finished running/);
    my ($finished, $running) = $queue->drain;

    $queue->ack($finished);
    view($queue->path, $queue->path('/messages?state=finished'));

    return sub {
        $queue->ack($running);
        is_deeply([map { @{ $queue->get("/messages/$_")->{json} }{qw/state body/} } @ids],
                  [qw/acknowledged finished acknowledged running/], 'both jobs keep their bodies');
    };
};

$since_0_7{'idempotency-slots'} = sub {
    my $queue = queue(deduplicationWindowSeconds => 3600);
    my $send = sub {
        my ($key) = @_;

        return expect($client->post($queue->path('/messages?maxMessages=100'),
            { messages => [ ({ body => $key }) x 12 ] },
            headers => { 'Idempotency-Key' => $key, 'Idempotency-Slot' => 'slot' }), 201)
            ->{messages}[-1]{messageId};
    };
    my $id = $send->('first');

    return sub {
        is($send->('first'), $id, "the slot's send is recognized");
        $send->('second');
        isnt($send->('first'), $id, 'until the slot is reused');
        is($queue->counts, '36 0 0', 'the duplicate was not stored');
    };
};

$since_0_7{'extra-run'} = sub {
    my $queue = queue(priorities => \1, schedules => [
        { name => 'a', cron => '0 9 29 2 *', body => 'run', overlap => 'skip', priority => 7 } ]);
    my $run = sub { expect($queue->post('/schedules/a/run-now', {}), 201)->{messages}[0] };

    $queue->send({ body => 'job', priority => 5 });
    $run->();
    view($queue->path, "$project/queues?view=schedules&pageSize=1&prefix=" . $queue->name);

    return sub {
        ok($run->()->{duplicate}, 'it skips the next run');
        is(bodies($queue->drain), 'run job', 'and has its priority');
    };
};

$since_0_7{'acknowledged-statuses'} = sub {
    my $hook = $site->subscribe(queue => queue(),
                                retryPolicy => { delaysSeconds => [3600], acknowledgeOn => [404] });

    expect($hook->queue->post('/pause', {}), 200);
    $hook->on({ status => 404 });
    $hook->send('event');
    view($hook->{at});

    return sub {
        $hook->queue->post('/resume', {});
        ok($hook->done, 'a 404 acknowledges the event');
    };
};

%scenarios = (%scenarios, %since_0_7) if release_at_least('0.7.0');

my %since_0_8;

# A receive that carries a result for the job. Returns that result's outcome, and the next jobs.

sub receive_with_result {
    my ($path, $job, $result) = @_;
    my $response = expect($client->post("$path/messages/receive", {
        visibilityTimeoutSeconds => 3600,
        reply => [ { receiptHandle => $job->{receiptHandle}, status => 200, body => $result } ] }), 200);

    return ($response->{ackResults}[0]{error} // 'ok', @{ $response->{messages} });
}

$since_0_8{'carried-results'} = sub {
    my $queue = queue(finishedRetentionSeconds => 3600);
    my @ids = $queue->send(qw/finished running next/);
    my ($finished) = $queue->receive;
    my (undef, $running) = receive_with_result($queue->path, $finished, "first \x{20ac}");

    view(map { $queue->path("/messages$_") } '?state=finished', "/$ids[0]");

    return sub {
        my ($outcome, @next) = receive_with_result($queue->path, $running, 'second');

        is("$outcome " . bodies(@next), 'ok next', "a receive carries the running job's result");
        is((receive_with_result($queue->path, $finished, 'repeated'))[0], 'receipt_handle_stale',
           'a repeated one is stale');
        is(bodies(map { $queue->get("/messages/$_")->{json}{reply} } @ids[0, 1]), "first \x{20ac} second",
           'both jobs have their results');
    };
};

for my $name (qw/carried-standard carried-fifo/) {
    $since_0_8{"$name-replies"} = sub {
        my $path = "$project/queues/$name";

        NgxQueues::Enqueue::queue($client, $name);

        my %urls = map { $_ => reply_url("/$name?group=$_", $_) } qw/stored held/;
        my %held = map { $_->{body} => $_ } take($client, $name, 2);

        receive_with_result($path, $held{stored}, 're: stored');

        return sub {
            receive_with_result($path, $held{held}, 're: held');
            is(summary($client->get($urls{$_}, %async)), "200 re: $_", "the $_ request has its reply")
                for qw/stored held/;
            ok(is_empty($name), 'the replies acknowledge');
        };
    };
}

%scenarios = (%scenarios, %since_0_8) if release_at_least('0.8.0');

sub run_scenarios {
    my ($round, $writer, $get_reader) = @_;
    my $declared = qr/^(?:inbox|verified|events|archive|render|jobs|carried-\w+)$/;

    %views = ();
    $release_wrote = defined $writer->{module};
    $site->route_to($writer);

    my %checks = map { $_ => $scenarios{$_}->("$round-$_", $writer) } sort keys %scenarios;

    $views{$_} = expect($client->get($_), 200) for keys %views;
    $site->route_to($get_reader->());

    for my $path (sort keys %views) {
        my @pair = ($views{$path}, $client->get($path)->{json});

        # A node that starts applies the settings of its declared queues.

        if ($path =~ m{^$project/queues(?:/inbox)?$}) {
            delete $_->{updatedAt} for grep { $_->{name} =~ $declared }
                                       map { @{ $_->{queues} // [$_] } } @pair;
        }

        # Releases before 0.5.0 have no index of waiting retries to measure.

        if (grep { ref eq 'HASH' && ref $_->{counts} && $_->{counts}{retrying} } @pair) {
            delete $_->{counts}{approximateBytes} for @pair;
        }

        # Releases before 0.7.0 do not count the slots of groups, and show a record's duration as an attribute.
        # They lack no_workers, which appears if a round takes a minute.
        for my $view (grep { ref eq 'HASH' } @pair) {
            @$_ = grep { $_->{code} ne 'no_workers' } @$_ for $view->{problems} // ();
            next if release_at_least('0.7.0');

            delete $view->{counts}{approximateBytes} if $view->{counts} && $view->{maxInFlightPerGroup};
            delete $_->{attributes}{'ezgh.runMilliseconds'}
                for grep { $_->{finishedAt} } $view, $path =~ /state=finished/ ? @{ $view->{messages} } : ();
        }

        # A problem's message can have an age too.

        $_->{message} =~ s/\d+ (?:second|minute|hour|day)s?/DURATION/g
            for map { ref eq 'HASH' ? @{ $_->{problems} // [] } : () } @pair;

        is_compatible(@pair, qr/AgeSeconds$|timeLag|^rank$/i, "$round: GET $path");
    }

    subtest("$round: $_", $checks{$_}) for sort keys %checks;

    return;
}

my $current;

$queen->post('system/maintenance', { enabled => \1 });

run_scenarios('upgrade', $release, sub {
    $release->quit;
    $release->redis->restart;
    return $current = $site->current;
});

$release->start;
run_scenarios('old-to-new', $release, sub { $current });
run_scenarios('new-to-old', $current, sub { $release });

for my $nodes ([$release, $current], [$current, $release]) {
    my $queue = queue();
    my $poll = $queue->park(at => $nodes->[0]->client);

    $queue->parked;
    $queue->send({ at => $nodes->[1]->client }, 'wake');
    is(($client->wait_all([$poll], 30))[0]{json}{messages}[0]{body}, 'wake',
       'a long poll gets a message from the other version');

    next if !release_at_least('0.4.0');

    my ($sender, $worker) = map { $_->client } @$nodes;
    my $request = $sender->start(POST => '/pulled', 'wake');

    NgxQueues::Metrics->new($sender, '/prometheus')->is('queues_reply_waiting_requests', 1, 60);
    reply($worker, take($worker, 'jobs'));
    is(summary($request), '200 re: wake', 'a waiting sender gets its reply from it');

    next if !release_at_least('0.5.0');

    my $path = '/gated/' . $queue->name;

    $app->on($path, { hold => $path }, {});

    my @gated = $sender->start(POST => $path, 'first', timeout => 120);

    $app->wait(1, path => $path);
    push @gated, $worker->start(POST => $path, 'second', timeout => 120);
    ok(gate_has(1, 1), "both versions share a gate's only slot");
    $app->release($path);
    is(($_->{client}->wait_all([$_], 60))[0]{status}, 200, 'and take turns') for @gated;
}

my $traffic = NgxQueues::Traffic->new(queue(), at => [$release->client, $current->client]);

ok($traffic->run(60, sub { $traffic->stored > 300 }), 'traffic through both versions');
$traffic->finish;
is($traffic->problems, '', 'no message is lost, or delivered after its ack');
is($traffic->count(503), 0, 'no request fails');

$current->finish;

my $cluster = NgxQueues::RedisCluster->new(password => 'sesame', tls => $site->tls);

$release->quit;

my $writer = $site->node(start => 0);
my @in_cluster = (redis => $cluster, http => $site->directives
                                             . ($first_release ? '' : $features{http}));

$writer->configure($first_release
    ? (http => $site->directives . 'queues_redis_database 3;')
    : @in_cluster);
$writer->start;

run_scenarios('cluster', $writer, sub {
    $writer->finish;
    import_ok($release->redis, 3, $cluster) if $first_release;

    $current = $site->current(start => 0);
    $current->configure(@in_cluster);
    $current->start;

    return $current;
});

$current->finish;
is_deeply([$cluster->check], [], 'the data in the cluster is consistent');
$site->finish;

done_testing;
