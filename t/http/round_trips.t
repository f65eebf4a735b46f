#!/usr/bin/perl

# Every view of a resource can be sent back, whole or field by field: the update is rejected, or it
# changes nothing. The test compares Redis's data, because no response shows all of it.

use strict;
use warnings;

use JSON::PP ();
use List::Util 'uniq';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Jwt;
use NgxQueues::Process 'slurp';
use NgxQueues::Pubsub;
use NgxQueues::Push;
use NgxQueues::Queen;
use NgxQueues::Queue;
use NgxQueues::Schedules qw/stopped_clock set_schedules schedules/;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $top = $NgxQueues::Process::top;
my %sqs_options = NgxQueues::Sqs::server_options();
my $site = NgxQueues::Push->new(redis => { clock => stopped_clock(1_901_149_199) },
                                http => $sqs_options{http} . <<"HTTP", locations => <<'LOCATIONS');
queues_push off;
queues_history off;
queues_oidc_issuer https://queues.example.com;
queues_oidc_key ${\ NgxQueues::Jwt->rsa->private};
queues_signature hmac hmac header=X-Mac;
queues_signature svix svix;
queues_gate o/gates/app max_concurrency=8 max_waiting=9;
queues_queue o/declared/q visibility_timeout=1m retry=5s push=app;
queues_schedule year o/declared/q cron=\@yearly body=hidden;
HTTP
location /             { queues_api; }
location /v1/projects/ { queues_pubsub_api o; }
location /api/v1/      { queues_queen_api o/logs; }
location = /sqs        { queues_sqs_api o/sqs unenforced=store; }
location = /_app       { internal; queues_push_target app o/declared/q unwrap; return 204; }
LOCATIONS
my ($server, $client) = ($site->server, $site->client);
my $redis = $server->redis->client;
my $json = JSON::PP->new->canonical;
my $openapi = slurp("$top/docs/api/openapi.yaml");
my @queue_views = split /, /, ($openapi =~ /^    view: .*enum: \[(.*?)\]/m)[0];
my ($project, @fetched, %sent_fields);

sub base { return "/v1/organizations/o/projects/$project" }
sub queue { return NgxQueues::Queue->new($server, project => "o/$project", @_) }

sub fetch {
    my ($path) = @_;

    push @fetched, $path =~ s/\?.*//r;

    return expect($client->get($path), 200);
}

# Returns { "KEY FIELD" => value } for the project's hashes, which hold all settings.

sub stored {
    my %values = @{ $redis->call('EVAL', <<'END', 0, "ngxq:{o/$project}*") };
local values = {}
for _, key in ipairs(redis.call('KEYS', ARGV[1])) do
    if redis.call('TYPE', key).ok == 'hash' then
        for i, text in ipairs(redis.call('HGETALL', key)) do
            values[#values + 1] = i % 2 == 1 and key .. ' ' .. text or text
        end
    end
end
return values
END

    die "the project $project has no data\n" if !%values;

    # Omit revisions, the time of the last list, a gate's workers, and the order of flags.

    delete @values{ grep { / (?:ver|su)$|:gate:app w/ } keys %values };
    s/^\d+ // for @values{ grep { /:gate:app s$/ } keys %values };
    $_ = join '', sort split // for @values{ grep { / flags$/ } keys %values };

    return \%values;
}

# $update sends one body, and returns the response. Returns the number of accepted bodies.

sub changes_nothing {
    my ($name, $update, @bodies) = @_;
    my ($accepted, $before, @problems) = (0, stored());

    for my $body (@bodies) {
        my $status = $update->($body)->{status} // 200;
        my $after = stored();
        my @changes = grep { ($before->{$_} // '') ne ($after->{$_} // '') } uniq keys %$before, keys %$after;

        # These store a text that was derived before. Their subtests compare the responses.

        @changes = grep { $before->{$_} || !/ (?:a:RedrivePolicy|a:SqsManagedSseEnabled|opt)$/ } @changes;

        $accepted++ if $status == 200;
        push @problems, $json->encode($body) . " got $status",
                        map { "  $_: " . ($before->{$_} // '') . ' -> ' . ($after->{$_} // '') } @changes
            if @changes || $status !~ /^[24]00$/;
        $before = $after;
    }

    is(join("\n", @problems), '', "$name: $accepted of ${\ scalar @bodies} accepted");

    return $accepted;
}

sub each_field { my ($object) = @_; return map { +{ $_ => $object->{$_} } } sort keys %$object }

sub note_fields {
    my (@values) = @_;

    note_fields(@$_) for grep { ref eq 'ARRAY' } @values;

    for my $object (grep { ref eq 'HASH' } @values) {
        $sent_fields{$_} = 1 for grep { $object->{$_} } keys %$object;
        note_fields(values %$object);
    }

    return;
}

# Also sends all accepted fields together, as a client does that drops the read-only ones.

sub round_trip {
    my ($name, $update, @views) = @_;

    my $usable = 0;

    note_fields(@views);

    for my $view (values %{ { map { $json->encode($_) => $_ } @views } }) {
        my %accepted;

        changes_nothing($name, sub {
            my $response = $update->(@_);

            %accepted = (%accepted, %{ $_[0] }) if ($response->{status} // 200) == 200;

            return $response;
        }, $view, each_field($view), map { +{ target => $_ } } each_field($view->{target} // {}));

        $usable += changes_nothing("$name, together", $update, \%accepted) if %accepted;
    }

    return ok($usable, "$name: its settings are accepted");
}

sub patch { my ($path) = @_; return sub { $client->patch($path, @_) } }

sub queue_views {
    my ($queue) = @_;

    return fetch($queue->path), grep { $_->{name} eq $queue->name }
        map { @{ fetch(base() . "/queues$_")->{queues} } } '', map { "?view=$_" } @queue_views;
}

sub yearly { return { name => 'a', cron => '@yearly', timeZone => 'Asia/Tokyo', @_ } }

my %schedule_options = (body => '{"dryRun": true}', attributes => { 'job.name' => 'report' }, groupId => 'g',
                        priority => 3, overlap => 'skip', catchUpSeconds => 60);

# A standard and a FIFO queue without a default setting, and a queue with only defaults

sub sample_queues {
    my $common = sub {
        my ($kind) = @_;

        return kind => $kind, visibilityTimeoutSeconds => 7, receiveWaitSeconds => 3, delaySeconds => 4,
            maxMessageBytes => 2048, maxBacklog => 99, contentBasedDeduplication => \1,
            rateLimit => { messages => 5, periodSeconds => 90, burst => 3 },
            retryPolicy => { delaysSeconds => [5, 60] }, schedules => [ yearly(body => 'b') ],
            redrivePolicy => { deadLetterQueueId => queue(kind => $kind)->name, maxReceiveCount => 4,
                               onExpiry => 'delete' };
    };
    my @queues = (
        queue($common->('standard'), name => 'standard', retentionSeconds => 30 * 86_400, priorities => \1,
              deduplicationWindowSeconds => 600, finishedRetentionSeconds => 600, finishedBodies => \1,
              maxInFlightPerGroup => 2),
        queue($common->('fifo'), name => 'ordered.fifo', retentionSeconds => 9000));

    expect($_->post('/pause', {}), 200) for @queues;

    return @queues, queue(name => 'defaults');
}

sub subscription_round_trip {
    my ($queue, @responses) = @_;
    my ($listed) = @{ fetch(base() . '/subscriptions?queue=' . $queue->name)->{subscriptions} };
    my $path = base() . "/subscriptions/$listed->{subscription}";

    return round_trip($queue->name, patch($path), @responses, $listed, fetch($path),
        (grep { $_->{queue} eq $listed->{queue} } @{ fetch(base() . '/subscriptions')->{subscriptions} }),
        map { $_->{subscription} // () } queue_views($queue));
}

subtest queues => sub {
    $project = 'queues';
    round_trip($_->name, patch($_->path), $_->{is}, queue_views($_)) for sample_queues();
};

subtest schedules => sub {
    my $serial = 0;

    for my $options ({}, each_field(\%schedule_options)) {
        $project = 'schedules' . $serial++;

        my $queue = queue($options->{groupId} ? 'fairGroups' : 'priorities', \1,
                          schedules => [ { name => 'plain', everySeconds => 604_800 }, yearly(%$options) ]);
        my $check_in = sub { $queue->post('/workers', { workerId => 'w', name => 'w', state => 'starting', %{ $_[0] } }) };

        expect($queue->post('/schedules/a/run-now', {}), 201);
        expect($check_in->({}), 200);

        my @lists = map { +{ schedules => $_ } } map { $_->{schedules} // () } queue_views($queue);

        note_fields(@lists);

        for my $update (patch($queue->path), $check_in) {
            is(changes_nothing($json->encode($options), $update, @lists), %$options ? 1 : 2,
               'only a partial list is rejected');
        }
    }

    my $queue = queue(kind => 'fifo', schedules => [ yearly(body => 'b') ]);
    my ($entry) = @{ schedules($queue) };

    delete $entry->{body};
    is(expect(set_schedules($queue, $entry), 200)->{schedules}[0]{body}, '{}', "a get's body can be removed");
    is(set_schedules($queue, @$_)->{status}, 200, "a FIFO queue's default group is no option")
        for map { $_->{schedules} // () } queue_views($queue);
};

subtest subscriptions => sub {
    $project = 'subscriptions';

    my %raw = (format => 'raw', attributeHeaders => { 'X-Event' => 'type' });
    my %targets = (
        headers => { headers => { Authorization => 'Bearer secret' } },
        hmac => { %raw, signature => { name => 'hmac', secret => 'key' } },
        svix => { %raw, signature => { name => 'svix' } },
        'svix-secret' => { %raw, signature => { name => 'svix', secret => 'a2V5' } });

    for my $name (sort keys %targets) {
        my $target = { url => 'https://hooks.example.com/a?token=b', timeoutSeconds => 7, %{ $targets{$name} } };
        my $hook = $site->subscribe(queue => queue(name => $name), target => $target, state => 'paused',
            maxConcurrency => 3, $target->{format} ? (reportQueueId => queue()->name) : (batchSize => 4),
            retryPolicy => { delaysSeconds => [5, 60], pauseOn => [410], acknowledgeOn => [404], pauseAfterSeconds => 600 },
            rateLimit => { requests => 5, periodSeconds => 90, burst => 3 });

        note_fields($target);
        subscription_round_trip($hook->queue, expect($client->post("$hook->{at}/rotate-secret", {}), 200));
        is($client->patch($hook->{at}, { target => $hook->get->{target} })->{status}, $name eq 'svix' ? 200 : 400,
           "$name: only a target with a secret is rejected");
    }
};

subtest 'declared resources' => sub {
    $project = 'declared';

    my $queue = NgxQueues::Queue->existing($server, 'o/declared', 'q');

    wait_for { @{ fetch(base() . '/subscriptions')->{subscriptions} } && grep { /year/ } keys %{ stored() } };
    expect(set_schedules($queue, yearly()), 200);
    round_trip('queue', patch($queue->path), queue_views($queue));
    subscription_round_trip($queue);
};

subtest gates => sub {
    $project = 'gates';

    my $path = base() . '/gates/app';

    wait_for { $client->get($path)->{status} == 200 };
    expect($client->patch($path, { maxConcurrency => 5, maxConcurrencyPerGroup => 2 }), 200);
    expect($client->post("$path/pause", { durationSeconds => 600 }), 200);
    round_trip('gate', patch($path), fetch($path), @{ fetch(base() . '/gates')->{gates} });
};

subtest SQS => sub {
    $project = 'sqs';

    my $sqs = NgxQueues::Sqs->new($server, path => '/sqs');
    my %attributes = (
        defaults => { SqsManagedSseEnabled => 'true' },
        standard => { KmsMasterKeyId => 'key', KmsDataKeyReusePeriodSeconds => '600', Policy => '{"Statement":[]}',
                      RedriveAllowPolicy => '{"redrivePermission":"denyAll"}' },
        'ordered.fifo' => { DeduplicationScope => 'messageGroup', FifoThroughputLimit => 'perMessageGroupId' });

    for my $queue (sample_queues()) {
        my $call = sub { $sqs->call(@_, QueueUrl => $queue->name) };
        my $get = sub { $call->(GetQueueAttributes => AttributeNames => ['All'])->{Attributes} };
        my $set = sub { $call->(SetQueueAttributes => Attributes => @_) };
        my $tag = sub { $call->(TagQueue => Tags => @_) };

        is($_->{message}, undef, 'settings that only SQS has')
            for $set->($attributes{ $queue->name }), $tag->({ team => 'sales', empty => '' });

        my $before = $get->();

        round_trip($queue->name, $set, $before);
        round_trip('its tags', $tag, $call->('ListQueueTags')->{Tags});
        round_trip('through the Queues API', patch($queue->path), fetch($queue->path));
        is_deeply($get->(), $before, 'the attributes are the same');
    }
};

subtest 'Pub/Sub' => sub {
    $project = 'topics';

    my $pubsub = NgxQueues::Pubsub->new($server, project => $project);
    my %labels = (labels => { team => 'sales', empty => '' });

    $pubsub->topic('dead');
    $pubsub->topic('orders', %labels, messageRetentionDuration => '7200.5s');
    $pubsub->sub('defaults', 'orders');
    $pubsub->sub('pull', 'orders', %labels, ackDeadlineSeconds => 20, retainAckedMessages => \1,
        messageRetentionDuration => '9000s', enableMessageOrdering => \1, enableExactlyOnceDelivery => \1,
        expirationPolicy => {}, filter => 'attributes.kind = "paid"',
        deadLetterPolicy => { deadLetterTopic => 'dead', maxDeliveryAttempts => 7 },
        retryPolicy => { minimumBackoff => '0s', maximumBackoff => '1.5s' });
    $pubsub->sub('push', 'orders', expirationPolicy => { ttl => '900000s' }, pushConfig => {
        pushEndpoint => 'https://hooks.example.com/a?token=b', attributes => { 'x-goog-version' => 'v1beta1' },
        oidcToken => { serviceAccountEmail => 'a@example.com', audience => 'b' }, noWrapper => { writeMetadata => \1 } });
    expect($pubsub->put(snapshots => 'before', { subscription => $pubsub->name(subscriptions => 'pull'), %labels }), 200);

    for my $kind (qw/topic subscription snapshot/) {
        for my $listed (@{ fetch($pubsub->path("${kind}s"))->{"${kind}s"} }) {
            my $path = "/v1/$listed->{name}";
            my $update = sub { $client->patch($path, { $kind => $_[0], updateMask => join ',', keys %{ $_[0] } }) };

            next if $path =~ /dead$/;
            round_trip($path, $update, $listed, fetch($path));
            next if $kind ne 'subscription';

            ok(changes_nothing('modifyPushConfig', sub { $client->post("$path:modifyPushConfig", @_) },
                               { pushConfig => $listed->{pushConfig} }), 'is accepted');
            changes_nothing('counts', $update, fetch("$path:counts"), grep { $_->{name} eq $listed->{name} }
                            @{ fetch($pubsub->path('subscriptions:counts'))->{subscriptions} });
        }
    }
};

# A configure replaces all options, so it gets no single fields.

subtest Queen => sub {
    $project = 'logs';

    my $queen = NgxQueues::Queen->new($server);
    my $configure = sub { $queen->post('configure', @_) };
    my %options = (
        defaults => {}, delay => { retryDelay => 1000, leaseTime => 0, retentionSeconds => 60 },
        all => { (map { $_ => 77 } qw/leaseTime retryLimit retryDelay delayedProcessing windowBuffer retentionSeconds
                     completedRetentionSeconds maxWaitTimeSeconds dedupWindowSeconds minPopWaitTime priority ttl maxSize/),
                 retentionEnabled => \1, encryptionEnabled => \1, deadLetterQueue => \0, dlqAfterMaxRetries => \0 });

    for my $name (sort keys %options) {
        my $response = expect($configure->({ queue => $name, namespace => 'a', task => 'b', options => $options{$name} }), 200);

        ok(changes_nothing($name, $configure, $response), "a configure's response is accepted");
    }

    $queen->push('created.by.push', 1);

    for my $name ('created.by.push', sort keys %options) {
        my ($resource, $status) = map { fetch("/api/v1/$_/queues/$name") } qw/resources status/;

        changes_nothing($name, $configure, $resource, $status, $status->{queue});
        is(changes_nothing("$name, named", $configure, { %$resource, queue => $name },
                           { %{ $status->{queue} }, queue => $name, options => $status->{queue}{config} }),
           2, 'its options are accepted');
        is_deeply(fetch("/api/v1/resources/queues/$name"), $resource, 'and stay the same');
    }

    changes_nothing($_, $configure, @{ fetch("/api/v1/$_/queues")->{queues} }) for qw/resources status/;

    for my $path (qw{system/maintenance system/maintenance/pop}) {
        expect($queen->post($path, { enabled => \1 }), 200);
        changes_nothing($path, sub { $queen->post($path, @_) }, fetch("/api/v1/$path"));
    }
};

subtest 'no view or setting is left out' => sub {
    my %routes = map { $_ => slurp("$top/src/api/$_/ngx_queues_api_${_}_routes.c") } qw/queen pubsub/;
    my $sqs = join '', map { slurp($_) } glob "$top/src/api/sqs/*.c";
    my @paths = ($openapi =~ m{^  (/\S+):\n(?:    .*\n)*?    get:}mg, $routes{queen} =~ m{_get\("(/api/.*?)"}g);
    my @unfetched = grep { my $pattern = s{\{\w+\}}{[^/]+}gr; !grep { /^$pattern$/ } @fetched } @paths;

    is_deeply([ uniq sort map { s{/\{\w+\}}{}gr =~ s{.*/}{}r } @unfetched ],
              [qw/analytics buffers by-name check consumer-groups depth diagnostics dlq history lagging messages
                  names namespaces overview projects status tasks traces workers/],
              'the other paths return no settings');
    is(scalar(() = $routes{pubsub} =~ /_route\(GET/g), 10, 'Pub/Sub has these eight views, and two lists of names');
    is_deeply([ sort $sqs =~ /_action\("((?:Get|List)\w+)/g ],
              [qw/GetQueueAttributes GetQueueUrl ListDeadLetterSourceQueues ListMessageMoveTasks ListQueueTags ListQueues/],
              'SQS has no further view');

    for my $schema (qw/QueueSettings Schedule SubscriptionSettings GateLimits/) {
        my ($text) = $openapi =~ /^    $schema:\n(.*?)^    \w/ms or die "no schema $schema\n";
        my @fields = $text =~ /^(?: {4}){2,}(\w+):(?!.*readOnly)/mg;

        is("@{[ grep { !$sent_fields{$_} } @fields ]}", '', "all ${\ scalar @fields} fields of $schema have a value");
    }
};

$site->finish;

done_testing;
