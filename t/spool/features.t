#!/usr/bin/perl

# A spooled request becomes the same message as a direct one, whatever else its queue uses.

use strict;
use warnings;

use Digest::SHA qw/hmac_sha256_hex sha256_hex/;
use POSIX 'strftime';
use Test::More;

use NgxQueues::Endpoint;
use NgxQueues::Enqueue 'subscription';
use NgxQueues::Process qw/spurt temp_dir/;
use NgxQueues::Queue;
use NgxQueues::Spool;
use NgxQueues::Sqs;
use NgxQueues::Stored qw/files forms/;
use NgxQueues::Wait;

my $dir = temp_dir();
my %sqs = NgxQueues::Sqs::server_options();
my $app = NgxQueues::Endpoint->new(plain => 1);
my $binary = join '', map { chr } 0 .. 255;

spurt("$dir/secret", "secret\n", oct 600);

# The parameters of each queue, and of its inbox /NAME.

my %inboxes = (
    plain => ['', ''],
    headers => ['', 'header=X-Event set_header=X-Set:$arg_a attribute=a:$arg_a'],
    sqs => ['fifo', 'group_id=g attribute=a:b deduplication_id=$arg_id'],
    signed => ['push=app max_concurrency=1', 'request verify=stripe'],
    ordered => ['fifo push=app retry=1s max_receives=2 dead_letter=dead', 'request group_id=g'],
    fair => ['max_in_flight_per_group=1', 'group_id=$arg_g'],
    unique => ['deduplication_window=1h content_deduplication=on', 'deduplication_id=$arg_id'],
    'unique.fifo' => ['content_deduplication=on', 'group_id=g deduplication_id=$arg_id'],
    delayed => ['delay=10m', 'delay=$arg_delay'],
    copied => ['deduplication_window=1h', 'copy=archive deduplication_id=$arg_id attribute=a:b'],
    'copied.fifo' => ['', 'copy=archive.fifo group_id=g'],
);
my $http = join '', map { "queues_queue acme/shop/$_ $inboxes{$_}[0];\n" } sort keys %inboxes;
my $locations = join '', map { "location = /$_ { queues_enqueue acme/shop/$_ $inboxes{$_}[1]; }\n" }
    sort keys %inboxes;

$http .= <<"END";
$sqs{http}
queues_signature stripe stripe secret_file=$dir/secret tolerance=2h;
queues_queue acme/shop/archive;
queues_queue acme/shop/archive.fifo max_backlog=2;
END

my $spool = NgxQueues::Spool->new(workers => 1, redis => { aof => 1, clock => 1 }, start => 0,
                                  http => $http, server => $locations . <<"END");
location /sqs/ { queues_sqs_api acme/shop; }
location \@app { queues_push_target app acme/shop/* unwrap; proxy_pass http://127.0.0.1:@{[ $app->port ]}; }
END
my $redis = $spool->redis;

$redis->clock->run(sub { $spool->start });

sub queue { return NgxQueues::Queue->existing($spool, 'acme/shop', shift) }

# A full Redis is the quickest outage, because nginx need not reconnect.

sub spool {
    my (@requests) = @_;

    $redis->command(qw/CONFIG SET maxmemory 1/);

    return is_deeply([map { $spool->post(@$_) } @requests], [('spooled') x @requests], 'spooled');
}

sub replay {
    my (@names) = @_;

    $redis->command(qw/CONFIG SET maxmemory 0/);
    $spool->replayed($_) for @names;

    return;
}

sub store {
    my (@requests) = @_;

    return is_deeply([map { $spool->post(@$_) } @requests], [('stored') x @requests], 'stored');
}

# Takes the visible messages, without the fields that are unique to each.

sub messages {
    my ($name) = @_;

    my $queue = queue($name);
    my @messages = $queue->receive(maxMessages => 10);

    $queue->ack(@messages);
    delete @$_{qw/messageId receiptHandle sentAt firstReceivedAt/} for @messages;

    return \@messages;
}

sub copies {
    return join ' ', $spool->metrics->scrape =~ /^queues_enqueue_copies_total\{outcome="(\w+)"\} ([1-9]\d*)/mg;
}

queue($_) for keys %inboxes, qw/archive archive.fifo/;
subscription($spool->client, $_) for qw/signed ordered/;

for my $name (qw/plain headers/) {
    subtest "bodies and attributes: $name" => sub {
        my @requests = map {
            ["/$name?a=1", $_, headers => { 'X-Event' => "\"\xe9", 'Content-Type' => 'a/b' }]
        } '', $binary, "caf\xc3\xa9 \"\\\n\0", '{"n": 1.50}';

        store(@requests);

        my $direct = messages($name);

        spool(@requests);
        replay($name);

        is(scalar @$direct, 4, 'four messages');
        is_deeply(messages($name), $direct, 'are the same');
    };
}

subtest 'verify=, request and push delivery' => sub {
    my $start = time;
    my $sign = sub { "t=$_[0],v1=" . hmac_sha256_hex("$_[0].$_[1]", 'secret') };

    # The last one is the largest file, because JSON needs six bytes for each of its bytes.
    my @bodies = ('{"a": 1}', $binary x 4096, "\1" x 2**20);
    my @requests = map {
        ['/signed?a=%20b', $_,
         headers => { 'Stripe-Signature' => $sign->($start - 3600, $_), 'X-Event' => 'paid' }]
    } @bodies;

    store($requests[0]);
    $app->wait(1, path => '/signed');
    spool(@requests);
    replay('signed');

    my ($direct, @replayed) = $app->wait(4, path => '/signed');

    is_deeply([map { sha256_hex($_->{body}) } @replayed], [map { sha256_hex($_) } @bodies],
              'the bodies arrive byte for byte');

    for my $request ($direct, @replayed) {
        my $signature = delete $request->{headers}{'stripe-signature'};
        my ($time) = $signature =~ /^t=(\d+)/;

        ok($time > $start - 60 && $signature eq $sign->($time, $request->{body}), 'signed again');
        delete @{ $request->{headers} }{qw/ezgh-message-id ezgh-sent-at/};
    }

    is_deeply([@{ $replayed[0] }{qw/method uri headers/}], [@$direct{qw/method uri headers/}],
              'the method, URI and headers are the same');
};

subtest 'FIFO with push delivery, a retry and a dead letter' => sub {
    $app->on('/ordered', { reject => '^bad' });

    spool(map { ['/ordered', $_] } qw/a bad b c/);
    replay('ordered');
    store(['/ordered', 'd']);

    is(join(' ', map { $_->{body} } $app->wait(6, path => '/ordered')), 'a bad bad b c d', 'in order');
    is_deeply([$spool->bodies('dead')], ['bad'], 'the dead letter');
};

subtest 'fair groups' => sub {
    spool(map { ['/fair?g=' . substr($_, 0, 1), $_] } qw/a1 a2 a3 b1/);
    replay('fair');

    is_deeply([sort map { "$_->{attributes}{'ezgh.groupId'} $_->{body}" } @{ messages('fair') }],
              ['a a1', 'b b1'], 'each group has its own limit');
};

subtest 'deduplication by id and by content' => sub {
    my @names = qw/unique unique.fifo/;

    store(map { (["/$_?id=1", 'a'], ["/$_", 'b']) } @names);
    spool(map { (["/$_?id=1", 'no'], ["/$_", 'b'], ["/$_?id=2", 'c'], (["/$_", 'd']) x 2) } @names);
    replay(@names);
    store(map { (["/$_?id=2", 'no'], ["/$_", 'd']) } @names);

    is(join(' ', $spool->bodies($_)), 'a b c d', "$_: before, in and after the spool") for @names;
};

subtest 'receiving through SQS' => sub {
    store(['/sqs?id=1', "caf\xc3\xa9"]);
    spool(['/sqs?id=2', "caf\xc3\xa9"]);
    replay('sqs');

    my ($direct, $replayed) = NgxQueues::Sqs->new($spool, path => '/sqs/')->receive(QueueUrl => 'sqs');
    my @fields = qw/Body MD5OfBody MessageAttributes MD5OfMessageAttributes/;

    is_deeply([@$replayed{@fields}], [@$direct{@fields}], 'the same body and attributes');
    is("@{ $replayed->{Attributes} }{qw/MessageGroupId MessageDeduplicationId/}", 'g 2', 'its ids');
};

subtest 'copy=' => sub {
    spool((map { ["/copied?id=$_", $_] } qw/a b a/), map { ['/copied.fifo', $_] } qw/a b c/);
    replay();
    $spool->emptied($_) for qw/copied copied.fifo/;

    is(copies(), 'stored 4 failed 1', 'each outcome counts once, and a duplicate has none');
    is(join(' ', $spool->bodies($_)), 'a b', $_) for qw/copied archive archive.fifo/;
    is(join(' ', $spool->bodies('copied.fifo')), 'a b c', 'a full archive holds up nothing');
    like($spool->error_log, qr{"acme/shop/copied.fifo" was stored, but not copied to "archive.fifo"},
         'and is logged');
};

subtest 'copy= into an empty Redis' => sub {
    $spool->emptied($_) for keys %inboxes;

    spool(map { ['/copied', $_] } qw/a b c/);
    $redis->command('FLUSHALL');
    replay('copied');

    is(join(' ', sort $spool->bodies($_)), 'a b c', $_) for qw/copied archive/;
    is(copies(), 'stored 7 failed 1', 'all three are counted as stored');
};

for my $mode (qw/compress disk/) {
    subtest "queues_backlog $mode" => sub {
        my @bodies = map { "$_ " . 'x' x 1000 } 10 .. 29;
        my $form = $mode eq 'disk' ? 'reference' : 'record';
        my @names = qw/inbox fifo/;

        $spool->configure(http => $spool->{http} =~ s/^queues_backlog.*//msr . <<"END");
queues_backlog acme/shop $mode after=0;
queues_backlog_path $dir/backlog min_free=0;
END
        $spool->reload(drained => 30);
        queue($_) for @names;

        store(map { ["/$_", $bodies[0]] } @names);
        spool(map { (['/inbox', $_], ['/fifo', $_]) } @bodies[1 .. 19]);

        # As without the spool, a send that Redis fails can leave a file.
        my $before = files("$dir/backlog");

        replay();
        $spool->emptied($_) for @names;

        is(forms(queue($_)), join(' ', ($form) x 20), "$_: each message is a $form") for @names;
        is(files("$dir/backlog") - $before, $mode eq 'disk' ? 38 : 0, 'no replay leaves a stray file');
        is_deeply([sort $spool->bodies('inbox')], \@bodies, 'each is stored once');
        is_deeply([$spool->bodies('fifo')], \@bodies, 'a FIFO group keeps its order');
    };
}

subtest 'delays' => sub {
    my $after = sub { strftime('%FT%TZ', gmtime $redis->clock->now + 60 * shift) };
    my %delays = (none => '', '5m' => '5m', '80m' => '80m', at5 => $after->(5), at80 => $after->(80));
    my $due = sub {
        $redis->advance(60 * shift);

        return join ' ', sort $spool->bodies('delayed');
    };

    queue('delayed');
    spool(map { ["/delayed?delay=$delays{$_}", $_] } sort keys %delays);
    $redis->advance(3600);
    replay('delayed');

    is($due->(0), '5m at5', "after an hour in the spool, a location's short delay has ended");
    is($due->(15), 'none', "the queue's delay counts from the replay");
    is($due->(6), '80m at80', "a location's delay counts from the request");
};

$spool->finish;

done_testing;
