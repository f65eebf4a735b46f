#!/usr/bin/perl

# "format": "raw": settings, bodies, headers, responses and $queues_message_id.

use strict;
use warnings;

use Encode 'encode_utf8';
use IO::Compress::Gzip 'gzip';
use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Location qw/targets subscribe/;
use NgxQueues::Process 'slurp';
use NgxQueues::Push;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $app = NgxQueues::Endpoint->new(plain => 1);
my $log = 'access_log %%DIR%%/ids.log ids;';
my %sqs = NgxQueues::Sqs::server_options();
my $p = NgxQueues::Push->new(
    http => $sqs{http} . 'log_format ids "$queues_queue $status $queues_message_id";',
    locations => $sqs{locations} . targets(
        app => "$log proxy_pass http://127.0.0.1:" . $app->port . ';') . <<"END");
location \@urls { queues_push_url_log; $log }
location = /unwrapped { internal; queues_push_target unwrapped * unwrap; $log return 204; }
location = /url { queues_enqueue o/p/url request attribute=traceparent:\$http_x_trace; $log }
location = /location { queues_enqueue o/p/location request group_id=g; }
END
my $client = $p->client;

sub next_request {
    my ($subscription, $send) = @_;

    my $count = $subscription->requests;

    $send->();

    return ($subscription->wait($count + 1))[$count];
}

sub logged {
    my ($line) = @_;

    return wait_for { slurp($p->server->dir . '/ids.log') =~ /^\Q$line\E$/m };
}

sub rejection {
    my ($response) = @_;

    return "$response->{status} $response->{json}{field}";
}

my %subscriptions = (
    url => $p->subscribe(format => 'raw', queue => { name => 'url' }),
    location => subscribe($p, 'app', format => 'raw', endpoint => $app,
        queue => { name => 'location', kind => 'fifo' }));

gzip(\'{"a":1}', \my $compressed);

my %bodies = (empty => '', binary => join('', map { chr } 0 .. 255),
              JSON => qq({ "a" : "\\u00e9 \xc3\xa9\\n", "n": 1.0 }\r\n),
              large => qq("\xe2\x82\xac"\n) x 20_000);

for my $kind (sort keys %subscriptions) {
    my $s = $subscriptions{$kind};
    my $enqueue = sub {
        my ($body, %headers) = @_;

        return next_request($s, sub { $client->post("/$kind", $body, headers => \%headers) });
    };

    is($s->is('target')->{format} . ' ' . $s->is('batchSize'), 'raw 1', "$kind: created");
    ok($enqueue->($bodies{$_})->{body} eq $bodies{$_}, "$kind: $_ body")
        for sort keys %bodies;

    my $type = "text/plain; name=\"\xe9\"";
    my $r = $enqueue->($compressed, 'Content-Type' => $type, 'Content-Encoding' => 'gzip',
                       'X-Api-Key' => 'a', 'User-Agent' => 'b', 'Webhook-Id' => 'c');
    my $h = $r->{headers};

    is_deeply([$r->{body}, @$h{qw/content-type content-encoding x-api-key user-agent/}],
              [$compressed, $type, 'gzip', undef, 'ngx_queues'],
              "$kind: of the kept headers, only the type and the encoding are sent");
    is($h->{'webhook-id'}, $h->{'ezgh-message-id'}, "$kind: webhook-id");
    like("@$h{qw/ezgh-receive-count ezgh-sent-at/}", qr/^1 \d{4}-\d\d-\d\dT[\d:]{8}Z\z/,
         "$kind: receive count and timestamp");
    ok(logged("o/p/$kind 200 $h->{'webhook-id'}"), "$kind: \$queues_message_id");
    is($s->verify($s->requests), '', "$kind: both signatures cover each body");
    ok($s->done, "$kind: acknowledged");
}

my $s = $subscriptions{url};
my $parent = '00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01';
my $id;
my $r = next_request($s, sub {
    $id = $client->post('/url', 'x', headers => { 'X-Trace' => $parent })->{json}{messageId};
});

is_deeply([@{ $r->{headers} }{qw/webhook-id traceparent/}], [$id, $parent],
          'an enqueued request: its id and traceparent');
ok(logged("o/p/url 202 $id"), '$queues_message_id in queues_enqueue');

my $text = "<a>\x{e9}\x{1f60a}\t\"\\</a>";

for my $protocol (qw/json query/) {
    my $sent;

    $r = next_request($s, sub {
        $sent = NgxQueues::Sqs->new($p->server, protocol => $protocol)->call(
            SendMessage => QueueUrl => 'url', MessageBody => $text, MessageAttributes =>
                { traceparent => { DataType => 'String', StringValue => $parent } });
    });
    is_deeply([$r->{body}, @{ $r->{headers} }{qw/content-type webhook-id traceparent/}],
              [encode_utf8($text), 'application/json', $sent->{MessageId}, $parent],
              "SQS, $protocol");
}

sub traced {
    my ($traceparent, $tracestate) = @_;

    my $request = next_request($s, sub {
        $s->send({ body => 'x', attributes =>
                       { traceparent => $traceparent, tracestate => $tracestate } });
    });

    return [@{ $request->{headers} }{qw/traceparent tracestate/}];
}

is_deeply(traced(@$_), $_, "valid trace: $_->[0]")
    for [$parent, 'a=b c, ,t@v/1="\\'], [$parent =~ s/^00/01/r . '-x', 'a=b'],
        [$parent, join ',', map { "k$_=v" } 1 .. 32];
is_deeply(traced($_, 'a=b'), [undef, undef], 'invalid traceparent')
    for 'x', uc $parent, "$parent-", $parent =~ s/^00/ff/r, $parent =~ s/-\w{32}/'-' . 0 x 32/er,
        $parent =~ s/\w{16}-01/0 x 16 . '-01'/er, $parent =~ s/^00/01/r . "-\r\nX-A: 1";
is_deeply(traced($parent, $_), [$parent, undef], 'invalid tracestate')
    for 'a', 'a=', 'A=b', '_a=b', 'a=b=c', ',', "a=\x{e9}", "a=b\r\nX-A: 1", 'a=' . 'b' x 257,
        join ',', map { "k$_=v" } 1 .. 33;

$s->update(target => { headers => { TraceParent => 'custom' } });
is_deeply(traced($parent, 'a=b'), ['custom', 'a=b'], 'a custom header wins');

$s->update(retryPolicy => { delaysSeconds => [3600] });
$s->on({ status => 400 }, {});
next_request($s, sub { ($id) = $s->send('x') });
ok(logged("o/p/url 400 $id"), 'a failed attempt is logged');
$s->on({ body => qq({"failed":["$id"]}) });
$r = next_request($s, sub {
    wait_for { $s->queue->post('/messages/run-now', {})->{json}{due} };
});
is_deeply([@{ $r->{headers} }{qw/webhook-id ezgh-receive-count/}], [$id, 2], '... and retried');
ok($s->done, '"failed" has no meaning');

$s->rotate;
is($s->verify(next_request($s, sub { $s->send('x') })), '', 'signed with both secrets');

# Updates

$s = $p->subscribe(state => 'paused', queue => { name => 'switch' });
$s->send(qw/a b/);
is($s->update(target => { format => 'raw' })->{batchSize}, 1, 'an update to raw lowers batchSize');
$s->resume;
is(join(' ', sort map { $_->{body} } $s->wait(2)), 'a b', '... for waiting messages too');
is($s->update(target => { timeoutSeconds => 5 })->{target}{format}, 'raw', 'other updates keep it');

my $other = NgxQueues::Queue->new($p->server)->name;

for my $case ([batchSize => 2, url => $s->url, format => 'raw'],
              ['target.format' => 1, url => $s->url, format => 'RAW'],
              ['target.format' => 1, url => $s->url, format => 1],
              ['target.format' => 1, name => 'unwrapped', format => 'raw'])
{
    my ($field, $size, %target) = @$case;
    my %body = (batchSize => $size, target => \%target);

    is(rejection($client->patch($s->{at}, \%body)), "400 $field", "update: $field");
    is(rejection($client->post($s->{at} =~ s{/\w+$}{}r, { %body, queueId => $other })),
       "400 $field", "create: $field");
}

is(rejection($client->patch($s->{at}, { batchSize => 2 })), '400 batchSize',
   'the stored format limits batchSize');
is(rejection($client->patch($s->{at}, { target => { name => 'unwrapped' } })),
   '400 target.format', '... and excludes unwrap');

my $updated = $s->update(target => { format => 'batch' });

is_deeply([$updated->{target}{format}, $updated->{batchSize}], [undef, 1], 'back to batch');
$r = next_request($s, sub { ($id) = $s->send('c') });
is($s->bodies($r) . $s->verify($r), 'c', '... with an envelope');
ok(logged("o/p/switch 200 $id"), '$queues_message_id for a batch of one');
$s->update(batchSize => 2);
$s->pause;
$s->send(qw/d e/);
$s->resume;
ok(logged('o/p/switch 200 -'), '... but not for two');

$s->update(target => { name => 'unwrapped' });
($id) = $s->send('f');
ok(logged("o/p/switch 204 $id"), '... and for unwrap');
is(rejection($client->patch($s->{at}, { target => { format => 'raw' } })),
   '400 target.format', 'a stored target with unwrap excludes raw');

# The location of a raw subscription gets "unwrap", and its queue is declared.

$s = $subscriptions{location};
$p->server->configure(
    http => $p->directives . 'queues_queue o/p/location fifo push=app;',
    locations => 'location / { queues_api; }'
                 . 'location = /app { internal; queues_push_target app * unwrap; return 204; }');
$p->server->reload;

my $declined = qr/cannot deliver subscription .*"unwrap" cannot have the format "raw"/;
my $undeclared = qr/its subscription has the format "raw"/;

for my $line ($declined, $undeclared) {
    ok((wait_for { $p->server->error_log =~ $line } 30), 'a reload that adds unwrap is reported');
}

$p->finish(allow => [$declined, $undeclared]);
done_testing;
