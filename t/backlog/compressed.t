#!/usr/bin/perl

# Bodies of 2,048 stored bytes or more are compressed by default, and clients see no
# difference.

use strict;
use warnings;

use IO::Select;
use JSON::PP;
use MIME::Base64 'decode_base64';
use Test::More;

use NgxQueues::Api 'expect';
use NgxQueues::Backlog qw/record unpack_record/;
use NgxQueues::Burst;
use NgxQueues::Endpoint;
use NgxQueues::Filler 'random_text';
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;
use NgxQueues::Stored qw/forms stored/;

my $MIB = 1024 * 1024;
my $LARGE = 'large ' x 500;

my $app = NgxQueues::Endpoint->new(plain => 1);
my %sqs = NgxQueues::Sqs::server_options();
my $server = NgxQueues::Server->new(%sqs, http => <<"END", server => <<"END");
$sqs{http}
queues_redis_timeout 60s;
queues_backlog o/off off;
queues_backlog o/short compress;
queues_queue o/p/inbox;
queues_queue o/p/archive;
queues_queue o/p/pushed push=app;
END
client_max_body_size 8m;
location = /inbox { queues_enqueue o/p/inbox copy=archive; }
location = /pushed { queues_enqueue o/p/pushed request; }
location = /_app { internal; proxy_pass http://127.0.0.1:${\ $app->port }/app;
                   queues_push_target app o/p/pushed unwrap; }
END

my $serial = 0;

# Calls are counted per project, and nginx reads the declared queues of o/p every 2 seconds.

my @COUNTED = (project => 'o/counted');

sub queue {
    my (%settings) = @_;

    return NgxQueues::Queue->new($server, visibilityTimeoutSeconds => 600, %settings,
                                 name => 'q' . ++$serial . ($settings{kind} ? '.fifo' : ''));
}

sub message {
    my ($queue, $body) = @_;

    return { body => $body,
             $queue->is('kind') eq 'fifo' ? (groupId => 'g', deduplicationId => 'd' . ++$serial) : () };
}

sub peek {
    my ($queue, $state) = @_;

    return @{ expect($queue->get("/messages?limit=100&state=$state"), 200)->{messages} };
}

sub bodies { return [ map { $_->{body} } @_ ] }

sub consume {
    my ($queue) = @_;

    my @all;

    while (my @messages = $queue->receive(maxMessages => 10)) {
        $queue->ack(@messages);
        push @all, @messages;
    }

    return @all;
}

sub stored_length { return length(JSON::PP->new->utf8->allow_nonref->encode($_[0])) - 2 }

# Repeats a few random pieces, so that it shrinks, and has exactly this stored length.

sub body_of_length {
    my ($length) = @_;

    my @pieces = ('a', '"', "\\", "\n", "\0", ":\x01", "\x{e9}", "\x{1f600}", random_text(1 + int rand 300));
    my @chosen = map { [ $_, stored_length($_) ] } map { $pieces[rand @pieces] } 0 .. rand 5;
    my $body = '';

    while ((my $piece = $chosen[rand @chosen])->[1] <= $length) {
        $body .= $piece->[0];
        $length -= $piece->[1];
    }

    return $body . 'x' x $length;
}

subtest 'sizes around the threshold' => sub {
    srand 2048;

    for my $queue (queue(), queue(kind => 'fifo')) {
        my @lengths = (2046 .. 2050, map { 1900 + int rand 300 } 1 .. 45);
        my @bodies = map { body_of_length($_) } @lengths;

        $queue->send(message($queue, $_)) for @bodies[0 .. 9];
        $queue->send(map { message($queue, $_) } @bodies[10 .. $#bodies]);

        is(forms($queue), join(' ', map { $_ < 2048 ? 'plain' : 'record' } @lengths),
           $queue->is('kind') . ': bodies are compressed from 2,048 bytes');
        is_deeply(bodies(peek($queue, 'visible')), \@bodies, 'a peek returns them');
        is_deeply(bodies(consume($queue)), \@bodies, 'and so do receives');
    }
};

subtest 'the stored form' => sub {
    my $queue = queue(@COUNTED);

    $queue->send('small');

    my $calls = $queue->calls;

    $queue->send({ body => $LARGE, attributes => { name => 'value' } });

    my (undef, $large) = stored($queue);

    is($queue->calls - $calls, 1, 'a send takes one call');
    is_deeply([ unpack_record($large->[0]), $large->[1] ], [ $LARGE, '', '{"name":"value"}' ],
              'the attributes stay outside the frame');
    is($queue->redis->call('HGET', $queue->key, 'v'), undef, 'the queue keeps format version 1');

    for my $case ([ off => 'plain plain' ], [ short => 'record plain' ]) {
        $queue = queue(project => "o/$case->[0]");
        $queue->send($LARGE, 'x' x 1000);
        is(forms($queue), $case->[1], "queues_backlog of o/$case->[0]");
    }
};

subtest 'every kind of send' => sub {
    for my $case ([ 'a delay', {}, { delaySeconds => 600 } ],
                  [ 'a job key', {}, { key => 'k' } ],
                  [ 'a group', { fairGroups => \1 }, { groupId => 'g' } ],
                  [ 'a priority', { priorities => \1 }, { priority => 5 } ],
                  [ 'a deduplication id', { deduplicationWindowSeconds => 60 }, { deduplicationId => 'd' } ],
                  [ 'an Idempotency-Key', {}, {}, 'Idempotency-Key' => 'k' ],
                  [ 'a FIFO content hash', { kind => 'fifo', contentBasedDeduplication => \1 }, { groupId => 'g' } ])
    {
        my ($name, $settings, $fields, %headers) = @$case;
        my $queue = queue(%$settings);

        expect($server->client->post($queue->path('/messages'), { body => $LARGE, %$fields },
                                     headers => \%headers), 201);
        is(forms($queue), 'record', $name);
        is_deeply(bodies(peek($queue, $fields->{delaySeconds} ? 'delayed' : 'visible')), [$LARGE], 'it is intact');
    }

    my $queue = queue(priorities => \1);

    $queue->send(map { +{ body => "$_$LARGE", priority => $_ } } 1, 5);
    is_deeply(bodies(map { $queue->receive } 1, 2), [ "5$LARGE", "1$LARGE" ], 'priorities keep their order');

    $queue = queue();
    NgxQueues::Sqs->new($server)->call(SendMessage => QueueUrl => $queue->name, MessageBody => $LARGE);
    is(forms($queue), 'record', 'SQS');

    my $binary = "\xff\0\n" x 1000;

    expect($server->client->post('/inbox', $binary), 202);

    for my $name (qw/inbox archive/) {
        $queue = NgxQueues::Queue->existing($server, 'o/p', $name);
        is(forms($queue), 'record', "queues_enqueue: the $name");
        ok(decode_base64(($queue->receive)[0]{body}) eq $binary, 'has the bytes');
    }

    expect($server->client->post('/pushed', $binary), 202);
    ok(($app->wait(1))[0]{body} eq $binary, 'and so has a push delivery');
};

subtest 'a standard queue that deduplicates by content' => sub {
    my $queue = queue(contentBasedDeduplication => \1, deduplicationWindowSeconds => 600);
    my @bodies = ("a$LARGE", "b$LARGE", "a$LARGE", 'small');
    my @responses = NgxQueues::Burst->new($server)->run(map { [ $queue->path('/messages'), { body => $_ } ] } @bodies);
    my @ids = map { expect($_, 201)->{messages}[0]{messageId} } @responses;

    is($ids[2], $ids[0], 'finds a duplicate among concurrent sends');
    is(forms($queue), 'plain plain plain', 'and stores plain bodies');
    is_deeply([ sort @{ bodies(consume($queue)) } ], [ @bodies[0, 1, 3] ], 'which are intact');

    $queue = queue(@COUNTED, contentBasedDeduplication => \1, deduplicationWindowSeconds => 600);

    my $calls = $queue->calls;

    @ids = $queue->send(@bodies);
    is(($queue->send($bodies[1]))[0], $ids[1], 'a later duplicate of a message in a batch');
    is($queue->calls - $calls, 3, 'only the first send is repeated');
    is_deeply(bodies(consume($queue)), [ @bodies[0, 1, 3] ], 'the batch is intact');
};

subtest 'finished jobs' => sub {
    my $queue = queue(finishedRetentionSeconds => 600, finishedBodies => \1);
    my @bodies = ('x' x 5000, random_text(3000), 'small', 'y' x 16_384, 'z' x 16_385);
    my @ids = $queue->send(map { +{ body => $_, attributes => { name => 'value' } } } @bodies);

    consume($queue);

    my @jobs = map { expect($queue->get("/messages/$_"), 200) } @ids;

    is_deeply(bodies(@jobs), [ @bodies[0 .. 3], undef ], 'keep bodies of up to 16 KiB before compression');
    is_deeply([ map { $_->{attributes}{name} } @jobs ], [ ('value') x 5 ], 'and their attributes');

    # Damages a body between its delivery and its ack.

    $queue->send($LARGE);

    my ($message) = $queue->receive;
    my $stream = $queue->key =~ s/:h:/:m:/r . ':' . $queue->generation;
    my $id = $queue->redis->call('XRANGE', $stream, '-', '+')->[0][0];

    $queue->redis->call('DEL', $stream);
    $queue->redis->call('XADD', $stream, $id, b => substr record($LARGE), 0, -1);
    $queue->ack($message);

    is_deeply([ sort map { $_->{body} // '' } peek($queue, 'finished') ], [ sort '', '', @bodies[0 .. 3] ],
              'a list has them too, and omits only a damaged one');
};

# Returns the messages in a peek, and how many of six unread ones exceed the worker's memory.

sub limits {
    my ($project, @kind) = @_;

    my $queue = queue(project => $project, maxMessageBytes => $MIB, @kind);
    my $node = NgxQueues::Server->new(node_of => $server, redis => $server->redis,
        http => 'queues_worker_buffer_limit 28m; queues_redis_timeout 60s;',
        server => 'listen unix:%%DIR%%/http.sock;');

    $queue->send(message($queue, 'x' x $MIB)) for 1 .. 8;

    my $client = $node->client(unix => $node->dir . '/http.sock');
    my @unread = map { $client->start(GET => $queue->path('/messages')) } 1 .. 6;

    IO::Select->new($_->{fh})->can_read(60) or die "no response\n" for @unread;

    my $in_files = () = $node->error_log =~ /a response is buffered to a temporary file/g;

    close $_->{fh} for @unread;
    $node->finish(allow => [qr/buffered to a temporary file/]);

    return peek($queue, 'visible') . " $in_files";
}

subtest 'a body that shrinks a thousandfold' => sub {
    for my $kind ([], [ kind => 'fifo' ]) {
        my $plain = limits('o/off', @$kind);

        like($plain, qr/\A[1-7] [1-5]\z/, "a peek's size and the worker's memory are limited");
        is(limits('o/p', @$kind), $plain, 'and those limits count its whole size');
    }
};

$server->finish;

done_testing;
