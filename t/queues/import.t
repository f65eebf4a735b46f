#!/usr/bin/perl

# Exported messages can be imported again, with their "ezgh." attributes.

use strict;
use warnings;

use Digest::SHA 'sha256_hex';
use JSON::PP ();
use Test::More;

use NgxQueues::Cli;
use NgxQueues::Endpoint;
use NgxQueues::Enqueue 'subscription';
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Wait;

my %key = map { $_ => "qk_$_-0123456789abcdefghijklmnopq" } qw/sender importer/;
my $token = temp_dir() . '/token';

spurt($token, "open sesame\n");

my $app = NgxQueues::Endpoint->new(plain => 1);
my $port = $app->port;
my $server = NgxQueues::Server->new(
    keys => [sha256_hex($key{sender}) . ' sender queues.messages.* *',
             sha256_hex($key{importer}) . ' importer queues.import *'],
    http => <<"HTTP", server => <<"SERVER");
queues_signature plain token header=X-Token secret_file=$token;
queues_queue acme/shop/inbox max_message_size=2k;
queues_queue acme/shop/replayed push=app max_concurrency=1;
HTTP
location /in { queues_enqueue acme/shop/inbox request attribute=source:shop; }
location /verified { queues_enqueue acme/shop/inbox verify=plain; }
location = /sqs { queues_sqs_api acme/shop; queues_auth off; }
location = /_app {
    internal;
    queues_push_target app acme/shop/replayed unwrap;
    proxy_pass http://127.0.0.1:$port\$request_uri;
}
SERVER
my $client = $server->client;
my $cli = NgxQueues::Cli->new(server => $server, project => 'acme/shop');
my $queues = '/v1/organizations/acme/projects/shop/queues';
my $json = JSON::PP->new->utf8->canonical->escape_slash;
my $binary = join '', map { chr } (0 .. 255) x 8;

sub queue { return NgxQueues::Queue->new($server, project => 'acme/shop', @_) }
sub exported { return map { $json->decode($_) } split /\n/, $cli->ok(qw/messages export/, @_)->{out} }

# Other tools sort the members and escape other characters.
sub import_into {
    my ($name, @messages) = @_;

    return $cli->run({ stdin => join '', map { $json->encode($_) . "\n" } @messages },
                     qw/messages import/, $name);
}

sub contents { return [map { [@$_{qw/body attributes groupId deliverAt/}] } @_] }

sub round_trip {
    my ($name, %settings) = @_;
    my ($copy, @messages) = (queue(%settings), exported($name));

    is(import_into($copy->name, @messages)->{status}, 0, 'imported');
    is_deeply(contents(exported($copy->name)), contents(@messages), 'without loss');

    return @messages;
}

subscription($client, 'replayed');

subtest 'enqueued requests' => sub {
    $client->request(PUT => '/in/a%20b?x=1&y=%2F', $binary,
                     headers => { 'X-Name' => "M\xfcller \"\\", 'Content-Type' => 'image/png' });
    $client->post('/in/empty', '', headers => { 'X-Twice' => "a\r\nx-twice: b, c" });

    my @messages = round_trip('inbox', maxMessageBytes => 2048);

    is(scalar @messages, 2, 'both, also at the size limit');
    import_into('replayed', @messages);

    my ($put, $post) = $app->wait(2);

    like($put->{head}, qr{\APUT /in/a%20b\?x=1&y=%2F }, 'the request is replayed');
    ok($put->{body} eq $binary, 'with its binary body');
    like($put->{head}, qr/^X-Name: M\xfcller "\\\r$/m, "and its header's spelling and bytes");
    like($post->{head}, qr/^X-Twice: a\r\nx-twice: b, c\r$/m, 'a repeated header');
    is($post->{body}, '', 'an empty body');
    $client->post("$queues/inbox/purge");
};

subtest 'an import is never verified' => sub {
    $client->post('/verified', 'event', headers => { 'X-Token' => 'open sesame' });

    my ($copy, $message) = (queue(), exported('inbox'));

    is($message->{attributes}{'ezgh.verified'}, 'plain', 'the export is');
    import_into($_, $message) for $copy->name, 'replayed';
    is_deeply([grep { /verified|proof/ } keys %{ ($copy->receive)[0]{attributes} }], [],
              'the marks are dropped');

    my $delivery = ($app->wait(3))[2];

    is_deeply([$delivery->{body}, $delivery->{headers}{'x-token'}], ['event', undef],
              'and the delivery has no token');
};

subtest 'FIFO groups, due times and SQS attributes' => sub {
    my %fifo = (kind => 'fifo', contentBasedDeduplication => \1);
    my ($fifo, $queue) = (queue(%fifo), queue());

    $fifo->send(map { { body => 'same', groupId => 'g' . $_ % 2, deduplicationId => "d$_" } } 1 .. 24);
    is(scalar(my @all = round_trip($fifo->name, %fifo)), 24, 'equal bodies are all kept');

    my ($plain, $copy) = (queue(), queue());

    $plain->send(('same') x 2);
    round_trip($plain->name, contentBasedDeduplication => \1, deduplicationWindowSeconds => 60);
    import_into($copy->name, exported($plain->name)) for 1, 2;
    is($copy->counts, '4 0 0', 'a queue without deduplication takes them again');

    my @attributes = (['n', 'Number.int', 'String', 7], ['b', 'Binary', 'Binary', '%2F%2F8%3D'],
                      ['%C3%A9' x 200, 'String', 'String', 'v' x 2000]);
    my $number = 0;

    $queue->send({ body => 'later', delaySeconds => 86400 });
    $client->get('/sqs?Action=SendMessage&MessageBody=a&MessageGroupId=g&QueueUrl=' . $queue->name
        . join('', map {
              my $at = '&MessageAttribute.' . ++$number;
              "$at.Name=$_->[0]$at.Value.DataType=$_->[1]$at.Value.$_->[2]Value=$_->[3]"
          } @attributes), headers => { 'X-Amzn-Trace-Id' => 'Root=1' });
    is(scalar keys %{ (round_trip($queue->name))[0]{attributes} }, 7, 'with their types');
};

subtest 'half of a surrogate pair stays an escape' => sub {
    my $queue = queue();
    my $attributes = '{"a":"\ud83dx\udc00","ezgh.deadLetterReason":"\udfff"}';

    $queue->post('/messages/import', qq({"messages":[{"body":"a","attributes":$attributes}]}));
    like($queue->get('/messages')->{body}, qr/"attributes":\Q$attributes\E/, 'not invalid UTF-8');
};

subtest 'an Idempotency-Key' => sub {
    for my $by_content (\0, \1) {
        my $queue = queue(contentBasedDeduplication => $by_content,
                          deduplicationWindowSeconds => 60);

        $queue->post('/messages/import',
                     { messages => [map { { body => 'same', messageId => $_ } } 'a', 'b'] },
                     headers => { 'Idempotency-Key' => 'k' }) for 1, 2;
        is($queue->counts, '2 0 0', 'drops the retry, and keeps equal bodies');
    }
};

subtest 'a dead letter keeps its reason until it moves again' => sub {
    my $dead = queue();
    my $queue = queue(redrivePolicy => { deadLetterQueueId => $dead->name, maxReceiveCount => 5 });

    $queue->send('a');
    $queue->dead_letter(qq{"first" \\ \x{20ac}}, $queue->receive);
    import_into($queue->name, exported($dead->name));
    $dead->post('/purge');

    my ($restored) = $queue->receive;

    is_deeply($restored->{attributes}, { 'ezgh.deadLetterReason' => qq{worker: "first" \\ \x{20ac}} },
              'but not its source');
    $queue->dead_letter('second', $restored);
    is_deeply([$dead->get('/messages')->{body} =~ /deadLetterReason":"(.*?)"/g],
              ['worker: second'], 'the next reason replaces it');
};

subtest 'permission' => sub {
    my $queue = queue();
    my $body = { messages => [{ body => 'a', attributes => { 'ezgh.header.x' => 'y' } }] };
    my $post = sub { $queue->post($_[0], $body, at => $server->client(key => $key{ $_[1] }))->{status} };

    is($post->('/messages/import', 'sender'), 403, 'queues.messages.* does not include it');
    is($post->('/messages', 'sender'), 400, 'a send rejects the names');
    is($post->('/messages/import', 'importer'), 201, 'queues.import');
};

subtest 'invalid messages' => sub {
    my $queue = queue(maxMessageBytes => 2048, maxBacklog => 1);
    my $post = sub {
        my $response = $queue->post('/messages/import', { messages => [{ body => 'ok' }, @_] });

        return "$response->{status} " . ($response->{json}{message} // '');
    };
    my @x = ('ezgh.header.x' => 'ab, c');
    my $case = 0;

    for (['ezgh.method' => 'GET'], ['ezgh.scheme' => 'ftp'], ['ezgh.bodyEncoding' => 'hex'],
         (map { ['ezgh.uri' => $_] } '', 'a', '/a b', "/a\r\nb", '/../a', '/%00', '/%zz', "/\x{20ac}"),
         (map { ['ezgh.host' => $_] } '', 'a/b', 'a b', 'a..b', "a\n"),
         (map { ['ezgh.serverPort' => $_] } '', '0', '65536', '80x'), ['ezgh.remotePort' => '-1'],
         ['ezgh.remoteAddr' => 'example.com'], ['ezgh.deduplicationId' => "\n"],
         (map { ['ezgh.header.x' => $_] } "a\r\nb: c", "a\0", "\x{100}", 'v' x 70_000),
         (map { ["ezgh.header.$_" => '1'] } '', 'X', 'a b', qw/host content-length transfer-encoding/),
         (map { ['ezgh.headerNames' => $_, @x] } '', 'Y', "X\r\nY"),
         (map { ['ezgh.headerLines' => $_, @x] } 'X:5', 'X:2,X:2', 'X:2,X:', 'X:2,Y:1', 'X:9,X:9'),
         (map { ['ezgh.type.n' => $_, n => 'no'] } qw/Number Binary Date/), ['ezgh.type.m' => 'String'],
         ['EZGH.verified' => 'a'], ['ezgh.other' => 'a'], ['a b' => 'c'], ['' => 'c'],
         ['ezgh.deadLetterReason' => 'r' x 2049])
    {
        like($post->({ body => 'a', attributes => {@$_} }),
             qr/^400 .*messages\[1\]\.attributes.*"\Q$_->[0]\E"/, ++$case . ": $_->[0]");
    }

    like($post->({ body => 'a', attributes => $_->[0] }), qr/^400 .*$_->[1]/, $_->[1])
        for [{ map { $_ => 'v' } 'a' .. 'k' }, 'limit of 10'], [{ a => 1 }, 'of strings'],
            [{ map { ("ezgh.header.h$_" => 'v') } 1 .. 257 }, '256 headers'],
            [{ 'ezgh.bodyEncoding' => 'base64' }, 'padded base64'],
            [{ a => 'v' x 2048 }, 'maxMessageBytes'];
    like(queue(kind => 'fifo')->post('/messages/import',
                                     { messages => [{ body => 'a', groupId => 'g' }] })->{body},
         qr/messages\[0\].* needs a .*messageId/, 'FIFO without an id');
    like($post->({ body => 'a', groupId => 'g' }), qr/^400 .*messages\[1\]\.groupId.*fairGroups/,
         'a group without fairGroups');
    like($post->({ body => 'a', other => 1 }), qr/^400 .*other/, 'an unknown field');
    like($post->({}), qr/^400 .*body/, 'no body');
    like($post->({ body => 'a' }), qr/^429 /, 'maxBacklog applies');
    is($queue->counts, '0 0 0', 'nothing is stored');
    like(import_into($queue->name, { body => 'a' }, { body => 1 })->{err}, qr/line 2\b/,
         'queuectl names the line');
};

$server->finish(allow => [qr/is full/]);

done_testing;
