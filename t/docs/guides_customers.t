#!/usr/bin/perl

# The commands of docs/webhooks/customers.md, and the rest of its two programs.
# guides_customers_tls.t has the endpoint "umbrella".

use strict;
use warnings;

use Digest::SHA qw/hmac_sha256 hmac_sha256_hex/;
use MIME::Base64 qw/decode_base64 encode_base64/;
use Test::More;

use NgxQueues::Docs qw/block blocks/;
use NgxQueues::Docs::Guides;
use NgxQueues::Endpoint;
use NgxQueues::Process qw/spawn reap slurp spurt free_port/;
use NgxQueues::Server;
use NgxQueues::Wait;

my $guides = NgxQueues::Docs::Guides->new;
my $top = $NgxQueues::Process::top;
my $dir = $guides->dir;
my $shell = $guides->shell;
my $server = NgxQueues::Server->new(redis => { clock => 1 },
    http => 'queues_push_allow_localhost on;' . block('docs/webhooks/customers.md', qr/queues_signature/));
my $client = $server->client;
my $project = '/v1/organizations/acme/projects/shop';
my @blocks = grep { $_->{text} !~ /umbrella/ } blocks('docs/webhooks/customers.md');
my ($notify) = grep { $_->{text} =~ /sender notify/ } @blocks;

local $ENV{PYTHONDONTWRITEBYTECODE} = 1;

$shell->of($server);
$guides->{ports}{8080} = $server->port;
symlink "$top/$_", "$dir/$_" for qw/docs src/;

# The second retry is 5 minutes away, so the next steps do not race it.

$notify->{text} .= <<'END';
until api "$P/queues/globex/messages?state=retrying" | grep -q '"receiveCount":2'; do
    sleep 0.2
done
END

my @responses = $guides->after_quickstart(@blocks);

ok((grep { $_->{subscriptions} && $_->{subscriptions}[0]{status}{failingSince} } @responses),
   'the list shows the failing endpoint');

sub sender {
    my ($arguments, $max_backlog, $settings) = @_;

    my ($result) = $shell->run('QUEUES_PROJECT=acme/shop ENDPOINTS=run/endpoints.sqlite '
                               . 'MAX_BACKLOG=' . ($max_backlog // 1000)
                               . ' SETTINGS=' . ($settings // '')
                               . " python3 docs/examples/customers/sender.py $arguments");

    return $result->{ok} ? $result->{out} : "failed: $result->{out}";
}

sub is_empty {
    my ($name) = @_;

    return sender("failures $name") eq '';
}

is($client->get("$project/queues/$_->[0]")->{json}{totals}{sent}, $_->[1], "the guide's events for $_->[0]")
    for ['initech-billing', 1], ['initech-shop', 1];
sender("remove initech-$_") for qw/billing shop/;

# Users run it by this path, which is a symbolic link.

my $consumer = spawn({ out => "$dir/reports.log", env => {
    QUEUES_URL => $server->url, QUEUES_KEY => $server->key, QUEUES_PROJECT => 'acme/shop',
    ENDPOINTS => "$dir/run/endpoints.sqlite", PYTHONPATH => "$top/src/clients/python",
} }, 'python3', "$top/docs/guides/customers/reports.py");

my $closed = 'http://localhost:' . free_port() . '/hooks';

like(sender("add globex $closed invoice.paid"), qr/^whsec_/, 'a removed endpoint is added again');

my $endpoint = NgxQueues::Endpoint->new(plain => 1);
my $add = 'add acme http://localhost:' . $endpoint->port . '/hooks invoice.paid';

$endpoint->on('/hooks', { status => 410 }, {});
like(sender($add, 1), qr/^whsec_/, 'another endpoint');
like(sender($add), qr/^The endpoint exists/, 'adding it is idempotent');
like(sender("add acme $closed a"), qr/^failed: .*another URL/, 'but not with another URL');
like(sender("add $_ $closed a"), qr/^failed: .*another use/, "$_ cannot be an endpoint")
    for qw/webhook-reports acme-dead/;
like(sender('remove webhook-reports'), qr/^failed: .*no endpoint/, 'nor be removed as one');

sender('assign globex acme');

my $sent = sender('notify acme invoice.paid evt-2 2');
my ($id) = $sent =~ /\Aacme (\S+)\nglobex \S+$/ or diag $sent;

is(sender('notify acme invoice.paid evt-2 2'), $sent, 'so is sending an event');
like(sender('notify acme invoice.paid evt-3 3'), qr/\Aacme is full\nglobex [\da-f-]{36}$/,
     'a full queue does not stop the others');

my $subscription = wait_for {
    my $is = $client->get("$project/subscriptions?queue=acme")->{json}{subscriptions}[0];

    $is->{status}{pausedBy} && $is->{status}{failingSince} && $is->{subscription};
};

ok((wait_for { slurp("$dir/reports.log") =~ /^acme is paused$/m }), 'the pause is reported');
like(sender("resend acme $id"), qr/^$id waits for the subscription to be resumed/,
     'a resend says that it waits for the pause');
like(sender('failures acme'), qr/\Awaiting $id .*410$/, 'and the event is still listed');

$server->redis->advance(7 * 86400 + 1);

my ($dead) = wait_for {
    $client->post("$project/queues/acme/messages/run-now", {});
    (sender('failures acme') =~ /^dead (\S+) .*evt-2/)[0];
} 60;

$client->post("$project/subscriptions/$subscription/resume", {});
is(sender("resend acme $dead"), '', 'an expired event is a dead letter, and is resent');
is(($endpoint->wait(2))[1]{headers}{'webhook-id'}, 'evt-2', "with the event's id");
wait_for { is_empty('acme') };
like(sender("resend acme $dead"), qr/^failed: .* is neither/, 'but only once');

sender('notify acme invoice.paid evt-4 4');
wait_for { is_empty('acme') };
sender('replay acme invoice.paid evt-4 4');
is(($endpoint->wait(4))[3]{headers}{'webhook-id'}, 'evt-4', 'a delivered event is sent again');
wait_for { is_empty('acme') };

my $queue = $client->get("$project/queues/acme")->{json}{queue};

$client->post("$project/queues/webhook-reports/messages", { body =>
    qq({"deliveryId": "a", "queue": "$queue", "messageId": "b", "at": "c", "status": 200,
        "attributes": {"eventId": "forged"}}) });
$endpoint->on('/hooks', { status => 204 }, { status => 400, body => 'No.' });
is(sender('test acme'), "The endpoint returned 204.\n", 'a test event succeeds');
is(sender('test acme'), "failed: The endpoint returned 400. No.\n", 'or fails');
ok(is_empty('acme'), 'and is then deleted');
is(sender('attempts acme') =~ s/^\S+ |(?<=test)-\S+//mgr, <<'END', "only nginx's reports are stored");
evt-2 The endpoint returned 410.
evt-2 200
evt-4 200
evt-4 200
test 204
test The endpoint returned 400. No.
END

$client->post("$project/subscriptions/$subscription/pause", {});
like(sender('test acme 0'), qr/^failed: No report came\..* 400/, 'no report: the last error');
ok(is_empty('acme'), 'and no test event is left');

$endpoint->on('/hooks', {});
$client->post("$project/subscriptions/$subscription/resume", {});
$client->delete("$project/queues/webhook-reports");
like(sender('test acme 0'), qr/^failed: acme sends no reports/, 'a deleted report queue is named');
sender($add);
is(sender('test acme'), "The endpoint returned 200.\n", 'and an add reconnects the endpoint');

$client->delete("$project/queues/$_") for qw/acme acme-dead/;
like(sender('add acme ftp://localhost/ order.paid'), qr/^failed: 400/, 'an add fails halfway');
like(sender("add acme $closed order.paid"), qr/^whsec_/, 'and is repeated, after a deletion');
unlike(sender('notify acme invoice.paid evt-5 5'), qr/acme/, 'without the former types');

# These open the circuit breaker, and fill more than one page. A listing can miss
# the event that is being probed.

$client->post("$project/queues/acme/messages", { messages => [({ body => '{}' }) x 10] })
    for 1 .. 17;

my $listed = wait_for {
    my $text = sender('failures acme');

    170 == (() = $text =~ /\t(?:connection|Could not connect.*)$/mg) && $text;
};
my ($waiting) = $listed =~ /.*^waiting (\S+)/ms;

is($listed =~ tr/\n//, 170, 'during an outage, each event is listed once, with the error');
ok((wait_for { sender("resend acme $waiting") =~ /^$waiting waits for the endpoint.*refused/ }),
   'and a resend says what it waits for');

# A queue cannot be deleted while it is another one's dead-letter queue.

$client->post("$project/queues", {
    name => 'other', redrivePolicy => { deadLetterQueueId => 'acme-dead', maxReceiveCount => 1 } });
like(sender('remove acme'), qr/^failed: 409/, 'a removal fails halfway');
is(sender('notify acme order.paid evt-6 6'), '', 'which fails no later event');
$client->delete("$project/queues/other");
is(sender('remove acme'), '', 'and it is repeated');

# Adds an endpoint with the settings in a row or list item of "Move from another sender".

my $guide = slurp("$top/docs/webhooks/customers.md");
my $key = 'Secret42' x 4;

sub add_moved {
    my ($name, $row) = @_;

    my ($settings) = $guide =~ /^[|-] [^|\n]*\Q$row\E.*?`(\{.*\})`/m;

    spurt("$dir/run/moved.json", $settings =~ s/SECRET/whsec_$key/r);

    return sender("add $name http://localhost:" . $endpoint->port . "/$name $name", 10, 'run/moved.json');
}

sub first_request {
    my ($name) = @_;

    return ($endpoint->wait(1, path => "/$name", seconds => 30))[0];
}

add_moved(kept => 'Standard Webhooks');
spurt("$dir/run/large.json", '"' . "\xd0\xb6" x 450_000 . '"');
sender('notify kept kept large - <run/large.json');

my ($headers, $body) = @{ first_request('kept') }{qw/headers body/};
my $mac = hmac_sha256("large.$headers->{'webhook-timestamp'}.$body", decode_base64($key));

is($headers->{'webhook-signature'}, 'v1,' . encode_base64($mac, ''), 'only the kept secret signs');
cmp_ok(length $body, '>', 900_000, 'a large event arrives');
like(add_moved(kept => "like GitHub's"), qr/SETTINGS was not applied/, 'an existing endpoint');

my ($change) = $guide =~ /`(queuectl subscriptions update NAME .*?) FILE`/;

add_moved(changed => "like GitHub's");
$shell->run('queuectl subscriptions pause changed -p acme/shop');
sender('notify changed changed waiting 1');
spurt("$dir/run/new.secret", 'new-secret');
$shell->run($change =~ s/NAME/changed/r . ' run/new.secret -p acme/shop',
            'queuectl subscriptions resume changed -p acme/shop');
($headers, $body) = @{ first_request('changed') }{qw/headers body/};
is($headers->{'x-hub-signature-256'}, 'sha256=' . hmac_sha256_hex($body, 'new-secret'),
   'a paused backlog gets the new secret');

add_moved(redirects => 'For a new endpoint');
$endpoint->on('/redirects', { status => 302 });
is(sender('test redirects'), "The endpoint returned 302.\n", 'a redirect counts as delivered');

my ($search) = $guide =~ /`(queuectl messages search NAME .*?)`/;

sender('add found http://localhost:' . $endpoint->port . '/found found');
$client->patch("$project/queues/found", { finishedRetentionSeconds => 3600, finishedBodies => \1 });
sender("notify found found $_ '\"data-$_\"'") for qw/a b/;
wait_for { $client->get("$project/queues/found")->{json}{totals}{acknowledged} == 2 };

my ($found) = $shell->run($search =~ s/NAME/found/r =~ s/ID/b/r . ' --json -p acme/shop');

is(join(' ', $found->{out} =~ /data-\w/g), 'data-b', 'a delivered event is found by its id');

# One redrive request moves only 1,000 messages.

sender('remove globex');
sender('add globex http://localhost:' . $endpoint->port . '/globex', 2000);
$shell->run('queuectl subscriptions pause globex -p acme/shop');
$client->post("$project/queues/globex/messages?maxMessages=100", { messages => [({ body => '{}' }) x 100] })
    for 1 .. 12;
$server->redis->advance(7 * 86400 + 1);

sub dead_letters { return $client->get("$project/queues/globex-dead")->{json}{counts}{visible} }

wait_for {
    $client->post("$project/queues/globex/messages/run-now", {});
    dead_letters() == 1200;
} 60;
$guides->after_quickstart(grep { $_->{text} =~ /subscriptions resume/ } @blocks);
is(dead_letters(), 0, "the guide's recovery redrives all 1,200 dead letters");
sender('remove globex');

my ($twice) = $shell->run(<<'END');
QUEUES_PROJECT=acme/shop ENDPOINTS=run/twice.sqlite \
    PYTHONPATH=src/clients/python:docs/examples/customers python3 -c '
import reports, types
reports.open_database().execute("INSERT INTO endpoints VALUES (?, ?, ?)", ["a", "initech", "q"])
job = types.SimpleNamespace(attributes={"ezgh.report": "s"}, data=dict(
    deliveryId="d", queue="q", messageId="m", attributes={}, at="", pausedBy="pauseOn"))
reports.record(job)
reports.record(job)'
END

is($twice->{out}, "initech is paused\n", 'a redelivered report notifies the customer once');

kill TERM => $consumer;
is(reap($consumer, 60), 0, 'the consumer stops') or diag slurp("$dir/reports.log");

$server->finish;
done_testing;
