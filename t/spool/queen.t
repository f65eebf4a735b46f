#!/usr/bin/perl

# Queen's API with queues_spool.

use strict;
use warnings;

use JSON::PP ();
use Test::More;

use NgxQueues::FailingFunctions 'fail_functions';
use NgxQueues::Jwt;
use NgxQueues::Queen;
use NgxQueues::Spool;
use NgxQueues::Wait;

my $key = NgxQueues::Jwt->secret;
my $spool = NgxQueues::Spool->new(workers => 1, http => $key->directive,
    server => 'location /other/ { rewrite ^/other(.*) $1 break; queues_queen_api acme/other; }'
              . 'location /off/ { rewrite ^/off(.*) $1 break; queues_queen_api acme/shop; queues_spool off; }');
my $token = $key->token(NgxQueues::Jwt::claims(roles => ['queen.*@acme/*'], sub => 'producer'));
my $queen = NgxQueues::Queen->new($spool, client => $spool->client(key => $token));
my $redis = $spool->redis;

sub fill { return $redis->command(qw/CONFIG SET maxmemory 1/) }

sub replay {
    $redis->command(qw/CONFIG SET maxmemory 0/);
    $spool->replayed('');

    return;
}

sub push_items { return $spool->post('/api/v1/push', { items => [@_] }) }
sub item { return { queue => shift, payload => shift, @_ } }
sub statuses { return join ' ', map { $_->{status} } @_ }
sub messages { return $queen->messages(shift, batch => 100, autoAck => 'true', @_) }
sub payloads { return NgxQueues::Queen::data(messages(@_)) }
sub transaction { return $queen->post('transaction', { operations => [@_] }) }

sub encrypt {
    my ($log, $is_on) = @_;

    return $queen->configure($log, encryptionEnabled => $is_on ? JSON::PP::true : JSON::PP::false);
}

sub stored_text {
    return join "\n", map { @{ $redis->command(HVALS => $_) } }
        grep { $redis->command(TYPE => $_) eq 'hash' } @{ $redis->command(KEYS => '*') };
}

# A new file can count twice until the next listing.

sub is_buffered {
    my ($count) = @_;

    return wait_for {
        my $state = $queen->get('system/maintenance')->{json};

        "$state->{bufferedMessages} @{ $state->{bufferStats} }{qw/pending failed/}" eq "$count $count 0";
    };
}

subtest 'buffered items and duplicates' => sub {
    my %item = map { $_ => { payload => $_, transactionId => $_ } } qw/a b c/;
    my @direct = $queen->push('ids', @item{qw/a a/});

    is(statuses(@direct), 'queued duplicate', 'with Redis');

    $redis->shutdown;

    my @buffered = $queen->push('ids', @item{qw/a b b/}, 'generated');
    my @ids = (qw/a b b/, $buffered[3]{transaction_id});

    is_deeply(\@buffered, [map { { index => $_, status => 'buffered', message_id => undef,
                                   transaction_id => $ids[$_], queueName => 'ids' } } 0 .. 3],
              'without Redis, even a duplicate is buffered');
    is(statuses($queen->push('ids', @item{qw/b c/})), 'buffered buffered', 'a second push');
    is_deeply([$queen->push('ids')], [], 'an empty push');
    is(scalar $spool->unsent(''), 2, 'which needs no file');
    is($queen->get('system/maintenance')->{status}, 503, 'the maintenance state is in Redis');

    $redis->start;
    replay();

    is(statuses($queen->push('ids', $item{c}, { payload => 'no', transactionId => $ids[3] })),
       'duplicate duplicate', 'the replay records the ids');

    my @messages = messages('ids');

    is_deeply([map { "$_->{data} $_->{transactionId}" } @messages],
              ['a a', 'b b', "generated $ids[3]", 'c c'], 'each is stored once, with the returned id');
    is($direct[$_]{message_id}, $messages[0]{id}, 'a direct push returns the message id') for 0, 1;
};

subtest 'the fields of a message' => sub {
    my $payload = '{"n":[1.50,12345678901234567890],"s":"\u0000\""}';
    my $push = sub {
        statuses(@{ $queen->post('push', qq({"items":[{"queue":"fields \\u00e9","partition":"p\\"",)
                                         . qq("traceId":"trace","payload":$payload}]}))->{json} });
    };

    is($push->(), 'queued', 'one direct push');
    fill();
    is($push->(), 'buffered', 'and a spooled one');
    replay();

    my $response = $queen->pop("fields \xc3\xa9", batch => 10);

    is_deeply([map { "@$_{qw/partition traceId producerSub/}" } @{ $response->{json}{messages} }],
              [('p" trace producer') x 2], 'have the same partition, trace and producer');
    like($response->{body}, qr/(?:"data":\Q$payload\E.*){2}/s, 'and payload, byte for byte');
};

subtest 'encrypted logs' => sub {
    my @logs = qw/known unknown switched_on switched_off/;

    # A worker learns from its pushes which logs are encrypted.
    encrypt($_, 1) for qw/known unknown switched_off/;
    $queen->push($_, 'first') for qw/known switched_on switched_off/;
    messages($_) for @logs;

    fill();

    for my $number (1 .. 4) {
        is(push_items(map { item($_, "text-$_-$number") } @logs), 'spooled', "push $number");
    }

    encrypt('switched_on', 1);
    encrypt('switched_off', 0);
    replay();

    is_deeply([stored_text() =~ /text-(\w+)/g], [('switched_off') x 4],
              'the setting at the time of the replay applies');

    for my $log (@logs) {
        is(payloads($log), join(' ', map { "text-$log-$_" } 1 .. 4), "$log: readable and in order");
    }
};

subtest 'the limit of 256 KiB' => sub {
    my $partitions = sub { map { item('wide', 1, partition => "p$_") } 1 .. shift };

    encrypt('large_encrypted', 1);
    fill();

    is(push_items(item('large', 'x' x 262_144)), 503, 'one large item');
    is(push_items((item('large', 'x' x 65_536)) x 4), 503, 'the sum of the items');
    is(push_items($partitions->(512)), 503, 'each partition counts');
    is(scalar $spool->unsent(''), 0, 'these leave no file');

    is(push_items(item($_, 'x' x 261_000)), 'spooled', "$_: just below") for qw/large large_encrypted/;
    is(push_items($partitions->(400)), 'spooled', 'fewer partitions');
    is(push_items(map { item('deep', $_) } 1 .. 600), 'spooled', 'a partition counts once');
    ok(is_buffered(1002), 'bufferedMessages counts items');

    replay();

    is(length payloads($_), 261_000, "$_ is stored") for qw/large large_encrypted/;
    is(payloads('wide', partition => 'p400'), 1, 'and the last partition');
    is(payloads('deep'), "@{[ 1 .. 100 ]}", 'and the long one');
    ok(is_buffered(0), 'replayed items are no longer buffered');
};

subtest 'nothing overtakes a spooled push' => sub {
    my $push = { type => 'push', items => [item('order', 'transaction')] };
    my $large = item('order', 'large' . '.' x 262_144);

    $queen->push('leased', 1);

    my ($leased) = $queen->messages('leased');

    fill();
    is(transaction($push)->{status}, 503, 'a transaction is not spooled');
    replay();

    # Redis now takes everything except the pushes that have a ticket.
    fail_functions($redis, map { $_ => 'QUEUES FULL Redis is full.' } qw/log_push_once log_push_once_many/);

    is(push_items(item('order', 'spooled')), 'spooled', 'a push');
    is(push_items($large), 503, 'a large push cannot follow it');

    my $response = transaction($push);

    is($response->{status}, 503, 'nor can a transaction that pushes');
    like($response->{json}{error}, qr/spool/, 'the error names the cause');
    ok(transaction({ type => 'ack', status => 'completed', %$leased{qw/transactionId partitionId leaseId/} })
           ->{json}{success}, 'a transaction that only acknowledges succeeds');
    is($spool->post('/other/api/v1/push', { items => [$large] }), 'stored', 'so does another project');
    is(payloads('order'), '', 'a pop misses the spooled push');

    is_buffered(1);
    is($queen->post('system/maintenance', { enabled => JSON::PP::true })->{json}{bufferedMessages},
       1, 'the maintenance switch reports it');
    is($spool->client->get('/other/api/v1/system/maintenance')->{json}{bufferedMessages}, 0,
       'but not for another project');

    fail_functions($redis);
    replay();

    is(push_items($large), 'stored', 'after the replay, a large push is stored');
    ok(transaction($push)->{json}{success}, 'and a transaction');
    is(push_items(item('order', 'last')), 'stored', 'maintenance mode spools nothing');
    is(payloads('order') =~ tr/.//dr, 'spooled large transaction last', 'all are in order');
};

subtest "the buffers count one project's pushes" => sub {
    my $await = sub {
        my ($prefix, $expected) = @_;

        return wait_for { $spool->client->get("$prefix/api/v1/status/buffers")->{body} eq "{$expected,\"worker\":0}" };
    };

    $redis->shutdown;
    $queen->push('counted', 1 .. 3);
    $spool->post('/other/api/v1/push', { items => [item('counted', 1)] });
    is($spool->post('/inbox', 'a'), 'spooled', 'an inbox has a file too');

    ok($await->('', '"pending":3,"failed":0,"dbHealthy":false'), 'while Redis is down');
    ok($await->('/other', '"pending":1,"failed":0,"dbHealthy":false'), 'another project');
    ok($await->('/off', '"pending":3,"failed":0,"dbHealthy":false'), 'a location that spools nothing itself');
    is(join(' ', map { $spool->client(key => undef)->get("/other/$_")->{status} } qw/status health/), '200 503',
       'the node is alive, but not ready');

    my ($file) = $spool->unsent('');

    truncate $file, (-s $file) - 1 or die "truncate: $!\n";
    $redis->start;

    ok($await->('', '"pending":0,"failed":3,"dbHealthy":true'), 'a damaged file counts as failed');
    ok($await->('/other', '"pending":0,"failed":0,"dbHealthy":true'), 'only in its project');
};

$spool->finish;

done_testing;
