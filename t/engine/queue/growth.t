#!/usr/bin/perl

# How far dead letters take a full project past its limit, and a full Redis past
# maxmemory.  GROWTH_BYTES sets the message size, for the factors in sizing.md.
#
# A full project's size after all its messages were dead-lettered, as a multiple
# of its limit, on Redis 7.0.  Allocator rounding can add about 10%.
#
#                                  200 bytes   40 bytes
#     standard queue                     1.3        2.2
#     FIFO queue                         1.2        1.2
#     Pub/Sub subscription               1.2        1.8
#     log with one consumer group        4.1        6.7

use strict;
use warnings;

use FindBin;
use List::Util qw(sum);
use Test::More;

use lib "$FindBin::Bin/../../lib";
use NgxQueues::Functions;
use NgxQueues::Logs;
use NgxQueues::Topics;

NgxQueues::Functions::start();

my $LIMIT = 512 << 10;
my $size = $ENV{GROWTH_BYTES} // 200;
my $body = 'x' x $size;
my $page = 'The endpoint returned 500. ' . 'e' x 256;
my $serial = 0;

sub used_memory {
    my %info = $r->call('INFO', 'memory') =~ /^(\w+):(\d+)/mg;

    return $info{used_memory} - $info{mem_clients_normal};
}

sub fresh {
    $r->call('FLUSHALL', 'SYNC');
    $root = 'ngxq:{acme/project' . ++$serial . '}';

    return;
}

sub stored {
    return sum map { $r->call('MEMORY', 'USAGE', $_, 'SAMPLES', 0) }
                   @{ $r->call('KEYS', '*') };
}

# Repeats a send of 10 messages until it stays rejected.  Returns their number.
sub fill {
    my ($send) = @_;
    my ($count, $rejections) = (0, 0);

    while ($rejections < 5) {
        advance(0.1);

        my $reply = $send->();

        if (ref $reply eq '' || ref $reply eq 'ARRAY') {
            ($count += 10) < 100_000 or die "no send is rejected\n";
        } else {
            "$reply" =~ /PROJECTLIMIT|OOM/ or die "$reply\n";
            $rejections++;
        }
    }

    return $count;
}

sub fill_queue {
    my ($kind) = @_;

    return fill(sub { f('send', 'nwork', $size, (qq("$body")) x 10) })
        if $kind eq 'standard';

    return fill(sub {
        send_fifo('nwork', $size,
                  map { ('g' . $serial % 50, 'd' . ++$serial, qq("$body"), '') } 1 .. 10);
    });
}

# Returns the ids and the token of a receive's reply.
sub delivery {
    my ($kind, @reply) = @_;

    return map { $_->{id} } NgxQueues::Functions->can('_fifo')->(\@reply)
        if $kind eq 'fifo';
    return map { $_->[0] } NgxQueues::Functions->can('_standard')->(\@reply);
}

# Each of these makes all messages of the queue "work" fail.
my %fail = (
    timeout => sub { time_out('receive', @_) },
    SQS => sub { time_out('receive_sqs', @_) },

    worker => sub {
        my ($kind, $queue) = @_;

        while (my @ids = delivery($kind, @{ f('receive', 'nwork', 10, 30, 0,
                                              ++$serial) }))
        {
            advance(0.01);
            f('report_failure', map { ($queue, 1, $serial, '', "worker: $page", $_) }
                                    @ids);
        }
    },

    webhook => sub {
        my ($kind, $queue) = @_;
        my @owner = ('k00000000001', 'w', 1, 1);

        f('push_sync', 'w', 1000);

        while (1) {
            my (undef, undef, undef, @reply) = @{ f('push_claim', @owner, ++$serial) };
            my @ids = delivery($kind, @reply) or last;

            advance(0.01);
            f('push_settle', @owner, '', $serial, $queue, 1, "-http 500 $page", '',
              '', 0, 1, "@ids");
        }
    },
);

sub time_out {
    my ($function, $kind) = @_;

    advance(0.01)
        while delivery($kind, @{ f($function, 'nwork', 100, 0, 0, ++$serial) });

    return;
}

sub queue_pair {
    my ($kind) = @_;
    my $dead = create('dead', kind => $kind);
    my $queue = create('work', kind => $kind, dlq => $dead, mrc => 1);

    f('subscription_create', "q$queue", 'k00000000001', uuid(1),
      'https://x.example/', 20, 10, 10, 'a', 'S');

    return $queue, $dead;
}

sub reasons {
    my ($kind, $dead) = @_;
    my $values = $kind eq 'fifo' ? $r->call('HVALS', key('u', $dead, 1))
        : [map { "@{ $_->[1] }" } @{ $r->call('XRANGE', key('m', $dead, 1), qw(- +)) }];

    return map { /"ezgh.deadLetterReason":"([^"]*)"/ } @$values;
}

sub is_bounded {
    my ($bytes, $limit, $name) = @_;
    my $share = sprintf '%.2f', $bytes / $limit;

    return ok($share > 0.9 && $share <= 1.5, "$name: $share times the limit");
}

my %reason = (timeout => qr/^visibility_timeout: /, SQS => qr/^visibility_timeout: /,
              worker => qr/^worker: /, webhook => qr/^http 500: \Q$page\E\z/);

for my $kind (qw(standard fifo)) {
    for my $cause (sort keys %fail) {
        subtest "a full project: $kind, $cause" => sub {
            local $NgxQueues::Functions::limit = $LIMIT;

            fresh();

            my ($queue, $dead) = queue_pair($kind);
            my $count = fill_queue($kind);

            $fail{$cause}->($kind, $queue);
            is(counts($queue) . ', ' . counts($dead), "0 0 0, $count 0 0",
               'all messages are dead-lettered');

            my @reasons = reasons($kind, $dead);

            cmp_ok(scalar @reasons, '>', $count / 100, 'a sample has a reason');
            is(scalar(grep { $_ !~ $reason{$cause} } @reasons), 0, 'the right one');
            is_bounded(stored(), $LIMIT, 'memory');
            is((moved($dead))[0], $count, 'all can be redriven');
        };
    }
}

subtest 'with room, every dead letter has its reason' => sub {
    local $NgxQueues::Functions::limit = $LIMIT;

    fresh();

    my ($queue, $dead) = queue_pair('standard');

    put($queue, '', ($body) x 300);
    $fail{webhook}->('standard', $queue);
    is(scalar reasons('standard', $dead), 300, 'all 300');
};

subtest 'reasons stop at the limit' => sub {
    local $NgxQueues::Functions::limit = $LIMIT;

    fresh();

    my ($queue) = queue_pair('standard');

    put($queue, '', ($body) x 100) for 1 .. 0.7 * $LIMIT / ($size + 20) / 100;
    $fail{webhook}->('standard', $queue);
    is_bounded(stored(), $LIMIT, 'a project that was not full');
};

subtest 'a full Redis' => sub {
    local $NgxQueues::Functions::limit = 100 * $LIMIT;

    fresh();

    my ($queue, $dead) = queue_pair('standard');

    # The bound must also hold if messages are nearly all that Redis stores.
    $r->call(qw/CONFIG SET maxmemory/, used_memory() + 2 * $LIMIT);

    my $count = fill_queue('standard');
    my $full = stored();

    $fail{webhook}->('standard', $queue);
    is(counts($dead), "$count 0 0", 'all messages are dead-lettered');
    $r->call(qw/CONFIG SET maxmemory 0/);
    is_bounded(stored(), $full, 'the memory for messages');
};

sub fail_pulls {
    while (1) {
        my (undef, @messages) = pull('work');

        return if !@messages;
        advance(0.01);
        modify('work', 0, @messages);
    }

    return;
}

sub source_counts {
    my %count;

    while (1) {
        my (undef, @messages) = pull('dead', 1000);

        return \%count if !@messages;
        $count{$_}++ for map { $_->{body} =~ /"CloudPubSubDeadLetterSource(\w+)"/g }
                             @messages;
        acks('dead', @messages);
    }

    return;
}

# Returns the number of messages, which are all dead-lettered.
sub fail_subscription {
    my ($flags, %dead_options) = @_;
    my $data = 'x' x (4 * int(($size + 2) / 3));        # base64

    fresh();
    topic($_) for qw(source failed);
    subscribe('work', 'source', dlq => 'failed', mrc => 1, flags => $flags);
    subscribe('dead', 'failed', flags => $flags, %dead_options);

    my $count = fill(sub {
        f('topic_publish', 'source',
          map { message($data, $flags ? (key => 'k' . ++$serial % 50) : ()) } 1 .. 10);
    });

    fail_pulls();

    return $count;
}

for my $flags ('', 'o') {
    subtest 'a full project: Pub/Sub' . ($flags && ', ordered') => sub {
        local $NgxQueues::Functions::limit = $LIMIT;

        my $count = fail_subscription($flags);

        is_bounded(stored(), $LIMIT, 'memory');

        my $sources = source_counts();

        is($sources->{Subscription}, $count, 'all name their subscription');
        cmp_ok($sources->{$_}, '>', $count / 100, "a sample has $_")
            for qw(DeliveryCount SubscriptionProject TopicPublishTime);
    };
}

subtest 'a filter gets all attributes of a Pub/Sub dead letter' => sub {
    local $NgxQueues::Functions::limit = $LIMIT / 4;

    my $count = fail_subscription('', filter => filter(
        ['e', 'CloudPubSubDeadLetterSourceDeliveryCount', 1]));

    is(source_counts()->{DeliveryCount}, $count, 'none is lost');
};

# Returns the memory, and the stored errors.
sub fail_log {
    my ($error) = @_;

    fresh();

    my $count = fill(sub {
        my @ids = map { sprintf '%036d', ++$serial } 1 .. 10;

        f('log_push', 1, 'log', 'l00000000001', uuid(1), 1,
          log_group(1, 'p', 0, [\@ids, '', (qq("$body")) x 10]));
    });

    for (1 .. $count) {
        advance(0.001);
        log_ack(log_pop('log', batch => 1), 'd', errors => { 0 => $error });
    }

    my @rows = @{ $r->call('HVALS', lkey('lk', log_q('log'))) };

    is(scalar @rows, $count, 'all messages are dead-lettered');

    return stored(), \@rows;
}

subtest 'a full project: Queen' => sub {
    local $NgxQueues::Functions::limit = $LIMIT / 4;

    my ($copies) = fail_log('short');
    my ($bytes, $rows) = fail_log('e' x 4096);

    note sprintf 'with one group: %.2f times the limit', $bytes / ($LIMIT / 4);
    cmp_ok($bytes, '<', 1.15 * $copies, 'long errors add little to the copies');
    ok((grep { /e{4096}/ } @$rows), 'a sample has the error');
    is(scalar(grep { !/e{4096}|No memory to store the error/ } @$rows), 0,
       'the others say that it is missing');
};

done_testing();
