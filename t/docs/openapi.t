#!/usr/bin/perl

# docs/api/openapi.yaml describes every route of the Queues API, and real
# requests, responses and webhook deliveries match it.

use strict;
use warnings;

use JSON::PP 'encode_json';
use Test::More;

use NgxQueues::Process qw/slurp spurt/;
use NgxQueues::Push;
use NgxQueues::Wait;

chdir $NgxQueues::Process::top or die "chdir: $!\n";

my $site = NgxQueues::Push->new(http => 'queues_gate o/p/app; queues_backlog o/files disk after=0;'
                                . 'queues_signature own hmac header=X-Own;'
                                . 'queues_backlog_path %%DIR%%/files min_free=0 keep=0;');
my $project = '/v1/organizations/o/projects/p';
my %recording;

# Returns "METHOD path" => permission for the routes of a source file.

sub routes_in {
    my ($file) = @_;
    my $source = slurp($file) =~ s/\\\n//gr;
    my %macros = $source =~ /^#define (\w+) +(".*)/mg;
    my %routes;

    while ($source =~ /\{ NGX_HTTP_(\w+)(.*?) \},/sg) {
        my ($method, $fields) = ($1, $2);
        my ($path, undef, $permission) = $fields =~ /ngx_string\((.*?)\)/sg;

        $path =~ s/(NGX_\w+)/$macros{$1}/g;
        $routes{"$method " . $path =~ s/["\s]//gr} = ($permission // '') =~ tr/"//dr;
    }

    return %routes;
}

sub call {
    my ($method, $path, $body) = @_;
    my $response = $site->client->request($method, $path, $body);

    push @{ $recording{exchanges} }, {
        method => $method, path => $path, request => $body,
        status => 0 + $response->{status}, response => $response->{json} };

    return $response->{json};
}

sub problems {
    my $file = $site->server->dir . '/recording.json';

    spurt($file, encode_json(\%recording));

    open my $output, '-|', qw{/usr/bin/python3 t/docs/openapi.py
                              docs/api/openapi.yaml}, $file or die "python: $!\n";
    my @lines = <$output>;
    close $output or die "openapi.py failed\n";

    return join '', @lines;
}

$recording{routes} = { map { routes_in($_) } glob 'src/api/queues/*.c' };

my $hook = $site->subscribe;

$hook->on({ status => 500, body => 'no' });

for my $kind (qw/standard fifo/) {
    my ($queue, $dead) = map { "$project/queues/$_" } $kind, "$kind-dead";
    my @messages = map { +{ body => $_, attributes => { order => $_ },
        $kind eq 'fifo' ? (groupId => $_, deduplicationId => $_) : () } } qw/a b c/;

    call(POST => "$project/queues", { name => $_, kind => $kind })
        for $kind, "$kind-dead", $kind, 'in valid';
    call(PATCH => $queue, { redrivePolicy => { deadLetterQueueId => "$kind-dead",
                                               maxReceiveCount => 1 } });
    call(POST => "$queue/messages", $_) for $messages[0], { messages => \@messages };

    my $handle = call(POST => "$queue/messages/receive", { waitSeconds => 1 })
                 ->{messages}[0]{receiptHandle};

    call(POST => '/v1/receipts/visibility', { entries => [
        { receiptHandle => $handle, visibilityTimeoutSeconds => 60,
          reason => 'slow', stack => 'at f', attempted => JSON::PP::true }] });
    call(GET => "$queue/messages?state=inFlight");
    call(POST => "$queue/messages/run-now",
         { messageIds => ['01999f3d-02b4-7c1d-8e2f-3a4b5c6d7e8f'] });
    call(POST => '/v1/receipts/ack', { receiptHandles => [$handle, $handle, 'x'] });
    call(POST => '/v1/receipts/dead-letter', { entries => [
        { receiptHandle => $handle, reason => 'invalid order' }] });
    call(POST => '/v1/receipts/reply', { entries => [
        { receiptHandle => $handle, status => 200, headers => { ETag => '"1"' },
          body => 'YQ==', bodyEncoding => 'base64' }] });
    call(POST => "$dead/messages/receive", { ack => [$handle, 'x'] });

    my $subscription = "$project/subscriptions/"
        . call(POST => "$project/subscriptions", { queueId => $kind, target => {
              url => $hook->url, headers => { Key => 'x' } } })->{subscription};

    wait_for { call(GET => $dead)->{counts}{visible} >= 2 };
    call(POST => "$subscription/$_") for qw/resume pause/;
    call(POST => "$subscription/rotate-secret", { signingSecret => 'whsec_' . 'a+b/' x 8 });
    call(PATCH => $subscription, { batchSize => 2,
        retryPolicy => { delaysSeconds => [(86400) x 5], pauseOn => [410],
                         pauseAfterSeconds => 60, acknowledgeOn => [302] },
        rateLimit => { requests => 5, periodSeconds => 60, burst => 2 } });
    call(PATCH => $subscription, { rateLimit => undef });

    my $page = call(GET => "$dead/messages?limit=1&state=visible");
    my $id = $page->{messages}[0]{messageId};

    call(GET => $_) for $subscription, "$project/subscriptions?queue=$kind",
        "$project/queues?prefix=$kind&pageSize=1", "$project/queues?view=full",
        "$dead/messages?pageToken=$page->{nextPageToken}", "$dead/messages/$id",
        '/v1/organizations/-/projects', '/v1/organizations/-/diagnostics';
    call(PATCH => $dead, { schedules => [ { name => 'a', cron => '0 0 29 2 *', body => 'b',
        timeZone => 'Asia/Tokyo', attributes => { a => 'b' }, catchUpSeconds => 10 } ] });
    call(GET => "$project/queues?view=schedules");
    call(DELETE => "$dead/messages/$id") for 1, 2;
    call(POST => "$dead/redrive", $_) for { messageIds => [$id] }, {};
    call(POST => "$dead/messages/run-now", {});
    call(POST => "$dead/messages/delete", { messageIds => [$id] });
    call(PATCH => $queue, { retryPolicy => { delaysSeconds => [ (86_400) x 20 ] } });
    call(POST => "$queue/workers", { workerId => '1', name => 'web', state => 'starting', concurrency => 2,
                                     running => 1, schedules => [{ name => 'year', cron => '@yearly' }] });
    call(POST => "$queue/schedules/$_/run-now") for qw/year none/;
    call(GET => "$queue$_") for '/workers', '';
    call(GET => "$queue/history$_") for '', '?range=7d';
    call(POST => "$queue/$_") for qw/pause resume purge/;
    call(DELETE => $_) for $dead, ($subscription, $queue) x 2;
}

my $jobs = "$project/queues/jobs/messages";

call(POST => "$project/queues", { name => 'jobs', priorities => \1, finishedRetentionSeconds => 60 });
call(POST => $jobs, { body => 'x', priority => 1, key => 'k', ifExists => 'keepUnfinished' });

my $job = call(POST => "$jobs/receive", {})->{messages}[0];

call(POST => '/v1/receipts/visibility',
     { entries => [{ %$job{receiptHandle}, visibilityTimeoutSeconds => 60, progress => 1 }] });
call(GET => "$jobs/$job->{messageId}");
call(POST => '/v1/receipts/reply', { entries => [{ %$job{receiptHandle}, status => 200 }] });
call(GET => $_) for "$jobs/$job->{messageId}?waitSeconds=1", "$jobs?state=finished";

call(POST => "$project/queues", { name => 'x' x 75 . '.fifo', kind => 'fifo' });
call(POST => "$project/queues", { name => 'options' });
call(POST => "$project/queues/options/messages?delaySeconds=1", { body => 'a' });
call(POST => "$project/queues/options/messages/import", { messages => [
    { body => 'AA==', attributes => { 'ezgh.bodyEncoding' => 'base64' } }] });
call(POST => "$project/queues/options/messages", $_)
    for { body => 'a', deliverAt => '2020-01-01T00:00:00Z' }, { body => 'a', delaySeconds => 86400 };
call(GET => "$project/queues/options/messages?state=delayed");
call(POST => "$project/queues/options/messages/receive?maxMessages=2&waitSeconds=0"
             . '&visibilityTimeoutSeconds=5', {});
call(PATCH => "$project/gates/$_", { maxConcurrency => 2 }) for qw/app missing/;
call(POST => "$project/gates/app/pause", { durationSeconds => 60 });
call(GET => "$project/gates$_") for '', '/app';
call(POST => "$project/gates/app/resume");
call(OPTIONS => "/v1/receipts/$_") for qw/ack visibility dead-letter reply/;
$recording{deliveries} = [map { +{ %$_{qw/headers json/} } } $hook->wait(2)];

call(POST => "$project/queues", { name => 'raw' });
call(POST => "$project/subscriptions",
     { queueId => 'raw', target => { url => $hook->url . '/raw', format => 'raw' } });
call(POST => "$project/queues/raw/messages", { body => 'a', attributes =>
     { traceparent => join('-', '00', 1 x 32, 1 x 16, '01'), tracestate => 'a=b' } });
push @{ $recording{deliveries} }, map { +{ headers => $_->{headers}, json => undef } }
    $hook->endpoint->wait(1, path => $hook->path . '/raw');
is($recording{deliveries}[-1]{headers}{tracestate}, 'a=b', 'a raw delivery is recorded');

call(POST => "$project/queues", { name => $_ }) for qw/reported reports/;
$hook->endpoint->on($hook->path . '/reported', {}, { status => 410 });

my $reported = call(POST => "$project/subscriptions", {
    queueId => 'reported', reportQueueId => 'reports',
    retryPolicy => { delaysSeconds => [3600], pauseOn => [410] },
    target => { url => $hook->url . '/reported', format => 'raw',
                attributeHeaders => { 'X-Event' => 'type' },
                signature => { name => 'own', secret => 'hush' } } })->{subscription};

call(POST => "$project/queues/reported/messages", { body => $_, attributes => { type => 'a' } })
    for qw/accepted gone/;
wait_for { call(GET => "$project/queues/reports")->{counts}{visible} == 2 };
$recording{reports} = [map { JSON::PP::decode_json($_->{body}) }
                           @{ call(GET => "$project/queues/reports/messages")->{messages} }];
is(scalar @{ $recording{reports} }, 2, 'so are reports');
call(PATCH => "$project/subscriptions/$reported",
     { reportQueueId => undef, target => { attributeHeaders => undef, signature => undef } });

my $on_disk = '/v1/organizations/o/projects/files/queues';

call(POST => $on_disk, { name => 'lost' });
wait_for {
    call(POST => "$on_disk/lost/purge");
    call(POST => "$on_disk/lost/messages", { body => 'a' x 1000 });
    unlink glob $site->server->dir . '/files/o/files/*/*';
};
ok(call(GET => "$on_disk/lost")->{counts}{approximateDiskBytes}, 'so is disk use');
ok(call(GET => "$on_disk/lost/messages")->{messages}[0]{bodyLost}, 'and a lost body');

my $forgotten = 'o/files/' . '0' x 16;

mkdir $site->server->dir . "/files/$forgotten" or die "$forgotten: $!\n";

my $check = call(GET => '/v1/backlog/check');

is(call(GET => "/v1/backlog/check?pageToken=$check->{nextPageToken}")->{folders}[0]{state},
   'missing', 'and a missing folder');
ok(wait_for(sub { !call(DELETE => "/v1/backlog/forgotten/$forgotten")->{error} }),
   'and a removal');
call(POST => '/v1/backlog/adopt');

is(problems(), '', 'the document matches the server');

$recording{routes}{'GET /v1/new'} = '';
$recording{exchanges}[0]{response}{surprise} = 1;
delete $recording{deliveries}[0]{json}{deliveryId};

my $problems = problems();

like($problems, qr{GET /v1/new: undescribed route}, 'a new route is noticed');
like($problems, qr/'surprise' was unexpected/, 'a new field is noticed');
like($problems, qr/'deliveryId' is a required/, 'a missing field is noticed');

$site->finish;

done_testing;
