#!/usr/bin/perl

# The Queen API after Redis has lost a key, and with an unknown format version.

use strict;
use warnings;

use Test::More;

use NgxQueues::KeyLoss qw(each_lost_key snapshot);
use NgxQueues::Queen;
use NgxQueues::Wait;

my $server = NgxQueues::Queen::server(redis => { clock => 1 });
my $queen = NgxQueues::Queen->new($server);
my $redis = $server->redis->client;

my @lists = qw(resources/queues resources/namespaces resources/tasks
               resources/overview status status/queues consumer-groups
               consumer-groups/lagging dlq messages traces/names);

sub key { return $redis->call('KEYS', "*:$_[0]:*")->[0] }

sub drain {
    my ($queue, %query) = @_;
    my @payloads;

    while (my @batch = $queen->messages($queue, batch => 1000,
                                        partitions => 1000, %query)) {
        push @payloads, map { $_->{data} } @batch;
        $queen->ack(\@batch);
    }

    return "@payloads";
}

sub failing {
    my (@routes) = @_;

    return join ' ', grep { $queen->get($_)->{status} != 200 } @routes;
}

sub build {
    $queen->post('configure', { queue => 'log', namespace => 'ns', task => 'tk',
        options => { encryptionEnabled => \1, retentionEnabled => \1,
                     retentionSeconds => 9000 } });
    $queen->push('log', 1 .. 9);
    $queen->push('log', $_) for 10 .. 45;

    for my $group ('workers', 'retired') {
        $queen->ack([$queen->messages('log', consumerGroup => $group)], 'dlq');
    }

    $queen->delete('consumer-groups/retired');

    my ($leased) = $queen->messages('log');

    $queen->post('traces', { %$leased, traceNames => ['trace'], data => {} });

    return;
}

each_lost_key(redis => $redis, name => 'use', build => \&build, check => sub {
    my ($lost) = @_;

    is(failing(@lists, 'resources/queues/log', 'status/queues/log',
               'traces/by-name/trace'), '', 'lists work');
    like($queen->get('resources/queues')->{body}, qr/"log"/, 'it is listed');

    $queen->push('log', 'later');
    unlike("@{ $redis->call('HVALS', key('lm')) }", qr/"later"/,
           'payloads are still encrypted');

    my $kept = $lost =~ /:l[md]:/ ? q{} : "@{[ 2 .. 45 ]} ";
    my $repeated = $lost =~ /:lg:|:lc:\w+:1$/ ? '1 ' : q{};

    is(drain('log', consumerGroup => 'workers'), "$repeated${kept}later",
       'the group gets all remaining and later messages');
    like(drain(undef, namespace => 'ns', task => 'tk', consumerGroup => 'new'),
         qr/later$/, 'a pop by labels works');
    like(drain('log', partition => 'Default', consumerGroup => 'pinned'),
         qr/later$/, 'a pop of one partition works');
    is($queen->get('dlq', queue => 'log')->{json}{total},
       $lost =~ /:lk:/ ? 0 : 2, 'dead letters are listed');
    is($queen->delete('dlq', queue => 'log', consumerGroup => 'workers')
             ->{status}, 200, 'and can be purged');
    is(failing(@lists, 'status/queues/log'), '', 'lists still work');
});

each_lost_key(redis => $redis, name => 'delete', build => \&build, check => sub {
    is($queen->delete('consumer-groups/workers')->{status}, 200,
       'a group is deleted');
    is($queen->delete('resources/queues/log')->{status}, 200,
       'the log is deleted');
    is("@{ $redis->call('KEYS', '*:l[qhpdmaogcrkX]:*') }", '', 'with its data');
    $queen->push('log', 'again');
    is(drain('log'), 'again', 'and created again');
});

subtest 'gaps of any length' => sub {
    for my $length (1, 63, 64, 65, 129, 3000) {
        $redis->call('FLUSHALL');
        $queen->push('gap', 1 .. $length);
        $redis->call('DEL', key('lm'));
        $queen->push('gap', 1 .. 200);
        is(drain('gap'), "@{[ 1 .. 200 ]}", "$length lost messages are skipped");
    }

    like($server->error_log, qr/log "gap" lost messages 1 to 3000 of/,
         'the gap is logged');

    $redis->call('FLUSHALL');
    $queen->push('gap', $_) for 1 .. 5;
    $redis->call('HDEL', key('lm'), '1:2', '1:4');
    is(drain('gap'), '1 3 5', 'single lost segments are skipped');

    $redis->call('FLUSHALL');
    $queen->push('gap', 1);
    $redis->call('DEL', key('lm'));
    $queen->push('gap', 2);
    $server->redis->advance(61);
    $queen->configure('gap', retentionEnabled => \1, retentionSeconds => 60);
    ok((wait_for { !key('lm') } 30), 'retention continues after a gap');
};

for my $kind (qw(lm la lp lr)) {
    $redis->call('FLUSHALL');
    $queen->push('wide', map { { partition => "p$_", payload => 1 } } 1 .. 1100);
    $queen->messages('wide', autoAck => 'true');
    $redis->call('DEL', key($kind));
    $queen->push('wide', { partition => 'p1100', payload => 2 });

    my $expected = $kind eq 'lm' ? 1 : 1100;
    my @got;

    wait_for { push(@got, split q{ }, drain('wide')) >= $expected } 20;
    is(scalar @got, $expected, "1,100 partitions recover from a lost $kind key");
}

subtest 'a lost name index, with nothing cached' => sub {
    $redis->call('FLUSHALL');
    $queen->push('cold', 1);
    $redis->call('FUNCTION', 'RESTORE', $redis->call('FUNCTION', 'DUMP'), 'FLUSH');
    $redis->call('DEL', $redis->call('KEYS', '*:ln')->[0]);
    $queen->push('cold', 2);
    is(drain('cold'), '1 2', 'the log is found again');
};

subtest 'an unknown format version' => sub {
    $redis->call('FLUSHALL');
    $queen->push('future', 1, 2);

    my ($message) = $queen->messages('future', consumerGroup => 'g');

    $redis->call('HSET', key('lq'), 'v', 99);
    $queen->push('current', 1);
    $queen->messages('current', consumerGroup => 'g');

    my $before = snapshot($redis, '*:l*');
    my @items = map { { queue => $_, payload => 3 } } qw(current future);
    my %responses = (
        push => $queen->post('push', { items => \@items }),
        transaction => $queen->post('transaction',
            { operations => [{ type => 'push', items => \@items }] }),
        pop => $queen->pop('future'),
        ack => $queen->post('ack', $message),
        extend => $queen->post("lease/$message->{leaseId}/extend", {}),
        configure => $queen->post('configure', { queue => 'future' }),
        get => $queen->get('resources/queues/future'),
        delete => $queen->delete('resources/queues/future'),
        'delete group' => $queen->delete('consumer-groups/g'),
    );

    like("$responses{$_}{status} $responses{$_}{body}",
         qr/^503 .*version 99.*version 1\b/, "$_ names both versions")
        for sort keys %responses;
    is(failing(@lists), '', 'other logs can be listed');
    is_deeply(snapshot($redis, '*:l*'), $before, 'nothing changed');
};

$server->finish(allow => [qr/damaged data/, qr/version 99/, qr/request failed/]);
done_testing;
