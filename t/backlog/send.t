#!/usr/bin/perl

# When a send is packed, what is stored, and which sends write no file.

use strict;
use warnings;

use POSIX 'strftime';
use Test::More;

use NgxQueues::Backlog qw/unpack_record file_of/;
use NgxQueues::Filler 'random_text';
use NgxQueues::Metrics;
use NgxQueues::Process qw/slurp temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Server;
use NgxQueues::Stored qw/stored forms files/;
use NgxQueues::Wait;

my $dir = temp_dir() . '/backlog';
my $server = NgxQueues::Server->new(http => <<"END", server => <<'END');
queues_redis_timeout 60s;
queues_backlog_path $dir min_free=0;
queues_backlog o/long compress after=3000;
queues_backlog o/compress compress after=0;
queues_backlog disk/* disk after=0;
queues_backlog disk/off off;
queues_backlog disk/small disk after=0 max_size=16k;
queues_backlog limited/* disk after=0;
queues_project_limit limited/* memory=128k;
END
location = /metrics { queues_metrics; }
END

my $metrics = NgxQueues::Metrics->new($server->client);
my $text = 'x' x 1000;
my %fifo = (kind => 'fifo', contentBasedDeduplication => \1);
my $serial = 0;

sub queue {
    my ($project, %settings) = @_;

    $settings{name} = 'q' . ++$serial . ($settings{kind} ? '.fifo' : '');

    return NgxQueues::Queue->new($server, project => $project, %settings);
}

sub message {
    my ($queue, $body, %fields) = @_;

    return { body => $body, %fields, $queue->name =~ /fifo/ ? (groupId => 'g') : () };
}

sub send_each {
    my ($queue, @bodies) = @_;

    return map { $queue->send(message($queue, $_)) } @bodies;
}

sub try_send {
    my ($queue, @messages) = @_;

    return $queue->post('/messages', { messages => \@messages });
}

sub count_files { return scalar files("$dir/$_[0]") }

sub packed { return $metrics->value(qq{queues_backlog_packed_total{form="$_[0]"}}) }

subtest 'a message that is due in over 14 days gets no file' => sub {
    my $queue = queue('disk/distant', retentionSeconds => 400 * 86_400);

    $queue->send(map { { body => $text, @$_ } } [ delaySeconds => 14 * 86_400 + 1 ],
                 [ delaySeconds => 14 * 86_400 ],
                 [ deliverAt => strftime('%FT%TZ', gmtime(time + 365 * 86_400)) ], []);
    is(forms($queue), 'reference record reference record', 'it is compressed');
    is(count_files('disk/distant'), 2, 'only the others are written');
};

for my $kind ([standard => ()], [FIFO => %fifo]) {
    my ($name, %settings) = @$kind;

    subtest "a $name queue is packed while it is long" => sub {
        my $queue = queue('o/long', %settings);

        send_each($queue, map { substr "$_$text", 0, 1000 } 1 .. 4);
        is(forms($queue), 'plain plain plain record', 'from size × messages = after');

        send_each($queue, 'y' x 511, 'y' x 512, 'z' x 512);
        is(forms($queue), 'plain plain plain record plain plain record',
           'a smaller message needs a longer queue, and 512 bytes');
    };

    subtest "the dead letters of a $name queue count" => sub {
        my $dead = queue('o/long', %settings);
        my $queue = queue('o/long', %settings, redrivePolicy => {
            deadLetterQueueId => $dead->name, maxReceiveCount => 1 });

        send_each($dead, qw/a b c/);
        send_each($queue, $text);
        is(forms($queue), 'record', 'the first message is packed');
    };

    subtest "a $name queue on disk" => sub {
        my $queue = queue("disk/$name", %settings);
        my $before = packed('file');

        $queue->send(message($queue, 'small'),
                     message($queue, 'a', attributes => { large => $text }));
        is(forms($queue), 'plain reference', 'attributes count toward the size');

        my ($reference, $attributes) = @{ (stored($queue))[1] };

        is($attributes, '', 'Redis has no attributes');
        is_deeply([unpack_record(slurp(file_of($dir, "disk/$name", $reference)))],
                  ['a', qq({"large":"$text"})], 'the file has both');
        is(packed('file'), $before + 1, 'it is counted');
    };

    subtest "duplicates in a $name queue write no file" => sub {
        my $project = "disk/duplicates-$name";
        my $queue = queue($project, %settings ? %settings : (
            deduplicationWindowSeconds => 600, contentBasedDeduplication => \1));
        my ($first) = send_each($queue, "1$text");
        my @ids = $queue->send(map { message($queue, "$_$text") } 1, 2, 2);

        is_deeply([@ids[0, 2]], [$first, $ids[1]], 'by content');

        @ids = map { $queue->send(message($queue, "$_$text", deduplicationId => 'd')) }
            3, 4;
        is($ids[1], $ids[0], 'by id');
        is(forms($queue), 'reference reference reference', 'three are stored');
        is(count_files($project), 3, '... in three files');
    };

    subtest "a $name queue compares the job names of packed messages" => sub {
        my $project = "disk/names-$name";
        my $queue = queue($project, %settings ? %settings : (
            deduplicationWindowSeconds => 600, contentBasedDeduplication => \1));
        my ($charge, $ship, $refund) = map { message($queue, $text, attributes => { 'job.name' => $_ }) }
                                       qw/charge ship refund/;
        my @first = map { $queue->send($_) } $charge, $ship;
        my @ids = $queue->send($ship, $refund, $charge, $refund);

        is_deeply([@ids[2, 0, 3]], [@first, $ids[1]], 'equal ones are duplicates');
        is(forms($queue), 'reference reference reference', 'the others are stored');
        is(count_files($project), 3, '... in three files');
    };

    subtest "a changed retry to a $name queue writes no file" => sub {
        my $project = "disk/changed-$name";
        my $queue = queue($project, %settings);

        is(join(' ', map { $queue->post('/messages', message($queue, "$_$text"),
                                        headers => { 'Idempotency-Key' => 'key' })->{status} } 1, 2, 1),
           '201 409 201', 'it is rejected');
        is(forms($queue) . ' ' . count_files($project), 'reference 1', 'only the first is stored');
    };

    subtest "sends that a $name queue rejects write no file" => sub {
        my $project = "disk/rejected-$name";
        my $queue = queue($project, %settings, maxBacklog => 1,
                          maxMessageBytes => 1024);

        like(try_send($queue, message($queue, $text x 2))->{json}{message}, qr/1024/,
             'too large');
        is(try_send($queue, map { message($queue, "$_$text") } 1, 2)->{status}, 429,
           'no room');
        ok(!-e "$dir/$project", 'nothing is written');
    };
}

subtest 'a content hash is the same for plain and packed messages' => sub {
    my $queue = queue('o/long', deduplicationWindowSeconds => 600,
                      contentBasedDeduplication => \1);
    my @ids = send_each($queue, map { "$_\n$text" } 1 .. 4, 1);

    is(forms($queue), 'plain plain plain record', 'the fourth is packed');
    is($ids[4], $ids[0], 'a long queue knows a plain message');

    $queue->ack($queue->drain);
    is_deeply([send_each($queue, "4\n$text")], [$ids[3]],
              'a short queue knows a packed one');
};

subtest 'content deduplication that starts during a burst' => sub {
    my $queue = queue('o/compress');

    send_each($queue, "0$text");
    $server->client->patch($queue->path, { deduplicationWindowSeconds => 600,
                                           contentBasedDeduplication => \1 });

    my @ids = send_each($queue, $text, $text);

    is($ids[1], $ids[0], 'applies from the next send');
    is(scalar(my @all = stored($queue)), 2, '... which is stored once');
};

subtest 'a message that does not shrink' => sub {
    my $noise = random_text(512);
    my ($compressed, $on_disk) = map { queue($_) } 'o/compress', 'disk/noise';

    send_each($_, $noise) for $compressed, $on_disk;

    cmp_ok(length((stored($compressed))[0][0]), '<=', 512, 'takes no more memory');
    is(forms($on_disk), 'reference', 'still goes to a file');
};

subtest 'only projects with a policy are packed' => sub {
    for my $project ('disk/off', 'o/other') {
        my $queue = queue($project);

        send_each($queue, ($text) x 2);
        is(forms($queue), 'plain plain', $project);
    }
};

subtest 'max_size' => sub {
    my $queue = queue('disk/small');
    my $before = packed('record');

    send_each($queue, ($text) x 6);
    is(forms($queue), join(' ', ('reference') x 4, ('record') x 2),
       'a file counts 4 KB, and further messages are records');
    is(packed('record'), $before + 2, '... which are counted');
    like($server->error_log, qr/\[error\].*queue "${\ $queue->name }" keeps new .* max_size/,
         '... and a warning is logged');
    is($queue->get('')->{json}{counts}{approximateDiskBytes}, 16_384, 'GetQueue');
};

subtest 'a project limit counts the packed size' => sub {
    my $queue = queue('limited/p');

    send_each($queue, (random_text(200_000)) x 3);
    is(forms($queue), 'reference reference reference', 'messages above it fit');

    wait_for { try_send($queue, ({ body => 'y' x 500 }) x 10)->{status} == 429 };

    my $files = count_files('limited/p');

    wait_for { try_send($queue, { body => 'y' })->{status} == 429 };
    is(try_send($queue, { body => $text })->{status}, 429, 'until it is reached');
    cmp_ok(count_files('limited/p'), '<=', $files + 1, '... without further files');
};

subtest 'a folder takes 1,000 files' => sub {
    my $queue = queue('disk/many');
    my %folders;

    $queue->send(($text) x 1010);
    $folders{s{/[^/]+\z}{}r}++ for files("$dir/disk/many");
    is_deeply([sort { $a <=> $b } values %folders], [10, 1000], 'then another starts');
};

subtest 'a client cannot send a packed body' => sub {
    my $queue = queue('disk/forged');
    my $forged = "\x0200000000/1/0000000000000000:5";

    is($queue->post('/messages', qq({"messages":[{"body":"$forged"}]}))->{status},
       400, 'a raw control byte is not JSON');
    is($queue->post('/messages/import', qq({"messages":[{"body":"$forged"}]}))
           ->{status}, 400, '... nor in an import');

    send_each($queue, $forged);
    is(forms($queue), 'plain', 'an escaped one stays escaped');
    is(($queue->receive)[0]{body}, $forged, '... and is returned');
};

$server->finish;

done_testing;
