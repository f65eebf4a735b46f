#!/usr/bin/perl

# A queue's rate limit through the APIs, nginx.conf and queuectl, on two nodes.

use strict;
use warnings;

use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Cli;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my $declared = 'queues_queue o/p/declared receive_rate=%s;';
my $target = 'location = /app { internal; queues_push_target app o/p/*; proxy_pass http://127.0.0.1:%%PORT%%/ok; }'
             . ' location = /ok { return 204; }';
my $server = NgxQueues::Server->new(http => sprintf($declared, '100/m'),
    server => "$target location = /sqs { queues_sqs_api o/p; queues_auth off; }");
my $other = NgxQueues::Server->new(node_of => $server, server => $target);
my $client = $server->client;
my %hourly = (messages => 1, periodSeconds => 3600);

sub queue { return NgxQueues::Queue->new($server, @_) }
sub limit { return $client->patch($_[0]->path, { rateLimit => $_[1] })->{json} }
sub stored { return join '/', @{ $_[0]->get->{json}{rateLimit} // {} }{qw/messages periodSeconds burst/} }
sub state_field { return $_[0]->redis->call('HGET', $_[0]->key, $_[1]) // '' }

sub served {
    my ($poll) = @_;

    return wait_for(sub { $poll->answered }, 10) && $poll->response->{json}{messages}[0]{body};
}

sub sqs {
    my ($action, $queue, $name, $value) = @_;

    return $client->get("/sqs?Action=$action&QueueUrl=" . $queue->name
        . (defined $value ? "&Attribute.1.Name=$name&Attribute.1.Value=$value"
                          : "&AttributeName.1=$name"))->{body};
}

subtest 'a lower limit hands out no tokens' => sub {
    my %daily = (periodSeconds => 86_400, burst => 20);
    my $queue = queue(rateLimit => { messages => 20, %daily });

    $queue->send(('a') x 30);
    $queue->receive(maxMessages => 10);
    limit($queue, { messages => 2, %daily });
    is(scalar(() = $queue->drain), 10, 'only the rest of the burst');
};

subtest 'the setting' => sub {
    my $queue = queue(rateLimit => { messages => 14 });

    is(stored($queue), '14/1/1', 'defaults');
    is(limit($queue, $_->[1])->{field}, $_->[0], "$_->[0] is rejected")
        for [ rateLimit => 5 ], [ 'rateLimit.messages' => {} ],
            [ 'rateLimit.messages' => { messages => 1_000_001 } ],
            [ 'rateLimit.requests' => { messages => 1, requests => 1 } ],
            [ 'rateLimit.periodSeconds' => { messages => 1, periodSeconds => 604_801 } ],
            [ 'rateLimit.burst' => { messages => 1, burst => 0 } ];

    like(sqs(SetQueueAttributes => $queue, ReceiveRate => $_), qr/ReceiveRate must be/, "SQS: $_")
        for qw{14 14/ /1 0/1 1/s 1/1/ 1/1/0 1/1/1/1 1000001/1 1/604801 1/1/10001};

    for my $rate (qw{100/60/10 14/1}) {
        sqs(SetQueueAttributes => $queue, ReceiveRate => $rate);
        like(sqs(GetQueueAttributes => $queue, 'All'), qr{ReceiveRate</Name><Value>$rate<}, "SQS: $rate");
    }

    sqs(SetQueueAttributes => $queue, ReceiveRate => '');
    is($queue->get->{json}{rateLimit}, undef, 'an empty attribute removes it');
};

subtest 'nginx.conf' => sub {
    my $queue = NgxQueues::Queue->existing($server, 'o/p', 'declared');

    is(stored($queue), '100/60/1', 'receive_rate=');
    limit($queue, { messages => 1, burst => 5 });
    $server->reload;
    ok(wait_for { stored($queue) eq '100/60/5' }, 'a reload restores it, and keeps the burst');
};

subtest 'long polls' => sub {
    my $queue = queue(rateLimit => { messages => 10 });

    $queue->send('a' .. 'f');

    my @polls = map { $queue->park(at => $_->client, fresh => 1) } ($server, $other) x 3;

    is(join(' ', sort map { served($_) } @polls), 'a b c d e f', 'each gets a token in turn');

    for my $change ({ messages => 100 }, undef) {
        $queue = queue(rateLimit => \%hourly);
        $queue->send(qw/a b/);
        $queue->receive;

        my $poll = $queue->park(at => $other->client, fresh => 1);

        wait_for { state_field($queue, 'rq') };
        limit($queue, $change);
        is(served($poll), 'b', $change ? 'a higher limit wakes them' : 'so does its removal');
    }
};

subtest 'a worker that had no token passes its notification on' => sub {
    my $queue = queue(rateLimit => \%hourly);
    my @polls;

    for my $node ($server, $other) {
        push @polls, $queue->park(at => $node->client, fresh => 1);
        wait_for { (state_field($queue, 'ww') =~ tr/ //) == @polls };
    }

    $queue->parked(2);
    $queue->redis->call('HSET', $queue->key, rt => (time + 3600) . '000000');
    $queue->send('a');
    wait_for { state_field($queue, 'rq') };
    $queue->redis->call('HDEL', $queue->key, 'rt');
    $polls[0]->close;
    is(served($polls[1]), 'a', 'when its last long poll ends');
};

subtest 'a receive with an ack, and queuectl' => sub {
    my ($queue, $cli) = (queue(), NgxQueues::Cli->new(server => $server));

    like($cli->ok(qw/queues update/, $queue->name, qw{--rate 1/h --burst 2})->{out},
         qr/^Rate limit +1 per 1h, burst 2$/m, '--rate and --burst');
    $queue->send(qw/a b c/);
    is(scalar(my @received = $queue->receive(maxMessages => 10)), 2, 'a batch has a message per token');
    unlike($cli->ok(qw/queues get/, $queue->name)->{out}, qr/Rate limited/, 'nobody has waited');
    is(scalar(() = $queue->receive(ack => [ map { $_->{receiptHandle} } @received ])) . ', '
       . $queue->counts, '0, 1 0 0', 'acks need no token');

    like($cli->run('receive', $queue->name)->{err}, qr/is at its rate limit/, 'receive gives the cause');
    like($cli->ok(qw/queues get/, $queue->name)->{out}, qr/^Health +Rate limited\n(?: .*\n){2}.*--rate/m, 'so does get');
    like($cli->ok(qw/queues list --prefix/, $queue->name)->{out}, qr/Rate limited/, 'and the list');
    $cli->ok(qw/queues update/, $queue->name, qw/--rate off/);
    is(scalar(() = $queue->receive), 1, '--rate off');
};

subtest 'push deliveries ignore it, with a warning' => sub {
    my $queue = queue(rateLimit => \%hourly);
    my $ignored = qr/Push deliveries ignore the queue's rate limit/;
    my $subscription = $client->post('/v1/organizations/o/projects/p/subscriptions',
                                     { queueId => $queue->name, target => { name => 'app' } });

    like(expect($subscription, 201)->{warning}, $ignored, 'for a new subscription');
    like(limit($queue, \%hourly)->{warning}, $ignored, 'for a new limit');
    sqs(SetQueueAttributes => $queue, ReceiveRate => '1/3600');
    like($server->error_log, $ignored, 'and in the log for SQS');
    $queue->send(qw/a b c/);
    ok(wait_for { $queue->counts eq '0 0 0' }, 'all messages are pushed');
    is(limit($queue, undef)->{warning}, undef, 'no warning without the limit');
};

$other->finish;
$server->finish(allow => [qr/rate limit that push deliveries ignore/]);

done_testing;
