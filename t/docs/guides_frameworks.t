#!/usr/bin/perl

# The settings of docs/jobs/frameworks.md. Debian has neither the AWS SDK for PHP nor
# Shoryuken, so this replays their requests.

use strict;
use warnings;

use JSON::PP 'decode_json';
use Test::More;

use NgxQueues::Client;
use NgxQueues::Docs 'block';
use NgxQueues::Process qw/spawn reap free_port slurp spurt temp_dir/;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $PAGE = 'docs/jobs/frameworks.md';
my $QUEUE = '/v1/organizations/acme/projects/shop/queues/default';
my $top = $NgxQueues::Process::top;
my ($dir, $port, $secret) = (temp_dir(), free_port(), NgxQueues::Sqs::secret());
my ($permissions) = slurp("$top/$PAGE") =~ /permissions `(.*?)`/;

spurt("$dir/queues.sqs", "app $secret app $permissions acme/shop/*\n", oct 600);

sub start {
    my ($declarations) = @_;

    my $server = NgxQueues::Server->new(redis => { clock => 1 }, http =>
        "$declarations queues_sqs_credentials $dir/queues.sqs; server { listen 127.0.0.1:$port; "
        . block($PAGE, qr/queues_sqs_api/) . '}');

    wait_for { $server->client->get($QUEUE)->{status} == 200 } 30;

    return $server, NgxQueues::Sqs->new($server, id => 'app')
                                  ->as(client => NgxQueues::Client->new(port => $port));
}

sub output_of {
    my @command = @_;

    my $out = temp_dir() . '/out';
    my $pid = spawn({ out => $out, env => {
        APP => $dir, SQS_URL => "http://127.0.0.1:$port", SQS_KEY => 'app', SQS_SECRET => $secret,
        REDIS_URL => "unix://$dir/unused",
    } }, @command);

    is(reap($pid, 60), 0, "$command[0] runs the page's code") or diag slurp($out);

    return slurp($out);
}

subtest Laravel => sub {
    my ($server, $sqs) = start(block($PAGE, qr/retry_after/));
    my $connection = decode_json(output_of('php', '-r',
        'function env($name) { return getenv($name); } echo json_encode(['
        . block($PAGE, qr/'driver'/) . ']);'))->{sqs};
    my @queue = (QueueUrl => "$connection->{prefix}/$connection->{queue}");
    my $receive = sub { $sqs->call(ReceiveMessage => @queue)->{Messages}[0] };

    is("@$connection{qw/endpoint key secret/}", "http://127.0.0.1:$port app $secret", 'the connection');

    $sqs->call(SendMessage => @queue, MessageBody => 'tomorrow', DelaySeconds => 86_400);
    $sqs->call(SendMessage => @queue, MessageBody => '"' x 900_000);

    my $job = $receive->();

    is(length $job->{Body}, 900_000, 'a large job');
    $server->redis->advance(3600);
    ok(!$receive->(), 'it can run for an hour');
    $sqs->call(DeleteMessage => @queue, ReceiptHandle => $job->{ReceiptHandle});
    $server->redis->advance(22 * 3600);
    ok(!$receive->(), "tomorrow's job waits");
    $server->redis->advance(3601);
    is($receive->()->{Body}, 'tomorrow', '... for a day');
    $server->finish;
};

subtest Rails => sub {
    my ($server, $sqs) = start(block($PAGE, qr/queues_schedule/));
    my @rails = ('ruby', "$top/t/client/frameworks/rails.rb");
    my @queue = (QueueUrl => $sqs->call(GetQueueUrl => QueueName => 'default')->{QueueUrl});

    spurt("$dir/$_", block($PAGE, qr{^# config\S*/$_})) for qw/queues.rb sidekiq_to_queues.rb shoryuken.yml/;

    is($sqs->call(GetQueueAttributes => @queue, AttributeNames => ['All'])->{Attributes}{VisibilityTimeout},
       30, 'the key can read the timeout for heartbeats');

    is(output_of(@rails, 'test'), "nil\n[]\n", "an application's tests keep their adapter");
    is(output_of(@rails, 'retries'), "3\ntrue\n", 'only Sidekiq classes with retries are retried');

    my @sends = map { decode_json($_) } output_of(@rails, 'send') =~ /^\{.*/mg;

    is(join(' ', map { sprintf '%.0f', $_->{DelaySeconds} / 3600 } @sends), '0 24', 'the delays, in hours');
    ok($sqs->call(SendMessage => %$_)->{MessageId}, "sends $_->{MessageBody}") for @sends;

    my $job = $sqs->call(ReceiveMessage => @queue, VisibilityTimeout => 600)->{Messages}[0];

    output_of(@rails, $job->{ReceiptHandle});
    like($server->client->get("$QUEUE/messages/$job->{MessageId}")->{body},
         qr/RuntimeError: card declined/, 'a failure has its reason');
    $server->finish;
};

done_testing;
