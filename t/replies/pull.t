#!/usr/bin/perl

# POST /v1/receipts/reply, and replies together with other features.

use strict;
use warnings;

use JSON::PP 'decode_json';
use Test::More;

use NgxQueues::Docs 'block';
use NgxQueues::Enqueue qw/project queue/;
use NgxQueues::Metrics;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Server;

my $dir = temp_dir();

chmod 0777, $dir;

my @PACKED = qw/compress disk/;
my $server = NgxQueues::Server->new(
    location => 'queues_auth off;',
    http => <<"END" . join('', map { <<"EACH" } @PACKED),
queues_redis_timeout 60s;
queues_backlog_path $dir/backlog min_free=0;
queues_queue acme/shop/jobs max_message_size=1k;
queues_queue acme/shop/jobs.fifo;
queues_queue acme/shop/archive;
END
queues_backlog acme/$_ $_ after=0;
queues_queue acme/$_/jobs fair_groups=on max_in_flight_per_group=1;
queues_queue acme/$_/archive;
EACH
    server => <<'END' . join '', map { <<"EACH" } @PACKED);
queues_auth off;
location = /jobs { queues_enqueue acme/shop/jobs request reply=5m; }
location = /fifo { queues_enqueue acme/shop/jobs.fifo request reply=5m group_id=g; }
location = /copied { queues_enqueue acme/shop/jobs request reply=5m copy=archive; }
location = /metrics { queues_metrics; queues_auth off; }
location = /sqs { queues_sqs_api acme/shop; queues_auth off; }
END
location = /$_ { queues_enqueue acme/$_/jobs request reply=5m copy=archive group_id=g; }
EACH
my $client = $server->client(timeout => 60);
my $worker = $server->client(timeout => 60, key => undef);
my $jobs = project . '/queues/jobs';
my %NOW = (headers => { Prefer => 'respond-async' });

sub ask { return $client->post($_[0], $_[1] // 'request', %NOW)->{headers}{location} }

sub receive {
    return $client->post("$_[0]/messages/receive", { waitSeconds => 20 })
        ->{json}{messages}[0];
}

sub peek { return @{ $client->get("$_[0]/messages")->{json}{messages} } }
sub post { return $worker->post('/v1/receipts/reply', { entries => [@_] }) }

sub entry {
    my ($message, %fields) = @_;

    return { receiptHandle => $message->{receiptHandle}, status => 200, %fields };
}

sub results {
    return join ' ', map { $_->{error} // 'ok' } @{ post(@_)->{json}{results} };
}

sub summary {
    my $response = $client->get(@_);

    return "$response->{status} " . ($response->{json}{error} // $response->{body});
}

queue($client, $_) for qw/jobs jobs.fifo archive/;

subtest 'a waiting sender' => sub {
    my $sender = $client->start(POST => '/jobs', 'request');
    my $message = receive($jobs);

    like($message->{attributes}{'ezgh.reply'}, qr/^[0-9a-f]{32}:300000:600000\z/,
         'the worker sees that a reply is wanted');
    is(results(entry($message, body => 'x' x 1025), { receiptHandle => 'x', status => 200 },
               entry($message, status => 503, body => "\x{20ac}\"\n",
                     headers => { 'Content-Type' => 'text/csv', ETag => '"1"' }),
               entry($message)),
       'reply_too_large receipt_handle_invalid ok receipt_handle_stale', 'results');

    my $response = $sender->response;

    is_deeply([ @$response{qw/status body/}, @{ $response->{headers} }{qw/content-type etag/} ],
              [ 503, "\xe2\x82\xac\"\n", 'text/csv', '"1"' ], 'the sender gets the reply');
};

subtest "the reference's example" => sub {
    my $url = ask('/jobs');
    my $handle = receive($jobs)->{receiptHandle};

    $worker->post('/v1/receipts/reply',
                  block('docs/reference/queues-api.md', qr{text/csv}) =~ s/AQ[^"]*/$handle/r);
    is(summary($url), '200 a,b', 'its reply');
};

subtest 'invalid entries' => sub {
    my $url = ask('/jobs');
    my $message = receive($jobs);

    for ([ receiptHandle => receiptHandle => 1 ], [ extra => extra => 1 ],
         (map { [ status => status => $_ ] } undef, 199, 600, '200'),
         [ body => body => [] ], [ bodyEncoding => bodyEncoding => 'hex' ],
         [ body => body => 'a', bodyEncoding => 'base64' ],
         (map { [ body => body => 'a', status => $_ ] } 204, 304),
         (map { [ headers => headers => $_ ] } [], { "A\r\nB" => 'c' }, { '' => 'c' },
              { A => 'x' x 4096 }),
         (map { [ 'headers.A' => headers => { A => $_ } ] } "b\r\nC: d", "b\n", "\0", '', 1),
         map { [ "headers.$_" => headers => { $_ => '1' } ] }
             qw/Content-Length transfer-encoding Connection Upgrade Date X-Accel-Redirect/)
    {
        my ($field, @fields) = @$_;
        my $response = post(entry($message), entry($message, @fields));

        is("$response->{status} $response->{json}{field}", "400 entries[1].$field", $field);
    }

    is(results(entry($message, body => 'AP_-', bodyEncoding => 'base64')), 'ok',
       'none acknowledged the message');
    is(summary($url), "200 \0\xff\xfe", 'base64');
};

subtest 'several queues' => sub {
    my @urls = map { ask($_) } qw{/jobs /fifo};

    $client->post("$jobs/messages", { body => 'no sender waits' });
    is(results(map { entry(receive($_), body => $_) } $jobs, "$jobs.fifo", $jobs),
       'ok ok ok', 'one request, also for a message that wants no reply');
    is(join(', ', map { summary($_) } @urls), "200 $jobs, 200 $jobs.fifo", 'their replies');
};

subtest 'SQS' => sub {
    my $call = sub {
        my ($action, %fields) = @_;

        return decode_json($client->post('/sqs', { QueueUrl => 'jobs', %fields }, headers => {
            'Content-Type' => 'application/x-amz-json-1.0',
            'X-Amz-Target' => "AmazonSQS.$action" })->{body});
    };
    my @urls = map { ask('/jobs', $_) } 1, 2;
    my @handles = map { $call->('ReceiveMessage')->{Messages}[0]{ReceiptHandle} } 1, 2;

    is(results({ receiptHandle => $handles[0], status => 201 }), 'ok', 'its handles work');
    $call->(DeleteMessage => ReceiptHandle => $handles[1]);
    is(join(', ', map { summary($_) } @urls), '201 , 410 reply_gone',
       'DeleteMessage stores no reply');
};

for my $path (qw{/jobs /fifo}) {
    my $queue = $path eq '/jobs' ? $jobs : "$jobs.fifo";
    my $sender = $client->start(POST => $path, 'deleted');

    $client->delete("$queue/messages/" . receive($queue)->{messageId});
    is(summary($sender->response->{headers}{location}), '410 reply_gone',
       "$path: a deletion by id ends the wait");
}

subtest 'an import' => sub {
    my $url = ask('/jobs');
    my ($exported) = peek($jobs);

    is($client->post("$jobs/messages/import", { messages => [$exported] })->{status},
       201, 'takes the message');

    my ($original, $imported) = map { receive($jobs) } 1, 2;

    delete $original->{attributes}{'ezgh.reply'};
    is_deeply($imported->{attributes}, $original->{attributes}, '... without ezgh.reply');
    results(entry($imported, body => 'imported'), entry($original, body => 'original'));
    is(summary($url), '200 original', '... so only the original replies');
};

for my $name ('copied', @PACKED) {
    subtest "$name: a copy" => sub {
        my $project = $name eq 'copied' ? 'shop' : $name;
        my $queues = "/v1/organizations/acme/projects/$project/queues";
        my $url = ask("/$name", 'x' x 1000);
        my ($copy) = peek("$queues/archive");
        my $message = receive("$queues/jobs");

        is($client->get($url, %NOW)->{status}, 202, 'the message is pending');
        ok(delete $message->{attributes}{'ezgh.reply'}, '... and has ezgh.reply');
        is_deeply([ @$copy{qw/body attributes/} ], [ @$message{qw/body attributes/} ],
                  'the copy lacks only that');

        results(entry($message, body => 'original'));
        $client->post("$queues/archive/redrive", { destinationQueueId => 'jobs' });
        is(results(entry(receive("$queues/jobs"), body => 'replayed')) . ' ' . summary($url),
           'ok 200 original', 'its replay stores no reply');
    };
}

is(NgxQueues::Metrics->new($client)->value(qq{queues_backlog_packed_total{form="$_"}}),
   1, "one message was packed as a $_") for qw/record file/;

$server->finish;

done_testing;
