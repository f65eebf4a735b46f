#!/usr/bin/perl

# Rejected sends and gated requests become problems of their resource.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use IO::Socket::INET;
use Test::More;

use NgxQueues::Calls;
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Pubsub;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Wait;

my $dir = temp_dir();
my $project = '/v1/organizations/o/projects/p';
my %sqs = NgxQueues::Sqs::server_options();

spurt("$dir/token", "right\n", oct 600);

my $server = NgxQueues::Server->new(workers => 2,
    keys => [ sha256_hex('qk_reader') . ' reader queues.get *' ], http => <<"END",
$sqs{http}
queues_history off;
queues_signature token token secret_file=$dir/token header=X-Token;
queues_queue o/p/small max_message_size=1k;
queues_gate o/p/app max_concurrency=1 max_waiting=1;
queues_gate o/p/slow max_concurrency=3;
END
    locations => <<'END');
location / { queues_sqs_api o/p; }
location /v1/ { queues_api; client_max_body_size 8k; }
location /v1/projects/ { queues_pubsub_api o; }
location /limited/ { rewrite ^/limited(/.*) $1 break; queues_api; queues_rate_limit queue=1/m; }
location = /inbox {
    queues_enqueue o/p/inbox verify=token;
    client_max_body_size 1k;
    error_page 413 /broken;
}
location = /hangs { queues_wait o/p/slow; proxy_pass http://127.0.0.1:$arg_port; }
location = /small { queues_enqueue o/p/small; error_page 413 = @direct; }
location @direct { return 200; }
location /gated/ { queues_wait o/p/app timeout=100ms; proxy_pass http://127.0.0.1:%%PORT%%/; }
location /patient/ { queues_wait o/p/app; proxy_pass http://127.0.0.1:%%PORT%%/; }
location = /ok { return 404; }
location = /broken { return 500; }
END
my $client = $server->client;

# Workers would keep reading a declared queue.
my $inbox = NgxQueues::Queue->new($server, name => 'inbox');

sub problems {
    my ($path) = @_;

    return join "\n", map { "$_->{code}: $_->{message}" }
        @{ $client->get($path =~ m{^/} ? $path : "$project/$path")->{json}{problems} };
}

sub send_to {
    my ($path, $message, %headers) = @_;

    return $client->post("$path/messages", { messages => [$message] }, headers => \%headers);
}

sub webhooks {
    my ($count, $token, $body) = @_;

    return map { $client->post('/inbox', $body // 'x', close => 1,
                               headers => { 'X-Token' => $token }) } 1 .. $count;
}

# The number of these calls depends on the elapsed time.

sub is_periodic {
    my ($call) = @_;

    return $call->{name} eq 'queue_get' ? $call->{args}[0] eq 'nsmall'
        : $call->{name} =~ /^(?:check_commands|gate_sync|maintain|project_due|project_note|settings_compare)\z/;
}

my $sqs = NgxQueues::Sqs->new($server, protocol => 'query');
my $job = { body => 'x' };

for (['maxMessageBytes', sub { send_to($_[0], { body => 'x' x 2000 }) }],
     ['client_max_body_size', sub { send_to($_[0], { body => 'x' x 9000 }) }],
     ['<b>', sub { send_to($_[0], { %$job, '<b>' => 1 }) }],
     ['invalid credential', sub { send_to($_[0], $job, Authorization => 'Bearer qk_old') }],
     ['lacks the permission', sub { send_to($_[0], $job, Authorization => 'Bearer qk_reader') }],
     ['Content-Type', sub { send_to($_[0], $job, 'Content-Type' => 'text/xml') }],
     ['rate limit', sub { send_to("/limited$_[0]", $job) }],
     ['body', sub { send_to("$project/queues/" . $_[1]->is('queueId'), {}) }],
     ['DelaySeconds', sub {
         $sqs->call(SendMessage => QueueUrl => $_[1]->is('name'), MessageBody => 'x',
                    DelaySeconds => -1) }],
     ['1024', sub {
         $sqs->call(SendMessageBatch => QueueUrl => $_[1]->is('name'), Entries => [
             { Id => 'a', MessageBody => 'x' }, { Id => 'b', MessageBody => 'x' x 2000 } ]) }])
{
    my ($cause, $send) = @$_;
    my $queue = NgxQueues::Queue->new($server, maxMessageBytes => 1024);
    my $path = "$project/queues/" . $queue->is('name');
    my $code = $cause =~ /credential|permission/ ? 'senders_denied' : 'sends_rejected';

    $send->($path, $queue) for 1 .. 4;
    like(problems($path), qr/^$code: ([34]) of the last \1 requests on this node .*\Q$cause/,
         "the problem names the cause: $cause");
}

subtest 'requests that mark nothing' => sub {
    my $path = "$project/queues/later";

    send_to($path, $job) for 1 .. 3;
    NgxQueues::Queue->new($server, name => 'later');
    send_to($path, $job, Authorization => undef) for 1 .. 3;
    is(problems($path), '', 'before the queue existed, or without a credential');

    $client->post("$path/messages", { %$job, key => 'k', replaces => '01890000-0000-7000-8000-000000000000' })
        for 1 .. 4;
    is(problems($path), '', 'lost races for a job key');

    is($client->post('/small', 'x' x 2000)->{status}, 200, 'a fallback location responds');
    is(problems('queues/small'), '', 'which is no rejection');
};

subtest 'an inbox' => sub {
    webhooks(5);
    like(problems('queues/inbox'), qr/^recent_rejections: 5 .* header is missing/,
         'unsigned requests show while it has stored nothing');
    webhooks(1, 'right');
    webhooks(5, undef, 'x' x 2000);
    $client->get('/inbox');
    is(problems('queues/inbox'), '', 'and not once it works');
    $inbox->ack($inbox->receive);       # a waiting message becomes a problem in time

    my $calls = NgxQueues::Calls->new($server->redis);

    webhooks(169, 'outdated');
    cmp_ok(scalar(grep { !is_periodic($_) } $calls->seen), '<', 169, 'a rejection makes no Redis call');
    $server->reload;
    like(problems('queues/inbox'), qr/^signatures_rejected: 169 of the last 169 .* no secret/,
         'all workers count, also through a reload');
    is(scalar(() = $server->error_log =~ m{\[error\].*"o/p/inbox" keep failing}g), 1,
       'one line at the default log level');

    webhooks(10, 'right');
    like(problems('queues/inbox'), qr/^recent_rejections: 169 of the last 179/, 'after the fix');
    webhooks(3, 'right', 'x' x 2000);
    like(problems('queues/inbox'), qr/^sends_rejected: 172 .*client_max_body_size/,
         'by nginx, with an error page');
};

subtest 'a topic' => sub {
    my $pubsub = NgxQueues::Pubsub->new($server, project => 'p');

    $pubsub->topic('small');
    $pubsub->sub('mine', 'small');
    $client->post('/v1/projects/p/topics/small:publish', { messages => [] }) for 1 .. 3;
    like(problems('/v1/projects/p/subscriptions/mine:counts'), qr/^sends_rejected: 3 of/,
         'shows on its subscription');
    is(problems('queues/small'), '', 'and not on a queue of the same name');
};

subtest 'a gate' => sub {
    $client->get('/patient/ok') for 1 .. 3;
    is(problems('gates/app'), '', 'a 404 is no failure');
    $client->get('/patient/broken') for 1 .. 3;
    ok(wait_for(sub { problems('gates/app') =~ /^application_failing: 3 of .* was 500\.\z/ }),
       'a 500 is');
    $client->get('/patient/ok');
    $client->post("$project/gates/app/pause", {});
    $client->get('/gated/ok') for 1 .. 3;
    like(problems('gates/app'), qr/^requests_rejected: 3 of .* still paused.*^paused:/ms,
         'a pause that outlasts the requests');

    wait_for { $client->get("$project/gates/app")->{json}{counts}{waiting} == 0 };

    my $waiting = $client->start(GET => '/patient/ok');

    ok(wait_for(sub { problems('gates/app') =~ /^full:/m }), 'max_waiting= is reached');
    $client->post("$project/gates/app/resume", {});
    ok(wait_for(sub { problems('gates/app') =~ /^recent_rejections: .*\z/ }), 'resumed');
};

subtest 'an application that hangs' => sub {
    my $listener = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 3, Timeout => 60);
    my @clients = map { IO::Socket::INET->new('127.0.0.1:' . $server->port) } 1 .. 3;

    $_->print('GET /hangs?port=' . $listener->sockport . " HTTP/1.0\r\n\r\n") for @clients;

    my @accepted = map { scalar $listener->accept } @clients;

    sleep 3;        # nginx's clock cannot be set
    close $_ for @clients;
    ok(wait_for(sub { problems('gates/slow') =~ /^application_failing: 3 of .* client left/ }),
       'its clients give up');
    close $_ for @accepted;
};

subtest 'queues_history off' => sub {
    my $queue = NgxQueues::Queue->new($server);

    $queue->send('x');
    $client->post('/v1/receipts/visibility', { entries => [
        { receiptHandle => ($queue->receive)[0]{receiptHandle}, reason => 'no',
          visibilityTimeoutSeconds => 0 } ] }) for 1 .. 5;
    like(problems($queue->path), qr/^jobs_failing: 5 of/, 'the totals count with a backlog');
    $queue->ack($queue->receive);
    is(problems($queue->path), '', 'and not without one');
};

$server->finish;

done_testing;
