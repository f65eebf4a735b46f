#!/usr/bin/perl

# The release rejects a queue with packed messages in every way of reading it, and
# takes it back once it is drained.

use strict;
use warnings;

use Test::More;

use NgxQueues::Messages qw/bodies consume_all queue_pair send_all/;
use NgxQueues::Process 'temp_dir';
use NgxQueues::Queue;
use NgxQueues::Release 'release_version';
use NgxQueues::Sqs;
use NgxQueues::Wait;

plan skip_all => 'the release ignores the format version'
    if release_version() eq '0.1.0';

my $dir = temp_dir() . '/backlog';
my $large = 'g' . '1' x 599;
my %sqs_options = NgxQueues::Sqs::server_options();
my $site = NgxQueues::Release->new(clock => 1, start => 0, %sqs_options);
my ($release, $redis) = ($site->server, $site->server->redis);
my $http = $site->directives . $sqs_options{http}
           . "queues_push off; queues_backlog_path $dir min_free=1m keep=0;";
my $current = $site->current(start => 1,
                             http => "$http queues_backlog o/p disk after=0;");

sub rejects {
    my ($response, $name) = @_;

    return like("$response->{status} $response->{body}", qr/^503 .*format version 2/,
                $name);
}

# The current node stores one packed message in each dead-letter queue.

$site->route_to($current);

my %queues = map { $_ => [ queue_pair($current, $_, client => $site->client) ] }
             qw/standard fifo/;
my ($pushed, $control) = map {
    $site->subscribe(queue => NgxQueues::Queue->new($current, name => $_,
                                                    client => $site->client))
} qw/pushed control/;
my %ids = map { $_ => send_all($queues{$_}[1], $large) } keys %queues;

send_all($_->[0], 'small') for values %queues;
$pushed->send($large);
$control->send('small');
$current->quit;

$release->start;
$site->route_to($release);
wait_for { $control->queue->get->{status} == 200 };

my $sqs = NgxQueues::Sqs->new($release);

for my $kind (sort keys %queues) {
    my ($source, $queue) = @{ $queues{$kind} };
    my @url = (QueueUrl => $release->url . '/000000000000/' . $queue->name);
    my $arn = 'arn:aws:sqs:us-east-1:000000000000:' . $queue->name;

    rejects($queue->post('/messages/receive', {}), "$kind: receive");
    rejects($queue->get('/messages'), 'peek');
    rejects($queue->get("/messages/$ids{$kind}"), 'get by id');
    rejects($queue->post('/redrive', { destinationQueueId => $source->name, %$_ }),
            'redrive') for {}, { messageIds => [ $ids{$kind} ] };
    rejects($source->post('/redrive', { destinationQueueId => $queue->name }),
            'redrive into it');

    like($sqs->call(@$_)->{message}, qr/format version 2/, "SQS $_->[0]")
        for [ ReceiveMessage => @url ],
            [ ReceiveMessage => @url, ReceiveRequestAttemptId => 'a' ],
            [ StartMessageMoveTask => SourceArn => $arn ];

    $source->receive(visibilityTimeoutSeconds => 0);
    is($source->counts, '1 0 0', 'a dead letter stays in its source');
    consume_all($source);
}

ok($control->done(30), 'the release pushes plain messages');
ok((wait_for { $release->error_log =~ /queue "pushed" has format version 2/ }),
   'it tries to claim a packed one');
is(scalar(() = $pushed->requests), 0, 'but does not push it');

# Both nodes run maintenance while the queues are drained.

my @packed = ($pushed->queue, map { $queues{$_}[1] } sort keys %queues);

$current->configure(http => $http);
$current->start;
$site->route_to($current);
wait_for { $pushed->queue->get->{status} == 200 };
$pushed->delete;
is(join(' ', map { length bodies(consume_all($_)) } @packed), '600 600 600',
   'the current node delivers them');

$redis->advance(20);
NgxQueues::Queue->new($_) for $release, $current;       # starts maintenance
ok((wait_for { !@{ $redis->command('KEYS', '*:b[hqrt]') } }), 'the cleanup ends');
is(join(' ', glob "$dir/o/p/*"), '', 'and leaves no folder');
$current->finish;

$site->route_to($release);

for my $queue (@packed) {
    send_all($queue, 'after');
    is(bodies(consume_all($queue)), 'after', 'the release uses a drained queue');
}

$site->finish;

done_testing;
