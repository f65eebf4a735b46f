#!/usr/bin/perl

# Deduplication by content compares the attribute job.name as well as the body.

use strict;
use warnings;

use Digest::SHA qw/sha1_hex sha256_hex/;
use Test::More;

use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Sqs;

my %options = NgxQueues::Sqs::server_options();
my $server = NgxQueues::Server->new(%options, workers => 2, http => <<"END", server => <<'END');
$options{http}
queues_queue o/p/in deduplication_window=1h content_deduplication=on;
queues_queue o/p/in.fifo content_deduplication=on;
END
location = /standard { queues_auth off; queues_enqueue o/p/in attribute=job.name:$arg_name; }
location = /fifo { queues_auth off; queues_enqueue o/p/in.fifo attribute=job.name:$arg_name group_id=g; }
END

# Numbers the ids from 1, so a duplicate has the number of its first message.
sub numbered {
    my @ids = @_;
    my ($count, %numbers) = (0);

    return join ' ', map { $numbers{$_} //= ++$count } @ids;
}

for my $kind (qw/standard fifo/) {
    my $group = $kind eq 'fifo' ? ',"groupId":"g"' : '';
    my $queue = sub {
        return NgxQueues::Queue->new($server, kind => $kind, contentBasedDeduplication => \1,
                                     $group ? () : (deduplicationWindowSeconds => 600));
    };
    my $send = sub {
        my ($to, @attributes) = @_;
        my $messages = join ',', map { qq({"body":"7","attributes":{$_}$group}) } @attributes;

        return map { $_->{messageId} } @{ $to->post('/messages', qq({"messages":[$messages]}))->{json}{messages} };
    };
    my $compare = sub {
        my ($attributes, $expected, $name) = @_;
        my $alone = $queue->();

        is(numbered(map { $send->($alone, $_) } @$attributes), $expected, "$kind: $name");
        is(numbered($send->($queue->(), @$attributes)), $expected, "$kind: $name, in a batch");
    };

    $compare->([(map { qq("job.name":"$_") } qw/charge ship charge/, ''), '', '"other":"charge"'],
               '1 2 1 3 4 4', 'names');
    $compare->(['"job.name":"é/"', '"a":"b" , "job\u002ename" : "\u00e9\/"', '"\u006aob.name":"ship"', '"job.name":"ship"'],
               '1 1 2 2', 'escapes and other attributes');
    $compare->(['', '"a":"job.name"', '"a":"\"job.name\":\"x\""', '"a.job.name":"x"', '"Job.name":"x"'],
               '1 1 1 1 1', 'texts that only look like it');
    $compare->([(map { qq("job.name":"$_") } qw/a\u0000b a\u0000c \ud800 \ud801 \ud800 a/), '"job.name":"a","b":"\ud800"'],
               '1 2 3 4 3 5 5', 'NUL and lone surrogates');

    my $jobs = $queue->();

    is(numbered(map { $jobs->send({ body => $_->[0], attributes => { 'job.name' => $_->[1] }, $group ? (groupId => 'g') : () }) }
                [qw/ab c/], [qw/a bc/], [qw/a c/]), '1 2 3', "$kind: the body counts too");
    is(numbered(map { $server->client->post("/$kind?name=$_", '7')->{json}{messageId} } qw/charge ship charge/),
       '1 2 1', "$kind: queues_enqueue");

    # Stored hashes must still match after an upgrade.

    my $unnamed = $queue->();
    my $redis = $server->redis->client;
    my ($letter, $field) = $group ? (i => 'h' . sha256_hex(7)) : (w => 'h' . sha1_hex(7));

    $send->($unnamed, '"other":"x"');
    ok((grep { $redis->call(HEXISTS => $_, $field) } @{ $redis->call(KEYS => $unnamed->key =~ s/:h:/:$letter:/r . ':*') }),
       "$kind: without a name, the hash is the body's");
}

my $sqs = NgxQueues::Sqs->new($server);
my @queue = $sqs->queue('sqs.fifo', ContentBasedDeduplication => 'true');

is(numbered(map {
    $sqs->call(SendMessage => @queue, MessageBody => '7', MessageGroupId => 'g',
               MessageAttributes => { 'job.name' => { DataType => 'String', StringValue => $_ } })->{MessageId};
} qw/charge ship/), '1 1', 'a FIFO send through SQS compares only bodies');

$server->finish;

done_testing;
