#!/usr/bin/perl

# Large Queen requests: steps, atomic limits, maxmemory, unsupported members.

use strict;
use warnings;

use HTTP::Tiny;
use JSON::PP 'decode_json';
use Test::More;

use NgxQueues::KeyLoss 'snapshot';
use NgxQueues::Queen;
use NgxQueues::RedisMemory 'collect_garbage';
use NgxQueues::Wait;

my $MIB = 1024 * 1024;

my $server = NgxQueues::Queen::server(http => 'queues_redis_timeout 60s; queues_project_limit * memory=4g;');
my $queen = NgxQueues::Queen->new($server);
my $redis = $server->redis->client;

# Returns how often $action called a Redis function.

sub calls {
    my ($function, $action) = @_;

    $redis->call(qw(CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 200000));
    $redis->call(qw(SLOWLOG RESET));
    $action->();
    $redis->call(qw(CONFIG SET slowlog-log-slower-than -1));

    my $count = () = $server->redis->cli(qw(SLOWLOG GET -1)) =~ /$function$/mg;

    $redis->call(qw(SLOWLOG RESET));

    return $count;
}

sub items {
    my ($queue, $count, $partitions, $payload) = @_;

    return map { { queue => $queue, partition => 'p' . $_ % $partitions,
                   transactionId => "t$_", payload => $payload // $_ } }
               1 .. $count;
}

sub lease {
    my ($queue) = @_;
    my $http = HTTP::Tiny->new(no_proxy => '127.0.0.1');
    my $url = $server->url . NgxQueues::Queen::path($queue, batch => 1000,
                                                    partitions => 1000);
    my @all;

    while (my $body = $http->get($url)->{content}) {
        $body =~ tr/x//d;       # decoding large payloads is slow
        push @all, @{ decode_json($body)->{messages} };
    }

    return @all;
}

sub rejected {
    my ($route, $body, $expected, $name) = @_;
    my $before = snapshot($redis, '*:l[nhckK]*');
    my $response = $queen->post($route, $body);

    like("$response->{status} $response->{body}", $expected, $name);
    ok(eq_hash(snapshot($redis, '*:l[nhckK]*'), $before), 'nothing changed');
    collect_garbage($redis);

    return;
}

sub leave_free {
    my ($bytes) = @_;

    # Redis shrinks a large query buffer after a while, which would free more.

    wait_for { $redis->call(qw(CLIENT LIST)) !~ /tot-mem=\d{7}/ } 30
        or die "Redis keeps a large client buffer\n";

    collect_garbage($redis);

    my ($used) = $redis->call(qw(INFO memory)) =~ /used_memory:(\d+)/;

    return $redis->call(qw(CONFIG SET maxmemory), $used + $bytes);
}

sub transaction {
    my (@items) = @_;

    return { operations => [{ type => 'push', items => \@items }] };
}

subtest 'unsupported transaction members' => sub {
    my $body = transaction(items('tx', 1, 1));

    for my $member (qw(kv timers positions)) {
        rejected('transaction', $_, qr/^400 .*$member.* not supported/, $member)
            for { %$body, $member => [{}] }, { %$body, $member => { a => 1 } },
                { operations => [], $member => [{}] };
    }

    ok($queen->post('transaction', { %$body, kv => [], timers => undef })
             ->{json}{success}, 'empty ones are accepted');
};

subtest 'steps' => sub {
    $queen->push('wide', items('wide', 320, 260));

    my @leased = sort { $a->{transactionId} cmp $b->{transactionId} } lease('wide');
    my @results;

    is(calls(log_ack => sub { @results = $queen->ack(\@leased, 'dlq') }), 2,
       'acks run in steps');
    is_deeply([map { $_->{dlq} ? 1 : 0 } @results],
              [map { substr($_->{transactionId}, 1) <= 260 ? 1 : 0 } @leased],
              'the first message of each partition becomes a dead letter');

    $queen->push('heavy', items('heavy', 6, 6, 'x' x $MIB));
    @leased = lease('heavy');
    is(calls(log_ack => sub { @results = $queen->ack(\@leased, 'dlq') }), 3,
       'large dead letters are copied in steps');
    is(NgxQueues::Queen::words(@results), join(q{ }, ('ok+dlq+released') x 6),
       'all of them');
};

subtest 'maxmemory' => sub {
    my $full = qr/^503 .*maxmemory limit of \d+ bytes/;

    $redis->call('FLUSHALL');
    $queen->push('big', items('big', 3, 3, 'x' x (3 * $MIB)));

    my ($dead, @leased) = lease('big');
    my @acks = map { +{ %$_, type => 'ack', status => 'dlq' } } @leased;
    my @large = items('new', 1, 1, 'x' x (5 * $MIB));
    my @queues = map { items("new$_", 1, 1) } 1 .. 1500;

    $queen->ack([$dead], 'dlq');
    leave_free(2 * $MIB);

    rejected('push', { items => \@large }, $full, 'a large payload');
    rejected('transaction', transaction(@large), $full, 'in a transaction');
    rejected('push', { items => \@queues }, $full, 'many new queues');
    rejected('transaction', transaction(@queues), $full, 'in a transaction');
    rejected('ack/batch', { acknowledgments => \@acks }, $full, 'dlq acks');
    rejected('transaction', { operations => \@acks }, $full, 'in a transaction');
    rejected("messages/$dead->{partitionId}/$dead->{transactionId}/retry", {},
             $full, 'a dead-letter retry');
    is(($queen->push('small', 1))[0]{status}, 'queued', 'a small push fits');

    # How much the first step needs depends on the server's version.

    my $error;

    for my $megabytes (3 .. 30) {
        leave_free($megabytes * $MIB);
        $error = $queen->post('ack/batch', { acknowledgments => \@acks })->{body};
        last if $error !~ /"Redis is full. The request needs/;
    }

    like($error, qr/after 1 items were applied.*maxmemory/, 'a later step can fail');

    $redis->call(qw(CONFIG SET maxmemory 0));
    $queen->ack(\@leased, 'dlq');
    is($redis->call('HLEN', $redis->call(qw(KEYS *:lk:*))->[0]), 3,
       'a retry completes the batch');

    $redis->call('FLUSHALL');
    $redis->call(qw(CONFIG SET maxmemory 48mb));
    rejected('push', { items => [items('new', 1, 1, 'x' x (12 * $MIB))] },
             qr/^400 .*limit is 12582912 bytes/, 'a quarter of maxmemory');
    $redis->call(qw(CONFIG SET maxmemory 12mb));
    rejected('push', { items => \@large }, qr/^400 .*can use at most/,
             'no retry is invited if an empty Redis is too small');
    $redis->call(qw(CONFIG SET maxmemory 0));
};

subtest 'lowered limits' => sub {
    $redis->call('FLUSHALL');
    $server->configure(http => 'queues_queen_max_atomic_items 3; '
                               . 'queues_queen_max_atomic_size 1k;');
    $server->reload;
    $queen = NgxQueues::Queen->new($server);

    my $too_many = qr/^400 .*4 items.*queues_queen_max_atomic_items is 3/;
    my $too_large = qr/^413 .*queues_queen_max_atomic_size is 1024/;

    rejected('push', { items => [items('q', 4, 4)] }, $too_many, 'a push');
    rejected('transaction', transaction(items('q', 4, 4)), $too_many,
             'a transaction');
    rejected('push', { items => [items('q', 2, 1, 'x' x 600)] }, $too_large,
             'bytes of a push');
    rejected('transaction', transaction(items('q', 2, 2, 'x' x 600)), $too_large,
             'bytes of a transaction');

    $queen->push('q', $_) for items('q', 6, 2);

    my @messages = lease('q');

    rejected('ack/batch', { acknowledgments => [@messages, $messages[0]] },
             $too_many, 'acks of a partition');
    is(NgxQueues::Queen::words($queen->ack(\@messages)),
       join(q{ }, ('ok+released') x 6), 'acks within the limit per partition');
};

$server->finish(allow => [qr/maxmemory/, qr/request failed/, qr/batch failed/]);
done_testing;
